/** Prepares a clone for landing a run that other machines have worked on. */

import { SwarmError } from '#base/errors/errors.ts';
import { otherMachine } from '#base/shell/machine-name.ts';
import type { RunJson } from '#domain/run/run.ts';
import { commitOf, gitAt, isInAny } from '#work/git/place.ts';
import { fetchObjects, hasObjects, listRemote } from '#work/git/remote-refs.ts';
import { adoptResult } from '#work/worktree/result/local-result.ts';
import { fetchCommits } from '#work/worktree/result/result-branch.ts';
import type { ReadContext } from '../record/context.ts';
import { settingsOf } from '../record/settings.ts';

/**
 * Gives this clone the result of a run whose branches go through a remote. Does nothing for other runs.
 *
 * @throws SwarmError as `adoptResult`
 */
export async function fetchRunResult(
  { project }: Pick<ReadContext, 'project'>,
  run: RunJson | undefined,
): Promise<void> {
  if (run === undefined) return;
  const { worktrees } = settingsOf(project, run);
  const { base, id, queue } = run;
  if (worktrees?.remote === undefined || base === null || queue == null) return;
  await adoptResult({ ...worktrees, run: id }, { base, head: queue.head, remote: worktrees.remote });
}

interface Target {
  readonly repository: string;
  readonly into?: string | undefined;
  readonly remote?: string | undefined;
  readonly pullRequest?: unknown;
}

/**
 * Checks that the target in this clone is not behind the run's base. The clone of a member is rarely pulled, and
 * landing there would leave out the commits that the run was built on.
 *
 * @throws SwarmError BAD_INPUT if another machine has hosted the run, and the remote's `into` has commits of the run's
 *   base that the local branch lacks.
 */
export async function checkTargetCurrent({ base, id, sharing }: RunJson, target: Target | undefined): Promise<void> {
  const { into, pullRequest, remote } = target ?? {};
  if (target === undefined || base === null || otherMachine(sharing?.host) === undefined) return;
  if (into === undefined || remote === undefined || pullRequest !== undefined) return;
  const place = { repository: target.repository, root: '', run: id };
  const ref = `refs/heads/${into}`;
  const local = await commitOf(place, ref);
  const shared = (await listRemote(place, ref, { remote })).get(ref);
  if (local === undefined || shared === undefined) return;
  await fetchCommits(place, [base], { remote });
  if (!(await hasObjects(place, [shared], { remote }))) await fetchObjects(place, [ref], { remote });
  const common = (await gitAt(place, ['merge-base', base, shared], { exitCodes: [1] })).stdout.trim();
  if (common === '' || (await isInAny(place, common, [local]))) return;
  const message = `${into} of this clone is behind remote ${remote}, and lacks commits that run ${id} builds on; pull it, and repeat the command`;
  throw new SwarmError('BAD_INPUT', message);
}
