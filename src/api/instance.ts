import { type RunningInstance, startInstance } from '../compose.ts';
import type { Executor } from '../executors/port.ts';
import type { NodeStatus } from '../node/port.ts';
import { SwarmError } from '../protocol/errors.ts';
import type { NodeId } from '../protocol/ids.ts';
import type { SwarmFolder } from '../swarm/data-dir/layout.ts';

/** One agent instance of a swarm in this process: a Raft node, and a worker that does what is assigned to it. */
export interface SwarmInstance {
  /** Its member id, as tasks and the log name it. */
  readonly id: string;
  /** `ws://host:port` at which the other members reach it. */
  readonly url: string;
  /** This node's view of itself and of the swarm. */
  status(): NodeStatus;
  /** Hands its tasks back, transfers leadership if it leads, and stops. It stays a member that is down. */
  stop(): Promise<void>;
}

export interface StartOptions {
  readonly folder: SwarmFolder;
  readonly name: NodeId;
  readonly executor: Executor | undefined;
  readonly onTrouble: ((trouble: unknown) => void) | undefined;
}

/** Reports what stops an instance. Errors that it recovers from are in the answers to requests. */
function warn(error: unknown): void {
  process.emitWarning(error instanceof Error ? error : String(error));
}

export interface StartedInstance extends SwarmInstance {
  /** Takes no new tasks, such as those that other instances hand back. */
  withdraw(): Promise<void>;
  /** Hands its tasks back and takes no new ones. */
  drain(): Promise<void>;
  /** Stops without a transfer of leadership, because the other instances stop as well. */
  end(): Promise<void>;
}

export async function startNamed(options: StartOptions): Promise<StartedInstance> {
  const { executor, folder, name, onTrouble } = options;
  const tell = onTrouble ?? warn;
  const running = await startInstance({
    folder,
    id: name,
    version: 'library',
    ...(executor === undefined ? {} : { executor }),
    onTrouble: (error) => onTrouble?.(error),
    onRoleChanged: () => undefined,
    onRemoved: () => tell(new SwarmError('REMOVED', `${name} was removed from the swarm`)),
    onStopped: tell,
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
