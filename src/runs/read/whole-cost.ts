/** Reads the whole cost of a run from its record alone, so that all surfaces and machines report the same. */
import * as z from 'zod/mini';
import { ifSwarmError, orElse } from '#base/errors/errors.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import type { RunJson } from '#domain/run/run.ts';
import { NO_USAGE, type Usage } from '#domain/task/usage.ts';
import { storedUsage } from '#swarm/data-dir/run-costs.ts';
import { priced, sumOf, type WholeCost } from '#views/whole-cost.ts';
import { journalOf, listRounds } from '../record/follow-journal.ts';

const withPlanning = z.object({ planning: storedUsage });

/**
 * Adds up the cost of a run, its planning and the repairs of its pull request. A part of the record that cannot be read
 * counts as nothing, so that the run can still be listed and deleted.
 */
export function wholeCostOf(run: RunJson): WholeCost {
  const planning = orElse(() => planningOf(run), ifSwarmError) ?? NO_USAGE;
  const journal = orElse(() => journalOf(run), ifSwarmError);
  const repairs = sumOf(journal === undefined ? [] : listRounds(journal).map(({ used }) => used.usage));
  return { planning: priced(planning), repairs: priced(repairs), total: priced(sumOf([run.usage, planning, repairs])) };
}

function planningOf({ id, settings }: RunJson): Usage | undefined {
  return withPlanning.safeParse(parseJson(settings, `the settings of run ${id}`)).data?.planning;
}
