import { sleep } from '#base/time/abortable-wait.ts';
import { isNoTaskNow } from '#base/time/request-retry.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { asData } from '#base/values/text.ts';
import type { TaskFence } from '#domain/commands/command.ts';
import type { StateCounts } from '#domain/task/task.ts';
import type { Session } from '../session.ts';
import type { SwarmEvent } from '../swarm-link.ts';
import type { Call } from '../tool.ts';

/** Maximum wait without an event: a task's delay can expire without one, and events can be lost. */
const POLL_INTERVAL_MS: Millis = 1_000;
/** Wait after a refusal, which costs a log entry. */
const REFUSED_PAUSE_MS: Millis = 5_000;
/** Minimum wait: a busy swarm has events all the time. */
const MIN_PAUSE_MS: Millis = 25;

/** `refused`: the swarm assigns no tasks at the moment. */
type ClaimAttempt =
  | { readonly kind: 'claimed'; readonly claim: TaskFence }
  | { readonly kind: 'refused' | 'too-late' | 'not-asked'; readonly why: string };

export const NOT_ASKED: ClaimAttempt = { kind: 'not-asked', why: 'no task is ready' };

interface Waiting {
  readonly capabilities: readonly string[];
  /** Undefined: tasks without a run. */
  readonly runId: string | undefined;
  readonly waitMs: Millis;
  claim(): Promise<TaskFence>;
}

/** Undefined if no task became ready in time. @throws the abort reason of the call */
export async function claimWhenReady({ waitMs, ...waiting }: Waiting, call: Call): Promise<TaskFence | undefined> {
  const { session, signal, reportProgress } = call;
  let change = new AbortController();
  const unlisten = session.listen((event) => {
    if (isRelevant(event)) change.abort();
  });
  const deadline = performance.now() + waitMs;
  try {
    for (;;) {
      signal.throwIfAborted();
      // Before the query, so that an event during it is not lost.
      change = new AbortController();
      const { attempted, counts } = await claimIfReady(waiting, session);
      if (attempted.kind === 'claimed') return attempted.claim;
      const left = deadline - performance.now();
      if (left <= 0) return undefined;
      reportProgress(`${attempted.why}; ${counts.running} running, ${counts.queued} queued`, waitMs / 1_000);
      const pause = attempted.kind === 'refused' ? REFUSED_PAUSE_MS : MIN_PAUSE_MS;
      await sleep(Math.min(left, pause), signal);
      await sleep(Math.min(left - pause, POLL_INTERVAL_MS), AbortSignal.any([signal, change.signal]));
    }
  } finally {
    unlisten();
  }
}

/** Queries before it claims: a query costs nothing, a refused claim costs a log entry. */
async function claimIfReady(
  { capabilities, claim, runId }: Omit<Waiting, 'waitMs'>,
  session: Session,
): Promise<{ readonly attempted: ClaimAttempt; readonly counts: StateCounts }> {
  const query = { kind: 'brief', holders: [], capabilities, since: null, ...present({ runId }) } as const;
  const { counts, paused, ready } = await session.query(query);
  if (paused !== null) return { attempted: { kind: 'not-asked', why: `paused ${asData(paused)}` }, counts };
  return { attempted: ready === null ? NOT_ASKED : await tryClaim(claim), counts };
}

export async function tryClaim(claim: () => Promise<TaskFence>): Promise<ClaimAttempt> {
  try {
    return { kind: 'claimed', claim: await claim() };
  } catch (error) {
    if (!isNoTaskNow(error)) throw error;
    // Another client claimed the task first; another task may be ready.
    return { kind: error.code === 'NOTHING_READY' ? 'too-late' : 'refused', why: error.message };
  }
}

/** Output, turns and notes of workers make no task ready. */
function isRelevant(event: SwarmEvent): boolean {
  if (event.type !== 'applied') return event.type !== 'role';
  return event.events.some(({ type }) => !['output', 'pre-output', 'check-failed', 'turn', 'note'].includes(type));
}
