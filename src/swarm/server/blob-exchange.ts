import { SwarmError } from '#base/errors/errors.ts';
import { type Configuration, haveMajority, members } from '#base/protocol/state.ts';
import { tolerate } from '#base/time/request-retry.ts';
import type { BlobName } from '#domain/commands/command.ts';
import { type Blobs, nameOf } from '../data-dir/blob-store.ts';

export interface BlobPeer {
  /** Resolves once it is on that node's disk. */
  storeBlob(content: Uint8Array): Promise<BlobName>;
  /** @throws SwarmError UNKNOWN_BLOB when it is not there. */
  readBlob(sha256: string): Promise<Uint8Array>;
  close(): Promise<void>;
}

interface BlobExchangeOptions {
  readonly store: Blobs;
  readonly id: string;
  configuration(): Configuration;
  /** Undefined while the member's URL is unknown. */
  connect(memberId: string): BlobPeer | undefined;
}

/** Replicates blobs: states of tasks that are too large for the log. */
export class BlobExchange {
  readonly #options: BlobExchangeOptions;

  constructor(options: BlobExchangeOptions) {
    this.#options = options;
  }

  /**
   * Stores a blob here and on a majority of the voters, so that every later majority includes a node that has it.
   *
   * @throws SwarmError NO_QUORUM when too few voters store it; LIMIT_EXCEEDED when it is too large.
   */
  async put(content: Uint8Array): Promise<BlobName> {
    const { store, id } = this.#options;
    const name = await store.put(content);
    const configuration = this.#options.configuration();
    const holders = new Set([id]);
    const isSafe = (): boolean => haveMajority(configuration, holders);
    const voters = new Set<string>([...configuration.voters, ...configuration.votersOutgoing]);
    const others = [...voters].filter((voter) => voter !== id);
    if (isSafe()) return name;
    await new Promise<void>((resolve) => {
      const sent = others.map(async (voter) => {
        if ((await this.#with(voter, (peer) => peer.storeBlob(content))) !== undefined) holders.add(voter);
        if (isSafe()) resolve();
      });
      void Promise.all(sent).then(() => resolve());
    });
    if (isSafe()) return name;
    throw new SwarmError(
      'NO_QUORUM',
      `failed to replicate a blob of ${name.bytes} bytes: only ${[...holders].join(', ')} stored it`,
    );
  }

  /**
   * Reads a blob from this node or from any member that has it.
   *
   * @throws SwarmError UNKNOWN_BLOB when no member that answers has it.
   */
  async get({ sha256 }: Pick<BlobName, 'sha256'>): Promise<Uint8Array> {
    const { store, id, configuration } = this.#options;
    const here = await store.get(sha256);
    if (here !== undefined) return here;
    for (const member of members(configuration())) {
      const content = member === id ? undefined : await this.#readFrom(member, sha256);
      if (content === undefined) continue;
      await store.put(content);
      return content;
    }
    throw new SwarmError('UNKNOWN_BLOB', `blob ${sha256} was not found on any reachable node`);
  }

  /**
   * Fetches the blobs of `named` that this node lacks. A voter that was down when they were stored, or became a voter later,
   * may be part of the next majority. Learners keep no blobs for others.
   */
  async fetchMissing(named: Iterable<string>): Promise<void> {
    const { store, id, configuration } = this.#options;
    const { voters, votersOutgoing } = configuration();
    if (![...voters, ...votersOutgoing].some((voter) => voter === id)) return;
    for (const sha256 of named) {
      // A failure is ignored: the next round tries again.
      if (!store.has(sha256)) await tolerate(() => this.get({ sha256 }));
    }
  }

  /** Undefined also when the content does not match its hash. */
  async #readFrom(member: string, sha256: string): Promise<Uint8Array | undefined> {
    const content = await this.#with(member, (peer) => peer.readBlob(sha256));
    return content !== undefined && nameOf(content).sha256 === sha256 ? content : undefined;
  }

  /** Undefined when the member cannot be reached or refuses. */
  async #with<T>(member: string, work: (peer: BlobPeer) => Promise<T>): Promise<T | undefined> {
    const peer = this.#options.connect(member);
    if (peer === undefined) return undefined;
    try {
      return await tolerate(() => work(peer));
    } finally {
      await peer.close();
    }
  }
}
