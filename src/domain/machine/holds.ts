/** Holds on accounts that cannot work for now, after a usage limit or an expired login, and on workers that stand aside. */
import { present } from '#base/values/present.ts';
import type { AccountHold } from '../commands/command.ts';
import { queueTask } from '../task/dependencies.ts';
import { type Change, type Held, putTask } from './change.ts';
import { namedAccount } from './sites.ts';
import type { MachineState } from './state.ts';
import { withoutDeclines } from './takers.ts';

/**
 * The interval at which one more task may start after an account's hold has ended. If the limit still applies, only one
 * task fails.
 */
const RESTART_INTERVAL_MS = 5_000;
/** Time after the end of a hold from which the account has no limit. */
const RESTART_MS = 5 * 60_000;

/**
 * Puts the account on hold that an attempt is using: its reviewer's, its role's or its instance's. Returns its name.
 * Claimants have no account.
 */
export function holdAccount(change: Change, { lease, record }: Held, hold: AccountHold): string | undefined {
  const { state } = change;
  const ofReviewer = record.stage === 'review' ? record.spec.worktree?.review?.executor : undefined;
  const named = ofReviewer ?? record.spec.role?.executor;
  const account =
    named === undefined ? state.instances.get(lease.holder)?.account : namedAccount(state, named, lease.machine);
  if (account !== undefined) putHold(change, account, hold);
  return account;
}

/** A longer hold on the account stays. */
export function putHold({ state, at, hash, events }: Change, account: string, hold: AccountHold): void {
  for (const [name, { until }] of state.holds) if (until + RESTART_MS < at) state.holds.delete(name);
  const known = state.holds.get(account);
  if (known !== undefined && known.code !== 'FAILING' && known.until >= hold.until) return;
  const { code, until, reason, runId } = hold;
  state.holds.set(account, { account, code, until, reason, ...present({ runId }) });
  hash.value(hold);
  events.push({ type: 'account', account, hold: { code, until, reason }, ...present({ runId }) });
}

export function dropHold({ state, hash, events }: Change, account: string): void {
  const runId = state.holds.get(account)?.runId;
  state.holds.delete(account);
  hash.value(account);
  events.push({ type: 'account', account, hold: undefined, ...present({ runId }) });
}

/**
 * Ends the holds that are not about one run, and the pauses of tasks that were released because of them. Workers retry the
 * tasks that they have declined.
 */
export function endHolds(change: Change): void {
  const { state } = change;
  for (const { account, runId } of [...state.holds.values()]) if (runId === undefined) dropHold(change, account);
  for (const { id } of [...state.index.paused()]) {
    const record = state.tasks.get(id);
    const isHeld = record?.last?.outcome === 'released';
    if (isHeld) queueTask(change, record, { notBefore: 0, reason: '' });
  }
  for (const record of state.tasks.values()) {
    if ((record.declinedBy ?? record.failedOn) !== undefined) putTask(change, withoutDeclines(record));
  }
}

/** Number of further prompts that the account may work on at `at`; undefined: no limit. */
export function roomOf(state: MachineState, account: string | undefined, at: number): number | undefined {
  const hold = account === undefined ? undefined : state.holds.get(account);
  if (hold === undefined || hold.code === 'FAILING' || at >= hold.until + RESTART_MS) return undefined;
  if (at < hold.until) return 0;
  let active = 0;
  for (const { id, account: theirs } of state.instances.values()) {
    if (theirs === account) active += state.index.merges.loadOf(id);
  }
  return Math.max(0, 1 + Math.floor((at - hold.until) / RESTART_INTERVAL_MS) - active);
}

/** The next time after `at` at which an account may work on more prompts than at `at`. */
export function nextRoomAt(state: MachineState, at: number): number | undefined {
  const times = [...state.holds.values()].flatMap(({ code, until }) => {
    if (code === 'UNFIT') return [];
    if (at < until) return until;
    if (at >= until + RESTART_MS) return [];
    return until + (1 + Math.floor((at - until) / RESTART_INTERVAL_MS)) * RESTART_INTERVAL_MS;
  });
  return times.length === 0 ? undefined : Math.min(...times);
}
