/** Declares the keys that choose a reviewer. The tester and the planner of a goal take theirs from these. */

import { REVIEW_CONDITIONS } from '#domain/task/evidence.ts';
import * as agentTypes from './agent-value-types.ts';
import type { Keys } from './key.ts';
import * as types from './value-types.ts';

/** The keys of `review` if it is a map. */
export const REVIEWER = {
  agent: {
    type: agentTypes.ROLE_AGENT,
    isFreeText: true,
    default: "the project's or your own agent named `reviewer`, otherwise the packaged one",
    description: "The name of an agent in the project's or your own `.claude/agents`.",
  },
  executor: {
    type: agentTypes.executorOf('reviewer'),
    default: "that of the task's worker",
    description: 'The executor that runs the reviewer.',
  },
  model: {
    type: agentTypes.ROLE_MODEL,
    default: "that of the agent file, otherwise the worker's if the executor is the same",
    description: 'The model of the reviewer.',
  },
  when: {
    type: types.choice(REVIEW_CONDITIONS),
    default: '`always`',
    description:
      '`findings` calls the reviewer only for work that a check would hold, or whose second pass has failed.',
    flag: ['--review-when <when>', 'like --review; "findings" reviews only work that a check would hold'],
  },
} satisfies Keys;
