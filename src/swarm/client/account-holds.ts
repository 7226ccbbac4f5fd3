/** Describes accounts that are paused by a usage limit or an expired login. */

import { plain } from '#base/shell/plain-text.ts';
import { dayOf, momentOf } from '#base/time/local-time.ts';
import type { AccountHold } from '#consensus/tasks/commands/command.ts';

export type Hold = AccountHold & { readonly account: string };

/** `claude-code is paused until 14:00: reason`, in local time. `now`: wall clock in ms. */
export function holdWords(name: string, { reason, until }: Pick<AccountHold, 'reason' | 'until'>, now: number): string {
  return `${plain(name)} is paused until ${localTime(until, now)}: ${plain(reason)}`;
}

/** One line for each account that is still paused. */
export function holdLines(holds: readonly Hold[] | undefined, now: number): readonly string[] {
  const open = (holds ?? []).filter(({ until }) => until > now);
  const nameOf = accountNames(open.map(({ account }) => account));
  return open.map((hold) => holdWords(nameOf(hold.account), hold, now));
}

/** Accounts are named `claude-code@host`. The host is shown only where it distinguishes them. */
export function accountNames(accounts: readonly string[]): (account: string) => string {
  const hosts = new Set(accounts.map((account) => account.split('@')[1]));
  return (account) => (hosts.size > 1 ? account : (account.split('@')[0] ?? account));
}

/** `14:00`, or `2026-12-24 14:00` on another day. */
function localTime(at: number, now: number): string {
  // A limit that ends within a minute has not ended yet.
  const moment = momentOf(Math.ceil(at / 60_000) * 60_000);
  return moment.replace(`${dayOf(now)} `, '');
}
