import { basename, extname } from 'node:path';
import { type Command, Option } from 'commander';
import { parseInteger } from '../cli/options.ts';
import type { PullRequestWork } from '../integrations/github/pull-request.ts';
import { toolNamed } from '../integrations/import/tool.ts';
import { SwarmError } from '../protocol/errors.ts';
import { present } from '../protocol/present.ts';
import type { RunOrder } from '../swarm/data-dir/run-folder.ts';
import { type TaskDefaults, WORKSPACES, type Workspace } from '../swarm/task-file/fields.ts';
import type { TaskFile } from '../swarm/task-file/task-file.ts';
import type { TaskJson } from '../tasks/task.ts';
import type { RunPlace } from '../workspace/place.ts';

/** For tasks that say nothing else. */
interface StepOptions {
  readonly workspace?: Workspace;
  readonly setup?: string;
  readonly verify?: string;
}

/** For tasks of a swarm with members on other machines. */
export interface SharedOptions extends StepOptions {
  readonly remote?: string;
}

/** For a run whose tasks work in git worktrees of their own. */
export interface WorktreeOptions extends StepOptions {
  readonly into?: string;
  readonly worktrees?: string;
  readonly verifyJobs?: number;
  readonly pr?: true;
}

const MAX_VERIFY_JOBS = 64;

/** Adds `StepOptions`. */
export function withSteps(command: Command): Command {
  const options = [
    new Option('--workspace <kind>', 'shared: tasks work in one folder; worktree: each on a branch of its own').choices(
      WORKSPACES,
    ),
    new Option('--setup <command>', 'prepares each new worktree, for example "npm ci"'),
    new Option('--verify <command>', 'must pass for a task, and again in a clean checkout of its merge: "npm test"'),
  ];
  for (const option of options) command.addOption(option);
  return command;
}

/** Adds `WorktreeOptions`. */
export function withWorktrees(command: Command): Command {
  const options = [
    new Option('--into <branch>', 'takes the merged work at the end (default: it stays on a branch of the run)'),
    new Option('--pr', 'push the merged work and open a pull request with gh, or update it (base: --into)'),
    new Option('--worktrees <folder>', 'for the worktrees (default: <repository>.worktrees, beside the repository)'),
    new Option('--verify-jobs <n>', 'verify as many tasks at a time (default: 1)').argParser(
      parseInteger(1, MAX_VERIFY_JOBS),
    ),
  ];
  for (const option of options) command.addOption(option);
  return withSteps(command);
}

/** Options that stand for keys of the task file. */
export function taskDefaults(options: WorktreeOptions & { readonly retries?: number }): TaskDefaults {
  const { retries, setup, verify, workspace } = options;
  return present({ retries, setup, verify, workspace });
}

/** @throws SwarmError BAD_INPUT for options that would have no effect on tasks in the shared folder. */
export function checkNoWorktrees(options: WorktreeOptions & SharedOptions): void {
  const idle = (['pr', 'verify', 'setup', 'into', 'remote'] as const).find((name) => options[name] !== undefined);
  if (idle === undefined) return;
  throw new SwarmError('BAD_INPUT', `--${idle} needs tasks that work on branches: add --workspace worktree`);
}

/**
 * Checks the repository, and gives the tasks of a run their branches. Changes nothing.
 *
 * @throws SwarmError BAD_INPUT when there can be no worktrees, saying why and what to do; DISK_FULL.
 */
export async function planWorktrees(
  file: TaskFile,
  plan: { readonly cwd: string; readonly agents: number; readonly options: WorktreeOptions & SharedOptions },
): Promise<{ readonly taskFile: TaskFile; readonly worktrees?: NonNullable<RunOrder['worktrees']> }> {
  const { inWorktrees, needsWorktrees } = await import('../swarm/task-file/task-file.ts');
  if (!needsWorktrees(file)) {
    checkNoWorktrees(plan.options);
    return { taskFile: file };
  }
  const { checkRepository } = await import('../workspace/check.ts');
  const { commitOf, resultBranch } = await import('../workspace/place.ts');
  const { agents, cwd, options } = plan;
  const { base, notes, repository, root } = await checkRepository(cwd, {
    // One more, in which tasks are merged.
    count: agents + 1,
    worktrees: options.worktrees,
  });
  for (const note of notes) process.stderr.write(`raft-manager: ${note}\n`);
  const { remote } = options;
  const into = options.into ?? file.into;
  const { checkBranchName } = await import('../workspace/branches.ts');
  if (into !== undefined) await checkBranchName({ repository }, into);
  const pullRequest = options.pr ? await findPullRequestTarget(repository, into) : undefined;
  const names = runNames(file.origin.name, new Date());
  let run = names.next().value;
  while ((await commitOf({ repository }, `refs/heads/${resultBranch(run)}`)) !== undefined) run = names.next().value;
  if (remote !== undefined) await shareResult({ repository, root, run }, { base, remote });
  return {
    taskFile: inWorktrees(file, { run, base, ...present({ remote }) }),
    worktrees: { repository, root, run, ...present({ into, pullRequest }) },
  };
}

