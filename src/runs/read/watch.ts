/** Follows the log. Notices carry the changes; a host that dies and a swarm that stops send none, so those are polled. */
import { EventEmitter, on } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { ifSwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { Millis } from '#base/values/ids.ts';
import { goalStanding } from '#domain/goal/standing.ts';
import { hasEnded, type RunJson } from '#domain/run/run.ts';
import { type ClientIdentity, ClusterClient, DEFAULT_TIMEOUT_MS, expectRunning } from '#swarm/client/client.ts';
import { hostOf, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import type { Notice } from '#swarm/port.ts';
import type { ReadContext } from '../record/context.ts';
import type { SwarmLog } from './log-reader.ts';

/**
 * A notice from the swarm, or a `resync`. A `resync` follows every connection and snapshot: earlier notices may be
 * missing, so the caller must read the state. No later notice is missing.
 */
export type RunChange = Notice | { readonly type: 'resync' };

/**
 * What ends a watch. `run-stops`: the run is not running. `swarm-silent`: no node responds within the caller's timeout.
 * `swarm-stops`: no process of the swarm is left. The last two are errors.
 */
export type WatchEnd = 'run-stops' | 'swarm-silent' | 'swarm-stops';

interface WatchedRun {
  readonly context: ReadContext;
  readonly log: SwarmLog;
  readonly record: RunJson | undefined;
  refresh(): Promise<RunJson | undefined>;
}

export interface RunWaitOptions {
  /** A `settledIndex` of the run. The wait also ends when a task has settled since then. */
  readonly after?: number;
  readonly signal?: AbortSignal | undefined;
}

const RUN_POLL_MS: Millis = 200;
const SWARM_POLL_MS: Millis = 3_000;
/** The swarm of a running run may be down while another host takes it over. */
const CONNECT_TIMEOUT_MS: Millis = 60_000;

/**
 * Returns a client that passes the changes of the run `runId`, or of the whole swarm, to `listener`. Its first request
 * connects it, and each response follows the notices of all earlier changes. The caller closes it.
 */
export function subscribe(
  { runId, ...options }: ClientIdentity & { readonly folder: SwarmFolder; readonly runId?: string | undefined },
  listener: (change: RunChange) => void,
): ClusterClient {
  const client = new ClusterClient({ ...options, onNotice: listener, onRelinked: () => listener({ type: 'resync' }) });
  if (runId !== undefined) client.scopeTo(runId);
  return client;
}

/** Yields the changes of a run until `end` or an abort; see `Run.watch`. */
export async function* watchRun(run: WatchedRun, end: WatchEnd, signal?: AbortSignal): AsyncGenerator<RunChange> {
  if (signal?.aborted) return;
  const { context, log, record } = run;
  const emitter = new EventEmitter();
  const changes = on(emitter, 'change', { close: ['close'] });
  let isRecordStale = true;
  const client = subscribe({ ...context.identity, folder: log.folder, runId: record?.id }, (change) => {
    isRecordStale ||= change.type !== 'applied' || change.events.some(({ type }) => type === 'run');
    emitter.emit('change', change);
  });
  const mayHaveStopped = ({ key }: RunJson): boolean => {
    const wasStale = isRecordStale;
    isRecordStale = false;
    return wasStale || hostOf(runFolderOf(context.project, key)) === undefined;
  };
  const closing = new AbortController();
  let failure: unknown;
  // The watch also closes outside `finally`, because a caller that stops iterating without a `break` must not keep its
  // process alive.
  const close = (): Promise<void> => {
    closing.abort();
    signal?.removeEventListener('abort', close);
    emitter.emit('close');
    return client.close();
  };
  const fail = (error: unknown): Promise<void> => {
    if (!closing.signal.aborted) failure = error;
    return close();
  };
  signal?.addEventListener('abort', close);
  if (end === 'run-stops') {
    client.watch(CONNECT_TIMEOUT_MS).catch(ifSwarmError).catch(fail);
    pollRun(run, { signal: closing.signal }, mayHaveStopped).then(close, fail);
  } else {
    client.watch(context.identity.timeoutMs).catch(fail);
    (end === 'swarm-silent' ? pollNodes(run, client, closing.signal) : pollProcesses(run, closing.signal)).catch(fail);
  }
  try {
    for await (const [change] of changes) yield change;
  } finally {
    await close();
  }
  if (failure !== undefined) throw failure;
}

/**
 * Polls a run until it is not running, or `RunWaitOptions` end the wait; see `Run.wait`. The record is read only when
 * `mayHaveChanged` returns true.
 */
export function pollRun(
  run: WatchedRun,
  { after = Number.POSITIVE_INFINITY, signal }: RunWaitOptions,
  mayHaveChanged: (record: RunJson) => boolean = () => true,
): Promise<void> {
  const isPrivate = run.log.kind === 'private';
  return run.log.keepOpen(async () => {
    try {
      for (let { record } = run; record && isBusy(run.context, record) && record.settledIndex <= after;) {
        await delay(RUN_POLL_MS, undefined, { signal });
        if (mayHaveChanged(record)) record = await run.refresh();
      }
    } catch (error) {
      // A private log is replaced by its archive when the run ends.
      if (!isPrivate && signal?.aborted !== true) throw error;
    }
  });
}

/** Whether a run is running, or has stopped and its host on this machine has yet to land the finished part of its backlog. */
function isBusy({ project }: ReadContext, { goal, into, key, landedPart, queue, state }: RunJson): boolean {
  if (state === 'running') return true;
  const hasUnlandedHead = goal?.unfinished !== undefined && into !== null && landedPart?.commit !== queue?.head;
  return (
    hasUnlandedHead && !hasEnded(state) && goalStanding(goal).mayLand && hostOf(runFolderOf(project, key)) !== undefined
  );
}

/** Polls the swarm, and throws when no node responds. A response from any node is enough, even without a quorum. */
async function pollNodes({ context }: WatchedRun, client: ClusterClient, signal: AbortSignal): Promise<never> {
  for (;;) {
    await delay(context.identity.timeoutMs ?? DEFAULT_TIMEOUT_MS, undefined, { signal });
    await client.query({ kind: 'status' });
  }
}

/**
 * Polls the swarm's processes, and throws when none is left. A swarm is down for a moment when the host of another run
 * takes it over, so two checks in a row must fail.
 */
async function pollProcesses({ context, log }: WatchedRun, signal: AbortSignal): Promise<never> {
  const check = async (): Promise<void> => {
    await delay(SWARM_POLL_MS, undefined, { signal });
    await expectRunning({ ...context.identity, folder: log.folder });
  };
  for (;;) await check().catch(check);
}
