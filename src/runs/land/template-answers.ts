/** Has a model answer the repository's template for a new pull request. Without an answer, the template stays blank. */

import * as z from 'zod';
import { messageOf } from '#base/errors/errors.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { wholeGoal } from '#domain/goal/specification.ts';
import { listMergedCommits } from '#domain/item/division.ts';
import { hasState } from '#domain/item/item-state.ts';
import { hasBudgetLeft } from '#domain/run/run.ts';
import type { PullRequestWork, TemplateAnswers, TemplateQuestion } from '#integrations/pull-request/port.ts';
import { isItem, isSection, quotedIssueText, splitGoal } from '#prompts/issue-text.ts';
import { TEMPLATE_RULES, templateMessage } from '#prompts/template.ts';
import { objectSchema } from '#work/executors/results/agent-result.ts';
import { gitAt } from '#work/git/place.ts';
import { callWriter, WRITER_TIMEOUT_MS } from '../prepare/writer-call.ts';
import { mergedSpecs, mergedTasks } from '../read/run-store.ts';
import { settingsOf } from '../record/settings.ts';
import { stopTimeOf } from '../record/time-limit.ts';
import type { StepOptions } from './landing-steps.ts';

const LINE = { type: 'integer' };

/** The JSON schema of the answer, for structured output. */
const SCHEMA = objectSchema({
  answers: { type: 'array', items: objectSchema({ line: LINE, text: { type: 'string' } }) },
  ticks: { type: 'array', items: LINE },
});

const answersSchema = z.object({
  answers: z.array(z.object({ line: z.int(), text: z.string() })),
  ticks: z.array(z.int()).default([]),
});

/** The time that a call leaves of the command's time limit, for opening the remaining pull requests. */
const RESERVED_MS = 60_000;

/** The landings in which a call has failed or was not possible. Their further pull requests do not wait for another. */
const failedLandings = new WeakSet<StepOptions>();

/** The answers for the pull request of `work`. Undefined if no model has worked on it, or after a warning. Never throws. */
export async function answerTemplate(
  options: StepOptions,
  work: PullRequestWork,
  question: TemplateQuestion,
): Promise<TemplateAnswers | undefined> {
  if (failedLandings.has(options)) return undefined;
  const answers = await ask(options, work, question).catch(messageOf);
  if (typeof answers !== 'string') return answers;
  failedLandings.add(options);
  if (!options.signal.aborted)
    options.onEvent({ type: 'warning', text: `the template of the pull request is left blank: ${answers}` });
  return undefined;
}

/** The answers, or why there are none. The call has the settings of the last coder of `work`, and counts towards its task. */
async function ask(
  options: StepOptions,
  work: PullRequestWork,
  question: TemplateQuestion,
): Promise<TemplateAnswers | string | undefined> {
  const { context, signal, store } = options;
  const [run, coders] = [await store.run(), await listCoders(options, work)];
  const task = coders.at(-1);
  if (task === undefined) return undefined;
  if (!hasBudgetLeft(run)) return 'the budget is used up';
  if (context.timeLimit && stopTimeOf(context.timeLimit) - Date.now() < WRITER_TIMEOUT_MS + RESERVED_MS)
    return 'the time limit is near';
  const goal = wholeGoal({ text: run.plannedGoal?.text ?? task.goal, specification: await store.specification() });
  const commits = await describeCommits(work, work.baseTip ?? run.base);
  const message = templateMessage({
    ...question,
    request: describeRequest(work, { coders, goal }),
    commits: commits.join('\n'),
  });
  const { answer, failure, usage } = await callWriter(
    { question: { message, rules: TEMPLATE_RULES, schema: SCHEMA }, run, signal, task },
    { context, settings: settingsOf(context.project, run) },
  );
  if (usage !== undefined) await store.addUsage(task.id, usage);
  if (answer === undefined) return failure && `its agent has failed: ${failure}`;
  const { data } = answersSchema.safeParse(answer);
  if (data === undefined) return 'its agent did not answer in the required format';
  return { ...data, isSignedOff: commits.every((commit) => /^Signed-off-by: /m.test(commit)) };
}

/** The merged tasks with a prompt that have a commit in the pull request, oldest first. */
async function listCoders({ store }: StepOptions, { pull }: PullRequestWork): Promise<readonly TaskSpec[]> {
  const ids = (await mergedTasks(store))
    .filter((task) => pull === undefined || listMergedCommits(task).some((commit) => pull.messages.has(commit)))
    .map(({ id }) => id as string);
  return (await mergedSpecs(store)).filter(({ id, prompt }) => prompt !== undefined && ids.includes(id));
}

/**
 * What was asked for. The answers are public, so an issue has only its title and body: the accounts of earlier attempts and the
 * prompts of repairs may tell of an older fault of security.
 */
function describeRequest(
  work: PullRequestWork,
  { coders, goal }: { readonly coders: readonly TaskSpec[]; readonly goal: string | undefined },
): string {
  if (goal === undefined) return coders.map(({ prompt }) => prompt).join('\n\n');
  const issues = splitGoal(goal).filter(isSection).filter(isItem);
  const ids = work.pull?.items ?? work.goal?.items?.flatMap((item) => (hasState(item, 'done') ? item.id : []));
  const own = issues.filter(({ id }) => ids?.includes(id) ?? true);
  return issues.length === 0 ? goal : own.map(quotedIssueText).join('\n\n');
}

/** The message of each commit with the names of its files. It has no patch, since models may not read every file. */
async function describeCommits({ place, pull }: PullRequestWork, base: string | null): Promise<readonly string[]> {
  const range = pull
    ? ['--no-walk=unsorted', ...pull.commits.map(({ to }) => to)]
    : ['--reverse', `${base}..${place.head}`];
  const format = [
    '--no-merges',
    '--no-show-signature',
    '--no-color',
    '--encoding=UTF-8',
    '--format=%x00%B',
    '--name-status',
  ];
  return (await gitAt(place, ['log', ...format, ...range, '--'])).stdout.split('\0').slice(1);
}
