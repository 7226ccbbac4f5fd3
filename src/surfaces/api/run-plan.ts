/** Starts, opens and lists runs. The service is loaded on first use, because clients of a swarm do not need it. */
import { resolve } from 'node:path';
import type { GoalPlan } from '#runs/planning/goal-plan.ts';
import type { OpenRunOptions, ProjectOptions, Run, RunPlanOptions, RunSummary } from './run-port.ts';
import type { TaskPlan } from './task-plan.ts';

async function load() {
  const modules = [import('./run-handle.ts'), import('./run-hosting.ts'), import('./run-options.ts')] as const;
  const [handle, hosting, options] = await Promise.all(modules);
  return { ...handle, ...hosting, ...options };
}

/**
 * Starts a run, as `raft-manager run` does. `plan` is the path of a task file, its content, or the result of `planGoal`, of
 * which only `text` and `base` count. The base of a plan is tried first, and `onWarning` gets the verdict. Resolves once the
 * tasks are in the log. Unless it is detached, the run keeps this process alive until it stops, and is interrupted if the process exits.
 *
 * @throws SwarmError BAD_INPUT for an invalid plan or options, or tasks that no worker can take; HOOK_DENIED; DISK_FULL;
 *   the abort reason of a `signal` that is aborted before the start.
 */
export async function runPlan(plan: string | TaskPlan | GoalPlan, options: RunPlanOptions = {}): Promise<Run> {
  const { checkOptions, limitsFrom, openHosting, planOptionsOf, RunHandle, sourceOf } = await load();
  checkOptions('runPlan', options);
  const cwd = resolve(options.cwd ?? '.');
  const source = isGoalPlan(plan)
    ? { name: options.name ?? 'plan', text: plan.text }
    : sourceOf(plan, cwd, options.name);
  const hosting = await openHosting(options);
  const [{ planRun }, { readPlan }, { reportFoundFiles }] = await Promise.all([
    import('#runs/prepare/plan.ts'),
    import('#runs/planning/read-plan.ts'),
    import('#runs/prepare/agent-files.ts'),
  ]);
  // The plan has already reported its client, so detecting that again needs no warning.
  const isDefault = isGoalPlan(plan) && (options.executor ?? options.workers ?? options.agentFiles) === undefined;
  const executor = isDefault ? (await readPlan(plan, options.name ?? 'plan', hosting.context)).executor : null;
  const planned = await planRun(
    source,
    {
      ...planOptionsOf(options, cwd),
      ...(executor && { executor }),
      plannedBase: isGoalPlan(plan) ? plan.base : undefined,
    },
    hosting.context,
  );
  await reportFoundFiles(planned, hosting.context);
  const id = await hosting.start(planned, { budget: limitsFrom(options.budget), notify: options.notify });
  return new RunHandle({ id, key: planned.key }, hosting);
}

/** A task file has no key `text`. */
function isGoalPlan(plan: string | TaskPlan | GoalPlan): plan is GoalPlan {
  return typeof (plan as Partial<GoalPlan> | null)?.text === 'string';
}

/**
 * Returns the handle of an existing run, wherever it was started. `name` is its id or a unique prefix of it. Starts nothing.
 *
 * @throws SwarmError UNKNOWN_RUN with the candidates; BAD_INPUT for invalid options.
 */
export async function openRun(name: string, options: OpenRunOptions = {}): Promise<Run> {
  const { checkOptions, openHosting, RunHandle } = await load();
  checkOptions('openRun', options);
  const hosting = await openHosting(options);
  return new RunHandle((await hosting.project.run(name)).record, hosting);
}

/** Returns the runs of a project, newest first. Needs no running swarm. */
export async function listRuns(options: ProjectOptions = {}): Promise<readonly RunSummary[]> {
  const { checkOptions, openHosting, summaryOf } = await load();
  checkOptions('listRuns', options);
  return (await (await openHosting(options)).project.runs()).map(({ record }) => summaryOf(record));
}
