/** Lets the testers of a round take turns if they are known to share a server or a database. */
import type { TaskSpec } from '#domain/commands/command.ts';
import { hasArea } from '#domain/goal/round.ts';
import type { TaskRecord } from '#domain/task/task.ts';
import type { RunPlace } from '../../git/place.ts';
import { endDaemons } from '../../worktree/isolation/daemons.ts';
import { hasSetupLeftDaemons } from '../../worktree/record/record.ts';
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

interface Tester {
  readonly call: ResumableCall;
  readonly lease: LocalLease;
  readonly record: TaskRecord;
}

/** Whether the settings of a task name a service that all of its checkouts would use. */
export function namesSharedService({ env, envFrom = [], sandboxHosts = [], worktree }: TaskSpec): boolean {
  return (
    SERVICE_COMMAND.test(worktree?.setup ?? '') ||
    [...Object.keys(env), ...envFrom].some((name) => SERVICE_VARIABLE.test(name)) ||
    sandboxHosts.some((host) => LOOPBACK_HOST.test(host))
  );
}

/** Whether the checkouts of a run are known to share a service. A `setup` that uses `RAFT_SLOT` gives each its own. */
export async function sharesService(place: RunPlace, spec: TaskRecord['spec']): Promise<boolean> {
  const { setup } = spec.worktree ?? {};
  if (setup?.includes('RAFT_SLOT')) return false;
  return namesSharedService(spec) || (setup !== undefined && (await hasSetupLeftDaemons(place)));
}

/** Prepares the checkout, after waiting for the tester's turn if it needs one. The turn is a reservation, which ends with the lease. */
export async function prepareInTurn(
  checkout: RoleCheckout,
  { call, lease, record }: Tester,
): Promise<FailedAttempt | undefined> {
  const { place } = checkout.worktree;
  const needsTurn = async (): Promise<boolean> => hasArea(record) && (await sharesService(place, record.spec));
  if (!(await needsTurn())) {
    const failed = await checkout.prepare(call);
    // If no `setup` has run on this machine before, only this one or that of another tester shows its server.
    if (!(await needsTurn())) return failed;
    await endDaemons(checkout.worktree);
  }
  const show = (reason?: string) => showDelay(lease, lease.queueLog(place.run), { phase: 'setup', reason });
  await reserveWhenFree(lease, {
    path: `.raft-manager/testers/${place.run}`,
    onWait: () => show('waits for its turn, because the testers share a server or database'),
  });
  await show();
  return checkout.prepare(call);
}
