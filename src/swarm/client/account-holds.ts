/** Describes accounts that are paused by a usage limit or an expired login, and workers that stand aside. */

import { plain } from '#base/shell/plain-text.ts';
import { dayOf, momentOf, timeOf } from '#base/time/local-time.ts';
import type { AccountHold } from '#domain/commands/command.ts';
import { holdText } from '#views/hold-text.ts';

export type Hold = AccountHold & { readonly account: string };

/** `claude-code@laptop is paused until 14:00: reason`, in local time. `now`: wall clock in ms. */
export function holdWords(hold: Hold, now: number): string {
  return plain(holdText(hold, (at) => localTime(at, now)));
}

/** One line for each account that is still paused. */
export function holdLines(holds: readonly Hold[] | undefined, now: number): readonly string[] {
  return (holds ?? []).filter(({ until }) => until > now).map((hold) => holdWords(hold, now));
}

/** `14:00`, or `2026-12-24 14:00` on another day. */
function localTime(at: number, now: number): string {
  // A limit that ends within a minute has not ended yet.
  const end = Math.ceil(at / 60_000) * 60_000;
  return dayOf(end) === dayOf(now) ? timeOf(end) : momentOf(end);
}
