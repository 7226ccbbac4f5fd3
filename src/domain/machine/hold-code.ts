import type { AccountHold } from '../commands/command.ts';

/** Whether a hold pauses an account. Any other is about workers that stand aside. */
export function isAccountPause(code: AccountHold['code']): code is 'USAGE_LIMIT' | 'LOGIN' {
  return code === 'USAGE_LIMIT' || code === 'LOGIN';
}
