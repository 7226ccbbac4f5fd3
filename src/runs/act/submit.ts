import { hasCode, SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { openTasks } from '#definitions/task-file/source.ts';
import { splitTaskId } from '#domain/task/task-id.ts';
import type { Project } from '../project/project.ts';
import type { Run } from '../project/run.ts';
import { type AddRequest, type AddResult, checkWithoutLog, isInline } from '../submit/add.ts';
import { projectKeysOf } from '../submit/submit-checks.ts';

export interface SubmitRequest extends Omit<AddRequest, 'input' | 'projectKeys'> {
  /** The id, key or unique prefix of a run. Default: see `Project.current`. */
  readonly run?: string;
}

/**
 * Adds all tasks or none. They may depend on each other and on tasks in the log.
 *
 * @throws SwarmError BAD_INPUT for invalid tasks, or if several runs could be meant; NOT_RUNNING; UNKNOWN_RUN;
 *   WRONG_STATE if the run has ended; DUPLICATE_TASK, UNKNOWN_DEPENDENCY, CYCLIC_DEPENDENCY, LIMIT_EXCEEDED;
 *   OWN_WORK if the caller is a task and loosens the checks; HOOK_DENIED if the project file is not allowed.
 */
export async function submitTasks(project: Project, given: SubmitRequest): Promise<AddResult> {
  const request = withRunOfIds(given);
  const input = await openTasks(request.tasks);
  try {
    const run = await receivingRun(project, request.run);
    const projectKeys = await projectKeysOf(run.record, project.context);
    return (await run.add({ ...request, input, projectKeys }, { resume: 'never' })).result;
  } catch (error) {
    // Invalid tasks are reported first, because starting a swarm would not help.
    if (hasCode(error, 'NOT_RUNNING')) {
      checkWithoutLog({ ...request, projectKeys: await projectKeysOf(undefined, project.context) }, input);
    }
    throw error;
  }
}

/** The named run, or else the current one. @throws SwarmError NOT_RUNNING; UNKNOWN_RUN; BAD_INPUT if several are active. */
export async function receivingRun(project: Project, name: string | undefined): Promise<Run> {
  if (name !== undefined) return project.run(name);
  const { candidates, run } = await project.current();
  if (candidates.length === 0) return run;
  const message = `several runs are active: ${candidates.join(', ')}; specify the run that receives the tasks (--in RUN for "task add", --run RUN for imports)`;
  throw new SwarmError('BAD_INPUT', message, { candidates });
}

/** Moves the run out of task ids of the form `RUN/TASK` into the request's `run`. */
function withRunOfIds(request: SubmitRequest): SubmitRequest {
  if (!isInline(request.tasks)) return request;
  let { run } = request;
  const tasks = request.tasks.map((task) => {
    // Programs may pass anything as a task; the reader of tasks reports what is invalid.
    const named = typeof task?.id === 'string' ? splitTaskId(task.id) : undefined;
    if (named?.run === undefined || named.run === '') return task;
    if (run !== undefined && run !== named.run) {
      throw new SwarmError('BAD_INPUT', `task ${task.id} is not in run ${run}; add the tasks of each run separately`);
    }
    run = named.run;
    return { ...task, id: named.task };
  });
  return { ...request, tasks, ...present({ run }) };
}
