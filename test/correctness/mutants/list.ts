import { GOAL_MUTANTS } from './goal.ts';
import { MERGE_QUEUE_MUTANTS } from './merge-queue.ts';
import type { Mutant } from './mutant.ts';
import { NODE_MUTANTS } from './node.ts';
import { OUTAGE_MUTANTS } from './outages.ts';
import { RAFT_MUTANTS } from './raft.ts';
import { SIBLING_MUTANTS } from './siblings.ts';
import { STORAGE_MUTANTS } from './storage.ts';
import { SWARM_MUTANTS } from './swarm.ts';
import { TASK_MUTANTS } from './tasks.ts';

export const MUTANTS: readonly Mutant[] = [
  ...RAFT_MUTANTS,
  ...NODE_MUTANTS,
  ...STORAGE_MUTANTS,
  ...TASK_MUTANTS,
  ...SWARM_MUTANTS,
  ...MERGE_QUEUE_MUTANTS,
  ...GOAL_MUTANTS,
  ...SIBLING_MUTANTS,
  ...OUTAGE_MUTANTS,
];
