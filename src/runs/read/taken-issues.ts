/** Finds the issues that a new plan must skip, because a run of this clone has them. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { listIssueSources } from '#base/values/issue-source.ts';
import type { ItemJson } from '#consensus/tasks/goal/item.ts';
import { hasEnded, type RunJson } from '#consensus/tasks/run/run.ts';
import { markReverted } from '#consensus/tasks/task/reverts.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';
import { bareId } from '#consensus/tasks/task/task-id.ts';
import { listFixedIssues } from '#views/fixed-issues.ts';
import type { CatalogEntry } from './catalog.ts';

/** Why an issue is taken, as a clause. */
export interface TakenIssue {
  readonly why: string;
  /** Present if its run has ended and landed it: the wall clock in ms at that end. */
  readonly landedAt?: number;
}

/** The issues of unfinished runs, and those that have landed on a branch, by source. `entries` are newest first. */
export async function readTakenIssues(entries: readonly CatalogEntry[]): Promise<ReadonlyMap<string, TakenIssue>> {
  const runs = entries.toReversed();
  const landed = runs.filter(({ run }) => hasEnded(run.state) && landedOn(run) !== undefined);
  const taken = new Map<string, TakenIssue>();
  for (const { log, run } of [...landed, ...runs.filter((one) => !hasEnded(one.run.state))]) {
    const tasks = markReverted((await log.tasks(run.id).catch(ifSwarmError)) ?? [], run.reverted?.tasks);
    const listIssues = hasEnded(run.state) ? listLandedIssues : listHeldIssues;
    for (const source of listIssues(run, tasks)) taken.set(source, describeTaken(run));
  }
  return taken;
}

function landedOn({ landedPart, result }: RunJson): string | undefined {
  return result?.into ?? landedPart?.into;
}

/** The issues of an ended run that are on its branch. One that was cancelled may have landed only a part. */
function listLandedIssues(run: RunJson, tasks: readonly TaskJson[]): readonly string[] {
  if (run.result?.into != null) return listFixedIssues(run, tasks);
  const part = listIssueSources(run.goal?.items?.filter(({ delivery }) => delivery === 'landed') ?? []);
  return listFixedIssues(run, []).filter((source) => part.includes(source));
}

/** The issues of an unfinished run, except those that it has given up, and that a user has dropped or reverted. */
function listHeldIssues({ goal }: RunJson, tasks: readonly TaskJson[]): readonly string[] {
  const kept = tasks.filter(({ revertedBy, state }) => state !== 'cancelled' && revertedBy === undefined);
  const isHeld = ({ delivery, state, tasks: own }: ItemJson): boolean =>
    state === 'unmet'
      ? delivery !== 'skipped' && kept.some(({ id }) => own.includes(bareId(id)))
      : state !== 'reverted';
  return listIssueSources([...(goal?.items?.filter(isHeld) ?? []), ...kept]);
}

function describeTaken(run: RunJson): TakenIssue {
  const { createdAt, endedAt, id, state } = run;
  if (hasEnded(state)) return { why: `has landed on ${landedOn(run)} with run ${id}`, landedAt: endedAt ?? createdAt };
  const command = state === 'needs-review' ? 'review --run' : state === 'interrupted' ? 'runs resume' : 'runs watch';
  return { why: `is in the unfinished run ${id} (to continue that: raft-manager ${command} ${id})` };
}