/** Before agents cost money. @throws SwarmError BAD_INPUT when there can be no pull request. */
export async function findPullRequestTarget(repository: string, into: string | undefined): Promise<PullRequestTarget> {
  const { planPullRequest } = await import('../integrations/github/pull-request.ts');
  return planPullRequest(toolNamed('gh'), repository, into);
}

type PullRequestTarget = NonNullable<Worktrees['pullRequest']>;
type Worktrees = NonNullable<RunOrder['worktrees']>;

/** Lets other machines get the commit at which the work begins. */
export async function shareResult(
  place: RunPlace,
  { base, remote }: { readonly base: string; readonly remote: string },
): Promise<void> {
  const { pushResult } = await import('../workspace/branches.ts');
  await pushResult(place, remote, { commit: base });
}

/** `plan-1223-1405`, and then `plan-1223-1405-2`. Endless. */
function* runNames(file: string, now: Date): Generator<string, never> {
  const stem = basename(file, extname(file))
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, '-')
    .replace(/^-|-$/g, '')
    .slice(0, 30);
  const two = (part: number): string => String(part).padStart(2, '0');
  const time = `${two(now.getMonth() + 1)}${two(now.getDate())}-${two(now.getHours())}${two(now.getMinutes())}`;
  const name = `${stem === '' ? 'run' : stem}-${time}`;
  yield name;
  for (let number = 2; ; number += 1) yield `${name}-${number}`;
}

/** What became of the merged work. */
export interface RunResult {
  /** The branch of the run, with all merged work. */
  readonly result: string;
  /** The branch that has taken it; null: none has. */
  readonly into: string | null;
  /** Present if `into` did not take it because it does not pass `verify`. */
  readonly verified?: false;
  /** URL of the pull request that takes it. */
  readonly pullRequest?: string;
  /** For people: where it is, and the command that takes it. */
  readonly lines: readonly string[];
}

/** True when nothing of a run can go on, and no person has to decide. What was dropped does not count. */
export function isOver(tasks: readonly TaskJson[]): boolean {
  const isStopped = tasks.some(({ state }) => state === 'cancelled');
  return tasks.every(
    ({ state }) => state === 'completed' || (isStopped && (state === 'cancelled' || state === 'blocked')),
  );
}

interface RunEnd {
  readonly tasks: readonly TaskJson[];
  /** Aborted when the user interrupts. */
  readonly signal: AbortSignal;
}

/**
 * Ends a run in worktrees: a pull request or the branch that the user has named takes the result, the latter only if all
 * tasks are done and the result has passed `verify` in a clean checkout. What holds no work any more is removed.
 */
export async function endWorktrees(
  order: Pick<RunOrder, 'tasks'>,
  worktrees: Worktrees,
  end: RunEnd,
): Promise<RunResult> {
  const { cleanWorktrees } = await import('../workspace/clean-up.ts');
  const { repository, run } = worktrees;
  const { kept } = await cleanWorktrees(repository, { run });
  const result = await deliver(order, worktrees, end);
  // The worktrees of other tasks are expected to stay.
  const isDone = (task: string | null): boolean =>
    end.tasks.some(({ id, state }) => id === task && state === 'completed');
  const left = kept.filter(({ state, task }) => state === 'uncommitted' && isDone(task));
  const lines = left.map(
    ({ path }) => `kept ${path}: it has files that are not committed ("git status --ignored" there)`,
  );
  return { ...result, lines: [...lines, ...result.lines] };
}

