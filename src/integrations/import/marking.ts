import { messageOf } from '#base/errors/errors.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { rekeyedItems } from './own-tasks.ts';
import { keyIn, openKeys, type ParsedSource } from './source.ts';
import type { Source } from './sources.ts';

export interface FollowResult {
  readonly isInterrupted: boolean;
  /** Ids of tasks whose items were marked. */
  readonly written: readonly string[];
  readonly unwritten: readonly { readonly id: string; readonly why: string }[];
  /** Tasks that did not complete: failed, cancelled, or in need of review. */
  readonly unfinished: readonly TaskJson[];
}

interface MarkingOptions {
  readonly source: Pick<Source, 'writeBack'>;
  /** The tasks of its open items are followed. */
  readonly parsed: ParsedSource;
  /** Ids of tasks whose items stay open, because they have changed since the task completed. */
  readonly outdated?: readonly string[];
  /** Called with a message for each item that was marked. */
  onProgress(message: string): void;
}

/** Marks the items of completed tasks at their source, and collects the outcome. */
export class ItemMarking {
  readonly #options: MarkingOptions;
  readonly #withheld: ReadonlyMap<string, string>;
  readonly #open: ReadonlySet<string>;
  readonly #rekeyedItemOf: ReturnType<typeof rekeyedItems>;
  readonly #parts: ReadonlyMap<string, readonly string[] | undefined>;
  /** The keys of the items whose tasks have completed, and that may be marked. */
  readonly #completed = new Set<string>();
  readonly #written: string[] = [];
  readonly #failures = new Map<string, string>();

  /** `withheld`: for each id of a task whose item must stay open, the reason. */
  constructor(options: MarkingOptions, withheld: ReadonlyMap<string, string>) {
    this.#options = options;
    const outdated = (options.outdated ?? []).map((id) => [id, 'its item has changed since then'] as const);
    this.#withheld = new Map([...withheld, ...outdated]);
    this.#open = openKeys(options.parsed);
    this.#rekeyedItemOf = rekeyedItems(options.parsed);
    this.#parts = new Map(options.parsed.items.map(({ key, parts }) => [key, parts]));
  }

  isFollowed(task: TaskJson): boolean {
    return this.#open.has(this.#keyOf(task));
  }

  hasFailed({ id }: TaskJson): boolean {
    return this.#failures.has(id);
  }

  /** An item that cannot be marked is listed in the result. */
  async mark(tasks: readonly TaskJson[]): Promise<void> {
    for (const task of tasks) if (!this.#withheld.has(task.id)) this.#completed.add(this.#keyOf(task));
    for (const task of tasks) await this.#markOne(task);
  }

  /** `tasks`: all that were followed. */
  result(tasks: readonly TaskJson[], isInterrupted: boolean): FollowResult {
    return {
      isInterrupted,
      written: this.#written,
      unwritten: [...this.#failures].map(([id, why]) => ({ id, why })),
      unfinished: tasks.filter(({ state }) => state !== 'completed'),
    };
  }

  async #markOne(task: TaskJson): Promise<void> {
    const key = this.#keyOf(task);
    const part = this.#openPartOf(key);
    const reason = this.#withheld.get(task.id) ?? (part && `its subitem ${part} is still open`);
    if (reason !== undefined) {
      this.#failures.set(task.id, reason);
      return;
    }
    try {
      const { title } = this.#rekeyedItemOf(task) ?? task;
      const message = await this.#options.source.writeBack(key, { ...task, title });
      this.#failures.delete(task.id);
      if (message === undefined) return;
      this.#written.push(task.id);
      this.#options.onProgress(message);
    } catch (error) {
      this.#failures.set(task.id, messageOf(error));
    }
  }

  /** A subitem can be added after the task of its parent has completed. */
  #openPartOf(key: string): string | undefined {
    const parts = new Set(this.#parts.get(key));
    // The iteration also visits the parts that it adds.
    for (const part of parts) {
      if (!this.#completed.has(part) && !this.#options.parsed.done.has(part)) return part;
      for (const inner of this.#parts.get(part) ?? []) parts.add(inner);
    }
    return undefined;
  }

  #keyOf(task: TaskJson): string {
    return this.#rekeyedItemOf(task)?.key ?? keyIn(this.#options.parsed.origin, task.source) ?? '';
  }
}
