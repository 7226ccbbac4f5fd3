/** Records the incidents of a run in the log, so that every machine can report them. */

import { isOutageReason, outageCause } from '#base/errors/reasons.ts';
import type { Millis } from '#base/values/ids.ts';
import { shortened } from '#base/values/text.ts';
import type { AccountHold, TaskCommand } from '../commands/command.ts';
import { applies } from '../commands/level-rules.ts';
import { type Change, putRun } from '../machine/change.ts';
import { isAccountPause } from '../machine/hold-code.ts';
import type { MachineState } from '../machine/state.ts';
import type { Incident, RunRecord } from './run-record.ts';

/** The latest incidents of each kind that a run keeps. Its record is hashed with every change. */
export const MAX_INCIDENTS = 10;
const MAX_CAUSE_CHARS = 120;
/** Waits with a shorter gap belong to one outage, because each step meets it in its own time. */
const SAME_OUTAGE_MS: Millis = 60_000;

/** Adds an incident to a run, or puts it in the place of `replaced`. Does nothing for a task without a run. */
export function noteIncident(change: Change, runId: string | undefined, incident: Incident, replaced?: Incident): void {
  const run = change.state.runs.get(runId ?? '');
  if (run === undefined || !applies('incidents', change.state)) return;
  const others = (run.incidents ?? []).filter((one) => one !== replaced);
  const dropped = others.filter(({ kind }) => kind === incident.kind).at(-MAX_INCIDENTS);
  putRun(change, { ...run, incidents: [...others.filter((one) => one !== dropped), incident] });
}

/** Notes the hold that a task of a run has put on an account. Several tasks meet the same limit, which counts once. */
export function noteHold(
  change: Change,
  runId: string | undefined,
  hold: AccountHold & { readonly account: string },
): void {
  const { account, code, until } = hold;
  if (!isAccountPause(code)) return;
  const { at, state } = change;
  const earlier = state.runs
    .get(runId ?? '')
    ?.incidents?.findLast((one) => 'account' in one && one.account === account);
  if (code === 'LOGIN') {
    if (earlier?.kind !== 'login') noteIncident(change, runId, { kind: 'login', at, account });
    return;
  }
  const same = earlier?.kind === 'limit' && earlier.until >= at ? earlier : undefined;
  noteIncident(change, runId, { kind: 'limit', at: same?.at ?? at, until, account }, same);
}

/** Begins and ends the outages of the runs. Runs after every command. */
export function trackOutages(change: Change, command: TaskCommand): void {
  const { at, state } = change;
  if (!applies('incidents', state)) return;
  const mayBegin = 'waitsFor' in command || command.kind === 'report-run';
  for (const run of state.runs.values()) {
    const latest = run.incidents?.findLast((one) => one.kind === 'outage');
    if (latest !== undefined && latest.until === undefined) {
      if (awaitedOutage(state, run) === undefined) noteIncident(change, run.id, { ...latest, until: at }, latest);
    } else if (mayBegin) beginOutage(change, run, latest);
  }
}

/** Does nothing unless the run waits out an outage. `latest`: its last one, which has ended. */
function beginOutage(change: Change, run: RunRecord, latest: Extract<Incident, { kind: 'outage' }> | undefined): void {
  const reason = awaitedOutage(change.state, run);
  if (reason === undefined) return;
  const same = latest?.until !== undefined && change.at - latest.until < SAME_OUTAGE_MS ? latest : undefined;
  const cause = same?.cause ?? shortened(outageCause(reason), MAX_CAUSE_CHARS);
  noteIncident(change, run.id, { kind: 'outage', at: same?.at ?? change.at, cause }, same);
}

/** The reason of the host, the merge queue or an attempt that waits out an outage; undefined if none does. */
function awaitedOutage({ index, queues, tasks }: MachineState, { id, phase, reason }: RunRecord): string | undefined {
  if (phase !== 'running' && phase !== 'landing') return undefined;
  const attempts = [...index.leased()].flatMap((taskId) => tasks.get(taskId) ?? []).filter(({ runId }) => runId === id);
  // The order of the leases depends on whether the state was loaded from a snapshot.
  const ofTasks = attempts.map((task) => task.reason).sort();
  return [reason, queues.get(id)?.waitsFor, ...ofTasks].find(isOutageReason);
}
