import { SwarmError } from '#base/errors/errors.ts';
import { MAX_VOTERS } from '#base/limits/tasks.ts';
import { type Configuration, isJoint } from '#base/protocol/state.ts';
import { pause, wallTimeOf } from '#base/time/clock.ts';
import { isRefusedForNow } from '#base/time/request-retry.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import type { MembershipChange } from '#swarm/members/membership.ts';
import type { PluginHost } from '#swarm/server/instance-plugin.ts';
import { isHealthy, isSameSet, type Observation } from './observer.ts';
import { rollbackTo, whyUnsafe } from './plan.ts';
import { type Adjustment, appendAdjustment } from './policy.ts';
import type { ApplyResult, Plan, PlanStep } from './requests.ts';
import { strengthOf } from './voter-selection.ts';

interface ApplyContext {
  readonly host: Pick<
    PluginHost,
    'clock' | 'id' | 'status' | 'execute' | 'readBarrier' | 'changeMembership' | 'machine'
  >;
  /** Updates the observations. Empty unless this node leads. */
  observe(): readonly Observation[];
  /** Time for a new voter to become healthy. */
  readonly trialMs: Millis;
}

interface Step extends PlanStep, ApplyContext {
  readonly name: string;
  /** Losses that the plan promises to tolerate. */
  readonly survive: number;
}

const POLL_MS = 50;

/**
 * Applies a plan step by step on the leader. Each step requires the voters that the step before left, and
 * must be safe at that time. After it the new configuration must be committed, a majority must answer, and
 * the new voters must keep up. If one of these fails, no further step is taken, and the voters before the
 * step are restored unless that would be worse.
 *
 * @throws SwarmError STALE_VERSION if the plan was made for other voters or another leader, or before voters
 *   returned; UNSAFE_CHANGE with what was done; OUTCOME_UNKNOWN if leadership was lost after the first step had
 *   begun; before that, as `ReplicatedLog.changeMembership` says.
 */
export async function applyPlan(plan: Plan, context: ApplyContext): Promise<ApplyResult> {
  const { host } = context;
  const { configuration } = host.status();
  if (plan.steps.length === 0 || isSameSet(configuration.voters, plan.recommendedVoters))
    return resultOf(0, configuration);
  const survive = Math.max(0, plan.expectedImpact.survives.after);
  let expected = plan.madeFor.voters;
  for (const [at, given] of plan.steps.entries()) {
    const step: Step = {
      ...context,
      ...given,
      survive,
      name: `step ${at + 1} of ${plan.steps.length} (${given.why})`,
      // Computed, not taken from the plan: its file can be edited.
      voters: votersAfter(expected, given.changes),
    };
    try {
      checkUpToDate(step, expected);
      if (at === 0) checkStillBetter(plan, context.observe());
      await applyStep(step);
    } catch (error) {
      throw at === 0 ? error : partlyApplied(error, step.name);
    }
    expected = step.voters;
  }
  return resultOf(plan.steps.length, host.status().configuration);
}

/** Codes of a step that was refused because the members, or who leads them, are about to change. */
const NEEDS_NEW_PLAN: ReadonlySet<string> = new Set(['CHANGE_IN_FLIGHT', 'TRANSFER_IN_PROGRESS']);

/** Clients repeat a request that was refused, but the first steps of this one are done: the operator has to look first. */
function partlyApplied(error: unknown, name: string): unknown {
  if (!(error instanceof SwarmError) || !isRefusedForNow(error)) return error;
  const message = `${name} was rejected: ${error.message}. The preceding steps were applied`;
  return NEEDS_NEW_PLAN.has(error.code)
    ? new SwarmError('STALE_VERSION', `${message}. Create a new plan`)
    : new SwarmError('OUTCOME_UNKNOWN', message);
}

/** @throws SwarmError NOT_LEADER, CHANGE_IN_FLIGHT, STALE_VERSION */
function checkUpToDate({ host, name, voters }: Step, expected: readonly NodeId[]): void {
  const { configuration: present, role } = host.status();
  if (role !== 'leader') throw new SwarmError('NOT_LEADER', `${host.id} is not the leader`);
  if (isJoint(present)) throw new SwarmError('CHANGE_IN_FLIGHT', 'another membership change is in progress');
  if (!isSameSet(expected, present.voters)) {
    throw new SwarmError(
      'STALE_VERSION',
      `${name} expects voters ${expected.join(', ')}, but the current voters are ${present.voters.join(', ')}. Create a new plan`,
    );
  }
  if (voters.includes(host.id)) return;
  throw new SwarmError(
    'STALE_VERSION',
    `${name} would demote ${host.id}, which is now the leader. Create a new plan, or transfer leadership first: raft-manager transfer`,
  );
}

