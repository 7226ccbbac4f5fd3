/** The call of a model for a role: a planner, reviewer, tester or division answers a question in a disposable checkout. */

import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { type RecoveryOptions, withRecovery } from '../../executors/calls/recovery.ts';
import type { Execution, Executor, JsonSchema, SavedTurn, SwarmTools } from '../../executors/port.ts';
import type { Worktree } from '../../git/place.ts';
import { type Confinement, guardSubmodules, isStrict } from '../../worktree/isolation/confinement.ts';
import { guardSharedState } from '../../worktree/shared-state/guard.ts';

export interface ConsultedAgent {
  readonly definition: AgentDefinition;
  readonly executor: Pick<Executor, 'execute' | 'name' | 'streams'>;
  readonly model: string | undefined;
}

/** An execution that asks a question. */
export type Consultation = Execution & Required<Pick<Execution, 'consultation'>>;

interface Question extends NonNullable<Execution['consultation']> {
  readonly schema: JsonSchema;
}

/** On whose behalf a model is asked, and within which limits. Its other fields replace the defaults of the execution. */
type Caller = Partial<Execution> &
  Pick<
    Execution,
    'attempt' | 'budget' | 'fence' | 'instanceId' | 'signal' | 'swarmBudget' | 'taskId' | 'timeoutMs' | 'title'
  >;

interface RoleCall {
  readonly agent: ConsultedAgent;
  readonly question: Question;
  readonly caller: Caller;
  readonly checkout: Worktree;
  /** The commit at which the run began, or from which it is planned. */
  readonly base: string | undefined;
  readonly cwd: string;
  readonly variables: Execution['environment'];
  /** The task's sandbox. If it is strict, it also confines the agent's program, which could execute the task's files. */
  readonly confinement: Confinement | undefined;
  readonly recovery: RecoveryOptions;
}

/**
 * Prepares the conversation of a role: the execution of its question, and the executor for that and for each further message.
 * The executor outlasts stalls and outages, and undoes what the agent has done to the repository outside its checkout.
 */
export function consult(call: RoleCall): {
  readonly execution: Consultation;
  readonly executor: ConsultedAgent['executor'];
} {
  const { agent, base, caller, checkout, confinement, cwd, question, recovery, variables } = call;
  const { message, rules, schema, textFormat } = question;
  // Without the fence, a program cannot complete or fail the task by mistake.
  const { FENCE: _fence, ...environment } = variables;
  const execution = {
    ...(isStrict(confinement) && { sandbox: confinement.policyIn(checkout.path) }),
    maxTurns: undefined,
    checkpoint: { load: async () => undefined, save: async ({ usage }: SavedTurn) => caller.onUsage?.(usage) },
    ...caller,
    confinement,
    run: undefined,
    prompt: message,
    consultation: { rules, message, ...present({ textFormat }) },
    answerSchema: schema,
    agent: agent.definition,
    notes: [],
    coordinator: undefined,
    model: agent.model,
    swarm: NO_SWARM,
    environment: { ...environment, AGENT_NAME: agent.definition.name },
    cwd,
    ...(base !== undefined && { checkout: { worktree: checkout, base } }),
    worktree: {
      verify: caller.worktree?.verify,
      ...present({ verifyMs: caller.worktree?.verifyMs, root: cwd === checkout.path ? undefined : checkout.path }),
    },
  };
  const { name, streams } = agent.executor;
  const patient = withRecovery(agent.executor, recovery);
  const execute = (one: Execution) =>
    guardSharedState(checkout, 'client', () => guardSubmodules(checkout, confinement, () => patient.execute(one)));
  return { execution, executor: { name, ...present({ streams }), execute } };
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
