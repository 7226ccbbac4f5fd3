import { ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { bearerToken, type HttpText } from '#consensus/transport/port.ts';
import { authorize } from '#siblings/security-manager/authorization.ts';
import { querySecurityRecords, type SecurityRecords } from '#siblings/security-manager/records.ts';
import type { ClusterStatus } from '#swarm/client/status.ts';
import type { Notice, Swarm } from '#swarm/port.ts';
import type { SwarmMetrics } from '#swarm/telemetry/swarm-metrics.ts';

/** The swarm that is measured. */
export interface MeteredSwarm {
  readonly clusterId: string;
  /** The token from the swarm's data directory. It grants full access. */
  readonly localToken: string;
  readonly swarm: Pick<Swarm, 'query'>;
  /** Queries the status of every node. */
  status(): Promise<Pick<ClusterStatus, 'elections' | 'nodes' | 'term'>>;
}

export interface BoardMetricsOptions {
  readonly version: string;
  /** @throws SwarmError NOT_RUNNING if the project has no swarm. */
  find(): Promise<MeteredSwarm>;
}

/** Swarm-wide metrics for Prometheus. Nothing is loaded or counted before the first scrape. */
export class BoardMetrics {
  readonly #options: BoardMetricsOptions;
  #opened: Promise<SwarmMetrics> | undefined;
  #metrics: SwarmMetrics | undefined;
  /** The most recently fetched records, which stay in effect while no node is reachable. */
  #records: SecurityRecords | undefined;

  constructor(options: BoardMetricsOptions) {
    this.#options = options;
  }

  onNotice(notice: Notice): void {
    if (notice.type !== 'applied') return;
    this.#metrics?.onEvents(notice.events, (id) => notice.tasks.find((task) => task.id === id));
  }

  /**
   * Serves a scrape. The page token changes on every start, so a scrape authenticates with a client token, as it does
   * with an instance.
   *
   * @throws SwarmError UNAUTHORIZED; NO_QUORUM or NOT_RUNNING if no node has responded yet.
   */
  async read(authorization: string | undefined): Promise<HttpText> {
    const metered = await this.#options.find();
    await this.#authorize(bearerToken(authorization), metered);
    const { status, swarm } = metered;
    this.#opened ??= this.#open();
    const metrics = await this.#opened;
    const overview = await swarm.query({ kind: 'overview' }).catch(ifSwarmError);
    const { elections, nodes, term } = await status();
    const members = nodes.filter(({ member }) => member);
    const lags = members.filter(({ role }) => role !== 'down');
    const view = { overview, term, elections, roles: members.map(({ role }) => role), lags };
    return { contentType: metrics.contentType, text: await metrics.text(view) };
  }

  async #authorize(token: string, { clusterId, localToken, swarm }: MeteredSwarm): Promise<void> {
    const records = await querySecurityRecords(swarm).catch((error: unknown) => {
      if (this.#records === undefined || !(error instanceof SwarmError)) throw error;
      return this.#records;
    });
    this.#records = records;
    const claim = {
      kind: 'client',
      clusterId,
      nodeId: 'metrics',
      token,
      certificate: undefined,
      isLocal: true,
    } as const;
    const inputs = { clusterId, localToken, trust: undefined, records };
    const verdict = authorize(claim, inputs, Date.now());
    if (!verdict.ok) throw verdict.error;
    if (verdict.value === 'newcomer')
      throw new SwarmError('UNAUTHORIZED', 'a join token cannot be used to read metrics');
  }

  async #open(): Promise<SwarmMetrics> {
    const { SwarmMetrics: Metrics } = await import('#swarm/telemetry/swarm-metrics.ts');
    this.#metrics = new Metrics(this.#options.version, Date.now());
    return this.#metrics;
  }
}
