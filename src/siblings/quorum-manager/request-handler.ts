import { hasCode, SwarmError } from '#base/errors/errors.ts';
import { members } from '#base/protocol/state.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import { pack, REQUEST } from '#swarm/client/wire.ts';
import { askMember, type PluginHost } from '#swarm/server/instance-plugin.ts';
import { applyPlan } from './apply-plan.ts';
import { type Autopilot, TRIAL_MS } from './autopilot.ts';
import type { Observation } from './observer.ts';
import { plan, tenths, tenthsOrNull } from './plan.ts';
import {
  amendPolicy,
  domainWrite,
  type Policy,
  policyWrite,
  readAdjustments,
  readPolicy,
  type Versioned,
  VOTES_ARE_EQUAL,
  weightWrite,
} from './policy.ts';
import {
  decodeRequest,
  encodeRequest,
  LEADER_ONLY,
  type MemberView,
  type Plan,
  type QuorumPlanOptions,
  type QuorumStatus,
  type Report,
  type Request,
  type Responses,
} from './requests.ts';
import { strengthOf } from './voter-selection.ts';

export interface HandlerOptions {
  readonly host: PluginHost;
  readonly autopilot: Autopilot;
  report(): Report;
  /** Updates the members' reports that are older than `maxAgeMs`. */
  refresh(maxAgeMs: Millis): Promise<void>;
  /** Updates the observations at once. */
  observeNow(): void;
}

type RequestOf<Op extends Request['op']> = Extract<Request, { readonly op: Op }>;

/** Maximum age of the members' reports in an answer. */
const REPORT_AGE_MS: Millis = 2_000;
/**
 * Upper limit on `replaceAfterMs` in a plan that an operator asks for. It is longer than an instance takes to restart,
 * or than a busy machine pauses.
 */
const REPLACE_AFTER_MS: Millis = 3_000;
const STABLE_MS: Millis = 1_000;
/** Time allowed for the leader's answer to a forwarded request. A leader that hangs is replaced within seconds. */
const FORWARD_TIMEOUT_MS: Millis = 5_000;
/** Time allowed for the leader to apply all steps of a forwarded plan. */
const APPLY_TIMEOUT_MS: Millis = 120_000;

/** Handles requests to the quorum manager. A follower forwards those that only the leader can answer. */
export class QuorumRequestHandler {
  readonly #options: HandlerOptions;

  constructor(options: HandlerOptions) {
    this.#options = options;
  }

  /** @throws SwarmError BAD_INPUT, NO_QUORUM, NOT_LEADER, and the errors of the request itself */
  async handle(body: Uint8Array): Promise<Uint8Array> {
    const { relayed, request } = decodeRequest(body);
    const { host } = this.#options;
    if (!LEADER_ONLY.has(request.op) || host.status().role === 'leader') return pack(await this.#dispatch(request));
    if (relayed) throw new SwarmError('NOT_LEADER', `${host.id} is not the leader`);
    return this.#forward(request);
  }

  async #forward(request: Request): Promise<Uint8Array> {
    const { host } = this.#options;
    const { leaderId } = host.status();
    if (leaderId === undefined)
      throw new SwarmError('NO_QUORUM', 'the swarm currently has no leader; see "raft-manager status"');
    const timeoutMs = request.op === 'apply' ? APPLY_TIMEOUT_MS : FORWARD_TIMEOUT_MS;
    const body = encodeRequest(request, true);
    try {
      return await askMember(host, leaderId, { kind: REQUEST.quorum, body, timeoutMs });
    } catch (error) {
      // The leader has stopped: the next one is elected soon, and can be asked then.
      if (!hasCode(error, 'NOT_RUNNING')) throw error;
      throw new SwarmError('NO_QUORUM', `the leader ${leaderId} is not responding; see "raft-manager status"`);
    }
  }

  #dispatch(request: Request): Promise<Responses[Request['op']]> {
    switch (request.op) {
      case 'report':
        return Promise.resolve(this.#options.report());
      case 'status':
        return this.#status();
      case 'plan':
        return this.#plan(request.wish);
      case 'apply':
        return this.#apply(request.plan);
      case 'auto':
        return this.#auto(request);
      case 'weigh':
        return this.#weigh(request);
      case 'place':
        return this.#place(request);
    }
  }

