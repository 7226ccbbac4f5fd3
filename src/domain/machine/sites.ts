/** The accounts and sites of workers, and the holds on them. */
import { applies } from '../commands/level-rules.ts';
import { type TaskRecord, usesWorkerModel } from '../task/task.ts';
import { RunningHash } from './hash.ts';
import { isAccountPause } from './hold-code.ts';
import type { Instance, MachineState } from './state.ts';

/**
 * The name of an executor in accounts and sites. A command line becomes its prefix and a hash, as in `exec-3fa2c1`,
 * because it may contain a key, and these names appear in notifications.
 */
export function shortName(executor: string): string {
  const prefix = /^(exec|acp):/.exec(executor)?.[1];
  if (prefix === undefined) return executor;
  const hash = new RunningHash();
  hash.value(executor);
  return `${prefix}-${hash.hex.slice(0, 6)}`;
}

/**
 * Names the workers that are expected to fail `record` alike: those with the same executor in the same clone. The
 * executor of a worker has no part in a command, or in a role that names its own.
 */
export function siteOf(instance: Instance, { spec }: TaskRecord): string {
  return siteName(instance, usesWorkerModel(spec) ? instance.executor : (spec.role?.name ?? 'command'));
}

/** The sites of an instance for prompts and for commands. */
export function sitesOf(instance: Instance): readonly string[] {
  return [siteName(instance, instance.executor), siteName(instance, 'command')];
}

function siteName(instance: Instance, program = 'agent'): string {
  return `${program}@${cloneName(instance)}`;
}

/** Names the workers that have the same clone on the same machine. */
export function cloneName({ clone, machine = 'unnamed' }: Instance): string {
  return clone === undefined ? machine : `${machine}:${clone}`;
}

/** The account of the executor that a reviewer or a role names. Each machine has its own login. */
export function namedAccount(state: MachineState, executor: string, machine: string | undefined): string {
  const name = applies('shortAccountNames', state) ? shortName(executor) : executor;
  return machine !== undefined && applies('accountsPerMachine', state) ? `${name}@${machine}` : name;
}

/** The code of a hold that keeps `instance` from the next attempt at `record`; undefined if there is none at `at`. */
export function holdOn(
  state: MachineState,
  instance: Instance,
  record: TaskRecord,
  at: number,
): 'USAGE_LIMIT' | 'LOGIN' | undefined {
  if (state.holds.size === 0) return undefined;
  for (const account of accountsFor(state, instance, record)) {
    const hold = state.holds.get(account);
    if (hold !== undefined && isAccountPause(hold.code) && at < hold.until) return hold.code;
  }
  return undefined;
}

function accountsFor(state: MachineState, instance: Instance, { pendingReview, spec }: TaskRecord): readonly string[] {
  const own = usesWorkerModel(spec) && instance.account !== undefined ? [instance.account] : [];
  const named = pendingReview === undefined ? spec.role?.executor : spec.worktree?.review?.executor;
  // Without this rule, the task itself waits for such an account.
  if (named === undefined || !applies('accountsPerMachine', state)) return own;
  return [...own, namedAccount(state, named, instance.machine)];
}

/** Whether the site has failed so many tasks in a row that others are preferred at `at`. */
export function standsAside({ holds }: MachineState, site: string, at: number): boolean {
  const hold = holds.get(site);
  return hold?.code === 'FAILING' && at < hold.until;
}
