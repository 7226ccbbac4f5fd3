/** Which run a command means if the user names none. */
import { SwarmError } from '#base/errors/errors.ts';
import { otherMachine } from '#base/shell/machine-name.ts';
import { awaitsLanding, hasEnded, type RunJson } from '#domain/run/run.ts';
import { runListText } from '#swarm/client/run-scope.ts';

/**
 * The commands that can do without the name of a run. Deleting is not among them: it destroys transcripts, so it always
 * takes a name.
 */
export type RunPurpose = 'cancel' | 'follow' | 'land' | 'stop' | 'watch';

interface Condition {
  /** The words that complete "the run is" in an error message. */
  readonly text: string;
  holds(run: RunJson): boolean;
}

const RUNNING: Condition = { text: 'running', holds: ({ state }) => state === 'running' };

const CONDITIONS: Readonly<Record<RunPurpose, Condition>> = {
  cancel: { text: 'unfinished', holds: ({ state }) => !hasEnded(state) },
  follow: { text: 'delivered as a pull request', holds: ({ result }) => result?.pullRequest != null },
  // The partial work of a cancelled run lands only by name.
  land: { text: 'finished and waiting to land', holds: awaitsLanding },
  stop: { text: 'running', holds: ({ follow, state }) => state === 'running' || follow?.state === 'following' },
  watch: RUNNING,
};

/**
 * Whether a finished run has its result on another machine. The result of a shared run is in the clone of one machine,
 * and the others may lack it.
 */
function hasLandedElsewhere({ result, state }: RunJson): boolean {
  return state === 'finished' && otherMachine(result?.machine) !== undefined;
}

/** The end of an error message that says where the latest delivered result is. Empty if no run was delivered. */
function deliveredText(runs: readonly RunJson[]): string {
  for (const { id, result } of runs) {
    if (result?.into != null) return `; ${id} has landed on ${result.into}`;
    if (result?.pullRequest != null) return `; ${id} was delivered as ${result.pullRequest}`;
  }
  return '';
}

/**
 * Chooses the only run that qualifies for `purpose`, or for `follow` the latest. `runs` are newest first.
 *
 * @throws SwarmError UNKNOWN_RUN with the candidates.
 */
export function impliedRun<Run extends { readonly record: RunJson }>(runs: readonly Run[], purpose: RunPurpose): Run {
  const { holds, text } = CONDITIONS[purpose];
  // Stopping the follower also stops its repair.
  const repairs = runs.flatMap(({ record: { follow } }) =>
    purpose === 'stop' && follow?.state === 'following' ? follow.repairRuns : [],
  );
  const matches = runs.filter(({ record }) => holds(record) && !repairs.includes(record.id));
  // A short run may stop between `run --detach` and the command that watches it.
  const fallback = { watch: runs[0], land: runs.find(({ record }) => hasLandedElsewhere(record)) };
  const run = matches[0] ?? (purpose === 'watch' || purpose === 'land' ? fallback[purpose] : undefined);
  if (run !== undefined && (matches.length <= 1 || purpose === 'follow')) return run;
  const candidates = (run === undefined ? runs : matches).map(({ record }) => record);
  const problem = run === undefined ? `no run is ${text}; runs:` : `several runs are ${text}; specify one of`;
  const delivered = run === undefined && purpose === 'land' ? deliveredText(candidates) : '';
  const message = runs.length === 0 ? 'this project has no runs' : `${problem} ${runListText(candidates)}${delivered}`;
  throw new SwarmError('UNKNOWN_RUN', message, { candidates: candidates.map(({ id }) => id) });
}
