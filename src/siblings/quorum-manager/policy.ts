import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_VOTERS } from '#base/limits/tasks.ts';
import type { Configuration } from '#base/protocol/state.ts';
import { tolerate } from '#base/time/request-retry.ts';
import type { NodeId } from '#base/values/ids.ts';
import type { RecordWrite } from '#domain/commands/command.ts';
import type { StoredRecord } from '#domain/machine/state.ts';
import { soundJson } from '#swarm/data-dir/checked-json.ts';
import type { PluginHost } from '#swarm/server/instance-plugin.ts';

export const STRATEGIES = ['network', 'performance', 'fault-tolerance', 'hybrid'] as const;

/**
 * What counts most when voters are chosen: `network`, short and stable links; `performance`, the time of a
 * commit; `fault-tolerance`, failure domains and uptime; `hybrid`, all of these.
 */
export type Strategy = (typeof STRATEGIES)[number];

const duration = z.int().min(0).max(86_400_000);

const policySchema = z
  .strictObject({
    auto: z.boolean(),
    strategy: z.enum(STRATEGIES),
    /** Wanted number of voters; fewer vote where too few members are fit. */
    voters: z.int().min(1).max(MAX_VOTERS),
    /** Voter losses to tolerate: no change goes below this. */
    survive: z.int().min(0),
    /** Pause between two changes. A node that was demoted stays a learner for this long too, doubled each time. */
    coolDownMs: duration,
    /** How long a voter must be silent before another member replaces it. */
    replaceAfterMs: duration,
    /** How long a learner must be reachable without interruption before it may vote. */
    stableMs: duration,
  })
  .refine(({ voters }) => voters % 2 === 1, {
    path: ['voters'],
    message: 'expected 1, 3, 5 or 7: an even number of voters adds no fault tolerance',
  })
  .refine(({ survive, voters }) => survive <= (voters - 1) / 2, {
    path: ['survive'],
    message: 'too high for this number of voters: tolerating N failures requires 2N + 1 voters',
  });

export type Policy = Readonly<z.output<typeof policySchema>>;

/**
 * The policy until one is stored, for a swarm with this many voters. Automatic changes are off: a supervisor
 * restarts instances within seconds, and the set of voters is a decision for the operator. Five minutes of
 * silence are longer than any restart.
 */
export function defaultPolicy(voters: number): Policy {
  const wanted = Math.min(MAX_VOTERS, Math.max(3, voters - ((voters + 1) % 2)));
  return {
    auto: false,
    strategy: 'hybrid',
    voters: wanted,
    survive: (wanted - 1) / 2,
    coolDownMs: 30_000,
    replaceAfterMs: 300_000,
    stableMs: 30_000,
  };
}

/**
 * Applies `changes` to a policy. If only one of `voters` and `survive` is given, the other follows: as many losses as
 * the voters tolerate, and at least as many voters as the losses need (for `performance` exactly as many).
 *
 * @throws SwarmError BAD_INPUT
 */
export function amendPolicy(policy: Policy, changes: Partial<Policy>): Policy {
  const merged = { ...policy, ...changes };
  const parsed = policySchema.safeParse({ ...merged, ...impliedChanges(merged, changes) });
  if (parsed.success) return parsed.data;
  const faults = parsed.error.issues.map(({ message, path }) => `${path.join('.')}: ${message}`);
  throw new SwarmError('BAD_INPUT', faults.join('; '));
}

function impliedChanges(merged: Policy, { survive, voters }: Partial<Policy>): Partial<Policy> {
  if (voters !== undefined && survive === undefined) return { survive: (voters - 1) >> 1 };
  if (voters !== undefined || survive === undefined) return {};
  const needed = 2 * survive + 1;
  return { voters: merged.strategy === 'performance' ? needed : Math.max(merged.voters, needed) };
}

export const MIN_WEIGHT = 0.1;
export const MAX_WEIGHT = 2;

/** Part of every answer that mentions weights. */
export const VOTES_ARE_EQUAL =
  'Votes are never weighted: each voter has one vote, and a majority decides. Weights only affect how early a node starts an election and which voter leadership is transferred to.';

