import { present } from '#base/values/present.ts';
import { type HookContext, hookEnvironment, inheritedEnvironment } from '#definitions/hooks/environment.ts';
import { type HookPhase, type HookReport, type HookRun, runHook } from '#definitions/hooks/runner.ts';
import type { HookRecord } from '#domain/commands/command.ts';
import { bareId } from '#domain/task/task-id.ts';
import { withGitWrapper } from '../../git/wrapper-path.ts';
import type { Measure } from '../../merge-queue/measure.ts';
import type { TaskWorktree } from '../../worktree/open/worktree.ts';
import { guardSharedState } from '../../worktree/shared-state/guard.ts';
import type { AttemptContext } from './attempt-context.ts';
import { instanceVariables } from './queue-workspace.ts';
import { hookLauncher } from './strict-attempt.ts';

interface HookedAttempt extends AttemptContext {
  readonly worktree: TaskWorktree | undefined;
  readonly cwd: string;
  readonly measure: Measure;
}

/** Runs the scripts of one phase. `success` is the value of `SUCCESS`, which only a post hook has. */
export function runHookPhase(
  attempt: HookedAttempt,
  phase: HookPhase,
  success?: 'true' | 'false',
): Promise<HookReport> {
  const { cwd, host, lease, measure, options, record, worktree } = attempt;
  const context: HookContext = {
    TASK: record.spec.prompt ?? record.spec.title,
    TASK_ID: bareId(record.id),
    FENCE: String(lease.claim.fence),
    ...instanceVariables(options, record.runId),
    ...present({ SUCCESS: success, TRACEPARENT: host.trace?.traceparent }),
  };
  const inherited = inheritedEnvironment(options.environment);
  const hook: HookRun = {
    phase,
    scripts: options.definition.hooks[phase],
    environment: hookEnvironment(context, worktree === undefined ? inherited : withGitWrapper(inherited, worktree)),
    cwd,
    launch: hookLauncher(host.confinement, { workspace: options.workspace, worktree }),
    // A post hook cleans up, so it runs whatever happened, also when the task was cancelled or its lease was lost.
    signal: phase === 'pre' ? lease.signal : new AbortController().signal,
  };
  return measure(
    phase,
    () => (worktree === undefined ? runHook(hook) : guardSharedState(worktree, 'command', () => runHook(hook))),
    ({ reason }) => ({ error: reason }),
  );
}

/** Converts the report of a hook to what the log keeps of it. */
export function toHookRecord({ phase, outcome, exitCode, durationMs, stdout, stderr }: HookReport): HookRecord {
  return {
    hook: phase,
    outcome: outcome === 'cancelled' ? 'failed' : outcome,
    durationMs,
    stdout,
    stderr,
    ...(exitCode === undefined ? {} : { exitCode }),
  };
}
