import { retry } from '#base/time/request-retry.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { ClusterClient } from '#swarm/client/client.ts';
import { pack, REQUEST, unpack } from '#swarm/client/wire.ts';
import type {
  BlackboardJson,
  ChangedJson,
  CheckpointedJson,
  ClientRequestInput,
  DataType,
  Json,
  ListedJson,
  Operation,
  ReadingJson,
  WaitedJson,
} from './operation.ts';

export interface CrdtOptions {
  readonly timeoutMs?: Millis;
}

export interface ReadOptions extends CrdtOptions {
  /** Also see every acknowledged strong change and every checkpoint. Default: what the instance has. */
  readonly strong?: boolean;
}

export interface WriteOptions extends CrdtOptions {
  /** Resolve when a majority of the voters has the change on disk. Default: when the instance has. */
  readonly strong?: boolean;
  /** Type of a field that the change creates. */
  readonly type?: DataType;
}

const DEFAULT_TIMEOUT_MS: Millis = 10_000;
/** Longest wait for a change in one request of `watch`. */
const WAIT_MS: Millis = 20_000;

export type Asking = Pick<ClusterClient, 'ask'>;

/**
 * Documents that the instances of a swarm share outside its log. Every instance answers by itself, without a quorum,
 * and concurrent changes are merged. Paths: `NAME` of a document, `NAME/FIELD` of an or-map.
 */
export class CrdtClient {
  readonly #client: Asking;

  constructor(client: Asking) {
    this.#client = client;
  }

  /** @throws SwarmError UNKNOWN_DOCUMENT, BAD_INPUT, NO_QUORUM (strong), NOT_RUNNING */
  async get(path: string, { strong = false, timeoutMs }: ReadOptions = {}): Promise<ReadingJson> {
    return (await this.#ask({ kind: 'get', path, strong }, timeoutMs)) as ReadingJson;
  }

  async list({ timeoutMs }: CrdtOptions = {}): Promise<readonly ListedJson[]> {
    return (await this.#ask({ kind: 'list' }, timeoutMs)) as readonly ListedJson[];
  }

  /** Creates an empty document or field. */
  create(path: string, type: DataType, options: WriteOptions = {}): Promise<ChangedJson> {
    return this.mutate([{ op: 'create', path, type }], options);
  }

  /** Changes a counter. */
  increment(path: string, by = 1, options: WriteOptions = {}): Promise<ChangedJson> {
    return this.mutate([{ op: 'inc', path, by, ...present({ type: options.type }) }], options);
  }

  /** Sets a register. */
  set(path: string, value: Json, options: WriteOptions = {}): Promise<ChangedJson> {
    return this.mutate([{ op: 'set', path, value, ...present({ type: options.type }) }], options);
  }

  /** Adds to a set. */
  add(path: string, value: Json, options: WriteOptions = {}): Promise<ChangedJson> {
    return this.mutate([{ op: 'add', path, value, ...present({ type: options.type }) }], options);
  }

  /** Removes from a set. */
  remove(path: string, value: Json, options: WriteOptions = {}): Promise<ChangedJson> {
    return this.mutate([{ op: 'remove', path, value }], options);
  }

  /** Removes everything in a document or field. */
  clear(path: string, options: WriteOptions = {}): Promise<ChangedJson> {
    return this.mutate([{ op: 'clear', path }], options);
  }

  /** Inserts a text into a text, or values into a list; at the end unless `at` is given. */
  insert(
    path: string,
    values: string | readonly Json[],
    { at, ...options }: WriteOptions & { readonly at?: number } = {},
  ): Promise<ChangedJson> {
    const content = typeof values === 'string' ? values : [...values];
    return this.mutate([{ op: 'insert', path, values: content, ...present({ at, type: options.type }) }], options);
  }

  /** Applies several changes in order at one instance. */
  async mutate(
    operations: readonly Operation[],
    { strong = false, timeoutMs }: WriteOptions = {},
  ): Promise<ChangedJson> {
    return (await this.#ask({ kind: 'mutate', operations, strong }, timeoutMs)) as ChangedJson;
  }

  /**
   * Writes the state of a document to the log: instances that join start from it.
   *
   * @throws SwarmError NO_QUORUM, UNKNOWN_DOCUMENT
   */
  async checkpoint(name: string, { timeoutMs }: CrdtOptions = {}): Promise<CheckpointedJson> {
    return (await this.#ask({ kind: 'checkpoint', name }, timeoutMs)) as CheckpointedJson;
  }

  /** Adds a note to the swarm's blackboard. */
  async note(text: string, by: string, { timeoutMs }: CrdtOptions = {}): Promise<ChangedJson> {
    return (await this.#ask({ kind: 'note', by, text }, timeoutMs)) as ChangedJson;
  }

  /** Sets the latest progress of `by` on the blackboard. */
  async progress(text: string, by: string, { timeoutMs }: CrdtOptions = {}): Promise<ChangedJson> {
    return (await this.#ask({ kind: 'progress', by, text }, timeoutMs)) as ChangedJson;
  }

  async blackboard({ timeoutMs }: CrdtOptions = {}): Promise<BlackboardJson> {
    return (await this.#ask({ kind: 'blackboard' }, timeoutMs)) as BlackboardJson;
  }

  /**
   * Yields the current value, then again after every change; changes in quick succession may be combined. Null: the
   * path does not exist. Continues at another instance if this one stops, until `signal` aborts.
   */
  async *watch(path: string, signal?: AbortSignal): AsyncGenerator<ReadingJson | null> {
    const ended = new AbortController();
    const over = new Promise<undefined>((resolve) => {
      signal?.addEventListener('abort', () => resolve(undefined), { signal: ended.signal });
    });
    try {
      let version: string | undefined;
      while (signal?.aborted !== true) {
        const answer = await Promise.race([this.#next(path, version), over]);
        if (answer === undefined) return;
        if (answer.version !== version) yield answer.reading;
        version = answer.version;
      }
    } finally {
      ended.abort();
    }
  }

  /** Resolves when the document's version is no longer `version`, or after `WAIT_MS`. */
  async #next(path: string, version: string | undefined): Promise<WaitedJson> {
    const waitMs = version === undefined ? 0 : WAIT_MS;
    const request = { kind: 'wait', path, version: version ?? NO_VERSION, waitMs } as const;
    const timeoutMs = waitMs + DEFAULT_TIMEOUT_MS;
    return (await retry(() => this.#ask(request, timeoutMs), { timeoutMs })) as WaitedJson;
  }

  async #ask(request: ClientRequestInput, timeoutMs: Millis = DEFAULT_TIMEOUT_MS): Promise<unknown> {
    return unpack(await this.#client.ask(REQUEST.crdt, pack(request), timeoutMs));
  }
}

/** Equals no version. */
const NO_VERSION = '-';

/** The documents that the instances of a swarm share outside its log. */
export function crdt(swarm: Asking): CrdtClient {
  return new CrdtClient(swarm);
}
