/** What the calls of a reviewer, planner and tester have in common: a question to an agent without a swarm. */

import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import type { Execution, Executor, JsonSchema, SwarmTools } from '../../executors/port.ts';
import type { Worktree } from '../../git/place.ts';

export interface ConsultedAgent {
  readonly definition: AgentDefinition;
  readonly executor: Pick<Executor, 'execute' | 'name' | 'streams'>;
  readonly model: string | undefined;
}

/** An execution that asks a question. */
export type Consultation = Execution & Required<Pick<Execution, 'consultation'>>;

interface Question extends NonNullable<Execution['consultation']> {
  readonly schema: JsonSchema;
  /** The disposable checkout in which the agent works. */
  readonly checkout: Worktree;
  /** The commit at which the run began, or from which it is planned. */
  readonly base: string | undefined;
  readonly cwd: string;
  readonly variables: Execution['environment'];
}

/** The fields of an execution that do not depend on a task. */
export function consultationOf(
  { definition, model }: ConsultedAgent,
  { base, checkout, cwd, message, rules, schema, textFormat, variables }: Question,
) {
  return {
    run: undefined,
    prompt: message,
    consultation: { rules, message, ...present({ textFormat }) },
    answerSchema: schema,
    agent: definition,
    notes: [],
    coordinator: undefined,
    model,
    maxTurns: undefined,
    swarm: NO_SWARM,
    environment: { ...variables, AGENT_NAME: definition.name },
    cwd,
    ...(base !== undefined && { checkout: { worktree: checkout, base } }),
    worktree: { verify: undefined, ...present({ root: cwd === checkout.path ? undefined : checkout.path }) },
  } satisfies Partial<Execution>;
}

async function unavailable(): Promise<never> {
  throw new SwarmError('BAD_INPUT', 'a reviewer, planner or tester has no access to the swarm');
}

export const NO_SWARM: SwarmTools = {
  status: unavailable,
  submit: unavailable,
  note: unavailable,
  reservationsAround: unavailable,
  reserve: unavailable,
  release: unavailable,
  task: unavailable,
};
