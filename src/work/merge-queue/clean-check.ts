/** Runs `setup` and `verify` in a clean checkout, so that no server of another checkout answers the tests. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Millis } from '#base/values/ids.ts';
import type { Worktree } from '../git/place.ts';
import {
  endAbandonedDaemons,
  endDaemons,
  hasDaemons,
  listServers,
  type Servers,
} from '../worktree/isolation/daemons.ts';
import { makeClean } from '../worktree/open/clean-checkout.ts';
import { isMergeCheckout } from '../worktree/open/merge-checkout.ts';
import { STEP_TIMEOUT_MS } from '../worktree/steps/step.ts';
import { type CleanCheck, checkSetup, checkVerify } from './check.ts';
import type { CheckOutcome } from './port.ts';
import { checkWithFreePorts } from './port-collision.ts';

/** The most runs of one check. Two may not suffice, because a task that starts meanwhile can take a port again. */
const MAX_ROUNDS = 3;
const POLL_MS: Millis = 250;

/**
 * Runs `setup` and `verify` in a clean checkout. Waits for ports that other tasks hold, and leaves no daemon running.
 *
 * @throws the reason of `signal`.
 */
export function checkClean(checkout: Worktree, check: CleanCheck): Promise<CheckOutcome> {
  return checkWithFreePorts(checkout, check, checkWithOwnServers);
}

/**
 * Runs the check, and repeats it if servers of another checkout may have answered its tests.
 *
 * If the same `setup` listens on more ports in another checkout than in this one, it has found a port taken here, and
 * the tests may have reached other code. Those servers are ended or waited for before the check is repeated.
 */
async function checkWithOwnServers(checkout: Worktree, check: CleanCheck): Promise<CheckOutcome> {
  const { commit, onOutput, signal } = check;
  for (let round = 1; ; round += 1) {
    await endAbandonedDaemons(checkout.place.repository);
    const { foreign, outcome } = await checkOnce(checkout, check);
    if (foreign.length === 0) return outcome;
    const ports = [...new Set(foreign.flatMap((servers) => servers.ports))].join(', ');
    const reason = 'a server that setup started in another worktree may have answered the tests';
    const output = `${reason} (port ${ports}); derive its port from $RAFT_SLOT, or start it in verify`;
    if (round === MAX_ROUNDS) return { kind: 'failed', failure: { code: 'SETUP_FAILED', reason, output } };
    onOutput(`${output}\nverifying again without that server\n`);
    for (const servers of foreign) await freePorts(checkout, servers, signal);
    await makeClean(checkout, commit, { signal });
  }
}

async function checkOnce(
  checkout: Worktree,
  { setup, verify, ...options }: CleanCheck,
): Promise<{ readonly outcome: CheckOutcome; readonly foreign: readonly Servers[] }> {
  if (setup === undefined) return { outcome: await checkVerify(checkout, verify, options), foreign: [] };
  // Servers are listed several times, because they start and end with their tasks, at any moment.
  const seen: Servers[] = [];
  const observe = async (): Promise<void> => {
    seen.push(...(await listServers(checkout.place.repository, { command: setup, directory: options.directory })));
  };
  let reuse: Pick<CheckOutcome, 'isSetupReused'> = {};
  const onSetupReused = (): void => {
    reuse = { isSetupReused: true };
  };
  try {
    await observe();
    const failure = await checkSetup(checkout, setup, { ...options, onSetupReused });
    await observe();
    const outcome: CheckOutcome =
      failure === undefined ? await checkVerify(checkout, verify, options) : { kind: 'failed', failure };
    await observe();
    const counts = seen.filter(({ record }) => record === checkout.record).map(({ ports }) => ports.length);
    const foreign = seen.filter(({ ports }) => ports.length > Math.max(0, ...counts));
    // A setup that fails for another reason starts no server either.
    const isUnrelated = failure !== undefined && !/in use|EADDRINUSE/i.test(failure.output);
    return { outcome: { ...outcome, ...reuse }, foreign: isUnrelated ? [] : foreign };
  } finally {
    await endDaemons(checkout);
  }
}

/**
 * Frees the ports of another checkout's servers. Another check is waited for, because it would fail without its
 * servers. Servers in a task's worktree are ended, because an agent may work for hours.
 */
async function freePorts({ place }: Worktree, servers: Servers, signal: AbortSignal): Promise<void> {
  if (!isMergeCheckout(servers.name)) return endDaemons(servers);
  const deadline = performance.now() + STEP_TIMEOUT_MS;
  while (performance.now() < deadline && (await hasDaemons(servers))) {
    await delay(POLL_MS);
    signal.throwIfAborted();
    await endAbandonedDaemons(place.repository);
  }
}
