import { SwarmError } from '#base/errors/errors.ts';
import { MAX_LOCAL_INSTANCES } from '#base/limits/local.ts';
import { MAX_LEASE_MS, MIN_LEASE_MS } from '#base/limits/tasks.ts';
import type { Standing } from '#base/protocol/state.ts';
import { ROSTER_FORMAT } from '#base/state/state-layout.ts';
import { type AgentDefinition, electionTraits } from '#definitions/agents/definition.ts';
import type { ExecutorName } from '#definitions/agents/executor-name.ts';
import { DEFAULT_AGENT } from '#definitions/agents/places.ts';
import { newClusterId, type Roster, type RosterNode, voterCount } from '../data-dir/roster.ts';

export interface FoundingPlan {
  readonly name: string;
  readonly definitions: readonly AgentDefinition[];
  /** The user named the agent files. */
  readonly isAgentChosen?: boolean;
  readonly instances: number;
  /** What they listen on; default: loopback. */
  readonly host?: string;
  /** What others are told instead, with the first of as many consecutive ports if those are others. */
  readonly advertised?: string;
  /** First of as many consecutive ports; 0: any free ones. */
  readonly port: number;
  readonly workspace: string;
  /** Where the log is, as in the roster. */
  readonly engine?: string;
  readonly requireHooks: boolean;
  readonly leaseMs: number;
  /** Time between two comparisons of the instances; 0 means never. */
  readonly verifyEveryMs?: number;
  /** Who does the work, and what it may use up; default: tasks run in a shell. */
  readonly work?: Pick<Roster, 'executor' | 'model' | 'maxTurns' | 'maxTokens' | 'maxCostMicros' | 'hardBudget'>;
  /** Who does the work of single instances, in their order. Without it those of their definitions do. */
  readonly workers?: readonly ExecutorName[];
  /** The executor of each agent definition that names one. */
  readonly executors?: ReadonlyMap<AgentDefinition, ExecutorName>;
}

const VOTE_ORDER: readonly Standing[] = ['eligible', 'last-resort', 'never'];

/**
 * Decides who a new swarm consists of: the definitions in turn until there are enough instances. The votes go to
 * the eligible instances first, and otherwise in that order.
 *
 * @throws SwarmError BAD_INPUT when the number of instances is out of range.
 */
export function planSwarm(plan: FoundingPlan): Roster {
  const { advertised: text, definitions, instances, port } = plan;
  if (!Number.isInteger(instances) || instances < 1 || instances > MAX_LOCAL_INSTANCES) {
    throw new SwarmError('BAD_INPUT', `--agents must be an integer from 1 to ${MAX_LOCAL_INSTANCES}`);
  }
  if (plan.leaseMs < MIN_LEASE_MS || plan.leaseMs > MAX_LEASE_MS) {
    const [least, most] = [`${MIN_LEASE_MS} ms`, `${MAX_LEASE_MS / 3_600_000} h`];
    throw new SwarmError('BAD_INPUT', `--lease must be a duration from ${least} to ${most}`);
  }
  if (port !== 0 && port + instances - 1 > 65_535) {
    throw new SwarmError('BAD_INPUT', `--port ${port} is too high for ${instances} consecutive ports`);
  }
  const names = instanceNames(definitions, instances);
  const voters = VOTE_ORDER.flatMap((standing) =>
    names.filter(({ definition }) => electionTraits(definition).standing === standing),
  ).slice(0, voterCount(instances));
  const nodes = names.map(({ id, definition }, at): RosterNode => {
    const voter = voters.some((one) => one.id === id);
    const nodePort = port === 0 ? 0 : port + at;
    const { name, source } = definition;
    const advertised = text === undefined ? {} : { advertised: advertisedAt(at, { text, instances }) };
    const place = { port: nodePort, ...advertised };
    const executor = plan.workers?.[at] ?? plan.executors?.get(definition);
    const work = executor === undefined ? {} : { executor };
    const chosen = plan.isAgentChosen && source.path === DEFAULT_AGENT ? ({ isAgentChosen: true } as const) : {};
    return {
      id,
      agent: name,
      agentFile: source.path,
      ...chosen,
      voter,
      ...place,
      ...electionTraits(definition),
      ...work,
    };
  });
  return {
    format: ROSTER_FORMAT,
    name: plan.name,
    clusterId: newClusterId(),
    createdAt: new Date().toISOString(),
    workspace: plan.workspace,
    ...(plan.work ?? { executor: 'command' }),
    requireHooks: plan.requireHooks,
    leaseMs: plan.leaseMs,
    ...(plan.verifyEveryMs === undefined ? {} : { verifyEveryMs: plan.verifyEveryMs }),
    nodes: withCandidate(nodes),
    ...(plan.host === undefined ? {} : { host: plan.host }),
    ...(plan.engine === undefined ? {} : { engine: plan.engine }),
  };
}

