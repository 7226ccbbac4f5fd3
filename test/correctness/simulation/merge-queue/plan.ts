/** The tasks, workers and fault rates that a seed stands for. */

import type { Millis } from '#base/values/ids.ts';
import type { RequestedWork } from '#domain/commands/queue-command.ts';
import type { Chance } from '../../../support/simulation/chance.ts';
import type { Edit } from '../backlog/files.ts';
import { drawOutages, OUTAGE_KINDS, type PlannedOutage } from '../outages.ts';

/** What a change does to the files and to the tests of its task's `verify`. */
export interface Effect {
  /** It conflicts with a change of the same file that its author has not seen. */
  readonly file?: string;
  /** A test that fails with it. */
  readonly breaks?: string;
  /** A test that fails if two changes name it. */
  readonly clashes?: string;
  /** A test that passes with it, although the base or a clash makes it fail. */
  readonly fixes?: string;
  /** How many tests it adds. */
  readonly adds?: number;
  /** The suite of the added tests. Default: `main`. */
  readonly suite?: Suite;
  /** What it does to a test of the base that no other change touches. `vanish`: the command then reports no tests. */
  readonly alters?: { readonly test: string; readonly how: 'delete' | 'skip' | 'rename' | 'vanish' };
  readonly waiver?: RequestedWork['tests'];
  /** It adds lines to a test file, whose earlier version then passes or fails. */
  readonly earlierTests?: 'pass' | 'fail';
  /** It weakens a check, so a user or a reviewer must accept it. */
  readonly weakens?: true;
  /** What it does for a backlog. */
  readonly edits?: readonly Edit[];
  /** Present if the queue divides it into one commit for each of its edits. */
  readonly isDivided?: true;
}

/** `verify` runs all tests of `main`, none of `other`, and only the earlier ones of `filtered`. */
type Suite = 'main' | 'other' | 'filtered';

export interface PlannedTask {
  /** Without the run. */
  readonly id: string;
  readonly verify: string | undefined;
  readonly dependsOn: readonly string[];
  /** Of its first version. */
  readonly effect: Effect;
  /** Its agent never fixes what it breaks. */
  readonly isStubborn: boolean;
  /** It is added after the user has committed, and starts from that commit. */
  readonly isLate: boolean;
  readonly hasReviewer?: boolean;
  /** It has a second pass, which sometimes fails. Its reviewer, if any, is for findings. */
  readonly hasSecondPass?: boolean;
  /** Its agent may stop once with a question, and leave partial work. */
  readonly asks?: boolean;
}

export interface QueuePlan {
  /** False: the queue belongs to no run, and ends with its last task. */
  readonly hasRun: boolean;
  readonly remote: string | undefined;
  readonly batch: number | undefined;
  readonly jobs: number;
  /** Every task has a reviewer for findings, which mostly requests changes, within the real limit of rounds. */
  readonly hasStrictReviewer?: true;
  /** Requests name their files, which those of level 6 do not. */
  readonly hasRepairTurns?: true;
  /** Attempts release their agents for checks, which those of level 6 do not. */
  readonly hasChecks?: true;
  /** The run has a goal, and its planned tasks leave this many criteria unmet. */
  readonly unmetCriteria?: number;
  /** The number of areas into which the criteria of the goal are divided. Default: they have none. */
  readonly areas?: number;
  /** Whether the criteria are items, of which one and its duplicate are open until the user answers. */
  readonly hasItems?: boolean;
  /** Of each worker. */
  readonly capacities: readonly number[];
  /** Tests of `MAIN_VERIFY` that fail on the base. */
  readonly failing: readonly string[];
  readonly tasks: readonly PlannedTask[];
  /** Probability that the first run of `verify` on some files fails for no reason. */
  readonly flakiness: number;
  /** The runner has a test whose name differs in every run. */
  readonly hasRandomName: boolean;
  /** The runner prints only counts. */
  readonly hasNoNames?: true;
  /** Only the tasks' changes to tests can cause further runs of `verify`, so their number has a bound. */
  readonly isCalm?: true;
  /** Probability of a fault at each step of a process. */
  readonly faultRate: number;
  /** Probability that a worktree loses its record before a step. The user then follows some approvals with a message. */
  readonly recordLossRate?: number;
  /** No faults start after this time. */
  readonly faultsUntil: Millis;
  readonly outages: readonly PlannedOutage[];
}

