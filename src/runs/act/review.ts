/** Finds the tasks that need review, in all runs and in the running swarm, and applies decisions to them. */

import { hasCode, SwarmError } from '#base/errors/errors.ts';
import type { BareId } from '#base/values/ids.ts';
import { type Choice, type Decision, dependentsOf, waitsForPerson } from '#domain/task/decision.ts';
import { isParkedFor } from '#domain/task/denial.ts';
import type { TaskDetail, TaskJson } from '#domain/task/task.ts';
import { qualifiedId } from '#domain/task/task-id.ts';
import { versionOf, whyOutdated } from '#domain/task/version.ts';
import { ifUnanswered } from '#swarm/client/lost-quorum.ts';
import { isUp } from '#swarm/data-dir/discovery.ts';
import { findWork, type ShownWork } from '#work/worktree/diff/task-work.ts';
import { repositoryOf } from '../inspect/task-patch.ts';
import type { Project } from '../project/project.ts';
import { Run } from '../project/run.ts';
import { ambiguousTaskAmong, bestMatches } from '../read/names.ts';
import { checkChoice, checkDecision, checkMayDecide, checkVersion, decideTask } from './decide.ts';

/** A task that needs review. */
export interface ReviewItem {
  /** The bare id if `find` resolves it to this task, and `RUN/TASK` otherwise. */
  readonly name: string;
  readonly task: TaskDetail<BareId>;
  /** The task's worktree and commits; undefined if it has none on this machine. */
  readonly work: ShownWork | undefined;
  readonly run: Run;
  readonly runTasks: readonly TaskJson[];
  /** The version of the task, for a decision by a user who has seen this item. */
  readonly version: number | undefined;
}

/** The review queue of a project: the tasks without a run, then those of running runs, then those of stopped runs. */
export class ReviewQueue {
  /** Decisions on tasks of stopped runs, by run and bare task id. They take effect only when the run is resumed with them. */
  readonly deferred = new Map<string, Map<string, Decision>>();
  readonly #project: Project;
  readonly #runs: readonly Run[];
  readonly #preferredRun: string | null;
  /** The full ids of the tasks that `items` does not yield again. */
  readonly #shown = new Set<string>();

  /** The tasks of `preferredRun` take precedence when a bare id is resolved. */
  constructor(project: Project, runs: readonly Run[], preferredRun: string | null) {
    this.#project = project;
    this.#runs = runs;
    this.#preferredRun = preferredRun;
  }

