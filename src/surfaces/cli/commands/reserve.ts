import type { Command } from 'commander';
import { SwarmError } from '#base/errors/errors.ts';
import { newId } from '#base/shell/random-id.ts';
import { present } from '#base/values/present.ts';
import type { ReserveCommand } from '#domain/commands/command.ts';
import { changeTask } from '#runs/act/change-task.ts';
import { parseTime, type ReachOptions, withReach } from '../options.ts';
import { printResult, tableLines } from '../reach.ts';
import { readProject } from '../run-context.ts';
import { claimantName, type FenceOptions, fenceOption, parseFence } from '../task-requests.ts';

/** Reserves files, so that two agents do not edit the same one. */
export function defineReserve(command: Command): void {
  command
    .argument('[paths...]', 'paths or globs, relative to the repository root')
    .option('--as <name>', 'name of the holder (default: RAFT_MANAGER_AGENT, or USER-HOST)')
    .option('--shared', 'make a shared reservation (default: exclusive)')
    .option('--task <id>', 'tie the reservation to the lease of this task (id or RUN/TASK), so that both end together')
    .option('--fence <n>', "fence of the task's lease; required with --task", parseFence)
    .option(
      '--lease <time>',
      'how long the reservation lasts without renewal (default: the --lease of the swarm)',
      parseTime,
    )
    .option('--id <id>', 'reservation id (default: generated)')
    .option('--list', 'list the current reservations');
  withReach(command, 'raft-manager reserve "src/api/**" --as builder --lease 10m').action(reservePaths);
}

export function defineRelease(command: Command): void {
  command.argument('<reservation>', 'reservation id').addOption(fenceOption('reserve'));
  withReach(command, 'raft-manager release r-1f2e3d4c --fence 31').action(releaseReservation);
}

async function reservePaths(paths: readonly string[], options: ReserveOptions): Promise<void> {
  if (options.list) return listReservations(options);
  const command = reserveCommandOf(paths, options);
  const { holder, mode } = command;
  const project = readProject(options);
  const granted =
    options.task === undefined
      ? await (await project.defaultRun()).execute(command)
      : (await changeTask(await project.task(options.task, { view: 'caller' }), command)).result;
  const words = `${granted.reservationId} reserved with fence ${granted.fence}: ${command.paths.join(' ')}`;
  printResult(options, { ...granted, holder, paths: command.paths, mode }, words);
}

async function releaseReservation(reservationId: string, options: FenceOptions): Promise<void> {
  const command = { kind: 'release-reservation', reservationId, fence: options.fence } as const;
  const released = await (await readProject(options).defaultRun()).execute(command);
  printResult(options, released, `${reservationId} is released`);
}

function reserveCommandOf(paths: readonly string[], options: ReserveOptions): ReserveCommand {
  const { fence, id, lease, shared, task } = options;
  if (paths.length === 0) throw new SwarmError('BAD_INPUT', 'specify at least one path or glob, or use --list');
  if ((task === undefined) !== (fence === undefined)) {
    throw new SwarmError(
      'BAD_INPUT',
      "--task and --fence must be used together; specify the fence of the task's lease",
    );
  }
  return {
    kind: 'reserve',
    reservationId: id ?? newId('r'),
    holder: claimantName(options.as),
    paths,
    mode: shared ? 'shared' : 'exclusive',
    ...(task === undefined || fence === undefined ? {} : { task: { taskId: task, fence } }),
    ...present({ leaseMs: lease }),
  };
}

async function listReservations(options: ReserveOptions): Promise<void> {
  const { run } = await readProject(options).current();
  const reservations = await run.query({ kind: 'reservations' });
  printResult(options, reservations, () =>
    tableLines(reservations, [
      { title: 'RESERVATION', value: ({ id }) => id },
      { title: 'HOLDER', value: ({ holder }) => holder },
      { title: 'MODE', value: ({ mode }) => mode },
      { title: 'FENCE', value: ({ fence }) => String(fence), align: 'right' },
      { title: 'PATHS', value: ({ paths }) => paths.join(' ') },
    ]),
  );
}

interface ReserveOptions extends ReachOptions {
  readonly as?: string;
  readonly shared?: true;
  readonly task?: string;
  readonly fence?: number;
  readonly lease?: number;
  readonly id?: string;
  readonly list?: true;
}
