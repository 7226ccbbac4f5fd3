/** Finds the tasks that need review, in a running swarm or a stopped run, and applies decisions to them. */

import { hasCode, SwarmError } from '../protocol/errors.ts';
import { type ClientIdentity, type ClusterClient, withClient } from '../swarm/client/client.ts';
import { recordOf } from '../swarm/client/task-requests.ts';
import { readStoppedSwarm } from '../swarm/cluster/surviving-data.ts';
import { hasLiveNode, listRuns, swarmFolders } from '../swarm/data-dir/discovery.ts';
import { loadRoster } from '../swarm/data-dir/roster.ts';
import { findUnfinishedRun } from '../swarm/data-dir/run-folder.ts';
import type { ProjectFolder } from '../swarm/data-dir/state-folder.ts';
import { type Choice, choicesOf, commandFor, type Decision, dependentsOf, waitsForPerson } from '../tasks/decision.ts';
import { parseCommand } from '../tasks/schema.ts';
import { type TaskDetail, type TaskJson, toDetail } from '../tasks/task.ts';
import { findRepository } from '../workspace/check.ts';
import { findWork, type ShownWork } from '../workspace/task-work.ts';

/** A task that needs review. */
export interface ReviewItem {
  readonly task: TaskDetail;
  /** Its worktree and commits; undefined if it has none on this machine. */
  readonly work: ShownWork | undefined;
  readonly source: ReviewSource;
}

/** A swarm whose tasks may need review. */
interface ReviewSource {
  /** The repository that its tasks work on, if any. */
  readonly repository: string | undefined;
  /** Undefined for a stopped run. */
  readonly client: ClusterClient | undefined;
  /** Failed tasks need review only in a run. */
  readonly kind: 'run' | 'service';
  tasks(): Promise<readonly TaskJson[]>;
  detail(id: string): Promise<TaskDetail>;
}

/** The review queue of a project. Tasks of the running swarm come first. */
export class ReviewQueue {
  /** Decisions on tasks of the stopped run. They take effect only when it is resumed with them. */
  readonly deferred = new Map<string, Decision>();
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

  /** @throws SwarmError UNKNOWN_TASK if the task does not need review; WRONG_STATE if `choice` does not apply to it. */
  async find(id: string, choice: Choice): Promise<ReviewItem> {
    for (const source of this.#sources) {
      if (!(await pendingIn(source)).includes(id)) continue;
      const item = await itemOf(source, id);
      const choices = choicesOf(item.task);
      if (choices.includes(choice)) return item;
      throw new SwarmError(
        'WRONG_STATE',
        `cannot ${choice} ${id} in its current state; options: ${choices.join(', ')}`,
      );
    }
    throw new SwarmError(
      'UNKNOWN_TASK',
      `${id} does not need review; list the tasks that do with "raft-manager review"`,
    );
  }

  /**
   * Sends a decision to the running swarm, or adds it to `deferred`. `by` names the user. Returns the ids of the unfinished
   * tasks that depend on this one.
   *
   * @throws SwarmError BAD_INPUT, LIMIT_EXCEEDED, UNKNOWN_TASK or WRONG_STATE if the decision is rejected.
   */
  async decide({ source, task }: ReviewItem, decision: Decision, by: string): Promise<readonly string[]> {
    const command = parseCommand(commandFor(task.id, decision, by));
    const dependents = dependentsOf(task.id, await source.tasks());
    if (source.client === undefined) this.deferred.set(task.id, decision);
    else await source.client.execute(command);
    return dependents;
  }
}

/** Calls `use` with the queue of the project's running swarm and its latest unfinished run, then disconnects. */
export async function withReviewQueue<T>(
  project: ProjectFolder,
  identity: ClientIdentity,
  use: (queue: ReviewQueue) => Promise<T>,
): Promise<T> {
  const live = swarmFolders(project).find(hasLiveNode);
  const stopped = await stoppedRuns(project);
  if (live === undefined) return use(new ReviewQueue(stopped));
  const repository = await findRepository(loadRoster(live).workspace).catch((error: unknown) => {
    if (hasCode(error, 'BAD_INPUT')) return undefined;
    throw error;
  });
  return withClient({ ...identity, folder: live }, (client) => {
    const running: ReviewSource = {
      client,
      repository,
      kind: listRuns(project).some(({ root }) => root === live.root) ? 'run' : 'service',
      tasks: () => client.query({ kind: 'tasks' }),
      detail: (id) => recordOf(client, id),
    };
    return use(new ReviewQueue([running, ...stopped]));
  });
}

async function pendingIn(source: ReviewSource): Promise<readonly string[]> {
  return (await source.tasks()).filter((task) => waitsForPerson(task, source.kind)).map(({ id }) => id);
}

async function itemOf(source: ReviewSource, id: string): Promise<ReviewItem> {
  const task = await source.detail(id);
  return { source, task, work: await findWork(task, source.repository) };
}

/** The latest unfinished run, if there is one and it is not running. */
async function stoppedRuns(project: ProjectFolder): Promise<readonly ReviewSource[]> {
  let run: ReturnType<typeof findUnfinishedRun>;
  try {
    run = findUnfinishedRun(project);
  } catch (error) {
    if (hasCode(error, 'BAD_INPUT', 'ALREADY_RUNNING')) return [];
    throw error;
  }
  const records = (await readStoppedSwarm(run.folder))?.tasks.values() ?? [];
  const tasks = new Map([...records].map((record) => [record.id, toDetail(record)]));
  const source: ReviewSource = {
    repository: run.order.worktrees?.repository,
    client: undefined,
    kind: 'run',
    tasks: async () => [...tasks.values()],
    async detail(id) {
      const task = tasks.get(id);
      if (task === undefined) throw new SwarmError('UNKNOWN_TASK', `the run in ${run.folder.root} has no task ${id}`);
      return task;
    },
  };
  return [source];
}
