/** Finds the tasks that need review, in all runs and in the running swarm, and applies decisions to them. */
import { ifBadInput, SwarmError } from '../protocol/errors.ts';
import { withClient } from '../swarm/client/client.ts';
import { withBareIds } from '../swarm/client/run-view.ts';
import { isUp } from '../swarm/data-dir/discovery.ts';
import { loadRoster } from '../swarm/data-dir/roster.ts';
import { type Choice, commandFor, type Decision, dependentsOf, waitsForPerson } from '../tasks/decision.ts';
import { isParkedFor } from '../tasks/denial.ts';
import { hasEnded, type RunJson } from '../tasks/run.ts';
import { parseCommand } from '../tasks/schema.ts';
import type { TaskDetail, TaskJson } from '../tasks/task.ts';
import { qualifiedId } from '../tasks/task-id.ts';
import { ambiguousTask } from '../tasks/task-lookup.ts';
import { findRepository } from '../workspace/check.ts';
import { findWork, type ShownWork } from '../workspace/task-work.ts';
import { type Catalog, type LogSource, type RunEntry, withCatalog } from './catalog.ts';
import type { RunContext } from './context.ts';
import { checkChoice, checkGrant, checkReviewer, decideTask } from './decide.ts';
import { settingsOf } from './settings.ts';
import { defaultRun, type TaskFilter } from './task-access.ts';

/** A task that needs review. */
export interface ReviewItem {
  /** The bare id if `find` resolves it to this task, and `RUN/TASK` otherwise. */
  readonly name: string;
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
  readonly #preferredRun: string | undefined;
  readonly #environment: NodeJS.ProcessEnv;

  /** `preferredRun`: its tasks take precedence when a bare id is resolved. `environment`: the reviewer's. */
  constructor(sources: readonly ReviewSource[], preferredRun: string | undefined, environment: NodeJS.ProcessEnv) {
    this.#environment = environment;
    this.#sources = sources;
    this.#preferredRun = preferredRun;
  }

