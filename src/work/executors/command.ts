import { type BashRun, runBash } from '#base/shell/bash.ts';
import { failureOf } from '#base/shell/program.ts';
import { withSandboxCause } from '../sandbox/blocked.ts';
import { runConfined } from '../sandbox/confine.ts';
import type { Executor } from './port.ts';

const COMPLETED = { outcome: 'completed', exitCode: 0, reason: undefined } as const;

/** Runs a task's `run` as a bash script. It is the user's command, so only `sandbox: strict` confines it. */
export const commandExecutor: Executor = {
  name: 'command',
  refuse: ({ id, run }) => (run === undefined ? needsRun(id) : undefined),
  async execute(execution) {
    const { run, sandbox, taskId, timeoutMs } = execution;
    if (run === undefined) {
      return { outcome: 'failed', exitCode: undefined, reason: needsRun(taskId), output: '', durationMs: 0 };
    }
    const onOutput = (text: string): void => {
      execution.history?.record({ type: 'output', text });
      execution.onOutput?.(text);
    };
    const policy = sandbox?.mode === 'strict' ? sandbox : undefined;
    const launch: BashRun['launch'] = policy && ((program) => runConfined(policy, program));
    const { end, output, durationMs } = await runBash({ ...execution, script: run, onOutput, launch });
    const failure = failureOf(end, timeoutMs);
    if (failure === undefined) return { ...COMPLETED, output, durationMs };
    const reason = policy && failure.outcome === 'failed' ? withSandboxCause(failure.reason, output) : failure.reason;
    return { ...failure, reason, output, durationMs };
  },
};

function needsRun(taskId: string): string {
  return `task ${taskId} has no "run" field, which executor "command" requires`;
}
