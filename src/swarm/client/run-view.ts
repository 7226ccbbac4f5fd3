/** Translates between the log, where the tasks of a run are `RUN/TASK`, and a client that sees only that run, with bare ids. */
import type { BareId, FullId, TaskId } from '#base/values/ids.ts';
import type { TaskCommand } from '#domain/commands/command.ts';
import type { ResultValues } from '#domain/commands/result.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import { budgetedUsage, type RunJson } from '#domain/run/run.ts';
import { worksFor } from '#domain/run/sharing.ts';
import { qualifiedId, renameTask, splitTaskId } from '#domain/task/task-id.ts';
import type { Answers, Notice, Overview, Query, Swarm } from '../port.ts';

/** The commands and queries of a swarm. */
export type TaskClient = Pick<Swarm, 'execute' | 'query'>;

/** A view of `client` that sees one run as if it were the whole swarm. */
export function clientOfRun(client: TaskClient, runId: string): TaskClient {
  const shown = idSeenFrom(runId);
  return {
    async execute(command, options) {
      const result = await client.execute(commandInRun(runId, command) as typeof command, options);
      return convert(RESULTS, command.kind, result, shown);
    },
    async query(query, options) {
      const answer = await client.query(queryInRun(runId, query) as typeof query, options);
      if (query.kind !== 'overview') return convert(ANSWERS, query.kind, answer, shown);
      const [run] = await client.query({ kind: 'runs', runId }, options);
      return run === undefined ? answer : (overviewOfRun(answer as Overview, run) as typeof answer);
    },
  };
}

type Shorten = (id: TaskId) => BareId;

/** Removes this run from an id. The id of another run's task keeps its run, because it would otherwise name another task. */
export function idSeenFrom(runId: string | null | undefined): Shorten {
  return (id) => {
    const { run, task } = splitTaskId(id);
    return run === runId ? task : (id as BareId);
  };
}

/** The command as it enters the log. */
export function commandInRun(runId: string, command: TaskCommand): TaskCommand<FullId> {
  const full = (id: TaskId): FullId => qualifiedId(runId, id);
  switch (command.kind) {
    case 'submit':
      return { ...command, key: `${runId}/${command.key}`, tasks: command.tasks.map((task) => renameTask(task, full)) };
    case 'revise':
      return { ...command, task: renameTask(command.task, full) };
    case 'renew':
      return { ...command, tasks: command.tasks.map((task) => renameTaskId(task, full)) };
    case 'reserve':
    case 'start-queue': {
      const { task, ...rest } = command;
      return task === undefined ? rest : { ...rest, task: renameTaskId(task, full) };
    }
    case 'claim':
      return renameTaskId(command.taskId === undefined ? { ...command, runId } : command, full);
    case 'pause':
    case 'resume':
    case 'configure':
      return { runId, ...command };
    default:
      return renameTaskId(command, full);
  }
}

/** The query as it is sent. */
function queryInRun(runId: string, query: Query): Query {
  if (query.kind === 'tasks' || query.kind === 'brief') return { runId, ...query };
  if (query.kind === 'task' || query.kind === 'spec') return { ...query, id: qualifiedId(runId, query.id) };
  if (query.kind === 'log' && query.task !== undefined) return { ...query, task: qualifiedId(runId, query.task) };
  return query;
}

/** A conversion for each kind of response whose type depends on `Id`. The compiler reports a missing kind or field. */
type Conversions<Given, Bare extends Record<keyof Given, unknown>> = {
  readonly [Kind in keyof Given as Given[Kind] extends Bare[Kind] ? never : Kind]: (
    response: Given[Kind],
    shown: Shorten,
  ) => Bare[Kind];
};

