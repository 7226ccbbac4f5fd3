import { packageVersion } from '../../cli/own-package.ts';
import { OPERATOR } from '../../cli/reach.ts';
import { messageOf } from '../../protocol/errors.ts';
import { expectRunning, SwarmClient } from '../../swarm/client/client.ts';
import type { SwarmFolder } from '../../swarm/data-dir/layout.ts';
import type { Notice } from '../../swarm/port.ts';
import { isSettled, type TaskJson } from '../../tasks/task.ts';
import { keyIn } from './source.ts';
import type { WriteBack } from './write-back.ts';

export interface FollowOptions {
  readonly folder: SwarmFolder;
  readonly timeoutMs: number;
  readonly origin: string;
  /** Keys of the items that are open at their source. */
  readonly open: ReadonlySet<string>;
  readonly writeBack: WriteBack;
  /** Ends the wait early. */
  readonly interrupted: Promise<void>;
  onWritten(words: string): void;
}

export interface Followed {
  readonly isInterrupted: boolean;
  /** Ids of tasks whose items were marked. */
  readonly written: readonly string[];
  readonly unwritten: readonly { readonly id: string; readonly why: string }[];
  /** Tasks that did not complete: failed, cancelled, or waiting for a person. */
  readonly unfinished: readonly TaskJson[];
}

const LOOK_MS = 5_000;

/** Follows the tasks of a source until none can go on by itself, and marks the items of those that complete. */
export async function followAndWrite(options: FollowOptions): Promise<Followed> {
  const { folder, interrupted, origin, timeoutMs } = options;
  const tasks = new FollowedTasks(({ source }) => options.open.has(keyIn(origin, source) ?? ''));
  const identity = { folder, name: OPERATOR, version: packageVersion(), timeoutMs };
  const client = new SwarmClient({
    ...identity,
    onNotice: (notice) => tasks.take(notice),
    onRelinked: () => tasks.onMissed(),
  });
  let isInterrupted = false;
  void interrupted.then(() => {
    isInterrupted = true;
    tasks.wake();
  });
  const written: string[] = [];
  const failures = new Map<string, string>();
  const write = async (task: TaskJson): Promise<void> => {
    try {
      const words = await options.writeBack(keyIn(origin, task.source) ?? '', task);
      failures.delete(task.id);
      if (words === undefined) return;
      written.push(task.id);
      options.onWritten(words);
    } catch (error) {
      failures.set(task.id, messageOf(error));
    }
  };
  let lost: unknown;
  const look = setInterval(() => {
    expectRunning(identity).catch((error: unknown) => {
      lost = error;
      tasks.wake();
    });
  }, LOOK_MS);
  try {
    await client.watch(timeoutMs);
    for (;;) {
      const changed = tasks.nextChange();
      await tasks.catchUp(client);
      for (const task of tasks.takeCompleted()) await write(task);
      if (isInterrupted || lost !== undefined || tasks.areSettled) break;
      await changed;
    }
    for (const task of tasks.all.filter(({ id }) => failures.has(id))) await write(task);
  } finally {
    clearInterval(look);
    await client.close();
  }
  if (lost !== undefined && !tasks.areSettled) throw lost;
  return {
    isInterrupted,
    written,
    unwritten: [...failures].map(([id, why]) => ({ id, why })),
    unfinished: tasks.all.filter(({ state }) => state !== 'completed'),
  };
}

/** The latest known state of some tasks. */
class FollowedTasks {
  readonly #isOurs: (task: TaskJson) => boolean;
  readonly #latest = new Map<string, TaskJson>();
  readonly #taken = new Set<string>();
  /** What came while the list was asked for: it is newer than the list. */
  #heard: TaskJson[] = [];
  #hasMissed = true;
  #wake: () => void = () => undefined;

  constructor(isOurs: (task: TaskJson) => boolean) {
    this.#isOurs = isOurs;
  }

  get all(): readonly TaskJson[] {
    return [...this.#latest.values()];
  }

  get areSettled(): boolean {
    return this.all.every(({ state }) => isSettled(state));
  }

  wake(): void {
    this.#wake();
  }

  nextChange(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  take(notice: Notice): void {
    if (notice.type !== 'applied') return;
    this.#heard.push(...notice.tasks);
    if (this.#note(notice.tasks)) this.#wake();
  }

  onMissed(): void {
    this.#hasMissed = true;
    this.#wake();
  }

  async catchUp(client: SwarmClient): Promise<void> {
    if (!this.#hasMissed) return;
    this.#hasMissed = false;
    this.#heard = [];
    this.#note([...(await client.query({ kind: 'tasks' })), ...this.#heard]);
  }

  /** Each completed task once. */
  takeCompleted(): readonly TaskJson[] {
    const fresh = this.all.filter(({ id, state }) => state === 'completed' && !this.#taken.has(id));
    for (const { id } of fresh) this.#taken.add(id);
    return fresh;
  }

  #note(tasks: readonly TaskJson[]): boolean {
    const ours = tasks.filter(this.#isOurs);
    for (const task of ours) this.#latest.set(task.id, task);
    return ours.length > 0;
  }
}
