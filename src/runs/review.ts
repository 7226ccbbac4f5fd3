/** Finds the tasks that need review, in all runs and in the running swarm, and applies decisions to them. */
import { ifCode, SwarmError } from '../protocol/errors.ts';
import { withClient } from '../swarm/client/client.ts';
import { withBareIds } from '../swarm/client/run-view.ts';
import { isUp } from '../swarm/data-dir/discovery.ts';
import { loadRoster } from '../swarm/data-dir/roster.ts';
import { type Choice, commandFor, type Decision, dependentsOf, waitsForPerson } from '../tasks/decision.ts';
import { hasEnded, type RunJson } from '../tasks/run.ts';
import { parseCommand } from '../tasks/schema.ts';
import type { TaskDetail, TaskJson } from '../tasks/task.ts';
import { qualifiedId } from '../tasks/task-id.ts';
import { ambiguousTask } from '../tasks/task-lookup.ts';
import { findRepository } from '../workspace/check.ts';
import { findWork, type ShownWork } from '../workspace/task-work.ts';
import { type Catalog, type LogSource, type RunEntry, withCatalog } from './catalog.ts';
import type { RunContext } from './context.ts';
import { checkChoice, decideTask } from './decide.ts';
import { settingsOf } from './settings.ts';

/** A task that needs review. */
export interface ReviewItem {
  /** With its bare id. */
  readonly task: TaskDetail;
  /** Its worktree and commits; undefined if it has none on this machine. */
  readonly work: ShownWork | undefined;
  readonly source: ReviewSource;
}

/** A run, or the tasks without a run. */
interface ReviewSource {
  /** Undefined for the tasks without a run, whose failures need no review. */
  readonly run: RunJson | undefined;
  /** Whether a decision takes effect immediately. */
  readonly isRunning: boolean;
  /** The repository that its tasks work on, if any. */
  readonly repository: string | undefined;
  tasks(): Promise<readonly TaskJson[]>;
  detail(id: string): Promise<TaskDetail>;
  decide(id: string, decision: Decision, by: string): Promise<unknown>;
}

/** The review queue of a project: the tasks without a run, then those of running runs, then those of stopped runs. */
export class ReviewQueue {
  /** Decisions on tasks of stopped runs, by run and bare task id. They take effect only when the run is resumed with them. */
  readonly deferred = new Map<string, Map<string, Decision>>();
  readonly #sources: readonly ReviewSource[];

  constructor(sources: readonly ReviewSource[]) {
    this.#sources = sources;
  }

  async list(): Promise<readonly ReviewItem[]> {
    const items: ReviewItem[] = [];
    for (const source of this.#sources) {
      for (const id of await pendingIn(source)) items.push(await itemOf(source, id));
    }
    return items;
  }

  /**
   * Yields each task once, with the number of tasks left in its swarm. The queue is read again before each item, so it
   * reflects earlier decisions.
   */
  async *items(): AsyncGenerator<ReviewItem & { readonly remaining: number }> {
    for (const source of this.#sources) {
      const seen = new Set<string>();
      for (;;) {
        const [id, ...others] = (await pendingIn(source)).filter((one) => !seen.has(one));
        if (id === undefined) break;
        seen.add(id);
        yield { ...(await itemOf(source, id)), remaining: others.length };
      }
    }
  }

  /**
   * `name`: `RUN/TASK` or a bare id.
   *
   * @throws SwarmError UNKNOWN_TASK if no such task needs review, or several do; WRONG_STATE if `choice` does not apply.
   */
  async find(name: string, choice: Choice): Promise<ReviewItem> {
    const pending: { readonly source: ReviewSource; readonly id: string; readonly fullId: string }[] = [];
    for (const source of this.#sources) {
      for (const id of await pendingIn(source)) pending.push({ source, id, fullId: fullIdOf(source, id) });
    }
    const exact = pending.filter(({ fullId }) => fullId === name);
    const [found, ...others] = exact.length > 0 ? exact : pending.filter(({ id }) => id === name);
    if (found === undefined) {
      const listed =
        pending.length === 0
          ? ''
          : ` (${pending
              .slice(0, MAX_LISTED)
              .map(({ fullId }) => fullId)
              .join(', ')})`;
      throw new SwarmError(
        'UNKNOWN_TASK',
        `${name} does not need review; list the tasks that do with "raft-manager review"${listed}`,
      );
    }
    if (others.length > 0) {
      throw new SwarmError(
        'UNKNOWN_TASK',
        ambiguousTask(
          name,
          [found, ...others].map(({ fullId }) => fullId),
        ).message,
      );
    }
    const item = await itemOf(found.source, found.id);
    checkChoice(item.task, choice);
    return item;
  }

