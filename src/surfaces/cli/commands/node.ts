import { setFlagsFromString } from 'node:v8';
import type { Command } from 'commander';
import { pino } from 'pino';
import { hasCode, messageOf, SwarmError } from '#base/errors/errors.ts';
import { sendToParent } from '#base/shell/parent-channel.ts';
import { reportSessions } from '#base/shell/processes.ts';
import type { NodeId } from '#base/values/ids.ts';
import { startInstance } from '#compose/instance.ts';
import { findSwarm } from '#swarm/data-dir/discovery.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import { loadAssignment } from '#swarm/hosting/assignment.ts';
import type { ChildOrder, ChildWord } from '#swarm/hosting/child.ts';
import { asDiskFull, INSTANCE_EXIT, instanceExitCode } from '#swarm/server/exit-codes.ts';
import { HeldOutput } from '../held-output.ts';
import { type InstanceOptions, packageVersion } from '../own-package.ts';

/** Runs one instance of a swarm. Only the supervisor calls this command. */
export function defineNode(command: Command): void {
  command
    .requiredOption('--swarm <dir>', 'swarm directory')
    .requiredOption('--id <id>', 'instance id')
    .option('--assigned', "work as the supervisor's assignment says")
    .action(runNode);
}

/** Time for an orphaned instance to release its tasks, which may never succeed without a quorum. */
const ORPHAN_GRACE_MS = 10_000;

const DEMAND_INTERVAL_MS = 1_000;
const MAX_DEMAND_INTERVAL_MS = 10_000;

const STDOUT = 1;

export async function runNode({ assigned, id, swarm }: InstanceOptions): Promise<void> {
  // A full disk must neither crash nor block the instance.
  const log = pino({ base: { node: id } }, new HeldOutput(STDOUT));
  const notify = (message: ChildWord): void => sendToParent(message);
  reportSessions((pid, change, graceMs) => notify({ type: 'group', pid, change, graceMs }));
  const stopFor = (cause: unknown, what: string): void => {
    const error = asDiskFull(cause);
    const exitCode = instanceExitCode(error);
    log.fatal({ err: error, exitCode }, `${what}: ${messageOf(error)}`);
    reportFatal(error, () => process.exit(exitCode));
  };
  try {
    const folder = findSwarm(openProject({ dir: swarm }));
    const running = await startInstance({
      folder,
      ...(assigned && { assignment: loadAssignment(folder) }),
      id: id as NodeId,
      version: packageVersion(),
      onTrouble: (error) => {
        if (hasCode(error, 'DIVERGED')) log.error({ err: error }, error.message);
        else log.warn({ err: error }, 'trouble');
      },
      onWarning: (text) => {
        log.warn(text);
        notify({ type: 'warning', text });
      },
      onRoleChanged: ({ role, term, leaderId }) => log.info({ role, term, leaderId }, 'role'),
      onRoomChanged: (shortage) => {
        notify({ type: 'room', shortage: shortage?.message ?? null });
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
      else if (order.type === 'withdraw') void running.instance.withdraw().then(() => notify({ type: 'withdrawn' }));
      else void drain().then(() => notify({ type: 'drained' }));
    });
    // No other process would restart or stop this one.
    onSupervisorExit(() => {
      setTimeout(() => process.exit(INSTANCE_EXIT.crashed), ORPHAN_GRACE_MS).unref();
      void leave('at-once');
    });
    for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, () => void leave('hand-over'));
    notify({ type: 'ready', url: running.url });
    if (assigned) optimizeLater();
    reportDemand(running.isNeeded, notify);
    void running.instance.caughtUp.then(() => notify({ type: 'caught-up' }));
  } catch (error) {
    stopFor(error, 'cannot start');
  }
}

/**
 * Makes V8 optimize a function only after 32 times the usual work. The worker of a run mostly waits, so the compiler costs more
 * CPU time than it saves. Call it after the start: with other flags, Node cannot use the code cache of its own modules.
 */
function optimizeLater(): void {
  setFlagsFromString(`--invocation-count-for-turbofan=${32 * 3_000}`);
}

/** Calls `listener` when the channel to the supervisor closes, or immediately if it is already closed. */
function onSupervisorExit(listener: () => void): void {
  if (process.send !== undefined && !process.connected) listener();
  else process.on('disconnect', listener);
}

/** Reports to the supervisor whether the swarm is in use, with backoff while it is idle. */
function reportDemand(
  isNeeded: () => boolean,
  notify: (report: ChildWord) => void,
  afterMs = DEMAND_INTERVAL_MS,
): void {
  setTimeout(() => {
    const report = { type: 'needed', isNeeded: isNeeded() } as const;
    notify(report);
    reportDemand(
      isNeeded,
      notify,
      report.isNeeded ? DEMAND_INTERVAL_MS : Math.min(2 * afterMs, MAX_DEMAND_INTERVAL_MS),
    );
  }, afterMs).unref();
}

/** Reports an error that a restart would not fix, and calls `done` after the message is sent. */
function reportFatal(error: unknown, done: () => void): void {
  if (!(error instanceof SwarmError) || process.send === undefined || !process.connected) return done();
  const report: ChildWord = { type: 'unfit', code: error.code, message: error.message };
  process.send(report, () => done());
}