function instanceNames(
  definitions: readonly AgentDefinition[],
  instances: number,
): { readonly id: string; readonly definition: AgentDefinition }[] {
  const counts = new Map<string, number>();
  return Array.from({ length: instances }, (_, at) => {
    const definition = definitions[at % definitions.length];
    if (definition === undefined) throw new SwarmError('BAD_INPUT', 'a swarm requires at least one agent file');
    const stem = idStem(definition.name);
    const number = (counts.get(stem) ?? 0) + 1;
    counts.set(stem, number);
    return { id: `${stem}-${number}`, definition };
  });
}

/** An agent's name as the beginning of an instance's id: `Benchmark Suite` becomes `benchmark-suite`. */
export function idStem(name: string): string {
  const stem = name
    .normalize('NFKD')
    .replace(/\p{M}/gu, '')
    .replace(/[^A-Za-z0-9._-]+/g, '-')
    .replace(/^[-.]+|[-.]+$/g, '')
    .toLowerCase()
    .slice(0, 56);
  return stem === '' ? 'agent' : stem;
}

/** Last-resort candidates become eligible when there is no other candidate to wait for. */
export function withCandidate(nodes: readonly RosterNode[]): RosterNode[] {
  const stands = (standing: Standing): boolean => nodes.some((node) => node.voter && node.standing === standing);
  if (stands('eligible')) return [...nodes];
  if (!stands('last-resort')) {
    const message =
      'no voter is eligible for election: every agent file sets strictEligibility and lacks leader_election';
    throw new SwarmError('BAD_INPUT', `${message}. Add the leader_election capability to one of them`);
  }
  return nodes.map((node) => (node.standing === 'last-resort' ? { ...node, standing: 'eligible' } : node));
}

const PATTERN = /^(?<host>\[[0-9a-fA-F:.]+\]|[A-Za-z0-9._-]+)(?::(?<port>[1-9]\d{0,4}))?$/;
const LAST_PORT = 65_535;

/**
 * Where an instance is reached that listens elsewhere. Without a port: at the one that it listens on.
 *
 * @throws SwarmError BAD_INPUT for what is no host, with a port or without.
 */
export function parseAdvertised(text: string): { readonly host: string; readonly port: number | undefined } {
  const { host, port } = PATTERN.exec(text)?.groups ?? {};
  if (host === undefined || Number(port ?? 1) > LAST_PORT) {
    const message = `invalid --advertise ${text}: expected HOST or HOST:PORT, such as example.com or [fd00::2]:7200`;
    throw new SwarmError('BAD_INPUT', message);
  }
  return { host, port: port === undefined ? undefined : Number(port) };
}

/**
 * What the instance number `at` of several is reached as: their ports follow each other.
 *
 * @throws SwarmError BAD_INPUT
 */
export function advertisedAt(
  at: number,
  { text, instances }: { readonly text: string; readonly instances: number },
): string {
  const { host, port } = parseAdvertised(text);
  if (port === undefined) return host;
  if (port + instances - 1 <= LAST_PORT) return `${host}:${port + at}`;
  throw new SwarmError('BAD_INPUT', `the port in --advertise ${text} is too high for ${instances} consecutive ports`);
}
