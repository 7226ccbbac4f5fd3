/** Starts an `acp:` agent with the checkout, variables and sandbox of a task, and opens a session without a prompt. */

import { invariant } from '#base/errors/errors.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { ExecutorName } from '#definitions/agents/executor-name.ts';
import type { ProjectKeys } from '#definitions/task-file/project-keys.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { type Finding, note, wrong } from '#swarm/health/doctor-instance.ts';
import { causeText } from '#views/cause-text.ts';
import { NO_SWARM } from '#work/attempt/reviewer/consultation.ts';
import { openSandbox } from '#work/attempt/worker/attempt-sandbox.ts';
import { loadCoders } from '#work/executors/agent-files/role-trust.ts';
import type { Execution } from '#work/executors/port.ts';
import { createExecutor } from '#work/executors/registry.ts';
import { checkRepository } from '#work/worktree/checkout/check.ts';
import { enterDirectory } from '#work/worktree/files/directory.ts';
import { planningMark, withPlanningCheckout } from '#work/worktree/planning-checkout.ts';
import { taskEnvironment } from '#work/worktree/steps/task-environment.ts';
import type { RunContext } from '../record/context.ts';
import { trialTaskFile } from './trial-task.ts';

/** How long the agent may take to start and open its session. */
const TIMEOUT_MS: Millis = 90_000;

const NO_TASK = {
  taskId: 'doctor',
  title: '',
  run: undefined,
  prompt: undefined,
  instanceId: '',
  fence: 0,
  attempt: 1,
  notes: [],
  coordinator: undefined,
  maxTurns: undefined,
  budget: { spent: NO_USAGE },
  swarmBudget: {},
  checkpoint: { load: async () => undefined, save: async () => undefined },
  swarm: NO_SWARM,
  timeoutMs: TIMEOUT_MS,
} satisfies Partial<Execution>;

/**
 * Opens a trial session of an `acp:` agent, and returns its notices and any failure. The user must have allowed the
 * project file that `keys` come from.
 */
export async function trySession(
  name: ExecutorName,
  keys: ProjectKeys,
  { cwd, environment, project }: Pick<RunContext, 'cwd' | 'environment' | 'project'>,
): Promise<readonly Finding[]> {
  const [spec] = trialTaskFile(keys).tasks;
  const [agent] = await loadCoders(undefined, { directory: cwd, environment });
  invariant(spec !== undefined && agent !== undefined, 'a trial has a task and a coder');
  const { base: commit, repository, root } = await checkRepository(cwd);
  const executor = await createExecutor(name);
  const { signal } = new AbortController();
  const topic = { about: 'client', path: null } as const;
  const notes: Finding[] = [];
  const warn = (text: string): void =>
    void notes.push(note({ ...topic, what: 'when the agent starts', advice: text.trim() }));
  const { cause, hold, reason } = await withPlanningCheckout(
    { commit, repository, root, signal, warn },
    async (checkout) => {
      const settings = { definition: agent, environment, executor, swarmRoot: project.state, workspace: repository };
      const sandbox = await openSandbox(settings, spec, checkout.path);
      const execution = {
        ...NO_TASK,
        ...present({ sandbox: sandbox?.policy }),
        agent,
        model: keys.model,
        cwd: enterDirectory(checkout, spec.worktree?.directory),
        environment: { ...taskEnvironment(spec, environment, checkout), ...planningMark(checkout.place) },
      };
      return executor.execute({ ...execution, signal, onOutput: warn }).finally(sandbox?.release);
    },
  );
  if (reason === undefined) return notes;
  const what = hold?.code === 'LOGIN' ? 'the agent is not logged in' : 'the agent cannot open a session';
  return [
    ...notes,
    wrong({ ...topic, what, advice: cause === undefined ? (hold?.reason ?? reason) : causeText(cause) }),
  ];
}
