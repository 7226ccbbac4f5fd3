import { durationText } from '#base/values/duration.ts';
import type { Millis } from '#base/values/ids.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import { isInQueue } from '#domain/queue/queue-record.ts';
import type { TaskRecord } from '#domain/task/task.ts';
import { medianOf, Times } from './measure.ts';
import type { Measurements, NodeMeasurement } from './requests.ts';

export interface SwarmFacts extends Measurements {
  readonly machine: Pick<
    TaskMachine,
    | 'tasks'
    | 'instances'
    | 'paused'
    | 'exhausted'
    | 'holds'
    | 'settings'
    | 'counts'
    | 'loadOf'
    | 'viewOfQueue'
    | 'describeRuns'
  >;
  /** Wall clock in ms. */
  readonly now: Millis;
  /** A majority of the voters has answered. */
  readonly hasQuorum: boolean;
}

/** A part that is slower than others of its kind. */
export interface SlowPart {
  readonly kind: 'agent' | 'task' | 'hook' | 'node' | 'disk' | 'link' | 'lag' | 'silent';
  readonly name: string;
  /** What it takes, for people; `value` has the number, in ms or log entries. */
  readonly figure: string;
  readonly value: number;
  /** Median of the others; null where there are none to compare with. */
  readonly others: number | null;
  readonly advice: string;
}

interface Measured {
  readonly name: string;
  readonly value: number;
}

/** When a part counts as slow. */
interface Bounds {
  /** The value below which a part is never slow, because the difference does not matter. */
  readonly atLeast: number;
  /** The value from which a part is slow, whatever the values of the others are. */
  readonly always: number;
  /** Times the median of the others. */
  readonly factor: number;
}

const AGENTS: Bounds = { atLeast: 1_000, always: Number.POSITIVE_INFINITY, factor: 2 };
/** A hook runs before or after every task. */
const HOOKS: Bounds = { atLeast: 1_000, always: 10_000, factor: 3 };
/**
 * Bounds for the delay of an event loop, in ms. `atLeast` is a tenth of the heartbeat interval, and `always` is half of
 * the shortest election timeout.
 */
const EVENT_LOOPS: Bounds = { atLeast: 10, always: 100, factor: 3 };
/** A local disk needs about a ms. */
const DISKS: Bounds = { atLeast: 5, always: 50, factor: 3 };
const LINKS: Bounds = { atLeast: 5, always: 100, factor: 3 };
const LAGS: Bounds = { atLeast: 1_000, always: 1_000, factor: 3 };
/** A running task, compared with the duration of completed ones. */
const TASKS = { atLeast: 60_000, factor: 5 };

/** Fewer attempts say too little about an agent. */
const MIN_ATTEMPTS = 3;
/** The latest attempts that count. */
const MAX_ATTEMPTS = 1_000;

/** All slow parts of the swarm, by kind. */
export function slowParts(facts: SwarmFacts): readonly SlowPart[] {
  const { nodes, silent } = facts;
  const time = (value: number): string => durationText(value);
  const attempts = [...facts.machine.tasks.values()].filter(hasCompleted).slice(-MAX_ATTEMPTS);
  return [
    ...silent.map((name): SlowPart => {
      const advice = 'check raft-manager status and its node.log in the state directory';
      return { kind: 'silent', name, figure: 'no response', value: 0, others: null, advice };
    }),
    ...outliers(eventLoops(nodes), EVENT_LOOPS).map((one) => {
      const cpu = nodes.find(({ id }) => id === one.name)?.cpuPercent ?? 0;
      const figure = `${time(one.value)} event loop delay (p99) at ${cpu}% CPU`;
      return {
        ...one,
        kind: 'node' as const,
        figure,
        advice: 'the host is short of CPU; check with uptime or top',
      };
    }),
    ...outliers(disks(nodes), DISKS).map((one) => {
      const advice = 'check df and iostat on the host; move its state directory to another disk';
      return { ...one, kind: 'disk' as const, figure: `${time(one.value)} per write`, advice };
    }),
    ...outliers(roundTrips(nodes), LINKS).map((one) => {
      const advice = 'check its network; raft-manager quorum plan --strategy network';
      return { ...one, kind: 'link' as const, figure: `${time(one.value)} round trip`, advice };
    }),
    ...outliers(lags(nodes), LAGS).map((one) => {
      const advice = 'it catches up unless its disk or network is slow: raft-manager status --watch';
      return { ...one, kind: 'lag' as const, figure: `${one.value} entries behind`, advice };
    }),
    ...outliers(agents(attempts), AGENTS).map((one) => {
      const advice = 'compare its tasks: raft-manager task list --json';
      return { ...one, kind: 'agent' as const, figure: `${time(one.value)} per task`, advice };
    }),
    ...outliers(hooks(attempts), HOOKS).map((one) => {
      return {
        ...one,
        kind: 'hook' as const,
        figure: `${time(one.value)} per task`,
        advice: 'check the hook script in the agent file',
      };
    }),
    ...longTasks(facts, attempts),
  ];
}

