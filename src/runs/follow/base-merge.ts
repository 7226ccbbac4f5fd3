/** Updates the pull request of an item with its base, as far as that needs no agent. */

import { SwarmError } from '#base/errors/errors.ts';
import { lackingVariable } from '#definitions/hooks/environment.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { PullRequestState } from '#integrations/forge.ts';
import { publish } from '#integrations/pull-request/push.ts';
import type { RunPlace } from '#work/git/place.ts';
import { withDisposablePlace } from '#work/worktree/planning-checkout.ts';
import { mergeNeighbours } from '#work/worktree/result/commit-copies.ts';
import type { NamedRun } from '../project/run.ts';
import { readResultWork } from '../result/result-work.ts';
import { verifyCommit } from '../result/verify-commit.ts';
import { type PullOrigin, readOrigin } from './pull-origin.ts';

interface BaseMerge {
  readonly place: RunPlace;
  readonly remote: string;
  /** The pull request. The repository has its head and the tip of its base. */
  readonly pull: PullRequestState;
  readonly signal: AbortSignal;
}

type Outcome = 'merged' | 'needless' | 'needs-agent';

/**
 * Merges the base into a pull request of `run` that conflicts, verifies the merge and pushes it. It `needs-agent` if their
 * changes are not independent, or if `verify` fails.
 *
 * @throws SwarmError as `publish` and `verifyCommit`; BAD_INPUT if a variable of `verify` is missing.
 */
export async function mergeBaseInto(run: PullOrigin, merge: BaseMerge): Promise<Outcome> {
  const { place, pull, signal } = merge;
  const root = (await readOrigin(run)).settings.worktrees?.root ?? place.root;
  // The run of the pull request has ended or is missing, so it would not remove the checkouts.
  const request = { commit: pull.head, repository: place.repository, root, signal, warn: run.context.warn };
  return withDisposablePlace(request, (own) => mergeAndPush(run, { ...merge, place: own }));
}

async function mergeAndPush(run: PullOrigin, { place, pull, remote, signal }: BaseMerge): Promise<Outcome> {
  const { base, branch, head } = pull;
  const { settings, standIns } = await readOrigin(run);
  const { roster, worktrees } = settings;
  const message = `Merge branch '${base.name}' into ${branch}\n`;
  const merge = await mergeNeighbours(place, { base: base.commit ?? head, head, message });
  // GitHub finds conflicts that git does not, because it ignores merge drivers.
  if (merge === undefined || !(merge.isConflict || pull.mergeability === 'conflicting')) return 'needless';
  const { commit } = merge;
  if (commit === undefined) return 'needs-agent';
  const { environment, project } = run.context;
  const checks =
    run.record === undefined
      ? standIns.filter(({ worktree }) => worktree?.verify !== undefined).slice(-1)
      : await listChecks(run, branch);
  const check = { environment, place, signal, stateDir: project.state, verifyJobs: roster.verifyJobs };
  for (const task of checks) {
    const lacking = lackingVariable(environment, task.envFrom ?? []);
    if (lacking !== undefined) throw new SwarmError('BAD_INPUT', `cannot verify the merge: ${lacking}`);
    if ((await verifyCommit(commit, { ...check, task, onOutput: () => undefined })).kind === 'failed')
      return 'needs-agent';
  }
  await publish(place, {
    commit,
    expected: head,
    prePush: worktrees?.prePush,
    ref: `refs/heads/${branch}`,
    remote,
    signal,
  });
  return 'merged';
}

/** The tasks of `run` whose `verify` the pull request from `branch` must pass. */
async function listChecks(run: NamedRun, branch: string): Promise<readonly TaskSpec[]> {
  const { context, record } = run;
  const store = { run: async () => record, spec: (id: string) => run.spec(id), tasks: () => run.tasks() };
  const own = record.pulls?.find((one) => one.branch === branch)?.commits.map(({ from }) => from);
  return (await readResultWork(context, store)).checksOf(own ?? []);
}