const RESULTS: Conversions<ResultValues, ResultValues<BareId>> = {
  submit: (result, shown) => ({ ...result, taskIds: result.taskIds.map(shown) }),
  retry: (result, shown) => ({ ...result, taskIds: result.taskIds.map(shown) }),
  grant: (result, shown) => ({ ...result, taskIds: result.taskIds.map(shown) }),
  renew: (result, shown) => ({
    ...result,
    renewed: result.renewed.map(shown),
    stale: result.stale.map((lease) => ({ ...lease, id: shown(lease.id) })),
  }),
  complete: ({ next, ...result }, shown) => ({
    ...renameTaskId(result, shown),
    ...(next && { next: renameTaskId(next, shown) }),
  }),
  claim: renameTaskId,
  start: renameTaskId,
  note: renameTaskId,
  'save-turn': renameTaskId,
  progress: renameTaskId,
  'record-pass': renameTaskId,
  'report-phase': renameTaskId,
  'report-capacity': renameTaskId,
  enqueue: renameTaskId,
  withdraw: renameTaskId,
  fail: renameTaskId,
  release: renameTaskId,
  cancel: renameTaskId,
  revise: renameTaskId,
  prioritize: renameTaskId,
  comment: renameTaskId,
  'report-usage': renameTaskId,
  'record-delivery': renameTaskId,
  approve: renameTaskId,
  expire: renameTaskId,
};

const ANSWERS: Conversions<Answers, Answers<BareId>> = {
  tasks: (tasks, shown) => tasks.map((task) => renameTask(task, shown)),
  task: (task, shown) => task && renameTask(task, shown),
  spec: (spec, shown) => spec && renameTask(spec, shown),
  reservations: (reservations, shown) => reservations.map((reservation) => renameTaskId(reservation, shown)),
};

/** `response` must be of this kind. */
function convert<T>(conversions: object, kind: string, response: T, shown: Shorten): T {
  const conversion = (conversions as Partial<Record<string, (response: T, shown: Shorten) => T>>)[kind];
  return conversion === undefined ? response : conversion(response, shown);
}

/** The overview with the counts, budget, workers and merge queue of the run. */
export function overviewOfRun(overview: Overview, run: RunJson): Overview {
  const { budget, counts, id, paused, queue, usage } = run;
  const instances = overview.instances.filter((instance) => worksFor(instance, run));
  const queues = queue != null && overview.queues.some(({ name }) => name === id) ? [queue] : [];
  return {
    ...overview,
    holds: overview.holds.filter(({ runId = id }) => runId === id),
    budget,
    counts,
    instances,
    paused,
    queues,
    usage,
    usageWithoutRuns: budgetedUsage(run),
  };
}

/** Undefined if the notice concerns only other runs. */
export function noticeOfRun(runId: string, notice: Notice): Notice<BareId> | undefined {
  if (notice.type !== 'applied') return notice;
  const events = notice.events.filter((event) => concerns(runId, event));
  if (events.length === 0) return undefined;
  const shown = idSeenFrom(runId);
  const tasks = notice.tasks.filter(({ id }) => isInRun(runId, id)).map((task) => renameTask(task, shown));
  return { ...notice, events: events.map((event) => renameTaskId(event, shown)), tasks };
}

function concerns(runId: string, event: TaskEvent): boolean {
  switch (event.type) {
    case 'run':
    case 'budget':
    case 'paused':
    case 'resumed':
      return event.runId === runId;
    case 'account':
      return (event.runId ?? runId) === runId;
    case 'queue':
      return event.queue === runId;
    // Reservations hold across runs.
    case 'reservation':
      return true;
    default:
      return !('taskId' in event) || isInRun(runId, event.taskId);
  }
}

function isInRun(runId: string, taskId: TaskId): boolean {
  return splitTaskId(taskId).run === runId;
}

type WithTaskId<T, Id> = { [Key in keyof T]: Key extends 'taskId' ? Id | Extract<T[Key], null> : T[Key] };

/** Converts the id of the one task that `value` is about, if there is one. Other fields keep their types. */
function renameTaskId<T extends object, Id extends TaskId>(value: T, rename: (id: TaskId) => Id): WithTaskId<T, Id> {
  const { taskId } = value as { readonly taskId?: TaskId | null };
  return (taskId == null ? value : { ...value, taskId: rename(taskId) }) as WithTaskId<T, Id>;
}
