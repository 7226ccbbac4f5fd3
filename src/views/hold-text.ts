/** How the surfaces word a hold on an account or on a worker. */

import type { AccountHold } from '#domain/commands/command.ts';
import { isAccountPause } from '#domain/machine/hold-code.ts';

/** `claude-code@laptop is paused until 14:00: reason`. `timeText` formats a wall clock time in ms. The caller makes it safe to show. */
export function holdText(
  { account, code, reason, until }: AccountHold & { readonly account: string },
  timeText: (at: number) => string,
): string {
  const state = isAccountPause(code) ? 'is paused' : 'stands aside';
  return `${account} ${state} until ${code === 'UNFIT' ? 'it is restarted' : timeText(until)}: ${reason}`;
}
