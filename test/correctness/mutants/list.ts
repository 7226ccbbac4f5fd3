import { DELIVERY_MUTANTS } from './delivery.ts';
import { FOLLOWING_MUTANTS } from './following.ts';
import { GOAL_MUTANTS } from './goal.ts';
import { HOST_MUTANTS } from './host.ts';
import { LANDING_MUTANTS } from './landing.ts';
import { MERGE_QUEUE_MUTANTS } from './merge-queue.ts';
import type { Mutant } from './mutant.ts';
import { NODE_MUTANTS } from './node.ts';
import { OUTAGE_MUTANTS } from './outages.ts';
import { RAFT_MUTANTS } from './raft.ts';
import { SETUP_REUSE_MUTANTS } from './setup-reuse.ts';
import { SIBLING_MUTANTS } from './siblings.ts';
import { STORAGE_MUTANTS } from './storage.ts';
import { SWARM_MUTANTS } from './swarm.ts';
import { TASK_MUTANTS } from './tasks.ts';
import { VERIFICATION_MUTANTS } from './verification.ts';

export const MUTANTS: readonly Mutant[] = [
  ...RAFT_MUTANTS,
  ...NODE_MUTANTS,
  ...STORAGE_MUTANTS,
  ...TASK_MUTANTS,
  ...SWARM_MUTANTS,
  ...MERGE_QUEUE_MUTANTS,
  ...VERIFICATION_MUTANTS,
  ...DELIVERY_MUTANTS,
  ...SETUP_REUSE_MUTANTS,
  ...LANDING_MUTANTS,
  ...HOST_MUTANTS,
  ...GOAL_MUTANTS,
  ...FOLLOWING_MUTANTS,
  ...SIBLING_MUTANTS,
  ...OUTAGE_MUTANTS,
];
