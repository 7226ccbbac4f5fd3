import type { LockedSessionFolder, SessionNode, SessionNodeOptions } from './session-node.ts';
import type { LinkedSwarm, SwarmLink } from './swarm-link.ts';

export interface MembershipOptions extends Omit<SessionNodeOptions, 'project'> {
  readonly link: SwarmLink;
}

interface Joined {
  readonly clusterId: string;
  readonly node: Promise<SessionNode>;
}

/** The session's membership in the project's current swarm: a node in this process, and one for each subagent. */
export class Membership {
  readonly #options: MembershipOptions;
  #folder: LockedSessionFolder | undefined;
  /** The node has stopped by itself, as when its files were replaced. It renews no leases, so the session joins again. */
  #hasNodeStopped = false;
  #joined: Joined | undefined;
  #holder: string | undefined;
  #isClosed = false;

  constructor(options: MembershipOptions) {
    this.#options = options;
  }

  /** Joins now, and again whenever another swarm takes the place of this one. */
  open(): void {
    const { link, onTrouble } = this.#options;
    const join = (): void => {
      this.holder().catch(onTrouble);
    };
    link.listen((event) => {
      if (event.type === 'gone') this.#holder = undefined;
      if (event.type === 'resync' && !this.#isClosed) join();
    });
    join();
  }

  /** The session's member id, under which it claims and reserves; undefined while it is not a member. */
  get current(): string | undefined {
    return this.#holder;
  }

  /**
   * The member id, once the swarm assigned it.
   *
   * @throws SwarmError NOT_RUNNING, NO_QUORUM, or why the node does not start
   */
  async holder(): Promise<string> {
    const swarm = await this.#options.link.linked();
    const before = this.#joined;
    const joined = before?.clusterId === swarm.clusterId && !this.#hasNodeStopped ? before : this.#join(swarm, before);
    this.#joined = joined;
    try {
      this.#holder = (await joined.node).holder;
      return this.#holder;
    } catch (error) {
      // The next call tries again.
      if (this.#joined === joined) this.#joined = undefined;
      throw error;
    }
  }

  /** Removes all nodes of the session from the swarm, and releases what they hold. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#end(this.#joined);
    await this.#folder?.close();
  }

  #join(swarm: LinkedSwarm, before: Joined | undefined): Joined {
    this.#hasNodeStopped = false;
    return { clusterId: swarm.clusterId, node: this.#end(before).then(() => this.#start(swarm)) };
  }

  async #start({ client, clusterId, project }: LinkedSwarm): Promise<SessionNode> {
    // Fails while the swarm has no leader, which alone can add a member.
    await client.query({ kind: 'overview' });
    // Loading the node takes longer than a client should wait for its first answer.
    const { startSessionNode, lockSessionFolder } = await import('./session-node.ts');
    const options = { ...this.#options, project };
    this.#folder ??= lockSessionFolder(options);
    const onStopped = (error: Error): void => {
      this.#hasNodeStopped = true;
      options.onTrouble(error);
    };
    return startSessionNode(this.#folder, { ...options, clusterId, onStopped });
  }

  async #end(joined: Joined | undefined): Promise<void> {
    try {
      await (await joined?.node)?.end();
    } catch (error) {
      // The node never started, or its swarm is gone: the project's next session removes it.
      this.#options.onTrouble(error);
    }
  }
}
