/** Translates between the log, where the tasks of a run are `RUN/TASK`, and a client that sees only that run, with bare ids. */
import type { TaskCommand, TaskSpec } from '#consensus/tasks/commands/command.ts';
import type { TaskEvent } from '#consensus/tasks/machine/change.ts';
import type { RunJson } from '#consensus/tasks/run/run.ts';
import { worksFor } from '#consensus/tasks/run/sharing.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';
import { qualifiedId, splitTaskId } from '#consensus/tasks/task/task-id.ts';
import type { Notice, Overview, Query, Swarm } from '../port.ts';

/** The commands and queries of a swarm. */
export type TaskClient = Pick<Swarm, 'execute' | 'query'>;

/** A view of `client` that sees one run as if it were the whole swarm. */
export function clientOfRun(client: TaskClient, runId: string): TaskClient {
  return {
    execute: async (command, options) =>
      withBareIds(runId, await client.execute(commandInRun(runId, command) as typeof command, options)),
    async query(query, options) {
      const answer = await client.query(queryInRun(runId, query) as typeof query, options);
      if (query.kind !== 'overview') return withBareIds(runId, answer);
      const [run] = await client.query({ kind: 'runs', runId }, options);
      return run === undefined ? answer : (overviewOfRun(answer as Overview, run) as typeof answer);
    },
  };
}

/** The command as it enters the log. */
export function commandInRun(runId: string, command: TaskCommand): TaskCommand {
  const held = <T extends { readonly taskId: string }>(task: T): T => ({
    ...task,
    taskId: qualifiedId(runId, task.taskId),
  });
  const spec = (task: TaskSpec): TaskSpec => renamed(task, (id) => qualifiedId(runId, id));
  switch (command.kind) {
    case 'submit':
      return { ...command, key: `${runId}/${command.key}`, tasks: command.tasks.map(spec) };
    case 'revise':
      return { ...command, task: spec(command.task) };
    case 'renew':
      return { ...command, tasks: command.tasks.map(held) };
    case 'reserve':
      return command.task === undefined ? command : { ...command, task: held(command.task) };
    case 'claim':
      return command.taskId === undefined
        ? { ...command, runId }
        : { ...command, taskId: qualifiedId(runId, command.taskId) };
    case 'pause':
    case 'resume':
    case 'configure':
      return { runId, ...command };
    default:
      return 'taskId' in command ? held(command) : command;
  }
}

/** The query as it is sent. */
function queryInRun(runId: string, query: Query): Query {
  if (query.kind === 'tasks' || query.kind === 'brief') return { runId, ...query };
  if (query.kind === 'task' || query.kind === 'spec') return { ...query, id: qualifiedId(runId, query.id) };
  if (query.kind === 'log' && query.task !== undefined) return { ...query, task: qualifiedId(runId, query.task) };
  return query;
}

/** The fields of results, tasks and events that hold task ids, directly or in lists and objects. */
const ID_FIELDS = ['id', 'taskId', 'taskIds', 'dependsOn', 'renewed', 'stale', 'next'] as const;

/** A result, task or event, or a list of them, with bare ids for the tasks of the run. */
export function withBareIds<T>(runId: string, value: T): T {
  if (typeof value === 'string') return (isInRun(runId, value) ? splitTaskId(value).task : value) as T;
  if (Array.isArray(value)) return value.map((item) => withBareIds(runId, item)) as T;
  if (typeof value !== 'object' || value === null) return value;
  const copy: Record<string, unknown> = { ...(value as object) };
  for (const field of ID_FIELDS) if (field in copy) copy[field] = withBareIds(runId, copy[field]);
  return copy as T;
}

/** The overview with the counts, budget, workers and merge queue of the run. */
export function overviewOfRun(overview: Overview, run: RunJson): Overview {
  const { budget, counts, id, paused, queue, usage } = run;
  const instances = overview.instances.filter((instance) => worksFor(instance, run));
  const queues = queue != null && overview.queues?.some(({ name }) => name === id) === true ? [queue] : [];
  return { ...overview, budget, counts, instances, paused, queues, usage, usageWithoutRuns: usage };
}

/** Undefined if the notice concerns only other runs. */
export function noticeOfRun(runId: string, notice: Notice): Notice | undefined {
  if (notice.type !== 'applied') return notice;
  const events = notice.events.filter((event) => concerns(runId, event));
  if (events.length === 0) return undefined;
  const tasks: readonly TaskJson[] = notice.tasks.filter(({ id }) => isInRun(runId, id));
  return { ...notice, events: withBareIds(runId, events), tasks: withBareIds(runId, tasks) };
}

function concerns(runId: string, event: TaskEvent): boolean {
  switch (event.type) {
    case 'run':
    case 'budget':
    case 'paused':
    case 'resumed':
      return event.runId === runId;
    case 'queue':
      return event.queue === runId;
    // Reservations hold across runs.
    case 'reservation':
      return true;
    default:
      return !('taskId' in event) || isInRun(runId, event.taskId);
  }
}

function isInRun(runId: string, taskId: string): boolean {
  return splitTaskId(taskId).run === runId;
}

function renamed(task: TaskSpec, rename: (id: string) => string): TaskSpec {
  return { ...task, id: rename(task.id), dependsOn: task.dependsOn.map(rename) };
}
