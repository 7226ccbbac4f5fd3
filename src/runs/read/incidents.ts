/** Reads the incidents of a run from its record alone, so that all surfaces and machines report the same. */
import { ifSwarmError, orElse } from '#base/errors/errors.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { Incident } from '#domain/run/run-record.ts';
import { journalOf } from '../record/follow-journal.ts';

/** The incidents of the run itself, and the takeovers among the followers of its pull request. */
export function incidentsOf(run: RunJson): readonly Incident[] {
  const takeovers = orElse(() => journalOf(run), ifSwarmError)?.takeovers ?? [];
  return [...(run.incidents ?? []), ...takeovers.map((one) => ({ kind: 'takeover' as const, ...one }))];
}