export const QUEUE = 'plan';
export const LEASE_MS: Millis = 4_000;
/** Longer than a holder waits before it leaves the queue to another. */
export const OUTAGE_LIMIT_MS: Millis = 150_000;
/** The test in which work can clash with new commits of the target. A task that reconciles the two fixes it. */
export const TARGET_TEST = 'target';
export const LOST_RESPONSE = 'the response was lost';
export const MAIN_VERIFY = 'npm test';
/** Needs a variable that only the first worker has. */
export const SECRET_VERIFY = 'npm run test:cloud';
/** Is not a test runner. */
export const PLAIN_VERIFY = 'make';
/** Reads `TASK_ID`, so its tasks share no batch. */
const OWN_VERIFY = 'check $TASK_ID';

export function planOf(chance: Chance): QueuePlan {
  const batch = chance.happens(0.4) ? chance.pick([1, 3]) : undefined;
  const failures = chance.pick([0, 0, 0, 1, batch === undefined ? 2 : 1, batch === undefined ? 3 : 0]);
  const failing = Array.from({ length: failures }, (_, at) => `base-${at}`);
  const tasks = chance.shuffle([...failing.map(fixerOf), ...otherTasks(chance, failures > 1)]);
  const testChance = chance.stream('tests');
  const lossShare = testChance.pick([0, 0.2, 0.5]);
  const earlier = (at: number) => tasks.slice(0, at).filter(({ isLate, isStubborn }) => !isLate && !isStubborn);
  return {
    hasRun: chance.happens(0.75),
    remote: chance.happens(0.5) ? 'origin' : undefined,
    batch,
    jobs: chance.pick([1, 1, 2, 3]),
    capacities: Array.from({ length: chance.integer(1, 3) }, () => chance.integer(1, 3)),
    failing,
    tasks: tasks.map((task, at) => {
      const dependsOn = task.effect.fixes === undefined ? chance.some(earlier(at), 0.04) : [];
      const effect = { ...task.effect, ...effectOnTests(testChance, task, { lossShare, isFixSplit: failures > 1 }) };
      return { ...task, effect, dependsOn: dependsOn.map(({ id }) => id) };
    }),
    flakiness: chance.pick([0, 0, 0.15]),
    hasRandomName: testChance.happens(0.2),
    faultRate: chance.pick([0, 0.01, 0.03, 0.08]),
    faultsUntil: chance.integer(10_000, 60_000),
    outages: [],
  };
}

/** Adds outages to a plan. In one of three, one outlasts the limit, and the other faults may continue during it. */
export function withOutages(drawn: QueuePlan, chance: Chance): QueuePlan {
  const plan = { ...drawn, hasRepairTurns: true } as const;
  const outages = drawOutages(chance, { latestStart: 15_000, maxMs: 50_000 });
  if (!chance.happens(1 / 3)) return { ...plan, outages };
  const from = chance.integer(0, 8_000);
  const until = from + chance.integer(OUTAGE_LIMIT_MS, 3 * OUTAGE_LIMIT_MS);
  const faultsUntil = chance.pick([plan.faultsUntil, until]);
  return { ...plan, faultsUntil, outages: [...outages, { kind: chance.pick(OUTAGE_KINDS), from, until }] };
}

/** Lets most tasks add lines to test files. */
export function withAddedTests(plan: QueuePlan, chance: Chance): QueuePlan {
  const tasks = plan.tasks.map((task) => {
    if (task.verify === undefined || chance.happens(0.3)) return task;
    return { ...task, effect: { ...task.effect, earlierTests: chance.happens(0.25) ? 'fail' : 'pass' } } as const;
  });
  return { ...plan, hasRepairTurns: true, tasks };
}

/** In half of the plans, work passes checks, reviewers and users on its way to the queue. */
export function withDecisions(drawn: QueuePlan, chance: Chance): QueuePlan {
  if (chance.happens(0.5)) return drawn;
  const plan = chance.happens(0.5) ? withAddedTests(drawn, chance) : drawn;
  const passChance = chance.stream('second pass');
  const tasks = plan.tasks.map((task) => ({
    ...task,
    effect: chance.happens(0.25) ? { ...task.effect, weakens: true as const } : task.effect,
    hasReviewer: chance.happens(0.3),
    asks: chance.happens(0.2),
    hasSecondPass: passChance.happens(0.3),
  }));
  return { ...plan, hasChecks: true, hasRepairTurns: true, tasks };
}

/**
 * Turns most plans without faults and with a passing base into calm ones, whose tasks all pass `verify`. They add tests that
 * `verify` may not run, or lose some with or without a waiver, mostly under a runner that prints only counts.
 */
