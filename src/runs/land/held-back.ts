/** Checks the issues of a backlog or of imported tasks once more, just before a pull request is opened for them. */

import { hasCode, messageOf, SwarmError } from '#base/errors/errors.ts';
import { waitOutOutage } from '#base/time/outage-wait.ts';
import { parseIssueSource } from '#base/values/issue-source.ts';
import { wholeGoal } from '#domain/goal/specification.ts';
import { whyNotFixed } from '#domain/item/fixed.ts';
import type { RunJson } from '#domain/run/run.ts';
import { bareId } from '#domain/task/task-id.ts';
import type { Work } from '#integrations/pull-request/description.ts';
import { Catalog } from '../read/catalog.ts';
import { type RunStore, readerOf } from '../read/run-store.ts';
import { hostWaitOptions } from '../record/host-wait.ts';
import { continuedRuns } from '../result/result-work.ts';
import type { StepOptions } from './landing-steps.ts';

/** Why each item or imported task is held back, by its id, as a clause that follows its name. `run` is the id of the run that has them. */
export interface HeldBack {
  readonly run: string;
  readonly reasons: ReadonlyMap<string, string>;
}

/**
 * The items of `work` that must get no pull request, or else its imported tasks. For those only another pull request of ours
 * counts, since `--write-back` may close their issues. It waits out an outage. If GitHub refuses to show the issues, it warns, and
 * holds nothing back.
 *
 * @throws SwarmError UNAVAILABLE if the outage lasts; STOPPED.
 */
export async function findHeldBack(options: StepOptions, { goal, tasks }: Work): Promise<HeldBack> {
  const { context, onEvent, run, signal, worktrees } = options;
  const items = goal?.items ?? [];
  const imported = tasks
    .filter((task) => parseIssueSource(task.source) && !task.isLanded && !task.mergedIn && !whyNotFixed(task))
    .map(({ id, source }) => ({ id: bareId(id), source }));
  const isBacklog = items.some(({ source }) => source !== undefined);
  if (!isBacklog && imported.length === 0) return { run: run.id, reasons: new Map() };
  const continued = await continuedRuns(context, run);
  const { origin, reader } = await findBacklogRun(options, continued);
  const text = wholeGoal({ ...origin.plannedGoal, specification: await reader.specification() });
  const { readHeldBack, readProposedElsewhere } = await import('#integrations/issues/changes.ts');
  const place = { cwd: worktrees.repository, pullRequest: worktrees.pullRequest, runs: [...continued, run.id], signal };
  try {
    const read = () =>
      isBacklog ? readHeldBack({ goal: text, items, tasks }, place) : readProposedElsewhere(imported, place);
    return { run: origin.id, reasons: await waitOutOutage(read, hostWaitOptions(options)) };
  } catch (error) {
    if (!(error instanceof SwarmError) || hasCode(error, 'UNAVAILABLE') || signal.aborted) throw error;
    onEvent({ type: 'warning', text: `cannot check whether others have taken the issues: ${messageOf(error)}` });
    return { run: origin.id, reasons: new Map() };
  }
}

/** The run that has the issues: the first with items among the `continued` ones and the run that lands, or else the first of all. */
async function findBacklogRun(
  { context, run, store }: StepOptions,
  continued: readonly string[],
): Promise<{ readonly origin: RunJson; readonly reader: Pick<RunStore, 'specification'> }> {
  const all = continued.length === 0 ? [] : await new Catalog(context).runs();
  const earlier = all.filter((entry) => continued.includes(entry.run.id));
  const first =
    earlier.findLast((entry) => entry.run.goal?.items !== undefined) ?? (run.goal?.items ? undefined : earlier.at(-1));
  return first ? { origin: first.run, reader: readerOf(first.log, first.run.id) } : { origin: run, reader: store };
}
