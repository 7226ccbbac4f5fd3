import { SwarmError } from '#base/errors/errors.ts';
import { wallTimeOf } from '#base/time/clock.ts';
import { spaceAt } from '#consensus/storage/offline-log.ts';
import type { HttpText } from '#consensus/transport/port.ts';
import { toJson } from '#domain/task/task-json.ts';
import type { PluginFactory, PluginHost } from '../server/instance-plugin.ts';
import { overviewOf } from '../server/queries.ts';
import type { SwarmMetrics } from './swarm-metrics.ts';

/** The metrics of one instance. Until they are asked for, it counts nothing and loads nothing. */
export class NodeMetrics {
  #host: PluginHost | undefined;
  #opened: Promise<SwarmMetrics> | undefined;
  #metrics: SwarmMetrics | undefined;

  readonly plugin: PluginFactory = (host) => {
    this.#host = host;
    return {
      onApplied: (_index, events) =>
        this.#metrics?.onEvents(events, (id) => {
          const record = host.machine.tasks.get(id);
          return record && toJson(record);
        }),
    };
  };

  /** @throws SwarmError NOT_RUNNING while the instance starts. */
  async read(): Promise<HttpText> {
    const host = this.#host;
    if (host === undefined) throw new SwarmError('NOT_RUNNING', 'the instance is starting');
    const { commitIndex, electionsWon, firstIndex, lastIndex, peers, role, snapshotBytes, term, writeMs } =
      host.status();
    this.#opened ??= this.#open(host);
    const metrics = await this.#opened;
    const disk = await spaceAt(host.folder.wal(host.name));
    const view = {
      overview: overviewOf(host.machine, wallTimeOf(host.clock)),
      term,
      elections: electionsWon,
      roles: [role],
      lags: peers,
    };
    const node = { commitIndex, disk, logEntries: lastIndex - firstIndex + 1, snapshotBytes, writeMs };
    return { contentType: metrics.contentType, text: await metrics.text(view, node) };
  }

  async #open(host: PluginHost): Promise<SwarmMetrics> {
    const { SwarmMetrics: Metrics } = await import('./swarm-metrics.ts');
    const metrics = new Metrics(host.version, wallTimeOf(host.clock));
    host.onPhases(({ commit, queue }) => metrics.onCommit(queue + commit));
    this.#metrics = metrics;
    return metrics;
  }
}