async function deliver(
  { tasks: specs }: Pick<RunOrder, 'tasks'>,
  worktrees: Worktrees,
  end: RunEnd,
): Promise<RunResult> {
  const { takeResult } = await import('../workspace/branches.ts');
  const { cleanWorktrees } = await import('../workspace/clean-up.ts');
  const { resultBranch } = await import('../workspace/place.ts');
  const { signal, tasks } = end;
  const { repository, root, run, into, pullRequest } = worktrees;
  const place = { repository, root, run };
  const result = resultBranch(run);
  const merged = tasks.filter((task) => task.merged).length;
  if (merged === 0) return { result, into: null, lines: ['nothing was merged'] };
  const what = `${merged} of ${tasks.length} tasks are merged`;
  const byHand = [`${what}, on the branch ${result}`, `take it: git merge ${result}`];
  if (pullRequest !== undefined && !signal.aborted) {
    const verify = [...new Set(specs.flatMap(({ worktree }) => worktree?.verify ?? []))];
    return { result, into: null, ...(await request({ place, plan: pullRequest, tasks, verify }, what)) };
  }
  if (into === undefined || pullRequest !== undefined || !isOver(tasks)) return { result, into: null, lines: byHand };
  const outcome = await takeResult(place, { into, check: (commit) => checkResult(place, commit, { specs, ...end }) });
  if (outcome.kind === 'rejected') {
    const lines = [`${what}, but not in ${into}: ${outcome.reason}`, `fix it on the branch ${result}, and merge that`];
    return { result, into: null, verified: false, lines };
  }
  if (outcome.kind === 'by-hand') {
    return {
      result,
      into: null,
      lines: [`${what}, but not in ${into}: ${outcome.reason}`, `take it: ${outcome.command}`],
    };
  }
  await cleanWorktrees(repository, { run });
  return { result, into, lines: [`${what}, and ${into} has them`] };
}

/** Why the result must not land. It is checked like the last merged task that has a `verify`. */
async function checkResult(
  place: RunPlace,
  commit: string,
  { signal, specs, tasks }: RunEnd & { readonly specs: RunOrder['tasks'] },
): Promise<string | undefined> {
  const { verifyResult } = await import('../swarm/worker/verify-result.ts');
  const task = tasks
    .filter(({ verified }) => verified)
    .toSorted((a, b) => (b.finishedIndex ?? 0) - (a.finishedIndex ?? 0))
    .flatMap(({ id }) => specs.find((spec) => spec.id === id) ?? [])
    .at(0);
  return task && verifyResult(place, commit, { task, signal, onOutput: (text) => process.stderr.write(text) });
}

/** Of all tasks together. A page with more is of no use to a browser. */
const MAX_PATCH_CHARS = 10_000_000;

/** What the merged tasks have changed, by id. To be read before the branches are removed. */
export async function readPatches(worktrees: Worktrees | undefined, tasks: readonly TaskJson[]) {
  const { readPatch } = await import('../workspace/task-work.ts');
  const patches = new Map<string, string>();
  let [omitted, room] = [0, MAX_PATCH_CHARS];
  for (const { commit, id, merged } of tasks) {
    if (worktrees === undefined || !merged) continue;
    const { text = '' } = (await readPatch({ id, commit, worktree: worktrees }, worktrees.repository)) ?? {};
    if (text.length > room) omitted += 1;
    else patches.set(id, text);
    room -= Math.min(room, text.length);
  }
  return { omitted, patches };
}

async function request(work: PullRequestWork, what: string): Promise<Pick<RunResult, 'lines' | 'pullRequest'>> {
  const { openPullRequest } = await import('../integrations/github/pull-request.ts');
  const { resultBranch } = await import('../workspace/place.ts');
  const { base, remote } = work.plan;
  const branch = resultBranch(work.place.run);
  try {
    const { change, url } = await openPullRequest(toolNamed('gh'), work);
    return { pullRequest: url, lines: [`${what}`, `${change} the pull request ${url}`] };
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    const command = `git push ${remote} ${branch} && gh pr create --base ${base} --head ${branch} --fill`;
    return { lines: [`${what}, but there is no pull request: ${error.message}`, `open it: ${command}`] };
  }
}