  async list(): Promise<readonly ReviewItem[]> {
    const pending = await this.#pending();
    const items: ReviewItem[] = [];
    for (const one of pending) items.push(await this.#itemOf(one, pending));
    return items;
  }

  /**
   * Yields each task once, with the number of tasks left. The queue is read again before each item, so it
   * reflects earlier decisions.
   */
  async *items(): AsyncGenerator<ReviewItem & { readonly remaining: number }> {
    const seen = new Set<string>();
    for (;;) {
      const pending = await this.#pending();
      const [next, ...others] = pending.filter(({ fullId }) => !seen.has(fullId));
      if (next === undefined) return;
      seen.add(next.fullId);
      yield { ...(await this.#itemOf(next, pending)), remaining: others.length };
    }
  }

  /**
   * `name`: `RUN/TASK` or a bare id.
   *
   * @throws SwarmError UNKNOWN_TASK if no such task needs review, or several do; WRONG_STATE if `choice` does not apply.
   */
  async find(name: string, choice: Choice): Promise<ReviewItem> {
    const pending = await this.#pending();
    const matches = this.#named(name, pending);
    const [found] = matches;
    if (found === undefined) {
      const ids = pending.slice(0, MAX_LISTED).map(({ fullId }) => fullId);
      const advice = `list the tasks that do with "raft-manager review"${ids.length === 0 ? '' : ` (${ids.join(', ')})`}`;
      throw new SwarmError('UNKNOWN_TASK', `${name} does not need review${await this.#stateOf(name)}; ${advice}`);
    }
    if (matches.length > 1) {
      const candidates = matches.map(({ fullId }) => fullId).toReversed();
      throw new SwarmError('UNKNOWN_TASK', ambiguousTask(name, candidates).message, { candidates });
    }
    const item = await this.#itemOf(found, pending);
    checkReviewer(item.task, choice, this.#environment);
    checkChoice(item.task, choice);
    return item;
  }

  /**
   * Applies a decision, or adds it to `deferred` if the run is stopped. `by` names the user. Returns the ids of the
   * unfinished tasks that depend on this one.
   *
   * @throws SwarmError BAD_INPUT, LIMIT_EXCEEDED, OWN_WORK, UNKNOWN_TASK or WRONG_STATE if the decision is rejected.
   */
  async decide({ source, task }: ReviewItem, decision: Decision, by: string): Promise<readonly string[]> {
    checkReviewer(task, decision.choice, this.#environment);
    checkGrant(task, decision);
    parseCommand(commandFor(task.id, decision, by));
    const dependents = dependentsOf(task.id, await source.tasks());
    if (source.run === undefined || source.isRunning) await source.decide(task.id, decision, by);
    else this.deferred.set(source.run.id, (this.deferred.get(source.run.id) ?? new Map()).set(task.id, decision));
    return dependents;
  }

  /** The commands that deferred decisions grant for the whole run. Tasks that are parked for them need no decision. */
  #grantedIn({ run }: ReviewSource): readonly string[] {
    const decisions = [...((run && this.deferred.get(run.id))?.values() ?? [])];
    return decisions.flatMap((one) => (one.choice === 'grant' && one.scope === 'run' ? one.commands : []));
  }

  /** A suffix that explains why a task is not in the queue; empty unless `name` selects exactly one task. */
  async #stateOf(name: string): Promise<string> {
    const matches: TaskJson[] = [];
    for (const source of this.#sources) {
      matches.push(...(await source.tasks()).filter(({ id }) => id === name || fullIdOf(source, id) === name));
    }
    const [task, ...others] = matches;
    if (task === undefined || others.length > 0) return '';
    return `: it is ${task.state}${task.state === 'blocked' ? ` (${task.reason})` : ''}`;
  }

  async #pending(): Promise<readonly Pending[]> {
    const pending: Pending[] = [];
    for (const source of this.#sources) {
      const ids = await pendingIn(source, this.#grantedIn(source));
      for (const id of ids) pending.push({ source, id, fullId: fullIdOf(source, id) });
    }
    return pending;
  }

  #named(name: string, pending: readonly Pending[]): readonly Pending[] {
    const matches = pending.filter(({ fullId, id }) => fullId === name || id === name);
    const best =
      matches.find(({ source }) => source.run?.id === this.#preferredRun) ??
      matches.find(({ fullId }) => fullId === name);
    return best === undefined ? matches : [best];
  }

  async #itemOf({ fullId, id, source }: Pending, pending: readonly Pending[]): Promise<ReviewItem> {
    const name = this.#named(id, pending).every((one) => one.fullId === fullId) ? id : fullId;
    const task = await source.detail(id);
    return { name, source, task, work: await findWork(task, source.repository) };
  }
}

interface Pending {
  readonly source: ReviewSource;
  readonly id: string;
  readonly fullId: string;
}

const MAX_LISTED = 10;

/**
 * Calls `use` with the queue of all unfinished runs and of the running swarm, or of the filter's run, then disconnects.
 *
 * @throws SwarmError UNKNOWN_RUN
 */
export function withReviewQueue<T>(
  context: RunContext,
  filter: TaskFilter,
  use: (queue: ReviewQueue) => Promise<T>,
): Promise<T> {
  return withCatalog(context, async (catalog) => {
    if (filter.run !== undefined) {
      const entry = await catalog.run(filter.run);
      return use(
        new ReviewQueue(
          hasEnded(entry.run.state) ? [] : [sourceOfRun(context, entry)],
          entry.run.id,
          context.environment,
        ),
      );
    }
    const unfinished = (await catalog.runs()).filter(({ run }) => !hasEnded(run.state));
    const runs = unfinished.map((entry) => sourceOfRun(context, entry));
    const sources = [...runs.filter(({ isRunning }) => isRunning), ...runs.filter(({ isRunning }) => !isRunning)];
    const preferred = runs.some(({ isRunning }) => isRunning) ? await defaultRun(context) : undefined;
    return use(new ReviewQueue([...(await withoutRun(context, catalog)), ...sources], preferred, context.environment));
  });
}

function fullIdOf({ run }: ReviewSource, id: string): string {
  return run === undefined ? id : qualifiedId(run.id, id);
}

async function pendingIn(source: ReviewSource, granted: readonly string[]): Promise<readonly string[]> {
  const place = source.run === undefined ? 'service' : 'run';
  return (await source.tasks())
    .filter((task) => waitsForPerson(task, place) && !isParkedFor(task, granted))
    .map(({ id }) => id);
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
      repository: await findRepository(loadRoster(source.folder).workspace).catch(ifBadInput),
      tasks: async () => (await source.log.tasks()).filter(({ runId }) => runId == null),
      detail: (id) => detailIn(source, id),
      decide: (id, decision, by) =>
        withClient({ ...context.identity, folder: source.folder }, (client) =>
          client.execute(commandFor(id, decision, by)),
        ),
    })),
  );
}
