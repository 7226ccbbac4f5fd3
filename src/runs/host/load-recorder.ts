/** Writes to a run's timeline when the processors of this machine were saturated, so that more agents would not have helped. */
import { cpus } from 'node:os';
import type { Timeline } from '#base/state/timeline.ts';

const MIN_INTERVAL_MS = 2_000;
const MAX_IDLE_SHARE = 0.15;

/** The wall clock, and the time that all processors together have spent since the boot. */
type Sample = Readonly<Record<'at' | 'busyMs' | 'idleMs', number>>;

/** Returns a function that judges the time since its last sample. The counters are cumulative, so it needs no timer. */
export function recordLoad(timeline: Timeline, sample: () => Sample = sampleProcessors): () => void {
  let last = sample();
  return () => {
    if (Date.now() - last.at < MIN_INTERVAL_MS) return;
    const next = sample();
    const [busyMs, idleMs] = [next.busyMs - last.busyMs, next.idleMs - last.idleMs];
    if (idleMs < (busyMs + idleMs) * MAX_IDLE_SHARE) timeline('saturated', { from: last.at })();
    last = next;
  };
}

function sampleProcessors(): Sample {
  const all = cpus().map(({ times }) => times);
  const busyMs = all.reduce((sum, { irq, nice, sys, user }) => sum + irq + nice + sys + user, 0);
  return { at: Date.now(), busyMs, idleMs: all.reduce((sum, { idle }) => sum + idle, 0) };
}
