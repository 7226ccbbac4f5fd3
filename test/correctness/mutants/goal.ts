import type { Mutant } from './mutant.ts';

export const GOAL_MUTANTS: readonly Mutant[] = [
  {
    id: 'open-goal-lands',
    bug: 'a host may land a result whose goal is unmet',
    file: 'tasks/queue/merge-decision.ts',
    find: '!hasEnded(run.phase) && isGoalOpen(',
    replace: 'hasEnded(run.phase) && isGoalOpen(',
    killedBy: 'correctness/simulation/merge-queue/goal.test.ts',
  },
  {
    id: 'verdict-outlives-its-commit',
    bug: 'a verdict also counts for a later result',
    file: 'tasks/goal/status.ts',
    find: 'check?.commit === head ?',
    replace: 'head !== undefined ?',
    killedBy: 'unit/tasks/goal/status.test.ts',
  },
  {
    id: 'dependents-in-order-of-change',
    bug: 'dependencies that the planner adds are indexed differently after a snapshot',
    file: 'tasks/machine/task-index.ts',
    find: 'orderOf(a) - orderOf(b)',
    replace: '0',
    killedBy: 'unit/tasks/goal/referral.test.ts',
  },
];