/** Rank steps for each doubling of the weight. */
const RANK_STEPS = 4;

/** The change of a node's election rank for its weight: 0 for weight 1, negative (it stands earlier) above 1. */
export function rankShiftOf(weight: number): number {
  // `+ 0` turns -0 into 0, which `Object.is` and `toEqual` tell apart.
  return -Math.round(RANK_STEPS * Math.log2(weight)) + 0;
}

// The records that keep all this in the log, as `quorum/KEY`, for every later leader.

const NAMESPACE = 'quorum';
const POLICY = 'policy';
const ADJUSTMENTS = 'adjustments';

type Records = ReadonlyMap<string, StoredRecord>;

/** A value with the version it was read at; a write fails if the record has changed since. 0: there is no record. */
export interface Versioned<T> {
  readonly value: T;
  readonly version: number;
}

/** True for an event about a record of the quorum manager. */
export function isQuorumRecord(event: { readonly type: string; readonly namespace?: string }): boolean {
  return event.type === 'record' && event.namespace === NAMESPACE;
}

/** Default: the policy for the present number of voters. */
export function readPolicy(records: Records, { voters }: Pick<Configuration, 'voters'>): Versioned<Policy> {
  return readRecord(records, POLICY, policySchema, defaultPolicy(voters.length));
}

export function policyWrite(policy: Policy, { version }: Versioned<Policy>): RecordWrite {
  return { ...recordWrite(POLICY, policy), expect: version };
}

const weightSchema = z.number().min(MIN_WEIGHT).max(MAX_WEIGHT);
const domainSchema = z.string().optional();

/** Default: 1. */
export function readWeight(records: Records, id: NodeId): number {
  return readRecord(records, `weight.${id}`, weightSchema, 1).value;
}

export function weightWrite(id: NodeId, weight: number): RecordWrite {
  return recordWrite(`weight.${id}`, weight === 1 ? undefined : weight);
}

/** The failure domain that an operator has set for a member. If undefined, the one that the member reports applies. */
export function readDomain(records: Records, id: NodeId): string | undefined {
  return readRecord(records, `domain.${id}`, domainSchema, undefined).value;
}

export function domainWrite(id: NodeId, domain: string | null): RecordWrite {
  return recordWrite(`domain.${id}`, domain ?? undefined);
}

const adjustmentSchema = z.object({
  /** Wall clock of the leader. */
  at: z.number(),
  by: z.enum(['auto', 'apply', 'rollback']),
  leader: z.string(),
  why: z.string(),
  voters: z.array(z.string()).readonly(),
  outcome: z.string(),
});

/** One change of the voters that the quorum manager made. */
export type Adjustment = Readonly<z.output<typeof adjustmentSchema>>;

/** Latest adjustments kept for the operator. */
const MAX_ADJUSTMENTS = 20;

export function readAdjustments(records: Records): Versioned<readonly Adjustment[]> {
  return readRecord(records, ADJUSTMENTS, z.array(adjustmentSchema), []);
}

/** Adds to the list of adjustments. If the list has changed meanwhile the entry is dropped. */
export async function appendAdjustment(
  { execute }: Pick<PluginHost, 'execute'>,
  adjustment: Adjustment,
  records: Records,
): Promise<void> {
  const { value, version } = readAdjustments(records);
  const write = { ...recordWrite(ADJUSTMENTS, [...value, adjustment].slice(-MAX_ADJUSTMENTS)), expect: version };
  // The change itself is in the log with or without this entry.
  await tolerate(() => execute({ kind: 'record', writes: [write] }));
}

/** A value that a later release wrote in another form counts as missing. */
function readRecord<T>(records: Records, key: string, schema: z.ZodType<T>, fallback: T): Versioned<T> {
  const stored = records.get(`${NAMESPACE}/${key}`);
  if (stored === undefined) return { value: fallback, version: 0 };
  return { value: soundJson(stored.value, schema) ?? fallback, version: stored.version };
}

/** Undefined removes the record. */
function recordWrite(key: string, value: unknown): RecordWrite {
  return { namespace: NAMESPACE, key, ...(value === undefined ? {} : { value: JSON.stringify(value) }) };
}
