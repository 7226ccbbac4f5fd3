/** Where a follow-up or a revert would run and land, so that a surface can say so before it starts one. */
import { ifSwarmError } from '#base/errors/errors.ts';
import { hasTester } from '#domain/goal/goal.ts';
import { goalStanding } from '#domain/goal/standing.ts';
import type { RunJson } from '#domain/run/run.ts';
import { ownPullsIn } from '#integrations/forges.ts';
import { requestName } from '#views/request-name.ts';
import type { PullEffect, TaskDestination } from '#views/task-effects.ts';
import type { RunContext } from '../record/context.ts';
import { type RunSettings, settingsOf } from '../record/settings.ts';
import { type RecordedPull, readRecordedPulls } from '../result/open-pulls.ts';
import type { PlannedRun } from './plan.ts';

interface PlacedTask {
  /** The run that gets the task, or whose result `newRun` continues. Undefined for the default run. */
  readonly run: RunJson | undefined;
  readonly newRun?: PlannedRun | undefined;
  /** The ids of the items that the task works on or reverts. */
  readonly items: readonly string[];
  /** The ids of all items that will be reverted once the task has merged, including earlier ones. Only for a revert of items. */
  readonly reverted?: readonly string[] | undefined;
}

/** Reads the destination from the settings of the run that will execute the task, and from the forge. */
export async function findDestination(context: RunContext, task: PlacedTask): Promise<TaskDestination> {
  const { newRun, run } = task;
  if (run === undefined)
    return { runId: null, placement: 'added', hasTester: false, into: null, pullRequestBase: null, pulls: [] };
  const { worktrees } = newRun?.settings ?? settingsOf(context.project, run);
  const pulls = worktrees?.pullRequest ? await readRecordedPulls(context, worktrees, newRun ? undefined : run) : [];
  return {
    runId: run.id,
    placement: newRun ? 'new' : run.state === 'running' ? 'added' : 'resumed',
    ...(!newRun && run.state === 'running' && run.paused !== null && { isPaused: true }),
    hasTester: newRun ? hasTester(newRun.goal) : goalStanding(run.goal).is !== 'off',
    into: (newRun ?? run).into ?? null,
    pullRequestBase: worktrees?.pullRequest?.base ?? null,
    pulls: worktrees === undefined ? [] : await listPullEffects(task, pulls, worktrees),
  };
}

/** What the delivery of the task does to the `recorded` pull requests. It follows `propose` and `groupWork` in `runs/land/`. */
async function listPullEffects(
  { items, newRun, reverted }: PlacedTask,
  recorded: readonly RecordedPull[],
  worktrees: NonNullable<RunSettings['worktrees']>,
): Promise<readonly PullEffect[]> {
  const { continues, prPerItem, pullRequest: plan } = worktrees;
  if (plan === undefined) return [];
  const opening = { kind: 'opens', name: requestName(plan), base: plan.base } as const;
  const push = ({ url }: RecordedPull) => ({ kind: 'pushes', url }) as const;
  if (plan.branch !== undefined)
    return recorded
      .filter(({ branch = plan.branch }) => branch === plan.branch)
      .slice(-1)
      .map(push);
  // A run that starts from the target has no earlier pull requests.
  if (newRun !== undefined && continues?.length === 0) return [opening];
  const own = recorded.filter((pull) => !prPerItem || (pull.items?.some((id) => items.includes(id)) ?? true));
  const open = own.filter(({ isOpen }) => isOpen);
  if (!prPerItem || reverted === undefined) return open.length === 0 ? [opening] : open.map(push);
  const effects: PullEffect[] = open.map((pull) =>
    pull.items?.every((id) => reverted.includes(id)) ? { kind: 'closes', url: pull.url } : push(pull),
  );
  // Only work that was merged needs a pull request for its revert.
  for (const { branch = '' } of own.filter(({ isOpen }) => !isOpen)) {
    const latest = await ownPullsIn(worktrees)
      .then((forge) => forge.findLatest(branch))
      .catch(ifSwarmError);
    if (latest?.state === 'MERGED') return [...effects, opening];
  }
  return effects;
}
