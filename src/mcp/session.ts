import { setTimeout as delay } from 'node:timers/promises';
import { isId, type Millis, type NodeId } from '../protocol/ids.ts';
import type { ClaimContext } from '../runs/claim-worktree.ts';
import { fetchClusterStatus } from '../swarm/cluster/fetch-status.ts';
import type { ClusterStatus } from '../swarm/cluster/status.ts';
import type { SwarmFolder } from '../swarm/data-dir/layout.ts';
import type { Answers, ExecuteOptions, Query, Swarm } from '../swarm/port.ts';
import { compareNodes, type Verdict } from '../swarm/server/auditor.ts';
import type { ResultValues, TaskCommand } from '../tasks/command.ts';
import { parseCommand } from '../tasks/schema.ts';
import type { SwarmEvent, SwarmLink } from './swarm-link.ts';

interface SessionOptions {
  readonly link: SwarmLink;
  readonly membership: { readonly current: string | undefined; holder(): Promise<string> };
  readonly capabilities: readonly string[];
  readonly version: string;
}

/** Of all claims and reservations. The session's node renews it; when killed, others wait no longer than this. */
export const LEASE_MS: Millis = 30_000;

const STATUS_TIMEOUT_MS: Millis = 2_000;
/** A new swarm elects a leader within this time. */
const SETTLING_MS: Millis = 5_000;
const PAUSE_MS: Millis = 100;
const VERIFY_TIMEOUT_MS: Millis = 10_000;

/** The operations available to tools and resources, all through the project's swarm. */
export class Session {
  readonly capabilities: readonly string[];
  readonly #options: SessionOptions;

  constructor(options: SessionOptions) {
    this.#options = options;
    this.capabilities = options.capabilities;
  }

  /** The session's member id; undefined while it is not a member. */
  get name(): string | undefined {
    return this.#options.membership.current;
  }

  /** Waits for the member id. @throws SwarmError NOT_RUNNING, NO_QUORUM */
  holder(): Promise<string> {
    return this.#options.membership.holder();
  }

  /**
   * Applies a command exactly once.
   *
   * @throws SwarmError BAD_INPUT if it is invalid; the state machine's code if it is refused; NOT_RUNNING, NO_QUORUM,
   * OUTCOME_UNKNOWN
   */
  async execute<C extends TaskCommand>(command: C, options?: ExecuteOptions): Promise<ResultValues[C['kind']]> {
    const checked = parseCommand(command) as C;
    const { client } = await this.#options.link.linked();
    return client.execute(checked, options);
  }

  async query<Q extends Query>(query: Q): Promise<Answers[Q['kind']]> {
    const { client } = await this.#options.link.linked();
    return client.query(query);
  }

  /** What the siblings' clients need: the swarm, its folder, and the author of changes. */
  async siblings(): Promise<{ readonly by: string; readonly swarm: Swarm; readonly folder: SwarmFolder }> {
    const { client, folder } = await this.#options.link.linked();
    return { by: this.name ?? 'mcp', swarm: client, folder };
  }

  /** What opening and completing a claim needs. */
  async claimContext(): Promise<ClaimContext> {
    const { folder } = await this.#options.link.linked();
    return { swarm: this, folder, environment: process.env };
  }

  /** Asks every node for its state, which works without a quorum. */
  async clusterStatus(): Promise<ClusterStatus> {
    const { folder, since } = await this.#options.link.linked();
    for (;;) {
      const clusterStatus = await fetchClusterStatus(folder, this.#options.version, STATUS_TIMEOUT_MS);
      if (clusterStatus.quorum || performance.now() - since > SETTLING_MS) return clusterStatus;
      await delay(PAUSE_MS);
    }
  }

  /** Writes a checkpoint to the log, and compares the state of all nodes there. */
  async verify({ full }: { readonly full: boolean }): Promise<{
    readonly index: number;
    readonly verdicts: readonly Verdict[];
  }> {
    const { version } = this.#options;
    const { index } = await this.execute({ kind: 'checkpoint', full });
    const { folder } = await this.#options.link.linked();
    const { nodes } = await this.clusterStatus();
    const asked = { folder, nodes, version, timeoutMs: VERIFY_TIMEOUT_MS };
    return { index, verdicts: await compareNodes(asked, { index, full }) };
  }

  listen(listener: (event: SwarmEvent) => void): () => void {
    return this.#options.link.listen(listener);
  }

  /** Releases everything that this session holds. */
  async giveBack(timeoutMs: Millis): Promise<void> {
    const holder = this.name;
    if (holder === undefined) return;
    const { client } = await this.#options.link.linked();
    const query = { kind: 'brief', holders: [holder], capabilities: [], since: null } as const;
    const { held, reservations } = await client.query(query, { timeoutMs });
    const reason = `${holder} ended its session`;
    const ours = reservations.filter((one) => one.holder === holder);
    // Leases that expired meanwhile are refused, which is harmless.
    await Promise.allSettled([
      ...held.map(({ id, fence }) => {
        return client.execute({ kind: 'release', taskId: id, fence, reason }, { timeoutMs });
      }),
      ...ours.map(({ id, fence }) => {
        return client.execute({ kind: 'release-reservation', reservationId: id, fence }, { timeoutMs });
      }),
    ]);
  }
}

const UUID = /^[0-9a-f]{8}-[0-9a-f]{4}-/i;

/** The swarm appends a log index to the name, and the result must be an id. */
const MAX_NAME_CHARS = 40;

/** The session's name in the swarm. Of a UUID it has the first eight characters. */
export function sessionName(sessionId: string): NodeId {
  const plain = UUID.test(sessionId) ? sessionId.slice(0, 8) : sessionId.replace(/[^A-Za-z0-9._-]+/g, '-');
  const name = `mcp-${plain}`.slice(0, MAX_NAME_CHARS);
  return (isId(name) ? name : 'mcp') as NodeId;
}
