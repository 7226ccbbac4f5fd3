/** The backlog, the agents and the faults that a seed stands for. */

import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { RunGoal } from '#domain/goal/goal.ts';
import type { Chance } from '../../../support/simulation/chance.ts';
import { MAIN_VERIFY, type PlannedTask, type QueuePlan } from '../merge-queue/plan.ts';

/** What stops a task until the user decides on it. `approval`: it weakens a check. `verify`: it breaks a test. */
export type Obstacle = 'question' | 'blocked' | 'approval' | 'verify';

export interface Item {
  readonly id: string;
  /** The planned tasks, each of which builds a share of it. */
  readonly tasks: readonly string[];
  /**
   * What makes it right. `repair`: any task of the planner. `user`: only a follow-up. Before one, no tester can find out
   * whether an `untestable` item works.
   */
  readonly rightAfter: 'build' | 'repair' | 'user' | 'untestable';
  /** What stops the tasks that build it, repair it, follow it up or remove it. A removal with an obstacle is a revert that conflicts. */
  readonly obstacles: Partial<Record<'build' | 'repair' | 'answer' | 'removal', Obstacle>>;
  /** An item without which it does not work. If it `isEntangled`, the revert of that item conflicts with it. */
  readonly needs?: { readonly item: string; readonly isEntangled: boolean };
  /** Its first version has a defect, or makes the criterion `DOCS` unmet. */
  readonly sideEffect?: 'defect' | 'docs';
  readonly area?: string;
}

export interface BacklogPlan extends QueuePlan {
  readonly items: readonly Item[];
  readonly hasTester: boolean;
  readonly hasPlanner: boolean;
  /** The tasks that the criterion `DOCS` spans. Absent if the goal has only items. */
  readonly docs?: readonly string[] | undefined;
  /** What the repair of defects does. */
  readonly cure: 'works' | 'breaks' | 'waits';
  /** Probability that a task with several items gets a commit for each. */
  readonly divisionRate: number;
  /** How many attempts of coders the first budget pays for. Absent: there is none. */
  readonly budget?: number | undefined;
  /** Probabilities, while there are faults: of a host's crash at each step, and of an action of the user at each look. */
  readonly crashRate: number;
  readonly decisionRate: number;
  /** The longest time with faults before each rest of the run. */
  readonly stormMs: Millis;
}

/** The id of the criterion that is no item. */
export const DOCS = 'docs';

const OBSTACLES: readonly Obstacle[] = ['question', 'blocked', 'approval', 'verify'];

export function drawBacklog(chance: Chance): BacklogPlan {
  const names = Array.from({ length: chance.integer(2, 4) }, (_, at) => `t${at}`);
  const areas = chance.pick([0, 0, 2, 3]);
  const items: Item[] = [];
  for (let at = 0, count = names.length + chance.integer(1, 3); at < count; at++) {
    const item = drawItem(chance, { id: `i${at}`, tasks: [names[at] ?? chance.pick(names)] }, { items, names });
    items.push(areas === 0 ? item : { ...item, area: `part${at % areas}` });
  }
  const hasDocs = chance.happens(0.5);
  return {
    ...{ hasRun: true, hasChecks: true, hasRepairTurns: true, failing: [], flakiness: 0, hasRandomName: false },
    ...{ batch: undefined, jobs: 1, outages: [], faultsUntil: 0 },
    remote: chance.happens(0.3) ? 'origin' : undefined,
    capacities: chance.pick([[3], [2, 2]]),
    tasks: planTasks(items),
    items,
    hasTester: chance.happens(0.8),
    hasPlanner: chance.happens(0.75),
    ...(hasDocs && { docs: [...new Set([chance.pick(names), ...chance.some(names, 0.6)])] }),
    cure: chance.pick(['works', 'works', 'breaks', 'waits'] as const),
    divisionRate: chance.pick([0, 0.7, 1]),
    ...(chance.happens(0.3) && { budget: chance.integer(1, 5) + 0.5 }),
    faultRate: chance.pick([0, 0, 0.01]),
    crashRate: chance.pick([0, 0.02, 0.05]),
    decisionRate: chance.pick([0, 0.15, 0.3, 0.3]),
    stormMs: chance.pick([20_000, 60_000]),
  };
}

function drawItem(
  chance: Chance,
  named: Pick<Item, 'id' | 'tasks'>,
  { items, names }: { readonly items: readonly Item[]; readonly names: readonly string[] },
): Item {
  const good = { ...named, rightAfter: 'build', obstacles: {} } as const;
  const [task = ''] = named.tasks;
  const obstacle = chance.pick(OBSTACLES);
  // Tasks depend only on earlier ones.
  const bad = items.filter(({ rightAfter, tasks }) => rightAfter !== 'build' && tasks.every((one) => one <= task));
  if (bad.length > 0 && chance.happens(0.25))
    return { ...good, needs: { item: chance.pick(bad).id, isEntangled: chance.happens(0.5) } };
  if (chance.happens(0.4))
    return {
      ...good,
      ...present({ sideEffect: chance.pick([0, 0, 'defect', 'defect', 'docs'] as const) || undefined }),
    };
  return chance.pick<Item>([
    { ...good, obstacles: { build: obstacle } },
    { ...good, obstacles: { build: obstacle } },
    { ...good, obstacles: { build: obstacle }, rightAfter: 'user' },
    { ...good, tasks: [...new Set([task, chance.pick(names)])] },
    { ...good, rightAfter: 'repair' },
    { ...good, rightAfter: 'repair', obstacles: { repair: obstacle } },
    { ...good, rightAfter: 'repair', obstacles: { repair: obstacle } },
    { ...good, rightAfter: 'user' },
    { ...good, rightAfter: 'user', obstacles: { answer: obstacle } },
    { ...good, rightAfter: 'user', obstacles: { removal: obstacle } },
    { ...good, rightAfter: 'untestable' },
  ]);
}

/** The tasks that build `items`. Each waits for those that build what its items need. */
export function planTasks(items: readonly Item[]): readonly PlannedTask[] {
  return [...new Set(items.flatMap(({ tasks }) => tasks))].sort().map((id) => plannedTask(id, items));
}

function plannedTask(id: string, items: readonly Item[]): PlannedTask {
  const needed = items.flatMap(({ needs, tasks }) => (tasks.includes(id) && needs?.item) || []);
  const before = items.flatMap((item) => (needed.includes(item.id) ? item.tasks : []));
  const dependsOn = [...new Set(before)].filter((other) => other !== id);
  return { id, verify: MAIN_VERIFY, dependsOn, effect: {}, isStubborn: false, isLate: false };
}

export function goalOf({ docs, hasPlanner, hasTester, items }: BacklogPlan): RunGoal {
  const criteria = [
    ...items.map(({ area, id, tasks }) => ({ id, text: 'works', coveredBy: tasks, item: {}, ...present({ area }) })),
    ...(docs === undefined ? [] : [{ id: DOCS, text: 'is true', coveredBy: docs }]),
  ];
  const roles = { ...(hasTester && { tester: {} }), ...(hasPlanner && { planner: {} }) };
  return { criteria, assumptions: [], ...roles, unfinished: 'skip' };
}
