import type { Command } from 'commander';
import { pino } from 'pino';
import { startInstance } from '../../compose.ts';
import { hasCode, messageOf, SwarmError } from '../../protocol/errors.ts';
import type { NodeId } from '../../protocol/ids.ts';
import { reportSessions } from '../../shell/processes.ts';
import { type ChildOrder, type ChildWord, INSTANCE_EXIT, instanceExitCode, named } from '../../swarm/cluster/child.ts';
import { findSwarm } from '../../swarm/data-dir/discovery.ts';
import { openProject } from '../../swarm/data-dir/state-folder.ts';
import { HeldOutput } from '../held-output.ts';
import { packageVersion } from '../own-package.ts';

/** One instance of a swarm, started by its supervisor and never by hand. */
export function defineNode(command: Command): void {
  command.requiredOption('--swarm <dir>', 'swarm directory').requiredOption('--id <id>', 'instance id').action(runNode);
}

/** For an instance without supervisor to hand back its work; without a quorum that may never succeed. */
const ORPHAN_GRACE_MS = 10_000;

const TELL_NEED_MS = 1_000;
const MAX_TELL_NEED_MS = 10_000;

const STDOUT = 1;

export async function runNode({ swarm, id }: { readonly swarm: string; readonly id: string }): Promise<void> {
  // A full disk must neither end nor block the instance.
  const log = pino({ base: { node: id } }, new HeldOutput(STDOUT));
  const tell = (message: ChildWord): void => {
    process.send?.(message);
  };
  reportSessions((pid, change) => tell({ type: 'group', pid, change }));
  const stopFor = (cause: unknown, what: string): void => {
    const error = named(cause);
    const exitCode = instanceExitCode(error);
    log.fatal({ err: error, exitCode }, `${what}: ${messageOf(error)}`);
    tellUnfit(error, () => process.exit(exitCode));
  };
  try {
    const running = await startInstance({
      folder: findSwarm(openProject({ dir: swarm })),
      id: id as NodeId,
      version: packageVersion(),
      onTrouble: (error) => {
        if (hasCode(error, 'DIVERGED')) log.error({ err: error }, error.message);
        else log.warn({ err: error }, 'trouble');
      },
      onRoleChanged: ({ role, term, leaderId }) => log.info({ role, term, leaderId }, 'role'),
      onRoomChanged: (shortage) => {
        tell({ type: 'room', shortage: shortage?.message ?? null });
        if (shortage === undefined) log.info('disk space is available again');
        else log.error({ err: shortage }, shortage.message);
      },
      onRemoved: () => {
        log.warn('removed from the swarm; run "raft-manager members add" to add it back as a learner');
        void running.stop('hand-over').then(() => process.exit(INSTANCE_EXIT.stopped));
      },
      onStopped: (error) => stopFor(error, 'stopped unexpectedly'),
    });
    log.info({ url: running.url, pid: process.pid }, 'ready');
    let leaving: Promise<void> | undefined;
    const drain = (): Promise<void> => (leaving ??= running.instance.drain());
    const leave = async (manner: 'hand-over' | 'at-once'): Promise<void> => {
      await drain();
      await running.stop(manner);
      process.exit(INSTANCE_EXIT.stopped);
    };
    process.on('message', (order: ChildOrder) => {
      if (order.type === 'halt') process.exit(INSTANCE_EXIT.crashed);
      if (order.type === 'stop') void leave('at-once');
      else if (order.type === 'withdraw') void running.instance.withdraw().then(() => tell({ type: 'withdrawn' }));
      else void drain().then(() => tell({ type: 'drained' }));
    });
    // The supervisor is gone: no process would restart or stop this one.
    process.on('disconnect', () => {
      setTimeout(() => process.exit(INSTANCE_EXIT.crashed), ORPHAN_GRACE_MS).unref();
      void leave('at-once');
    });
    for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, () => void leave('hand-over'));
    tell({ type: 'ready', url: running.url });
    tellNeed(running.isNeeded, tell);
    void running.instance.caughtUp.then(() => tell({ type: 'caught-up' }));
  } catch (error) {
    stopFor(error, 'cannot start');
  }
}

/** Tells the supervisor whether anything needs the swarm, ever more rarely while nothing does. */
function tellNeed(isNeeded: () => boolean, tell: (word: ChildWord) => void, afterMs = TELL_NEED_MS): void {
  setTimeout(() => {
    const word = { type: 'needed', isNeeded: isNeeded() } as const;
    tell(word);
    tellNeed(isNeeded, tell, word.isNeeded ? TELL_NEED_MS : Math.min(2 * afterMs, MAX_TELL_NEED_MS));
  }, afterMs).unref();
}

/** Tells the supervisor when a restart would not help, and calls `done` after the message is sent. */
function tellUnfit(error: unknown, done: () => void): void {
  if (!(error instanceof SwarmError) || process.send === undefined || !process.connected) return done();
  const word: ChildWord = { type: 'unfit', code: error.code, message: error.message };
  process.send(word, () => done());
}
