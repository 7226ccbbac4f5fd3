/**
 * Compares the keys of a new run with the log level of its swarm, which is low while a member has an earlier release. A key
 * that needs a higher level is rejected or dropped here, with its name. That member would only report a malformed command.
 */

import { setTimeout } from 'node:timers/promises';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_CRITERIA } from '#base/limits/tasks.ts';
import { ACP_LEVEL, goalAt, hasCoverage, namesAcpAgent } from '#consensus/tasks/commands/level.ts';
import { EVIDENCE_LEVEL } from '#consensus/tasks/findings/finding.ts';
import { areasOf } from '#consensus/tasks/goal/areas.ts';
import { AREA_LEVEL, COVERAGE_LEVEL, hasItems, type RunGoal, SKIP_LEVEL } from '#consensus/tasks/goal/goal.ts';
import { ITEM_LEVEL } from '#consensus/tasks/goal/item.ts';
import { ITEM_PULL_LEVEL } from '#consensus/tasks/run/item-pulls.ts';
import { PLANNING_LEVEL } from '#consensus/tasks/run/run.ts';
import type { ReviewSpec } from '#consensus/tasks/task/evidence.ts';
import { NAMED_AGENT_LEVEL } from '#consensus/tasks/task/named-agent.ts';
import { SANDBOX_PATHS_LEVEL } from '#consensus/tasks/task/sandbox.ts';
import { UNATTENDED_LEVEL } from '#consensus/tasks/task/unattended-level.ts';
import type { Usage } from '#consensus/tasks/task/usage.ts';
import type { Swarm } from '#swarm/port.ts';

type Log = Pick<Swarm, 'query'>;

/**
 * The default time to wait for the log level. A swarm that has just started raises its level once it has heard from
 * every member.
 */
const RAISE_MS = 3_000;
const POLL_MS = 100;

export interface UnattendedKeys extends Pick<RunGoal, 'planner' | 'tester'> {
  readonly agentName?: string;
  readonly attachments?: string;
  /** The criteria of the goal. Empty for a goal with only a title or assumptions. */
  readonly criteria?: readonly unknown[];
  readonly follow?: boolean;
  readonly hardBudget?: boolean;
  /** The planning that counts against a hard budget. */
  readonly planning?: Usage;
  readonly prPerItem?: boolean;
  readonly review?: ReviewSpec;
  readonly sandboxPaths?: readonly string[];
  readonly setupInputs?: readonly string[] | false;
  readonly stallMs?: number;
}

/** The first of the keys that is set and requires log level 7, spelled as in a task file. */
export function unattendedKeyOf({
  attachments,
  criteria,
  follow,
  hardBudget,
  review,
  setupInputs,
  stallMs,
}: UnattendedKeys = {}): string | undefined {
  if (follow) return 'follow';
  if (hardBudget !== undefined) return 'hardBudget';
  if (criteria !== undefined) return criteria.length > 0 ? 'criteria' : 'title` or `assumptions';
  if (attachments !== undefined) return 'attachments';
  if (stallMs !== undefined) return 'stall';
  if (setupInputs !== undefined) return 'setupInputs';
  return review?.when && `review: {when: ${review.when}}`;
}

/** The log level that the keys require, and the first key that requires it. Undefined if none is set. */
export function requiredLevel(
  given: readonly (UnattendedKeys | undefined)[],
): { readonly key: string; readonly level: number } | undefined {
  if (given.some((keys) => keys?.planning)) return { key: 'budgetUsd` or `budgetTokens', level: PLANNING_LEVEL };
  if (given.some((keys) => keys?.sandboxPaths)) return { key: 'sandboxPaths', level: SANDBOX_PATHS_LEVEL };
  if (given.some((keys) => keys?.prPerItem)) return { key: 'prPerItem', level: ITEM_PULL_LEVEL };
  if (given.some(namesAcpAgent)) return { key: 'executor: acp: COMMAND', level: ACP_LEVEL };
  if (given.some((keys) => keys?.agentName !== undefined)) return { key: 'agent', level: NAMED_AGENT_LEVEL };
  const key = given.map(unattendedKeyOf).find((name) => name !== undefined);
  return key === undefined ? undefined : { key, level: UNATTENDED_LEVEL };
}

/** The level (feature version) of the replicated log, after waiting up to `waitMs` for it to be raised to `wanted`. */
export async function settledLevel(log: Log, { waitMs = RAISE_MS, wanted = UNATTENDED_LEVEL } = {}): Promise<number> {
  for (let left = waitMs; ; left -= POLL_MS) {
    const { level } = await log.query({ kind: 'overview' }, waitMs > RAISE_MS ? { timeoutMs: waitMs } : {});
    if (level >= wanted || left <= 0) return level;
    await setTimeout(POLL_MS);
  }
}

/**
 * Waits up to `waitMs` for the log level that the `given` keys require.
 *
 * @throws SwarmError LEVEL_TOO_LOW if one of the keys is set, and the log stays below its level.
 */
export async function checkUnattendedKeys(
  log: Log,
  given: readonly (UnattendedKeys | undefined)[],
  waitMs = RAISE_MS,
): Promise<void> {
  const required = requiredLevel(given);
  if (required === undefined) return;
  const level = await settledLevel(log, { waitMs, wanted: required.level });
  if (level >= required.level) return;
  const message = `\`${required.key}\` requires log level ${required.level}, but the swarm is at level ${level}; upgrade all members and let their running tasks end, or omit it`;
  throw new SwarmError('LEVEL_TOO_LOW', message);
}

/**
 * Returns the goal in a form that the swarm supports: without the keys that an older member lacks. A run works
 * without them, so dropping one causes only a warning.
 *
 * @throws SwarmError LEVEL_TOO_LOW if it has more items than such a member accepts as criteria.
 */
export async function supportedGoal(
  log: Log,
  goal: RunGoal,
  { waitMs = RAISE_MS, warn }: { readonly waitMs?: number; warn(text: string): void },
): Promise<RunGoal> {
  const used = [
    { key: 'coveredBy', from: COVERAGE_LEVEL, isUsed: hasCoverage(goal), effect: 'every task gets all criteria' },
    {
      key: 'area',
      from: AREA_LEVEL,
      isUsed: areasOf(goal.criteria).length > 0,
      effect: 'one tester checks all criteria',
    },
    {
      key: 'item',
      from: ITEM_LEVEL,
      isUsed: hasItems(goal),
      effect: 'items are plain criteria, and none can stay open',
    },
    {
      key: 'unfinished: skip',
      from: SKIP_LEVEL,
      isUsed: goal.unfinished !== undefined,
      effect: 'an unfinished item keeps the others from landing',
    },
    {
      key: 'uncheckedCi',
      from: EVIDENCE_LEVEL,
      isUsed: goal.uncheckedCi !== undefined,
      effect: 'the report does not say what verify leaves out',
    },
  ].filter(({ isUsed }) => isUsed);
  if (used.length === 0) return goal;
  const level = await settledLevel(log, { waitMs, wanted: Math.max(...used.map(({ from }) => from)) });
  if (level < ITEM_LEVEL && goal.criteria.length > MAX_CRITERIA) {
    const message = `more than ${MAX_CRITERIA} criteria require log level ${ITEM_LEVEL}, but the swarm is at level ${level}; upgrade all members, or plan fewer items`;
    throw new SwarmError('LEVEL_TOO_LOW', message);
  }
  for (const { effect, from, key } of used) {
    if (level < from)
      warn(`${effect}, because \`${key}\` requires log level ${from}, and the swarm is at level ${level}`);
  }
  return goalAt(level, goal);
}
