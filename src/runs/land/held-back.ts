/** Checks the issues of a backlog once more, just before a pull request is opened for them. */

import { hasCode, messageOf, SwarmError } from '#base/errors/errors.ts';
import { waitOutOutage } from '#base/time/outage-wait.ts';
import { wholeGoal } from '#domain/goal/specification.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { Work } from '#integrations/pull-request/description.ts';
import { Catalog } from '../read/catalog.ts';
import { type RunStore, readerOf } from '../read/run-store.ts';
import { hostWaitOptions } from '../record/host-wait.ts';
import { continuedRuns } from '../result/result-work.ts';
import type { StepOptions } from './landing-steps.ts';

/** Why each item is held back, by its id, as a clause that follows its name. `run` is the id of the run that has the items. */
export interface HeldBack {
  readonly run: string;
  readonly reasons: ReadonlyMap<string, string>;
}

/**
 * The items of `work` that must get no pull request. It waits out an outage. If GitHub refuses to show the issues, it warns, and
 * holds nothing back.
 *
 * @throws SwarmError UNAVAILABLE if the outage lasts; STOPPED.
 */
export async function findHeldBack(options: StepOptions, { goal, tasks }: Work): Promise<HeldBack> {
  const { context, onEvent, run, signal, worktrees } = options;
  const items = goal?.items ?? [];
  if (items.every(({ source }) => source === undefined)) return { run: run.id, reasons: new Map() };
  const continued = await continuedRuns(context, run);
  const { origin, reader } = await findBacklogRun(options, continued);
  const text = wholeGoal({ ...origin.plannedGoal, specification: await reader.specification() });
  const { readHeldBack } = await import('#integrations/issues/changes.ts');
  const place = { cwd: worktrees.repository, pullRequest: worktrees.pullRequest, runs: [...continued, run.id], signal };
  try {
    const read = () => readHeldBack({ goal: text, items, tasks }, place);
    return { run: origin.id, reasons: await waitOutOutage(read, hostWaitOptions(options)) };
  } catch (error) {
    if (!(error instanceof SwarmError) || hasCode(error, 'UNAVAILABLE') || signal.aborted) throw error;
    onEvent({ type: 'warning', text: `cannot check whether others have taken the issues: ${messageOf(error)}` });
    return { run: origin.id, reasons: new Map() };
  }
}

/** The run whose goal quotes the issues: the first with items among the `continued` ones, or else the run that lands. */
async function findBacklogRun(
  { context, run, store }: StepOptions,
  continued: readonly string[],
): Promise<{ readonly origin: RunJson; readonly reader: Pick<RunStore, 'specification'> }> {
  const all = continued.length === 0 ? [] : await new Catalog(context).runs();
  const first = all.findLast((entry) => continued.includes(entry.run.id) && entry.run.goal?.items !== undefined);
  return first ? { origin: first.run, reader: readerOf(first.log, first.run.id) } : { origin: run, reader: store };
}
