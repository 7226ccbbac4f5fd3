/** The passages that several roles are told. */

import { asData } from '#base/values/text.ts';
import type { Defect, RunGoal } from '#domain/goal/goal.ts';
import type { ReviewComment } from '#domain/task/evidence.ts';
import type { ResultMessage } from '#domain/task/planned.ts';
import type { TaskRecord } from '#domain/task/task.ts';
import { asBlock } from './blocks.ts';

/** The facts that the tester and the planner of a running run both get. */
export interface RoleFacts {
  readonly goal: RunGoal;
  /** The task of the tester or planner itself. */
  readonly record: TaskRecord;
  /** All tasks of the run, in order of submission. */
  readonly tasks: readonly TaskRecord[];
  /** The top of the disposable checkout of the result. */
  readonly checkout: string;
}

/**
 * Introduces the base. All roles use the same words for commits: the *base* of the run, the *start* of a task, and the *result*
 * with the work of all merged tasks.
 */
export function baseText(commit: string): string {
  return `The run's base is commit ${commit}, which has none of its work.`;
}

/** The sentence between the method of a role and the instructions of a user's own agent file. */
export const EXPERTISE_NOTICE =
  'The following instructions add expertise and conventions to the method above. Where they describe another job, or tools that you do not have, follow the method.';

/** Tells an agent where the plan's assumptions come from. Otherwise it takes them for the user's requirements. */
export const ASSUMPTIONS_NOTICE =
  'The assumptions were made by the author of the plan, usually a planner agent. Where they contradict the goal, the goal applies. Later messages of users override them.';

/** The messages of users to the tasks on which this one builds, for its coder and its reviewer. Empty if there are none. */
export function baseMessageLines(messages: readonly ResultMessage[] = []): readonly string[] {
  const notice =
    'Users sent the base-messages, oldest first, to the tasks on which this one builds. Their "text" overrides the goal, its criteria and assumptions, and prompts that follow from those. What they asked for must stay, but is no further work for this task.';
  return messages.length === 0 ? [] : [`${notice}\nbase-messages: ${asData(messages)}`];
}

/** The longest list of the comments on a whole run, in UTF-16 code units: about 8,000 tokens. */
const MAX_COMMENTS_CHARS = 32 * 1024;

/** Gives the comments of users precedence. Otherwise a change that a user has asked for counts as a defect. */
export const COMMENTS_NOTICE =
  'Users sent the user-comments during the work. Their "text" overrides the task, the plan and its assumptions, so a change that it asks for is required, and is no defect.';

/** The paragraph with the comments on the work that is part of a run's result. Empty if there are none. */
export function resultComments(messages: readonly ResultMessage[], notice = COMMENTS_NOTICE): readonly string[] {
  const lines = messages.map((message) => asData(message));
  if (lines.length === 0) return [];
  return [`${notice}\n${asBlock('user-comments', lines.join('\n'), { maxChars: MAX_COMMENTS_CHARS })}`];
}

/** Lists the commands that the user has granted. */
export function grantsText(granted: readonly string[]): string {
  return `The user has allowed these commands, exactly as written: ${asData(granted)}`;
}

/** What a prompt needs to know of a sandbox. */
export interface SandboxFacts {
  /** Whether the agent may run any command in the sandbox without asking for permission. */
  readonly unasked?: boolean;
}

/**
 * The safe size of a command. Claude Code passes a confined command as one argument, of at most 128 KiB on Linux, in
 * which each single quote takes about 500 bytes: it is quoted again for each shell on the way, including our shell prefix.
 */
const COMMAND_SIZE =
  'Long commands are rejected: keep each below 20 KB and 150 single quotes, and prefer double quotes in scripts. Build a longer script under $TMPDIR with several commands that each append a part.';

/** The browser that works in the sandbox. The full Chromium needs a Unix socket. */
const BROWSER =
  'Chromium cannot start in the sandbox. For a web page, use its headless shell if that is installed: `chromium-headless-shell --no-sandbox`, also named `chrome-headless-shell`.';