type Completed = TaskRecord & { readonly last: { readonly startedAt: number } };

function hasCompleted(task: TaskRecord): task is Completed {
  return task.phase.state === 'completed' && task.last?.startedAt !== undefined;
}

const durationOf = ({ last }: Completed): Millis => last.endedAt - last.startedAt;

/** The parts that are slow in themselves, or compared with the others. */
function outliers(
  parts: readonly Measured[],
  bounds: Bounds,
): readonly (Measured & { readonly others: number | null })[] {
  return parts.flatMap((part) => {
    const values = parts.filter((one) => one !== part).map(({ value }) => value);
    const others = values.length === 0 ? null : medianOf(values);
    const isOutlier = others !== null && part.value >= bounds.factor * others;
    if (part.value < bounds.atLeast || !(isOutlier || part.value >= bounds.always)) return [];
    return [{ ...part, others }];
  });
}

function eventLoops(nodes: readonly NodeMeasurement[]): readonly Measured[] {
  return nodes.map(({ id, loopDelay }) => {
    const times = new Times();
    times.add(loopDelay);
    return { name: id, value: times.distribution?.p99 ?? 0 };
  });
}

function disks(nodes: readonly NodeMeasurement[]): readonly Measured[] {
  return nodes.flatMap(({ id, writeMs }) => (writeMs === null ? [] : [{ name: id, value: writeMs }]));
}

/** The round-trip time to each member, as the leader measures it. */
function roundTrips(nodes: readonly NodeMeasurement[]): readonly Measured[] {
  const links = nodes.flatMap((node) => node.links);
  return links.flatMap(({ id, roundTripMs }) => (roundTripMs === null ? [] : [{ name: id, value: roundTripMs }]));
}

function lags(nodes: readonly NodeMeasurement[]): readonly Measured[] {
  const links = nodes.flatMap((node) => node.links);
  return nodes.map(({ id, lag }) => {
    return { name: id, value: Math.max(lag, ...links.filter((link) => link.id === id).map((link) => link.lag)) };
  });
}

function agents(attempts: readonly Completed[]): readonly Measured[] {
  return medians(attempts.map((task) => [task.last.agent, durationOf(task)]));
}

function hooks(attempts: readonly Completed[]): readonly Measured[] {
  return medians(
    attempts.flatMap(({ last }) =>
      last.hooks.map(({ durationMs, hook }) => [`${hook} of ${last.agent}`, durationMs] as const),
    ),
  );
}

function medians(values: readonly (readonly [name: string, value: Millis])[]): readonly Measured[] {
  const groups = new Map<string, Millis[]>();
  for (const [name, value] of values) groups.set(name, [...(groups.get(name) ?? []), value]);
  return [...groups].flatMap(([name, group]) => {
    return group.length < MIN_ATTEMPTS ? [] : [{ name, value: medianOf(group) }];
  });
}

function longTasks({ machine, now }: SwarmFacts, attempts: readonly Completed[]): readonly SlowPart[] {
  const usual = attempts.length < MIN_ATTEMPTS ? null : medianOf(attempts.map(durationOf));
  if (usual === null) return [];
  return [...machine.tasks.values()].flatMap(({ id, merge, phase }): SlowPart[] => {
    if (isInQueue(merge)) return [];
    const value = phase.state === 'running' ? now - phase.startedAt : 0;
    if (phase.state !== 'running' || value < Math.max(TASKS.atLeast, TASKS.factor * usual)) return [];
    const figure = `${durationText(value)} elapsed on ${phase.lease.holder}`;
    return [{ kind: 'task', name: id, figure, value, others: usual, advice: `raft-manager task watch ${id}` }];
  });
}
