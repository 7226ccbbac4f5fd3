import { ifSwarmError, SwarmError } from '../protocol/errors.ts';
import { authorize } from '../siblings/security-manager/authorization.ts';
import { querySecurityRecords, type SecurityRecords } from '../siblings/security-manager/records.ts';
import type { ClusterStatus } from '../swarm/cluster/status.ts';
import type { Notice, Swarm } from '../swarm/port.ts';
import type { SwarmMetrics } from '../swarm/telemetry/swarm-metrics.ts';
import { bearerToken, type HttpText } from '../transport/port.ts';

export interface BoardMetricsOptions {
  readonly clusterId: string;
  /** Of the swarm's folder: its holder may do everything. */
  readonly localToken: string;
  readonly swarm: Pick<Swarm, 'query'>;
  readonly version: string;
  /** Asks every node. */
  status(): Promise<Pick<ClusterStatus, 'elections' | 'nodes' | 'term'>>;
}

/** The metrics of a whole swarm, for Prometheus. Until they are asked for, it counts nothing and loads nothing. */
export class BoardMetrics {
  readonly #options: BoardMetricsOptions;
  #opened: Promise<SwarmMetrics> | undefined;
  #metrics: SwarmMetrics | undefined;
  /** Those of the last answer hold while no node answers. */
  #records: SecurityRecords | undefined;

  constructor(options: BoardMetricsOptions) {
    this.#options = options;
  }

  onNotice(notice: Notice): void {
    if (notice.type !== 'applied') return;
    this.#metrics?.onEvents(notice.events, (id) => notice.tasks.find((task) => task.id === id));
  }

  /**
   * The token of a page is new each time, so a scrape has that of a client, as for an instance.
   *
   * @throws SwarmError UNAUTHORIZED; NO_QUORUM or NOT_RUNNING if no node has answered yet.
   */
  async read(authorization: string | undefined): Promise<HttpText> {
    await this.#authorize(bearerToken(authorization));
    const { status, swarm } = this.#options;
    this.#opened ??= this.#open();
    const metrics = await this.#opened;
    const overview = await swarm.query({ kind: 'overview' }).catch(ifSwarmError);
    const { elections, nodes, term } = await status();
    const members = nodes.filter(({ member }) => member);
    const lags = members.filter(({ role }) => role !== 'down');
    const view = { overview, term, elections, roles: members.map(({ role }) => role), lags };
    return { contentType: metrics.contentType, text: await metrics.text(view) };
  }

  async #authorize(token: string): Promise<void> {
    const { clusterId, localToken, swarm } = this.#options;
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
    const { SwarmMetrics: Metrics } = await import('../swarm/telemetry/swarm-metrics.ts');
    this.#metrics = new Metrics(this.#options.version, Date.now());
    return this.#metrics;
  }
}