  async list(): Promise<readonly ReviewItem[]> {
    const pending = await this.#pending();
    // All tasks are read before git is called, so that a stopped log is replayed once.
    const read: Omit<ReviewItem, 'work'>[] = [];
    for (const one of pending) read.push(await this.#itemOf(one, pending));
    const items: ReviewItem[] = [];
    for (const item of read) items.push(await withWork(item));
    return items;
  }

  /**
   * Yields each task once, with the number of tasks left. The queue is read again before each item, so it
   * reflects earlier decisions. A task returns if the decision on it was outdated.
   */
  async *items(): AsyncGenerator<ReviewItem & { readonly remaining: number }> {
    for (;;) {
      const pending = await this.#pending();
      const [next, ...others] = pending.filter(({ fullId }) => !this.#shown.has(fullId));
      if (next === undefined) return;
      this.#shown.add(next.fullId);
      yield { ...(await withWork(await this.#itemOf(next, pending))), remaining: others.length };
    }
  }

  /**
   * Finds the task `name`, which is `RUN/TASK` or a bare id, and checks that the caller may apply `choice` to it.
   *
   * @throws SwarmError UNKNOWN_TASK if no such task needs review, or several do; WRONG_STATE if `choice` does not
   *   apply.
   */
  async find(name: string, choice: Choice): Promise<ReviewItem> {
    const pending = await this.#pending();
    const matches = this.#named(name, pending);
    const [found] = matches;
    if (found === undefined) {
      const ids = pending.slice(0, MAX_LISTED).map(({ fullId }) => fullId);
      const advice = `list the tasks that do with "raft-manager review"${ids.length === 0 ? '' : ` (${ids.join(', ')})`}`;
      const message = `${name} does not need review${await this.#stateOf(name)}; ${advice}`;
      throw await this.#project.withOpenItems(new SwarmError('UNKNOWN_TASK', message));
    }
    if (matches.length > 1) {
      throw ambiguousTaskAmong(name, matches.map(({ fullId }) => fullId).toReversed());
    }
    const item = await withWork(await this.#itemOf(found, pending));
    checkMayDecide(item.task, choice, this.#project.context.environment);
    checkChoice(item.task, choice);
    return item;
  }

  /**
   * Applies a decision, or adds it to `deferred` if the run is stopped. `by` names the user. Returns the ids of the
   * unfinished tasks that depend on this one.
   *
   * @throws SwarmError BAD_INPUT, LIMIT_EXCEEDED, OWN_WORK, STALE_VERSION, UNKNOWN_TASK or WRONG_STATE if the decision is rejected.
   */
  async decide({ run, task }: ReviewItem, decision: Decision, by: string): Promise<readonly string[]> {
    checkMayDecide(task, decision.choice, this.#project.context.environment);
    checkDecision(task, decision, by);
    const dependents = dependentsOf(task.id, await run.tasks());
    try {
      // The run may have stopped or resumed while the user was reading.
      const found = run.id === null ? { id: task.id, run, task } : await this.#project.task(run.fullId(task.id));
      if (run.id !== null && run.isStopped && found.run.isStopped) {
        await checkVersion(found, decision);
        this.deferred.getOrInsert(run.id, new Map()).set(task.id, decision);
      } else await decideTask(found, decision, by);
    } catch (error) {
      if (hasCode(error, 'STALE_VERSION')) this.#shown.delete(run.fullId(task.id));
      throw error;
    }
    return dependents;
  }

  /** Removes the deferred decisions whose tasks have changed since, and returns a message for each. */
  async withdrawOutdated(): Promise<readonly string[]> {
    const messages: string[] = [];
    for (const [runId, decisions] of this.deferred) {
      const tasks = (await this.#runs.find(({ id }) => id === runId)?.tasks()) ?? [];
      for (const task of tasks) {
        const version = decisions.get(task.id)?.version;
        const refusal = version === undefined ? undefined : whyOutdated(version, task, tasks);
        if (refusal === undefined) continue;
        messages.push(refusal.message);
        decisions.delete(task.id);
        this.#shown.delete(qualifiedId(runId, task.id));
      }
      if (decisions.size === 0) this.deferred.delete(runId);
    }
    return messages;
  }

  /** The commands that deferred decisions grant for the whole run. Tasks that are parked for them need no decision. */
  #grantedIn({ id }: Run): readonly string[] {
    const decisions = id === null ? [] : [...(this.deferred.get(id)?.values() ?? [])];
    return decisions.flatMap((one) => (one.choice === 'grant' && one.scope === 'run' ? one.commands : []));
  }

  /** A suffix that explains why a task is not in the queue; empty unless `name` selects exactly one task. */
  async #stateOf(name: string): Promise<string> {
    const matches: TaskJson[] = [];
    for (const run of this.#runs) {
      matches.push(...(await run.tasks()).filter(({ id }) => id === name || run.fullId(id) === name));
    }
    const [task, ...others] = matches;
    if (task === undefined) return ': no such task was found in the unfinished runs';
    if (others.length > 0) return '';
    return `: it is ${task.state}${task.state === 'blocked' ? ` (${task.reason})` : ''}`;
  }

  async #pending(): Promise<readonly Pending[]> {
    const pending: Pending[] = [];
    for (const run of this.#runs) {
      const granted = this.#grantedIn(run);
      const tasks = await run.tasks();
      for (const task of tasks) {
        const needsDecision = waitsForPerson(task, run.id === null ? 'service' : 'run') && !isParkedFor(task, granted);
        if (needsDecision)
          pending.push({
            run,
            runTasks: tasks,
            id: task.id,
            fullId: run.fullId(task.id),
            version: versionOf(task, tasks),
          });
      }
    }
    return pending;
  }

  #named(name: string, pending: readonly Pending[]): readonly Pending[] {
    const matches = pending.filter(({ fullId, id }) => fullId === name || id === name);
    const best = bestMatches(matches, this.#preferredRun);
    // The tasks of two default runs have no longer name that could tell them apart.
    return best[0]?.fullId === name ? best.slice(0, 1) : best;
  }

  async #itemOf(found: Pending, pending: readonly Pending[]): Promise<Omit<ReviewItem, 'work'>> {
    const { fullId, id, run, runTasks, version } = found;
    const name = this.#named(id, pending).every((one) => one.fullId === fullId) ? id : fullId;
    const task = await run.task(id);
    if (task === null) throw new SwarmError('UNKNOWN_TASK', `task ${fullId} no longer exists`);
    // A check is shown with the verdicts in the record of its run, which must not be older than the version.
    const current = task.role === 'tester' ? new Run(run.context, run.log, await run.refresh()) : run;
    return { name, run: current, runTasks, task, version };
  }
}

interface Pending extends Pick<ReviewItem, 'run' | 'runTasks' | 'version'> {
  readonly id: string;
  readonly fullId: string;
}

const MAX_LISTED = 10;

/** The queue of the named run, or else of all unfinished runs and running swarms. @throws SwarmError UNKNOWN_RUN */
export async function openReviewQueue(project: Project, runName: string | undefined): Promise<ReviewQueue> {
  const runs = runName === undefined ? await project.runs() : [await project.run(runName)];
  const stopped = runs.filter(({ isStopped }) => isStopped);
  const running = runs.filter(({ record }) => record.state === 'running');
  if (runName !== undefined) return new ReviewQueue(project, [...running, ...stopped], null);
  const defaultRuns = project.defaultRuns().filter(({ folder }) => isUp(folder));
  const current = running.length > 0 ? await project.current().catch(ifUnanswered) : undefined;
  return new ReviewQueue(project, [...defaultRuns, ...running, ...stopped], current?.run.id ?? null);
}

async function withWork(item: Omit<ReviewItem, 'work'>): Promise<ReviewItem> {
  return { ...item, work: await findWork(item.task, await repositoryOf(item.run)) };
}