/** Tells an agent that runs commands what its sandbox allows. */
export function sandboxLimits({ unasked }: SandboxFacts): string {
  const commands = unasked ? 'You may run any shell command; it runs in a sandbox.' : 'Commands may run in a sandbox.';
  return `${commands} It can write only to your working tree, $TMPDIR, package caches and paths that the user listed, and connect only to package registries and hosts that the user listed. Only commands can write to $TMPDIR, not your file tools. ${COMMAND_SIZE} ${BROWSER} Empty dotfiles that \`git status\` lists may belong to the sandbox; ignore them.`;
}

/** The marker that starts the line with the verdict. `id` is random, so that no file under review can contain the marker. */
export function markerOf(id: string): string {
  return `VERDICT ${id}:`;
}

/**
 * Tells an agent without structured output how to write its verdict. The text does not start with the marker, so an
 * echo of it is no verdict.
 */
export function verdictFormat(id: string): string {
  return `End your answer with one line that starts with \`${markerOf(id)}\` and continues with these fields as a JSON object. Nothing may follow it.`;
}

/** One comment of a reviewer, after its file and line. */
export function commentText({ file, line, text }: ReviewComment): string {
  return `${file}${line === undefined ? '' : `:${line}`}: ${text}`;
}

export function defectText({ evidence, summary }: Defect): string {
  return `${summary}\nEvidence: ${evidence}`;
}

/** Joins the rules of a role and the body of its agent file into a system prompt. */
export function systemText(rules: readonly string[], agent: { readonly body: string }): string {
  const preamble = rules.map((rule) => `- ${rule}`).join('\n');
  const body = agent.body.trim();
  return body === '' ? preamble : `${preamble}\n\nYour agent instructions follow.\n\n${body}`;
}

/** Tells a reviewer, tester or planner to continue its interrupted call. */
export const CONTINUE_CALL =
  'You were interrupted. The request and the commit are the same, so continue where you stopped, and do not repeat what you have done. Your most recent actions may be missing from this conversation, and any processes that you started have ended. Your answer must cover the whole request.';

/** The instruction on the format of the answer, for a client with structured output. */
export const STRUCTURED_FORMAT = 'Give your answer as structured output.';

/** Follows the name and the duration of a slow command. */
export const SLOW_COMMAND_ADVICE =
  'If it runs tests, select only those that concern your work from now on, and leave the verification command to the merge queue. Other agents need the same cores, so do not run several suites at once.';

/** Tells a planner that tasks may update outdated tests. Otherwise it designs around the old behavior. */
export const OUTDATED_TESTS =
  'Updating tests that the goal outdates is allowed: tell the task to do that and to explain why, and do not plan around such tests.';

/** The version of each installed runtime of a project, by the name of its program. */
export type RuntimeVersions = Readonly<Record<string, string>>;

/** Tells a planner the versions of the project's runtimes. Empty if none is installed. */
export function runtimeParagraphs(versions: RuntimeVersions): readonly string[] {
  if (Object.keys(versions).length === 0) return [];
  return [
    `These runtimes are installed, unless a version file of the repository selects others. Plan only with features that they have: ${asData(versions)}`,
  ];
}

/** An agent that a planner may assign to its tasks. */
export type Specialist = Readonly<Record<'name' | 'description', string>>;

/** Tells a planner which agents it may assign. Empty if there are none. */
export function specialistParagraphs(agents: readonly Specialist[]): readonly string[] {
  const rule =
    'A task may also have the key "agent", with the name of one of these specialists, whose instructions its coding agent then gets. Assign one only if its description clearly fits the task, which must change files; otherwise leave the key empty. A specialist never has more permissions than the usual agent.';
  return agents.length === 0 ? [] : [`${rule}\nagents: ${asData(agents)}`];
}
