import { SwarmError } from '#base/errors/errors.ts';
import { haveMajority, members } from '#base/protocol/state.ts';
import { wallTimeOf } from '#base/time/clock.ts';
import { tolerate } from '#base/time/request-retry.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import { unknownTask } from '#domain/machine/change.ts';
import { ambiguousTask } from '#domain/task/task-lookup.ts';
import { pack, REQUEST, unpack } from '#swarm/client/wire.ts';
import { askMember, type PluginFactory, type PluginHost } from '#swarm/server/instance-plugin.ts';
import {
  decodeRequest,
  encodeRequest,
  type Measurements,
  measurementSchema,
  type NodeMeasurement,
} from './requests.ts';

/** Time allowed for a member's answer, in addition to the time of the measurement. */
const ANSWER_TIMEOUT_MS: Millis = 2_000;
/** Members that measure at the same time: a swarm of fifty must not open fifty links at once. */
const MAX_CONCURRENT = 16;

/** The performance benchmarker inside one instance. It measures only when it is asked. */
export const createPerformanceBenchmarker: PluginFactory = (host) => ({
  requests: new Map([[REQUEST.performance, (body) => handle(host, body)]]),
});

/** @throws SwarmError BAD_INPUT, UNKNOWN_TASK */
async function handle(host: PluginHost, body: Uint8Array): Promise<Uint8Array> {
  const request = decodeRequest(body);
  const { forMs, op } = request;
  const only = request.op === 'why-slow' && request.taskId !== undefined ? taskNamed(host, request.taskId) : undefined;
  if (op === 'measure') return pack(await measure(host, forMs));
  const measurements = await measureAll(host, forMs);
  if (op === 'measure-all') return pack(measurements);
  const { whySlow } = await import('./why-slow.ts');
  const { clock, machine, status } = host;
  // The state of this instance is enough to find causes, and is there without a quorum, too.
  const hasQuorum = haveMajority(status().configuration, new Set(measurements.nodes.map(({ id }) => id)));
  return pack(whySlow({ ...measurements, hasQuorum, machine, now: wallTimeOf(clock) }, only));
}

function taskNamed({ machine }: PluginHost, name: string): string {
  const [id, ...others] = machine.tasksNamed(name);
  if (id !== undefined && others.length === 0 && machine.tasks.has(id)) return id;
  const { code, message } = others.length === 0 ? unknownTask(name) : ambiguousTask(name, machine.tasksNamed(name));
  throw new SwarmError(code, message);
}

/** The histograms are loaded when they are needed, and not at the start of every instance. */
async function measure(host: PluginHost, forMs: Millis): Promise<NodeMeasurement> {
  return (await import('./measure.ts')).measureNode(host, forMs);
}

async function measureAll(host: PluginHost, forMs: Millis): Promise<Measurements> {
  const ids = members(host.status().configuration);
  const nodes = new Map<NodeId, NodeMeasurement>();
  const left = [...ids];
  const next = async (): Promise<void> => {
    for (let id = left.shift(); id !== undefined; id = left.shift()) {
      const measured = id === host.id ? await measure(host, forMs) : await askOne(host, id, forMs);
      if (measured !== undefined) nodes.set(id, measured);
    }
  };
  await Promise.all(Array.from({ length: MAX_CONCURRENT }, next));
  return { nodes: ids.flatMap((id) => nodes.get(id) ?? []), silent: ids.filter((id) => !nodes.has(id)) };
}

/** Undefined for a member that is down, or runs a release that does not know the request. */
async function askOne(host: PluginHost, id: NodeId, forMs: Millis): Promise<NodeMeasurement | undefined> {
  const body = encodeRequest({ op: 'measure', forMs });
  const request = { kind: REQUEST.performance, body, timeoutMs: forMs + ANSWER_TIMEOUT_MS };
  return measurementSchema.safeParse(await tolerate(async () => unpack(await askMember(host, id, request)))).data;
}
