import { type BashRun, runBash } from '#base/shell/bash.ts';
import { failureOf } from '#base/shell/program.ts';
import { withFileSandboxCause, withSandboxCause } from '../sandbox/blocked.ts';
import { runConfined } from '../sandbox/confine.ts';
import { userCommandLauncher } from '../worktree/isolation/user-commands.ts';
import type { Execution, Executor } from './port.ts';

const COMPLETED = { outcome: 'completed', exitCode: 0, reason: undefined } as const;

/** Runs a task's `run` as a bash script. In the user's own checkout, only `sandbox: strict` confines it. */
export const commandExecutor: Executor = {
  name: 'command',
  refuse: ({ id, run }) => (run === undefined ? needsRun(id) : undefined),
  async execute(execution) {
    const { checkout, confinement, run, sandbox, taskId, timeoutMs } = execution;
    if (run === undefined) {
      return { outcome: 'failed', exitCode: undefined, reason: needsRun(taskId), output: '', durationMs: 0 };
    }
    const onOutput = (text: string): void => {
      execution.history?.record({ type: 'output', text });
      execution.onOutput?.(text);
    };
    const policy = sandbox?.mode === 'strict' ? sandbox : undefined;
    const launch: BashRun['launch'] = policy
      ? (program) => runConfined(policy, program)
      : checkout && userCommandLauncher(checkout.worktree, confinement);
    const { end, output, durationMs } = await runBash({ ...execution, script: run, onOutput, launch });
    const failure = failureOf(end, timeoutMs);
    if (failure === undefined) return { ...COMPLETED, output, durationMs };
    const reason = failure.outcome === 'failed' ? withCause(failure.reason, output, execution) : failure.reason;
    return { ...failure, reason, output, durationMs };
  },
};

/** `reason`, followed by the rule of the sandbox that `output` shows to be the likely cause. */
function withCause(reason: string, output: string, { checkout, confinement, sandbox }: Execution): string {
  if (sandbox?.mode === 'strict') return withSandboxCause(reason, output);
  const policy = checkout && confinement?.policyIn(checkout.worktree.path);
  return policy ? withFileSandboxCause(reason, output, policy) : reason;
}

function needsRun(taskId: string): string {
  return `task ${taskId} has no "run" field, which executor "command" requires`;
}