export function withCalmBatches(plan: QueuePlan, chance: Chance): QueuePlan {
  if (plan.faultRate > 0 || plan.failing.length > 0 || plan.flakiness > 0 || chance.happens(0.2)) return plan;
  return calmPlan(plan, chance);
}

/** As `withCalmBatches`, for any plan. */
export function calmPlan(plan: QueuePlan, chance: Chance): QueuePlan {
  const suites = chance.pick<Suite[]>([
    ['other'],
    ['main', 'other'],
    ['main', 'filtered'],
    ['main', 'other', 'filtered'],
  ]);
  const [lossShare, waiver] = [chance.pick([0, 0.2]), chance.pick([{}, { waiver: 'may-lose' }] as const)];
  const tasks = Array.from({ length: chance.integer(4, 16) }, (_, at): PlannedTask => {
    const loses = { alters: { test: `old-t${at}`, how: chance.pick(['delete', 'skip'] as const) }, ...waiver };
    const change = chance.happens(lossShare) ? loses : { adds: chance.integer(1, 3), suite: chance.pick(suites) };
    return { ...PLAIN, id: `t${at}`, effect: { ...change, ...(!('waiver' in change) && { earlierTests: 'pass' }) } };
  });
  const calm = { isCalm: true, failing: [], flakiness: 0, faultRate: 0, hasRandomName: false } as const;
  return {
    ...plan,
    ...calm,
    ...(chance.happens(0.8) && { hasNoNames: true }),
    capacities: [8],
    hasRepairTurns: true,
    tasks,
  };
}

const PLAIN = { verify: MAIN_VERIFY, dependsOn: [], effect: {}, isStubborn: false, isLate: false } as const;

function fixerOf(test: string): PlannedTask {
  return { ...PLAIN, id: `fix-${test}`, effect: { fixes: test } };
}

/** On a base that only several tasks fix together, unwaived losses look like its failures, and would keep them apart. */
function effectOnTests(
  chance: Chance,
  { effect, id, verify }: PlannedTask,
  { isFixSplit, lossShare }: { readonly isFixSplit: boolean; readonly lossShare: number },
): Effect {
  if (verify === undefined || verify === PLAIN_VERIFY) return {};
  if (!chance.happens(lossShare)) return { adds: chance.pick([0, 5]) };
  const test = effect.fixes ?? `old-${id}`;
  if (isFixSplit && effect.fixes === 'base-0') return { alters: { test, how: 'delete' }, waiver: 'may-lose' };
  if (isFixSplit) return { alters: { test, how: 'rename' }, waiver: 'may-rename' };
  const how = chance.pick(['delete', 'skip', 'rename', 'rename', 'vanish'] as const);
  const waivers = how === 'vanish' ? (['none'] as const) : (['none', 'may-rename', 'may-lose'] as const);
  const waiver = chance.pick<(typeof waivers)[number]>(waivers);
  return { alters: { test, how }, ...(waiver === 'none' ? {} : { waiver }) };
}

/** True if the queue must not merge it. */
export function losesTests({ alters, waiver }: Effect): boolean {
  return alters !== undefined && waiver !== 'may-lose' && !(alters.how === 'rename' && waiver === 'may-rename');
}

/** `isFixSplit`: several tasks must land together. The policy finds them beside bad changes, but not beside any pairs. */
function otherTasks(chance: Chance, isFixSplit: boolean): readonly PlannedTask[] {
  const commands = [
    MAIN_VERIFY,
    MAIN_VERIFY,
    ...chance.some([undefined, SECRET_VERIFY, OWN_VERIFY, PLAIN_VERIFY], 0.2),
  ];
  const [badShare, lateShare] = [chance.pick([0, 0.15, 0.5]), chance.pick([0, 0, 0.25])];
  const files = chance.pick([[], ['a.ts'], ['a.ts', 'b.ts', 'c.ts']]);
  const singles = Array.from({ length: chance.integer(2, 10) }, (_, at): PlannedTask => {
    const id = `t${at}`;
    const verify = commands[chance.integer(0, commands.length - 1)];
    const isBad = verify !== undefined && chance.happens(badShare);
    const file = files.length > 0 && chance.happens(0.4) ? { file: chance.pick(files) } : {};
    const effect = { ...file, ...(isBad ? { breaks: `test-${id}` } : {}) };
    const isStubborn = isBad && chance.happens(0.3);
    return { ...PLAIN, id, verify, effect, isStubborn, isLate: chance.happens(lateShare) };
  });
  const pair = ['left', 'right'].map((id) => ({ ...PLAIN, id, effect: { clashes: 'pair' } }));
  return !isFixSplit && chance.happens(0.4) ? [...singles, ...pair] : singles;
}
