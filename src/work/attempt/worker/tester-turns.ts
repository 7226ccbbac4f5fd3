/** Lets the testers of a round take turns if they would share a server or a database. */
import { hasArea } from '#consensus/tasks/goal/round.ts';
import { leaseOf, type TaskRecord } from '#consensus/tasks/task/task.ts';
import { gitAt, type RunPlace } from '../../git/place.ts';
import { hasDaemons } from '../../worktree/isolation/daemons.ts';
import type { RoleSetting } from '../goal/port.ts';
import type { RoleCheckout } from '../goal/role-checkout.ts';
import { reserveWhenFree } from '../lease/reservations.ts';
import type { FailedAttempt } from '../outcome.ts';
import type { ResumableCall } from '../reviewer/resumable-call.ts';
import { showDelay } from '../show-delay.ts';
import type { LocalLease } from './local-lease.ts';

/** Matches a command that starts or fills a service whose processes do not belong to the checkout. */
const SERVICE_COMMAND = /\b(?:docker|podman|systemctl|brew services|psql|createdb|mysql|migrate|db:\w+)\b/;
/** Matches the name of a variable that points to a database or fixes a port. */
const SERVICE_VARIABLE = /(?:^|_)(?:DATABASE|DB|PORT|PGHOST|PGDATABASE|POSTGRES|MYSQL|MONGO|MONGODB|REDIS)(?:_|$)/;
const LOOPBACK_HOST = /^(?:localhost|127\.[\d.]+|\[::1\])(?::|$)/;
/** A pattern for `git grep -E` that matches a local address with a port, a fixed port, or the URL of a database. */
const SERVICE_TEXT = [
  String.raw`(localhost|127\.0\.0\.1|0\.0\.0\.0):[1-9]`,
  '(^|[^a-z])(port|listen[a-z]*)[^a-z0-9]{1,8}[1-9][0-9]{3}',
  '(postgres|postgresql|mysql|mongodb|redis)://',
].join('|');

interface Tester extends Pick<RoleSetting, 'record' | 'tasks'> {
  readonly call: ResumableCall;
  readonly lease: LocalLease;
  readonly commit: string;
  /** Whether its commands have a loopback interface of their own. */
  readonly isIsolated: boolean;
}

/** Whether a text file of `commit` names a port or a database. Lock files are left out, because they name registries. */
export async function hasServiceInFiles(place: RunPlace, commit: string): Promise<boolean> {
  const args = ['grep', '--no-recurse-submodules', '-qiIE', SERVICE_TEXT, commit, '--', ':!*.lock', ':!*-lock.*'];
  return (await gitAt(place, args, { exitCodes: [1] })).exitCode === 0;
}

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
  { call, commit, isIsolated, lease, record, tasks }: Tester,
): Promise<FailedAttempt | undefined> {
  const { run = '', setup } = record.spec.worktree ?? {};
  if (!hasArea(record) || setup?.includes('RAFT_SLOT')) return checkout.prepare(call);
  const isShared =
    namesSharedService(record.spec) || (!isIsolated && (await hasServiceInFiles(checkout.worktree.place, commit)));
  if (!isShared && setup === undefined) return checkout.prepare(call);
  const cause = isShared
    ? 'the testers may share a server or database'
    : 'the setup of another tester may start a server';
  const show = (reason?: string) => showDelay(lease, lease.queueLog(run), { phase: 'setup', reason });
  const turn = await reserveWhenFree(lease, {
    path: `.raft-manager/testers/${run}`,
    onWait: () => show(`waits for its turn, because ${cause}`),
  });
  await show();
  if (isShared) return checkout.prepare(call);
  // If another tester is working while this one has the turn, its `setup` started no server, so no turn is needed.
  if (tasks().some((other) => hasArea(other) && leaseOf(other) !== undefined && other.stage === 'working')) {
    await turn.release();
    return checkout.prepare(call);
  }
  const failed = await checkout.prepare(call);
  if (!(await hasDaemons(checkout.worktree))) await turn.release();
  return failed;
}
