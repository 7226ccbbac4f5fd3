/** Lets the testers of a round take turns if they would share a server or a database. */
import { hasArea } from '#consensus/tasks/goal/round.ts';
import { leaseOf, type TaskRecord } from '#consensus/tasks/task/task.ts';
import { hasDaemons } from '../../worktree/isolation/daemons.ts';
import type { RoleSetting } from '../goal/port.ts';
import type { RoleCheckout } from '../goal/role-checkout.ts';
import type { FailedAttempt } from '../outcome.ts';
import { showDelay } from '../show-delay.ts';
import type { LocalLease } from './local-lease.ts';

/** Matches a command that starts or fills a service whose processes do not belong to the checkout. */
const SERVICE_COMMAND = /\b(?:docker|podman|systemctl|brew services|psql|createdb|mysql|migrate|db:\w+)\b/;
/** Matches the name of a variable that points to a database or fixes a port. */
const SERVICE_VARIABLE = /(?:^|_)(?:DATABASE|DB|PORT|PGHOST|PGDATABASE|POSTGRES|MYSQL|MONGO|MONGODB|REDIS)(?:_|$)/;
const LOOPBACK_HOST = /^(?:localhost|127\.[\d.]+|\[::1\])(?::|$)/;

/** Whether the settings of a task name a service that all of its checkouts would use. */
export function namesSharedService({ env, envFrom = [], sandboxHosts = [], worktree }: TaskRecord['spec']): boolean {
  return (
    SERVICE_COMMAND.test(worktree?.setup ?? '') ||
    [...Object.keys(env), ...envFrom].some((name) => SERVICE_VARIABLE.test(name)) ||
    sandboxHosts.some((host) => LOOPBACK_HOST.test(host))
  );
}

/**
 * Prepares the checkout, after waiting for the tester's turn if it needs one. Only running `setup` shows whether that
 * starts a server, so the first tester runs it alone. The turn is a reservation, which ends with the lease.
 */
export async function prepareInTurn(
  checkout: RoleCheckout,
  { lease, record, tasks }: Pick<RoleSetting, 'record' | 'tasks'> & { readonly lease: LocalLease },
): Promise<FailedAttempt | undefined> {
  const { run = '', setup } = record.spec.worktree ?? {};
  const isShared = namesSharedService(record.spec);
  const isApart = setup === undefined ? !isShared : setup.includes('RAFT_SLOT');
  if (!hasArea(record) || isApart) return checkout.prepare();
  const cause = isShared
    ? 'the testers may share a server or database'
    : 'the setup of another tester may start a server';
  const show = (reason?: string) => showDelay(lease, lease.queueLog(run), { phase: 'setup', reason });
  const turn = await lease.mergeLock.take(lease.signal, {
    path: `.raft-manager/testers/${run}`,
    onWait: () => show(`waits for its turn, because ${cause}`),
  });
  await show();
  // A tester that works without the turn has found that `setup` starts no server.
  if (tasks().some((other) => hasArea(other) && leaseOf(other) !== undefined && other.stage === 'working')) {
    await turn.release();
    return checkout.prepare();
  }
  const failed = await checkout.prepare();
  if (!isShared && !(await hasDaemons(checkout.worktree))) await turn.release();
  return failed;
}