  /**
   * Applies a decision, or adds it to `deferred` if the run is stopped. `by` names the user. Returns the ids of the
   * unfinished tasks that depend on this one.
   *
   * @throws SwarmError BAD_INPUT, LIMIT_EXCEEDED, UNKNOWN_TASK or WRONG_STATE if the decision is rejected.
   */
  async decide({ source, task }: ReviewItem, decision: Decision, by: string): Promise<readonly string[]> {
    parseCommand(commandFor(task.id, decision, by));
    const dependents = dependentsOf(task.id, await source.tasks());
    if (source.run === undefined || source.isRunning) await source.decide(task.id, decision, by);
    else this.deferred.set(source.run.id, (this.deferred.get(source.run.id) ?? new Map()).set(task.id, decision));
    return dependents;
  }
}

const MAX_LISTED = 10;

/** Calls `use` with the queue of all unfinished runs and of the running swarm, then disconnects. */
export function withReviewQueue<T>(context: RunContext, use: (queue: ReviewQueue) => Promise<T>): Promise<T> {
  return withCatalog(context, async (catalog) => {
    const unfinished = (await catalog.runs()).filter(({ run }) => !hasEnded(run.state));
    const runs = unfinished.map((entry) => sourceOfRun(context, entry));
    const sources = [...runs.filter(({ isRunning }) => isRunning), ...runs.filter(({ isRunning }) => !isRunning)];
    return use(new ReviewQueue([...(await withoutRun(context, catalog)), ...sources]));
  });
}

function fullIdOf({ run }: ReviewSource, id: string): string {
  return run === undefined ? id : qualifiedId(run.id, id);
}

async function pendingIn(source: ReviewSource): Promise<readonly string[]> {
  const place = source.run === undefined ? 'service' : 'run';
  return (await source.tasks()).filter((task) => waitsForPerson(task, place)).map(({ id }) => id);
}

async function itemOf(source: ReviewSource, id: string): Promise<ReviewItem> {
  const task = await source.detail(id);
  return { source, task, work: await findWork(task, source.repository) };
}

async function detailIn({ log }: LogSource, id: string): Promise<TaskDetail> {
  const task = await log.task(id);
  if (task === null) throw new SwarmError('UNKNOWN_TASK', `task ${id} no longer exists`);
  return task;
}

function sourceOfRun(context: RunContext, entry: RunEntry): ReviewSource {
  const { log, run } = entry;
  return {
    run,
    isRunning: run.state === 'running',
    repository: settingsOf(context.project, run).worktrees?.repository,
    tasks: async () => withBareIds(run.id, await log.tasks(run.id)),
    detail: async (id) => withBareIds(run.id, await detailIn(entry, qualifiedId(run.id, id))),
    decide: (id, decision, by) => decideTask(context, qualifiedId(run.id, id), decision, by),
  };
}

/** In every swarm that is up: a run of an earlier release has no record while that release hosts it. */
async function withoutRun(context: RunContext, { sources }: Catalog): Promise<readonly ReviewSource[]> {
  const running = sources.filter(({ folder, kind }) => kind !== 'archive' && isUp(folder));
  return Promise.all(
    running.map(async (source) => ({
      run: undefined,
      isRunning: true,
      repository: await findRepository(loadRoster(source.folder).workspace).catch(ifCode('BAD_INPUT')),
      tasks: async () => (await source.log.tasks()).filter(({ runId }) => runId == null),
      detail: (id) => detailIn(source, id),
      decide: (id, decision, by) =>
        withClient({ ...context.identity, folder: source.folder }, (client) =>
          client.execute(commandFor(id, decision, by)),
        ),
    })),
  );
}
