/**
 * Finds and ends the processes that `setup` and `verify` leave outside their process group. They are known by variables
 * that they inherit, so any process can end them after a crash, and none of the user's is mistaken for one. Linux only.
 */
import { existsSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { ifCode } from '#base/errors/errors.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { listeningPorts } from '#base/shell/listening.ts';
import { endMarked, findMarked, type Mark, variablesOf } from '#base/shell/processes.ts';
import { lockOneOf } from '../../git/locks.ts';
import type { Worktree } from '../../git/place.ts';
import { readRecord, recordsOf } from '../record/record.ts';

type Checkout = Pick<Worktree, 'record'>;

/** What has started a daemon: `verify`, or one `setup` command in one directory. */
type Starter = 'verify' | { readonly command: string; readonly directory?: string | undefined };

/**
 * Command lines of compiler daemons that all checkouts share, including the user's. Each request names its sources, so
 * they cannot serve old code, and ending one would fail the build that is using it.
 */
const SHARED_DAEMONS =
  /^[^\0]*java\0.*\0org\.(?:gradle\.launcher\.daemon\.bootstrap\.Gradle|jetbrains\.kotlin\.daemon\.KotlinCompile)Daemon\0|^(?:[^\0]*\/)?sccache\0$/s;

/** The variables that mark the processes of `starter` in a checkout, or without `starter` those of all its steps. */
export function daemonMark({ record }: Checkout, starter?: Starter): Mark {
  return { RAFT_CHECKOUT_ID: record, ...(starter && stepMark(starter)) };
}

function stepMark(starter: Starter): Mark {
  if (starter === 'verify') return { RAFT_STEP_ID: starter };
  const { command, directory = '' } = starter;
  return { RAFT_STEP_ID: sha256Of(`${directory}\0${command}`) };
}

/** Ends the daemons of a checkout: all, or those of `starter`. */
export function endDaemons(checkout: Checkout, starter?: Starter): Promise<void> {
  return endMarked(daemonMark(checkout, starter), undefined, SHARED_DAEMONS);
}

/** Whether `endDaemons` would end a process. */
export async function hasDaemons(checkout: Checkout): Promise<boolean> {
  return (await findMarked(daemonMark(checkout), SHARED_DAEMONS)).length > 0;
}

/** Ends the daemons of the checkouts of any run that no process or claimant uses, as after a crash. */
export async function endAbandonedDaemons(repository: string): Promise<void> {
  for (const record of (await daemonsByRecord(repository, {})).keys()) {
    if ((await readRecord(record))?.claim !== undefined) continue;
    // Locking would create the directory of a removed checkout again.
    if (!existsSync(record)) await endDaemons({ record });
    else {
      const release = await lockOneOf([record], { timeoutMs: 0 }).catch(ifCode('DATA_LOCKED'));
      if (release !== undefined) await endDaemons({ record }).finally(release);
    }
  }
}

/** The daemons of one checkout, and the TCP ports on which they listen. */
export interface Servers extends Checkout {
  /** The name of the checkout's record. */
  readonly name: string;
  readonly ports: readonly number[];
}

/** What `starter` has left running in each checkout of a repository. */
export async function listServers(repository: string, starter: Starter): Promise<readonly Servers[]> {
  const daemons = [...(await daemonsByRecord(repository, stepMark(starter)))];
  return Promise.all(
    daemons.map(async ([record, pids]) => ({ record, name: basename(record), ports: await listeningPorts(pids) })),
  );
}

async function daemonsByRecord(repository: string, mark: Mark): Promise<ReadonlyMap<string, readonly number[]>> {
  const daemons = new Map<string, readonly number[]>();
  for (const pid of await findMarked({ ...mark, RAFT_CHECKOUT_ID: undefined }, SHARED_DAEMONS)) {
    const { RAFT_CHECKOUT_ID: record = '' } = await variablesOf(pid);
    if (dirname(dirname(record)) === recordsOf(repository)) daemons.set(record, [...(daemons.get(record) ?? []), pid]);
  }
  return daemons;
}
