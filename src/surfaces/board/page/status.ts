/** Names the status of a task or a run. This module does not depend on the DOM. */
import { WAITING_FOR_TURN } from '#base/errors/reasons.ts';
import type { Card, RunEntry } from '../wire.ts';

/** Each has its own icon and colour. */
export type StatusKind = 'review' | 'failed' | 'waiting' | 'ready' | 'running' | 'merging' | 'done' | 'stopped';

export interface Status {
  readonly kind: StatusKind;
  readonly label: string;
}

const PHASES = {
  setup: 'Setup',
  working: 'Working',
  review: 'In review',
  'queued-for-merge': 'Queued for merge',
  verifying: 'Verifying',
} as const;

const VERDICTS = {
  met: { kind: 'done', label: 'Goal met' },
  unmet: { kind: 'failed', label: 'Goal not met' },
  unchecked: { kind: 'stopped', label: 'Not checked' },
} as const;

export const REVERTED: Status = { kind: 'stopped', label: 'Reverted' };

export function statusOf(card: Card, now: number): Status {
  const { branch, column, state } = card;
  if (state === 'failed') return { kind: 'failed', label: 'Failed' };
  if (state === 'cancelled') return { kind: 'stopped', label: 'Cancelled' };
  switch (column) {
    case 'needs-you':
      return { kind: 'review', label: 'Needs review' };
    case 'at-work':
    case 'merging':
      return activeStatusOf(card);
    case 'done':
      if (card.revertedBy != null) return REVERTED;
      if (card.role === 'tester') return testerStatus(card);
      return { kind: 'done', label: branch === null ? 'Completed' : 'Merged' };
    case 'ready':
      return queuedStatusOf(card, now);
  }
}

function activeStatusOf({ column, phase, reason }: Card): Status {
  if (reason === WAITING_FOR_TURN) return { kind: 'waiting', label: 'Waiting to verify' };
  return { kind: column === 'at-work' ? 'running' : 'merging', label: PHASES[phase ?? 'working'] };
}

function queuedStatusOf({ state, waitsFor, waitsUntil }: Card, now: number): Status {
  if (state === 'assigned' || state === 'running') return { kind: 'waiting', label: 'Interrupted' };
  if (state === 'blocked') return { kind: 'waiting', label: 'Blocked' };
  if (waitsFor.length > 0) return { kind: 'waiting', label: 'Waiting' };
  return (waitsUntil ?? 0) > now ? { kind: 'waiting', label: 'Delayed' } : { kind: 'ready', label: 'Ready' };
}

const OPEN_ITEMS: Status = { kind: 'review', label: 'Open items' };

function testerStatus({ hasOnlyOpenItems, verdict }: Card): Status {
  return hasOnlyOpenItems ? OPEN_ITEMS : VERDICTS[verdict ?? 'unchecked'];
}

const RUN_STATUS: Readonly<Record<string, Status>> = {
  running: { kind: 'running', label: 'Running' },
  'needs-review': { kind: 'review', label: 'Needs review' },
  interrupted: { kind: 'waiting', label: 'Interrupted' },
  finished: { kind: 'done', label: 'Finished' },
  cancelled: { kind: 'stopped', label: 'Cancelled' },
};

export function runStatusOf({ goalStatus, hasOnlyOpenItems, issues, reverted, state }: RunEntry): Status {
  if (state === 'finished' && hasOnlyOpenItems) return OPEN_ITEMS;
  // A revert outdates the check of a backlog, but the other issues keep their verdicts.
  const isUnchecked = goalStatus === 'unchecked' && (issues === undefined || reverted === undefined);
  if (state === 'finished' && (goalStatus === 'unmet' || isUnchecked)) return VERDICTS[goalStatus];
  return RUN_STATUS[state] ?? { kind: 'stopped', label: 'Stopped' };
}
