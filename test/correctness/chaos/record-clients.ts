import { hasCode } from '#base/errors/errors.ts';
import type { Random } from '#consensus/raft/random.ts';
import type { ClusterClient } from '#swarm/client/client.ts';
import { explainRecords, type Read, type Write } from './record-history.ts';

const NAMESPACE = 'chaos';
const KEYS = ['a', 'b', 'c', 'd', 'e'];
const ANSWER_MS = 5_000;
const PAUSE_MS = 20;

/** Clients that write, compare and read records without a pause, and what they were told. */
export class RecordClients {
  readonly #writes: Write[] = [];
  readonly #reads: Read[] = [];
  /** The version of each record that was read last. */
  readonly #seen = new Map<string, number>();
  /** When each answered write was sent, and when its answer came, by `performance.now()`. */
  readonly #answers: { readonly sentAt: number; readonly at: number }[] = [];
  readonly #random: Random;
  readonly #work: Promise<void>[];
  #place = 0;
  #isOver = false;

  constructor(clients: readonly ClusterClient[], random: Random) {
    this.#random = random;
    this.#work = clients.map((client) => this.#keepCalling(client));
  }

  get calls(): number {
    return this.#writes.length + this.#reads.length;
  }

  /** How long after `since` the first write that was sent later took to be answered; undefined if none was. */
  recoveryMs(since: number): number | undefined {
    const later = this.#answers.filter(({ sentAt }) => sentAt >= since).map(({ at }) => at - since);
    return later.length === 0 ? undefined : Math.min(...later);
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#work);
  }

  /** Why what the clients were told is not linearizable; undefined when it is. */
  explain(): string | undefined {
    return explainRecords(this.#writes, this.#reads);
  }

  async #keepCalling(client: ClusterClient): Promise<void> {
    while (!this.#isOver) {
      if (this.#random() < 0.4) await this.#read(client);
      else await this.#write(client);
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
  }

  async #write(client: ClusterClient): Promise<void> {
    const key = KEYS[Math.floor(this.#random() * KEYS.length)] ?? '';
    const expect = this.#random() < 0.3 ? (this.#seen.get(key) ?? 0) : undefined;
    const invokedAt = this.#place++;
    const value = `value-${invokedAt}`;
    const write: Write = { key, value, expect, invokedAt, version: undefined, returnedAt: Number.POSITIVE_INFINITY };
    this.#writes.push(write);
    const sentAt = performance.now();
    const change = { namespace: NAMESPACE, key, value, ...(expect === undefined ? {} : { expect }) };
    try {
      const { version } = await client.execute({ kind: 'record', writes: [change] }, { timeoutMs: ANSWER_MS });
      write.version = version;
      write.returnedAt = this.#place++;
      this.#answers.push({ sentAt, at: performance.now() });
    } catch (error) {
      // Any other error may hide an earlier attempt that was carried out.
      if (hasCode(error, 'STALE_VERSION')) write.version = 'refused';
      else expectSwarmError(error);
    }
  }

  async #read(client: ClusterClient): Promise<void> {
    const invokedAt = this.#place++;
    try {
      const records = await client.query({ kind: 'records', namespace: NAMESPACE }, { timeoutMs: ANSWER_MS });
      const returnedAt = this.#place++;
      for (const key of KEYS) {
        const record = records.find((one) => one.key === key);
        this.#reads.push({ key, version: record?.version ?? 0, value: record?.value, invokedAt, returnedAt });
        this.#seen.set(key, record?.version ?? 0);
      }
    } catch (error) {
      expectSwarmError(error);
    }
  }
}

function expectSwarmError(error: unknown): void {
  if (!(error instanceof Error && 'code' in error)) throw error;
}
