/** The sandbox of a worker's executor. */

import { makeTemporaryFolder, socketRoot } from '#base/shell/files.ts';
import { filesOf } from '#definitions/agents/definition.ts';
import { isPlainProgram } from '#definitions/agents/executor-name.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { isPrompt } from '#domain/task/task.ts';
import { confinesUnderAuto, type Executor } from '../../executors/port.ts';
import { decideUnasked, sandboxModeOf } from '../../executors/trust/sandbox-trust.ts';
import { taskPolicy } from '../../executors/trust/task-confinement.ts';
import { sandboxProblem } from '../../sandbox/availability.ts';
import { policyProblem } from '../../sandbox/confine.ts';
import type { SandboxPolicy } from '../../sandbox/policy.ts';
import { ensureOwnDirectory, removeTemporary } from '../../sandbox/temporary.ts';
import type { AttemptOptions } from './attempt-options.ts';

export interface AttemptSandbox {
  readonly policy: SandboxPolicy;
  /** Removes the temporary directory. */
  release(): Promise<void>;
}

type Settings = Pick<AttemptOptions, 'definition' | 'environment' | 'swarmRoot' | 'workspace'> & {
  readonly executor: Pick<Executor, 'name'>;
  /** The preferred `TMPDIR`, which the caller removes. */
  readonly temporary?: string;
};

/**
 * Creates the sandbox of an attempt that works in `root`. Undefined if its mode is `off`, or `auto` where no sandbox
 * can run or nothing would be confined.
 *
 * @throws the errors of `taskPolicy`.
 */
export async function openSandbox(
  settings: Settings,
  spec: TaskSpec,
  root = settings.workspace,
): Promise<AttemptSandbox | undefined> {
  const { definition, environment, swarmRoot, workspace } = settings;
  const mode = sandboxModeOf(spec, definition);
  if (mode === 'off' || (mode === 'auto' && !(await needsSandbox(spec, settings)))) return undefined;
  const { unasked } = decideUnasked(definition, workspace);
  const protectedFiles = filesOf(definition);
  const base = taskPolicy({ environment, mode, protectedFiles, root, spec, swarmRoot, unasked, workspace });
  if (mode === 'auto' && policyProblem(base) !== undefined) return undefined;
  const kept = settings.temporary;
  const temporary =
    kept !== undefined && (await ensureOwnDirectory(kept)) ? kept : await makeTemporaryFolder(socketRoot());
  const policy = { ...base, temporary, writable: [...base.writable, temporary] };
  return { policy, release: async () => (temporary === kept ? undefined : removeTemporary(temporary)) };
}

/**
 * Whether mode `auto` confines this task. The command of a `run` task is the user's own and is not confined. An `acp:`
 * agent gets a confined shell only as a tester. The probe comes last, because it starts a sandbox.
 */
async function needsSandbox(spec: TaskSpec, { environment, executor }: Settings): Promise<boolean> {
  const isConfinable = spec.role?.name === 'tester' ? !isPlainProgram(executor.name) : confinesUnderAuto(executor.name);
  return isPrompt(spec) && isConfinable && (await sandboxProblem(environment)) === undefined;
}
