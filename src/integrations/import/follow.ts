import { messageOf } from '../../protocol/errors.ts';
import { type ClientOptions, ClusterClient, expectRunning } from '../../swarm/client/client.ts';
import type { Notice } from '../../swarm/port.ts';
import { isSettled, type TaskJson } from '../../tasks/task.ts';
import { keyIn, openKeys, type ParsedSource } from './source.ts';
import type { WriteBack } from './write-back.ts';

export interface FollowOptions {
  readonly client: Required<Pick<ClientOptions, 'folder' | 'name' | 'timeoutMs' | 'version'>>;
  /** Undefined: the tasks without a run. */
  readonly runId: string | undefined;
  /** The tasks of its open items are followed. */
  readonly parsed: ParsedSource;
  readonly writeBack: WriteBack;
  /** Stops waiting. The result then has `isInterrupted`. */
  readonly signal: AbortSignal;
  /** Called with a message for each item that was marked. */
  onWritten(message: string): void;
}

export interface FollowResult {
  readonly isInterrupted: boolean;
  /** Ids of tasks whose items were marked. */
  readonly written: readonly string[];
  readonly unwritten: readonly { readonly id: string; readonly why: string }[];
  /** Tasks that did not complete: failed, cancelled, or in need of review. */
  readonly unfinished: readonly TaskJson[];
}

const LIVENESS_CHECK_MS = 3_000;

/**
 * Follows the tasks of a source until all have finished or need review, or their run stops, and marks the items of those that complete.
 *
 * @throws SwarmError NOT_RUNNING when the swarm stops before that.
 */
export async function followAndWrite(options: FollowOptions): Promise<FollowResult> {
  const { client: identity, parsed, runId, signal } = options;
  const { origin } = parsed;
  const open = openKeys(parsed);
  const tasks = new FollowedTasks(runId, ({ source }) => open.has(keyIn(origin, source) ?? ''));
  const client = new ClusterClient({
    ...identity,
    onNotice: (notice) => tasks.handleNotice(notice),
    onRelinked: () => tasks.markStale(),
  });
  if (runId !== undefined) client.scopeTo(runId);
  const wake = (): void => tasks.wake();
  signal.addEventListener('abort', wake);
  const written: string[] = [];
  const failures = new Map<string, string>();
  const write = async (task: TaskJson): Promise<void> => {
    try {
      const message = await options.writeBack(keyIn(origin, task.source) ?? '', task);
      failures.delete(task.id);
      if (message === undefined) return;
      written.push(task.id);
      options.onWritten(message);
    } catch (error) {
      failures.set(task.id, messageOf(error));
    }
  };
  let livenessError: unknown;
  const liveness = watchLiveness(identity, (error) => {
    livenessError = error;
    tasks.wake();
  });
  try {
    await client.watch(identity.timeoutMs);
    for (;;) {
      const changed = tasks.nextChange();
      await tasks.catchUp(client);
      for (const task of tasks.takeCompleted()) await write(task);
      if (signal.aborted || livenessError !== undefined || tasks.areSettled) break;
      await changed;
    }
    for (const task of tasks.all.filter(({ id }) => failures.has(id))) await write(task);
  } finally {
    clearInterval(liveness);
    signal.removeEventListener('abort', wake);
    await client.close();
  }
  if (livenessError !== undefined && !tasks.areSettled) throw livenessError;
  return {
    isInterrupted: signal.aborted,
    written,
    unwritten: [...failures].map(([id, why]) => ({ id, why })),
    unfinished: tasks.all.filter(({ state }) => state !== 'completed'),
  };
}

/** A swarm is down for a moment when the host of another run takes it over, so two checks in a row must fail. */
function watchLiveness(identity: ClientOptions, onDown: (error: unknown) => void): NodeJS.Timeout {
  let failures = 0;
  return setInterval(() => {
    expectRunning(identity).then(
      () => {
        failures = 0;
      },
      (error: unknown) => {
        failures += 1;
        if (failures > 1) onDown(error);
      },
    );
  }, LIVENESS_CHECK_MS);
}

/** The latest known state of the followed tasks. */
class FollowedTasks {
  readonly #runId: string | undefined;
  readonly #isFollowed: (task: TaskJson) => boolean;
  readonly #latest = new Map<string, TaskJson>();
  readonly #taken = new Set<string>();
  /** Updates received while the list was being queried, which are newer than the list. */
  #received: TaskJson[] = [];
  #isStale = true;
  #hasRunStopped = false;
  #wake: () => void = () => undefined;

  constructor(runId: string | undefined, isFollowed: (task: TaskJson) => boolean) {
    this.#runId = runId;
    this.#isFollowed = isFollowed;
  }

  get all(): readonly TaskJson[] {
    return [...this.#latest.values()];
  }

  get areSettled(): boolean {
    return this.#hasRunStopped || this.all.every(({ state }) => isSettled(state));
  }

  wake(): void {
    this.#wake();
  }

  nextChange(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  handleNotice(notice: Notice): void {
    if (notice.type !== 'applied') return;
    this.#received.push(...notice.tasks);
    this.#hasRunStopped ||= notice.events.some(
      (event) => event.type === 'run' && event.runId === this.#runId && event.change !== 'running',
    );
    if (this.#record(notice.tasks) || this.#hasRunStopped) this.#wake();
  }

  markStale(): void {
    this.#isStale = true;
    this.#wake();
  }

  async catchUp(client: ClusterClient): Promise<void> {
    if (!this.#isStale) return;
    this.#isStale = false;
    const runId = this.#runId;
    if (runId !== undefined) {
      const [run] = await client.query({ kind: 'runs', runId });
      if (run?.state !== 'running') this.#hasRunStopped = true;
    }
    this.#received = [];
    this.#record([...(await client.query({ kind: 'tasks' })), ...this.#received]);
  }

  /** Returns the tasks that have completed since the previous call. */
  takeCompleted(): readonly TaskJson[] {
    const fresh = this.all.filter(({ id, state }) => state === 'completed' && !this.#taken.has(id));
    for (const { id } of fresh) this.#taken.add(id);
    return fresh;
  }

  #record(tasks: readonly TaskJson[]): boolean {
    const followed = tasks.filter((task) => (task.runId ?? undefined) === this.#runId && this.#isFollowed(task));
    for (const task of followed) this.#latest.set(task.id, task);
    return followed.length > 0;
  }
}
