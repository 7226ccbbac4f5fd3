/** What a surface offers for an item of a backlog. */

import type { ItemAction } from '#domain/item/item-state.ts';

/** How far the task of an action has come. An answer and another try are follow-ups. */
export interface ActionProgress {
  readonly kind: 'follow-up' | 'revert';
  /** The run that does the work, and the bare id of the task. */
  readonly runId: string;
  readonly taskId: string;
  /**
   * - `stopped`: the task or its run continues only after a decision.
   * - `undelivered`: the work is finished, but has not reached the target.
   */
  readonly state: 'done' | 'failed' | 'running' | 'stopped' | 'undelivered';
  /** Why it gets no further, for display. */
  readonly reason?: string;
}

export interface ItemOffer {
  /** The id of the item. */
  readonly id: string;
  /** Empty while an earlier action is unfinished. */
  readonly actions: readonly ItemAction[];
  readonly latest?: ActionProgress;
}