  /** @throws SwarmError NOT_LEADER if leadership was lost since the request: earlier observations are void. */
  async #observe(): Promise<readonly Observation[]> {
    const { host, refresh } = this.#options;
    await refresh(REPORT_AGE_MS);
    const observations = this.#observeNow();
    if (observations.length === 0) throw new SwarmError('NOT_LEADER', `${host.id} is not the leader`);
    return observations;
  }

  #observeNow(): readonly Observation[] {
    const { observeNow, autopilot } = this.#options;
    observeNow();
    return autopilot.observations;
  }

  async #status(): Promise<QuorumStatus> {
    const { host } = this.#options;
    // A replaced leader that does not know it yet would report an old state.
    await host.readBarrier();
    const observations = await this.#observe();
    const { configuration, term } = host.status();
    const { commitMs, majority, survives, survivesDomains } = strengthOf(configuration.voters, observations);
    return {
      leader: host.id,
      term,
      voters: configuration.voters,
      // Voters that leave with the joint phase count as learners already.
      learners: [...configuration.learners, ...configuration.learnersNext],
      quorum: majority,
      survives,
      survivesDomains,
      commitMs: tenthsOrNull(commitMs),
      policy: this.#policy().value,
      members: observations.map(toView),
      adjustments: readAdjustments(host.machine.records).value,
      note: VOTES_ARE_EQUAL,
    };
  }

  /** The operator who asks for a plan has decided not to wait for the policy's full times. */
  async #plan(wish: QuorumPlanOptions): Promise<Plan> {
    const { host } = this.#options;
    await host.readBarrier();
    const observations = await this.#observe();
    const policy = amendPolicy(this.#policy().value, wish);
    return plan(observations, {
      ...policy,
      replaceAfterMs: Math.min(policy.replaceAfterMs, REPLACE_AFTER_MS),
      stableMs: Math.min(policy.stableMs, STABLE_MS),
    });
  }

  #policy(): Versioned<Policy> {
    const { machine, status } = this.#options.host;
    return readPolicy(machine.records, status().configuration);
  }

  async #apply(given: Plan): Promise<Responses['apply']> {
    const { host, autopilot } = this.#options;
    await host.readBarrier();
    await this.#observe();
    const resume = autopilot.pause();
    return applyPlan(given, { host, observe: () => this.#observeNow(), trialMs: TRIAL_MS }).finally(resume);
  }

  async #auto({ changes }: RequestOf<'auto'>): Promise<Responses['auto']> {
    const { host } = this.#options;
    await host.readBarrier();
    const { records } = host.machine;
    if (Object.keys(changes).length > 0) {
      const before = this.#policy();
      await host.execute({ kind: 'record', writes: [policyWrite(amendPolicy(before.value, changes), before)] });
    }
    return { policy: this.#policy().value, adjustments: readAdjustments(records).value };
  }

  async #weigh({ id, weight }: RequestOf<'weigh'>): Promise<Responses['weigh']> {
    await this.#checkMember(id);
    await this.#options.host.execute({ kind: 'record', writes: [weightWrite(id, weight)] });
    return { id, weight, note: VOTES_ARE_EQUAL };
  }

  async #place({ domain, id }: RequestOf<'place'>): Promise<Responses['place']> {
    await this.#checkMember(id);
    await this.#options.host.execute({ kind: 'record', writes: [domainWrite(id, domain)] });
    return { id, domain };
  }

  /** @throws SwarmError UNKNOWN_NODE */
  async #checkMember(id: NodeId): Promise<void> {
    const { host } = this.#options;
    await host.readBarrier();
    const ids = members(host.status().configuration);
    if (ids.includes(id)) return;
    throw new SwarmError('UNKNOWN_NODE', `unknown member ${id}; members: ${ids.join(', ')}`);
  }
}

function toView(one: Observation): MemberView {
  const { domain, keepsUp: _keepsUp, phi, roundTripMs, silentMs, steadyMs, uptimeMs, writeMs, ...rest } = one;
  return {
    ...rest,
    phi: tenths(phi),
    silentMs: Math.round(silentMs),
    steadyMs: Math.round(steadyMs),
    roundTripMs: tenthsOrNull(roundTripMs),
    writeMs: tenthsOrNull(writeMs),
    uptimeMs: uptimeMs === undefined ? null : Math.round(uptimeMs),
    domain: domain ?? null,
    standing: one.standing ?? null,
  };
}
