import { SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { type RunningInstance, startInstance } from '#compose/instance.ts';
import type { NodeStatus } from '#consensus/node/port.ts';
import type { Assignment } from '#swarm/hosting/assignment.ts';
import type { Executor } from '#work/executors/port.ts';

/** An agent instance in this process: a Raft node, and a worker that executes the tasks assigned to it. */
export interface SwarmInstance {
  /** The member id, as it appears in tasks and in the log. */
  readonly id: string;
  /** The `ws://host:port` URL that other members connect to. */
  readonly url: string;
  /** This node's view of itself and of the swarm. */
  status(): NodeStatus;
  /** Releases its tasks, transfers leadership if it is the leader, and stops. It remains a member of the swarm. */
  stop(): Promise<void>;
}

export interface StartOptions {
  readonly folder: SwarmFolder;
  readonly name: NodeId;
  readonly executor: Executor | undefined;
  readonly isAgentChosen?: boolean;
  /** It takes the tasks of the run with this key. */
  readonly runKey?: string | undefined;
  /** Replaces what the roster says about its worker. */
  readonly assignment?: Assignment;
  readonly onTrouble: ((error: unknown) => void) | undefined;
  /** Default: `onTrouble`, else a process warning. */
  readonly onWarning?: (text: string) => void;
  /** It has stopped by itself, or was removed. Default: `onTrouble`, else a process warning. */
  readonly onStopped?: (error: unknown) => void;
}

/** Reports an error that stops an instance. Recoverable errors are returned in the responses to requests. */
function warn(error: unknown): void {
  process.emitWarning(error instanceof Error ? error : String(error));
}

export interface StartedInstance extends SwarmInstance {
  /** Stops accepting tasks, including those that other instances release. */
  withdraw(): Promise<void>;
  /** Releases its tasks and stops accepting new ones. */
  drain(): Promise<void>;
  /** Stops without transferring leadership. For use when all instances are stopping. */
  end(): Promise<void>;
}

export async function startNamedInstance(options: StartOptions): Promise<StartedInstance> {
  const { executor, folder, isAgentChosen = false, name, onTrouble } = options;
  const report = options.onStopped ?? onTrouble ?? warn;
  const running = await startInstance({
    folder,
    id: name,
    isAgentChosen,
    version: 'library',
    ...present({ assignment: options.assignment, executor, runKey: options.runKey }),
    onTrouble: (error) => onTrouble?.(error),
    onWarning: options.onWarning ?? (onTrouble === undefined ? warn : undefined),
    onRoleChanged: () => undefined,
    onRemoved: () => report(new SwarmError('REMOVED', `${name} was removed from the swarm`)),
    onStopped: report,
  });
  return started(running);
}

function started(running: RunningInstance): StartedInstance {
  const { instance, url } = running;
  const { id } = instance.status();
  let drained: Promise<void> | undefined;
  let stopped: Promise<void> | undefined;
  const drain = (): Promise<void> => {
    drained ??= instance.drain();
    return drained;
  };
  const stop = (manner: 'hand-over' | 'at-once'): Promise<void> => {
    stopped ??= drain().then(() => running.stop(manner));
    return stopped;
  };
  return {
    id,
    url,
    status: () => instance.status(),
    stop: () => stop('hand-over'),
    withdraw: () => instance.withdraw(),
    drain,
    end: () => stop('at-once'),
  };
}
