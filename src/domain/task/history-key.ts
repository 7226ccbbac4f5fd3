/** Converts the key `history` between the value that a user writes and the fields that the log stores. */

import { present } from '#base/values/present.ts';
import type { WorktreeSpec } from './worktree.ts';

/** The keys that store `history`. Earlier releases know no `items`, and divided work is linear. */
type StoredHistory = Pick<WorktreeSpec, 'commitPerItem' | 'history'>;

/** The key `history` as a user writes it. */
export interface WrittenHistory {
  readonly history?: 'items' | 'linear' | 'merge';
}

/** `keys` with `history` as the log stores it. */
export function toStoredHistory<T extends WrittenHistory>({ history, ...keys }: T): Omit<T, 'history'> & StoredHistory {
  return { ...keys, ...(history === 'items' ? { history: 'linear', commitPerItem: true } : present({ history })) };
}

/** The key `history` of `keys`, which may be as the log stores them. */
export function toWrittenHistory(keys: Pick<StoredHistory, 'commitPerItem'> & WrittenHistory): WrittenHistory {
  return present({ history: keys.commitPerItem ? 'items' : keys.history });
}