/**
 * Voters that were silent when the plan was made may have returned: without them fewer losses would be tolerated.
 *
 * @throws SwarmError STALE_VERSION
 */
function checkStillBetter({ expectedImpact, madeFor, steps }: Plan, observations: readonly Observation[]): void {
  const planned = steps.reduce((voters, { changes }) => votersAfter(voters, changes), madeFor.voters);
  const now = strengthOf(madeFor.voters, observations).survives;
  const after = strengthOf(planned, observations).survives;
  if (now <= expectedImpact.survives.before || after >= now) return;
  throw new SwarmError(
    'STALE_VERSION',
    `voters have recovered since the plan was created: it would reduce fault tolerance from ${now} to ${after}. Create a new plan`,
  );
}

async function applyStep(step: Step): Promise<void> {
  const { changes, host, observe, name, voters } = step;
  const before = host.status().configuration;
  const newcomers = voters.filter((id) => !before.voters.includes(id));
  const refusal =
    whyTooMany(voters, before.voters) ?? whyUnhealthy(newcomers, observe()) ?? whyUnsafe(voters, observe(), step);
  if (refusal !== undefined) throw new SwarmError('UNSAFE_CHANGE', `${name} was rejected: ${refusal}`);
  await host.changeMembership(changes);
  const problem = await verify(newcomers, step);
  if (problem === undefined) return record(step, { by: 'apply', why: step.why, voters });
  throw new SwarmError('UNSAFE_CHANGE', `${name} failed: ${problem}; ${await rollBack(before, step)}`);
}

/**
 * What is wrong with the new configuration; undefined once it works. @throws SwarmError OUTCOME_UNKNOWN, STALE_VERSION
 */
async function verify(
  newcomers: readonly NodeId[],
  { host, observe, name, trialMs, voters }: Step,
): Promise<string | undefined> {
  for (const deadline = host.clock.now() + trialMs; ; await pause(host.clock, POLL_MS)) {
    const { configuration, role } = host.status();
    const before = `${name} was applied but not verified:`;
    if (role !== 'leader') {
      throw new SwarmError('OUTCOME_UNKNOWN', `${before} ${host.id} lost leadership`);
    }
    if (!isSameSet(configuration.voters, voters)) {
      const present = configuration.voters.join(', ');
      throw new SwarmError('STALE_VERSION', `${before} the voters changed again, to ${present}. Create a new plan`);
    }
    const unfit = whyUnhealthy(newcomers, observe());
    if (unfit === undefined) break;
    if (host.clock.now() > deadline) return unfit;
  }
  try {
    await host.readBarrier();
    return undefined;
  } catch (error) {
    if (error instanceof SwarmError) return `cannot reach a quorum: ${error.message}`;
    throw error;
  }
}

/** Returns the result in words. */
async function rollBack(before: Configuration, step: Step): Promise<string> {
  const back = rollbackTo(before, step.observe(), step);
  if (back === undefined) {
    return 'keeping the new voters because a rollback would not help. Check "raft-manager quorum status" and create a new plan';
  }
  try {
    const { voters } = await step.host.changeMembership(back.changes);
    await record(step, { by: 'rollback', why: 'the new voters failed to catch up', voters });
    return `rolled back to voters ${voters.join(', ')}`;
  } catch (error) {
    if (error instanceof SwarmError) return `the rollback also failed: ${error.message}`;
    throw error;
  }
}

function record({ host }: Step, what: Pick<Adjustment, 'by' | 'why' | 'voters'>): Promise<void> {
  const adjustment = { at: wallTimeOf(host.clock), leader: host.id, outcome: 'done', ...what };
  return appendAdjustment(host, adjustment, host.machine.records);
}

function whyTooMany(voters: readonly NodeId[], present: readonly NodeId[]): string | undefined {
  if (voters.length <= Math.max(MAX_VOTERS, present.length)) return undefined;
  return `too many voters (${voters.length}): more than ${MAX_VOTERS} slow down every commit`;
}

function whyUnhealthy(newcomers: readonly NodeId[], observations: readonly Observation[]): string | undefined {
  const unfit = newcomers.filter((id) => !observations.some((one) => one.id === id && isHealthy(one)));
  return unfit.length === 0 ? undefined : `unreachable or lagging: ${unfit.join(', ')}`;
}

function votersAfter(voters: readonly NodeId[], changes: readonly MembershipChange[]): readonly NodeId[] {
  const after = new Set(voters);
  for (const { id, type } of changes) {
    if (type === 'add-voter') after.add(id);
    else after.delete(id);
  }
  return [...after];
}

function resultOf(steps: number, { learners, voters }: Configuration): ApplyResult {
  return { steps, voters, learners };
}
