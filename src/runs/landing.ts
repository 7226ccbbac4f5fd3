/** Delivers the result branch of a run: into a local branch, or as a pull request. */
import type { PullRequestWork } from '../integrations/github/pull-request.ts';
import { toolNamed } from '../integrations/import/tool.ts';
import { SwarmError } from '../protocol/errors.ts';
import type { RunWorktrees } from '../swarm/data-dir/run-folder.ts';
import type { RunResult, TaskSpec } from '../tasks/command.ts';
import type { TaskJson } from '../tasks/task.ts';
import { takeResult } from '../workspace/branches.ts';
import { cleanWorktrees } from '../workspace/clean-up.ts';
import { type RunPlace, resultBranch } from '../workspace/place.ts';
import type { RunListener } from './events.ts';

/** Where the merged work of a run is. */
export interface Landing {
  /** The result branch, which has all merged work. */
  readonly result: string;
  /** The branch that the result was merged into; null if there is none. */
  readonly into: string | null;
  /** Present if the result did not land because it fails `verify`. */
  readonly verified?: false;
  /** The URL of the pull request. */
  readonly pullRequest?: string;
  /** A description of the outcome, with the command to run next. */
  readonly lines: readonly string[];
  /** For the log. Absent if no delivery was attempted. */
  readonly record?: RunResult;
}

interface LandingRequest {
  /** `all`: no task is left. `pull-request`: some are, so no local branch is updated. `none`: only clean up. */
  readonly delivery: 'all' | 'pull-request' | 'none';
  /** A task as it was submitted, by bare id. */
  specOf(id: string): Promise<TaskSpec | null>;
  /** The tasks at the end of the run, with bare ids. */
  readonly tasks: readonly TaskJson[];
  /** Aborts `verify`, and prevents a pull request. */
  readonly signal: AbortSignal;
  readonly onEvent: RunListener;
}

/**
 * Lands the result and removes merged worktrees. A local branch receives the result only if no task is left and the result
 * passes `verify` in a clean checkout.
 */
export async function landRun(worktrees: RunWorktrees, request: LandingRequest): Promise<Landing> {
  const { repository, run } = worktrees;
  // The branches stay until the result is delivered, even if another branch already has it.
  const isNeeded = request.delivery !== 'all' || request.tasks.some(({ merged }) => merged);
  const { kept } = await cleanWorktrees(repository, {
    run,
    unfinished: new Set(isNeeded ? [run] : []),
  });
  const landing = await landResult(worktrees, request);
  // The worktrees of unfinished tasks are expected to stay.
  const completed = new Set(request.tasks.filter(({ state }) => state === 'completed').map(({ id }) => id));
  const lines = kept
    .filter(({ state, task }) => state === 'uncommitted' && task !== null && completed.has(task))
    .map(({ path }) => `kept ${path}: it contains uncommitted files (list them with "git status --ignored")`);
  return { ...landing, lines: [...lines, ...landing.lines] };
}

async function landResult(worktrees: RunWorktrees, request: LandingRequest): Promise<Landing> {
  const { delivery, signal, specOf, tasks } = request;
  const { repository, root, run, into, pullRequest } = worktrees;
  const place = { repository, root, run };
  const result = resultBranch(run);
  const count = tasks.filter((task) => task.merged).length;
  if (count === 0) return { result, into: null, lines: ['nothing was merged'] };
  const merged = `merged ${count} of ${tasks.length} tasks`;
  const notLanded = (...lines: readonly string[]): Landing => ({ result, into: null, lines });
  if (pullRequest !== undefined && delivery !== 'none' && !signal.aborted) {
    const specs = await Promise.all(tasks.map(({ id }) => specOf(id)));
    const verify = [...new Set(specs.flatMap((spec) => spec?.worktree?.verify ?? []))];
    const opened = await landAsPullRequest({ place, plan: pullRequest, tasks, verify });
    return { ...notLanded(), ...opened, lines: [`${merged} into ${result}`, ...opened.lines] };
  }
  if (into === undefined || pullRequest !== undefined || delivery !== 'all') {
    const land =
      delivery === 'all' ? [`to land it on the current branch and clean up: raft-manager runs land ${run}`] : [];
    return notLanded(`${merged} into ${result}`, ...land, `to merge the result: git merge ${result}`);
  }
  const outcome = await takeResult(place, { into, check: (commit) => verifyLanding(place, commit, request) });
  if (outcome.kind === 'rejected' || outcome.kind === 'by-hand') {
    const failure = `${merged} into ${result}, but ${into} was not updated: ${outcome.reason}`;
    const record = { error: `${into} was not updated: ${outcome.reason}` };
    if (outcome.kind === 'by-hand') return { ...notLanded(failure, `to merge the result: ${outcome.command}`), record };
    return { ...notLanded(failure, `fix the failure on ${result}, then merge that branch`), record, verified: false };
  }
  await cleanWorktrees(repository, { run });
  return { result, into, lines: [`${merged} into ${into}`], record: { into } };
}

/** Runs the `setup` and `verify` of the last verified task on the result. Returns the cause of a failure. */
async function verifyLanding(
  place: RunPlace,
  commit: string,
  { onEvent, signal, specOf, tasks }: LandingRequest,
): Promise<string | undefined> {
  const { verifyResult } = await import('../swarm/worker/verify-result.ts');
  const last = tasks
    .filter(({ verified }) => verified)
    .toSorted((a, b) => (b.finishedIndex ?? 0) - (a.finishedIndex ?? 0))
    .at(0);
  const task = (last && (await specOf(last.id))) ?? undefined;
  const onOutput = (text: string): void => onEvent({ type: 'verify-output', text });
  return task && verifyResult(place, commit, { task, signal, onOutput });
}

async function landAsPullRequest(work: PullRequestWork): Promise<Pick<Landing, 'lines' | 'pullRequest' | 'record'>> {
  const { openPullRequest } = await import('../integrations/github/pull-request.ts');
  try {
    const { change, url } = await openPullRequest(toolNamed('gh', work.place.repository), work);
    return { pullRequest: url, lines: [`${change} pull request ${url}`], record: { pullRequest: url } };
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    const { base, remote } = work.plan;
    const branch = resultBranch(work.place.run);
    const command = `git push ${remote} ${branch} && gh pr create --base ${base} --head ${branch} --fill`;
    const failure = `failed to open a pull request: ${error.message}`;
    return { lines: [failure, `to open it manually: ${command}`], record: { error: failure } };
  }
}
