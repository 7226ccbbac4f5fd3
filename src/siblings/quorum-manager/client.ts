import { hasCode, reworded, SwarmError } from '#base/errors/errors.ts';
import { isRefusedForNow, isRetriable, retry } from '#base/time/request-retry.ts';
import { isId, type Millis, type NodeId } from '#base/values/ids.ts';
import { REQUEST, unpack } from '#swarm/client/wire.ts';
import type { Swarm } from '#swarm/port.ts';
import { MAX_WEIGHT, MIN_WEIGHT } from './policy.ts';
import {
  type ApplyResult,
  DOMAIN_LABEL,
  DOMAIN_LABEL_FORMAT,
  encodeRequest,
  type Plan,
  type PolicyChanges,
  type QuorumPlanOptions,
  type QuorumStatus,
  type Request,
  type Responses,
} from './requests.ts';

/** The quorum manager of a swarm, for programs. */
export interface QuorumManager {
  /** What the coordinator observes of each member, and how well the voters hold up. */
  status(): Promise<QuorumStatus>;
  /** The voters as they should be, and the steps to get there. Changes nothing. @throws SwarmError BAD_INPUT */
  plan(wish?: QuorumPlanOptions): Promise<Plan>;
  /**
   * Applies a plan; by default the one that `plan()` would return now.
   *
   * @throws SwarmError STALE_VERSION if the members have changed since the plan was made; UNSAFE_CHANGE;
   *   OUTCOME_UNKNOWN if leadership was lost meanwhile: check the members then.
   */
  apply(plan?: Plan): Promise<ApplyResult>;
  /**
   * Applies `changes` to the policy. Returns the policy in force and the latest adjustments. @throws
   * SwarmError BAD_INPUT
   */
  auto(changes?: PolicyChanges): Promise<Responses['auto']>;
  /**
   * Sets how early a member stands for election and which voter leadership is transferred to: 0.1 to 2,
   * default 1. The weight never changes its vote.
   */
  weigh(id: string, weight: number): Promise<Responses['weigh']>;
  /** Sets the failure domain of a member; null: as the member reports it. */
  place(id: string, domain: string | null): Promise<Responses['place']>;
}

const DEFAULT_TIMEOUT_MS: Millis = 10_000;
/** Time allowed for all steps of a plan, each with its verification. */
const APPLY_TIMEOUT_MS: Millis = 60_000;

/** The quorum manager of the swarm that `client` talks to. */
export function quorumManager(
  client: Pick<Swarm, 'ask'>,
  { timeoutMs = DEFAULT_TIMEOUT_MS }: { readonly timeoutMs?: Millis } = {},
): QuorumManager {
  const ask = async <Op extends Request['op']>(
    request: Extract<Request, { readonly op: Op }>,
    requestTimeoutMs: Millis = timeoutMs,
  ): Promise<Responses[Op]> => {
    const body = encodeRequest(request, false);
    const { op } = request;
    try {
      return await retry(
        async () => unpack(await client.ask(REQUEST.quorum, body, requestTimeoutMs)) as Responses[Op],
        // The leader reads the policy anew for each request. A plan that is out of date stays so.
        {
          timeoutMs,
          when: op === 'apply' ? isRefusedForNow : (one) => isRetriable(one) || hasCode(one, 'STALE_VERSION'),
        },
      );
    } catch (error) {
      if (op !== 'apply' || !hasCode(error, 'OUTCOME_UNKNOWN')) throw error;
      // The leader that applied the plan is lost, or was cut off. The next leader continues no plan.
      const message = `${error.message}. Check the voters with "raft-manager quorum status" and create a new plan`;
      throw reworded(error, message);
    }
  };
  const plan = (wish: QuorumPlanOptions = {}): Promise<Plan> => ask({ op: 'plan', wish });
  return {
    plan,
    status: () => ask({ op: 'status' }),
    apply: async (given) => ask({ op: 'apply', plan: given ?? (await plan()) }, Math.max(timeoutMs, APPLY_TIMEOUT_MS)),
    auto: (changes = {}) => ask({ op: 'auto', changes }),
    weigh: async (id, weight) => ask({ op: 'weigh', id: memberId(id), weight: weightOf(weight) }),
    place: async (id, domain) => ask({ op: 'place', id: memberId(id), domain: labelOf(domain) }),
  };
}

function memberId(text: string): NodeId {
  if (isId(text)) return text as NodeId;
  throw new SwarmError('UNKNOWN_NODE', `invalid member id "${text}"`);
}

function labelOf(label: string | null): string | null {
  if (label === null || DOMAIN_LABEL.test(label)) return label;
  throw new SwarmError('BAD_INPUT', `invalid failure domain "${label}": expected ${DOMAIN_LABEL_FORMAT}`);
}

function weightOf(weight: number): number {
  if (weight >= MIN_WEIGHT && weight <= MAX_WEIGHT) return weight;
  throw new SwarmError('BAD_INPUT', `invalid weight ${weight}: expected a number from ${MIN_WEIGHT} to ${MAX_WEIGHT}`);
}
