import * as z from 'zod';
import { checked } from '#base/errors/checked.ts';
import { MAX_INSTANCES } from '#base/limits/tasks.ts';
import { machineName } from '#base/shell/machine-name.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { stateAround } from '#base/state/user-folder.ts';
import { isId, type NodeId } from '#base/values/ids.ts';
import { pack, unpack } from '#swarm/client/wire.ts';
import { type Adjustment, MAX_WEIGHT, MIN_WEIGHT, type Policy, STRATEGIES } from './policy.ts';

/** Requests to the quorum manager, over the links of instances and clients. */

const id = z
  .string()
  .refine(isId, 'expected a member id')
  .transform((text) => text as NodeId);
const ids = z.array(id).max(MAX_INSTANCES).readonly();

/** Labels of failure domains, such as host names. */
export const DOMAIN_LABEL = /^[\w.:/-]{1,128}$/;
export const DOMAIN_LABEL_FORMAT = '1 to 128 letters, digits or ._:/-';
const domainSchema = z.string().regex(DOMAIN_LABEL, `expected ${DOMAIN_LABEL_FORMAT}`);

const beforeAfter = <T extends z.ZodType>(value: T) => z.object({ before: value, after: value }).readonly();

/** One membership change that is safe by itself. */
const stepSchema = z.strictObject({
  changes: z
    .array(z.strictObject({ type: z.enum(['add-voter', 'add-learner']), id }).readonly())
    .min(1)
    .readonly(),
  /** The voters after this step. */
  voters: ids,
  why: z.string(),
});

export const planSchema = z
  .strictObject({
    recommendedVoters: ids,
    learners: ids,
    strategy: z.enum(STRATEGIES),
    /** How well the facts support the plan, from 0 to 1; see `confidenceOf`. */
    confidence: z.number().min(0).max(1),
    reasoning: z.array(z.string()).readonly(),
    expectedImpact: z
      .object({
        /** Losses tolerated in addition to those that exist already; negative: there is no quorum. */
        survives: beforeAfter(z.number()),
        survivesDomains: beforeAfter(z.number()),
        quorum: beforeAfter(z.number()),
        /** Estimated from disks and links; null while too little is known. */
        commitMs: beforeAfter(z.number().nullable()),
      })
      .readonly(),
    /** The changes to make, in order of execution. Empty if nothing needs to change. */
    steps: z.array(stepSchema.readonly()).readonly(),
    /** The members for which the plan was made; it applies to no others. */
    madeFor: z.strictObject({ voters: ids, learners: ids }).readonly(),
  })
  .readonly();

export type Plan = z.output<typeof planSchema>;
export type PlanStep = Plan['steps'][number];

const wish = z.strictObject({
  strategy: z.enum(STRATEGIES).exactOptional(),
  voters: z.int().exactOptional(),
  survive: z.int().exactOptional(),
});

const changes = wish.extend({
  auto: z.boolean().exactOptional(),
  coolDownMs: z.int().exactOptional(),
  replaceAfterMs: z.int().exactOptional(),
  stableMs: z.int().exactOptional(),
});

const schema = z.discriminatedUnion('op', [
  /** Asks a member for its own report. */
  z.strictObject({ op: z.literal('report') }),
  z.strictObject({ op: z.literal('status') }),
  z.strictObject({ op: z.literal('plan'), wish }),
  z.strictObject({ op: z.literal('apply'), plan: planSchema }),
  z.strictObject({ op: z.literal('auto'), changes }),
  z.strictObject({ op: z.literal('weigh'), id, weight: z.number().min(MIN_WEIGHT).max(MAX_WEIGHT) }),
  z.strictObject({ op: z.literal('place'), id, domain: domainSchema.nullable() }),
]);

export type Request = z.output<typeof schema>;

/** Options of a plan. Default: the policy in force. */
export type QuorumPlanOptions = z.output<typeof wish>;

/** Changes of the policy; what is missing stays. */
export type PolicyChanges = z.output<typeof changes>;

/** Only the leader observes the other members. */
export const LEADER_ONLY: ReadonlySet<Request['op']> = new Set(['status', 'plan', 'apply']);

const relayed = z.object({ request: schema, relayed: z.boolean() });

export function encodeRequest(request: Request, isRelayed: boolean): Uint8Array {
  return pack({ request, relayed: isRelayed });
}

/** @throws SwarmError BAD_INPUT */
export function decodeRequest(body: Uint8Array): { readonly request: Request; readonly relayed: boolean } {
  return checked(relayed, unpack(body), 'invalid quorum manager request', 'BAD_INPUT');
}

export const reportSchema = z.object({
  writeMs: z.number().nullable(),
  uptimeMs: z.number(),
  domain: z.string(),
});

export type Report = Readonly<z.output<typeof reportSchema>>;

/** One member as the leader observes it. Times in milliseconds; null: unknown. */
export interface MemberView {
  readonly id: string;
  readonly voter: boolean;
  readonly isLeader: boolean;
  readonly reachable: boolean;
  readonly phi: number;
  readonly silentMs: number;
  readonly steadyMs: number;
  readonly flaps: number;
  readonly lag: number;
  readonly roundTripMs: number | null;
  readonly writeMs: number | null;
  readonly uptimeMs: number | null;
  readonly domain: string | null;
  /** Whether it stands for election: eligible, last-resort or never. */
  readonly standing: string | null;
  readonly transient: boolean;
  readonly weight: number;
}

export interface QuorumStatus {
  readonly leader: string;
  readonly term: number;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** Votes needed for a decision. */
  readonly quorum: number;
  readonly survives: number;
  readonly survivesDomains: number;
  readonly commitMs: number | null;
  readonly policy: Policy;
  readonly members: readonly MemberView[];
  readonly adjustments: readonly Adjustment[];
  readonly note: string;
}

export interface ApplyResult {
  /** Steps that were applied and verified; 0: nothing had to change. */
  readonly steps: number;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
}

export interface Responses {
  readonly report: Report;
  readonly status: QuorumStatus;
  readonly plan: Plan;
  readonly apply: ApplyResult;
  readonly auto: Pick<QuorumStatus, 'policy' | 'adjustments'>;
  readonly weigh: { readonly id: string; readonly weight: number; readonly note: string };
  readonly place: { readonly id: string; readonly domain: string | null };
}

/** Environment variable with the failure domain of the instances of this process; default: the name of the machine. */
export const DOMAIN_VARIABLE = 'RAFT_MANAGER_DOMAIN';

/** The failure domain that the instances in `folder` report. */
export function ownDomain(folder: SwarmFolder): string {
  return process.env[DOMAIN_VARIABLE] || machineName(stateAround(folder.root));
}
