/** What landing reads and writes about one run: in the log of its swarm, or in its archive. */
import { SwarmError } from '../protocol/errors.ts';
import { MAX_QUEUE_NOTICES } from '../protocol/limits.ts';
import { present } from '../protocol/present.ts';
import type { ClusterClient } from '../swarm/client/client.ts';
import { findRun } from '../swarm/client/run-scope.ts';
import { withBareIds } from '../swarm/client/run-view.ts';
import type { SwarmFolder } from '../swarm/data-dir/layout.ts';
import { type RunArchive, readArchive, saveArchive } from '../swarm/data-dir/run-folder.ts';
import { withQueue } from '../swarm/merge-queue/hold.ts';
import { remoteQueueLog } from '../swarm/merge-queue/queue-log.ts';
import type { RunResult, TaskSpec } from '../tasks/command.ts';
import type { QueueCommandFields, QueueFence } from '../tasks/queue-command.ts';
import type { QueueRecord } from '../tasks/queue-record.ts';
import { type RunJson, resultJson } from '../tasks/run.ts';
import type { TaskJson } from '../tasks/task.ts';
import { bareId } from '../tasks/task-id.ts';
import { PATIENT } from './start.ts';

type Fields<Kind extends keyof QueueCommandFields> = Omit<QueueCommandFields[Kind], keyof QueueFence>;

/** A decision that moves the head without merging a task. */
export type HeadChange = Omit<Fields<'decide-merge'>, 'tasks' | 'output'>;

/** The commands of the holder of a run's queue. They throw STALE_FENCE once it has lost the queue. */
export interface HeldQueue {
  readonly fence: number;
  /** Aborted when the lease is lost. */
  readonly signal: AbortSignal;
  confirm(): Promise<void>;
  decide(change: HeadChange): Promise<void>;
  record(fields: Fields<'record-merge'>): Promise<void>;
  decideLanding(fields: Fields<'decide-landing'>): Promise<void>;
}

/** Task ids are bare, except in `QueueRecord`. */
export interface RunStore {
  run(): Promise<RunJson>;
  tasks(): Promise<readonly TaskJson[]>;
  spec(id: string): Promise<TaskSpec | null>;
  /** Undefined if no task has started in a worktree, or an earlier release has merged them all. */
  queue(): Promise<QueueRecord | undefined>;
  /** Does nothing if the queue exists. */
  startQueue(head: string): Promise<void>;
  /** @throws SwarmError RESERVED while a worker holds the queue. */
  hold<T>(use: (queue: HeldQueue) => Promise<T>): Promise<T>;
  recordResult(result: RunResult): Promise<void>;
}

/** The lock of a run admits one process, so a successor may take over under the same name without waiting for the lease. */
const HOLDER = 'landing';

/** `client` is scoped to the run. */
export function logStore(client: Pick<ClusterClient, 'execute' | 'query'>, runId: string): RunStore {
  const log = remoteQueueLog(client, runId);
  const execute = async (command: Parameters<typeof client.execute>[0]): Promise<void> =>
    void (await client.execute(command, PATIENT));
  return {
    run: async () => findRun(await client.query({ kind: 'runs', runId }, PATIENT), runId),
    tasks: () => client.query({ kind: 'tasks' }, PATIENT),
    spec: (id) => client.query({ kind: 'spec', id }, PATIENT),
    queue: async () => (await client.query({ kind: 'queue', name: runId }, PATIENT)) ?? undefined,
    startQueue: (head) => execute({ kind: 'start-queue', queue: runId, head }),
    hold: (use) =>
      withQueue(log, { holder: HOLDER, signal: new AbortController().signal }, (hold) =>
        use({
          fence: hold.fence.fence,
          signal: hold.signal,
          confirm: () => hold.report({}),
          decide: (change) => execute({ kind: 'decide-merge', ...hold.fence, ...change, tasks: [] }),
          record: (fields) => execute({ kind: 'record-merge', ...hold.fence, ...fields }),
          decideLanding: (fields) => execute({ kind: 'decide-landing', ...hold.fence, ...fields }),
        }),
      ),
    recordResult: (result) => execute({ kind: 'land-run', runId, result }),
  };
}

/** For a run whose private log is deleted. The caller holds the lock of the run, which stands in for the fence. */
export function archiveStore(folder: SwarmFolder): RunStore {
  const stored = readArchive(folder);
  if (stored === undefined) throw new SwarmError('UNKNOWN_RUN', `the run in ${folder.root} was deleted`);
  let archive = stored;
  const save = async (next: RunArchive): Promise<void> => {
    saveArchive(folder, next);
    archive = next;
  };
  const runId = archive.run.id;
  return {
    run: async () => archive.run,
    tasks: async () => archive.tasks.map(({ detail }) => withBareIds(runId, detail)),
    spec: async (id) => archive.tasks.find(({ spec }) => bareId(spec.id) === id)?.spec ?? null,
    queue: async () => archive.queue,
    startQueue: (head) =>
      save(withRecord(archive, archive.queue ?? { name: runId, head, verified: false, notices: [] })),
    hold: (use) =>
      use({
        fence: Number.MAX_SAFE_INTEGER,
        signal: new AbortController().signal,
        confirm: async () => undefined,
        decide: (change) => save(decided(archive, change)),
        record: ({ notice }) => save(recorded(archive, notice)),
        decideLanding: async () => undefined,
      }),
    recordResult: (result) => save({ ...archive, run: { ...archive.run, result: resultJson(result) } }),
  };
}

function decided(archive: RunArchive, { flaky, from, rewritten, to, verified }: HeadChange): RunArchive {
  const ids = new Map(rewritten.map((rewrite) => [rewrite.from, rewrite.to]));
  const moves = archive.tasks.flatMap(({ detail: { commit, id: taskId, merged } }) => {
    const replacement = merged && commit !== null ? ids.get(commit) : undefined;
    return commit === null || replacement === undefined ? [] : [{ taskId, from: commit, to: replacement }];
  });
  const commits = new Map(moves.map((move) => [move.taskId, move.to]));
  const tasks = archive.tasks.map(({ detail, spec }) => ({
    spec,
    detail: { ...detail, commit: commits.get(detail.id) ?? detail.commit },
  }));
  const notices = withNotice(archive, flaky && `flaky: with the result, ${flaky}, then passed on the same files`);
  const replaced = rewritten.length > 0 ? from : undefined;
  const queue = { name: archive.run.id, head: to, verified, notices, decision: { from, to, tasks: moves } };
  return withRecord({ ...archive, tasks }, { ...queue, ...present({ replaced }) });
}

function recorded(archive: RunArchive, notice: string | undefined): RunArchive {
  if (archive.queue === undefined) return archive;
  const { decision: _settled, ...queue } = archive.queue;
  return withRecord(archive, { ...queue, notices: withNotice(archive, notice) });
}

function withNotice({ queue }: RunArchive, notice: string | undefined): readonly string[] {
  const notices = queue?.notices ?? [];
  return notice === undefined || notices.includes(notice) ? notices : [...notices, notice].slice(-MAX_QUEUE_NOTICES);
}

function withRecord(archive: RunArchive, queue: QueueRecord): RunArchive {
  const { failure: baseFailure = null, head, name, notices, verified } = queue;
  const idle = { holder: null, waiting: [], verifying: [], returned: [], standby: [], waitsFor: null };
  return { ...archive, queue, run: { ...archive.run, queue: { name, head, verified, baseFailure, ...idle, notices } } };
}

/** The spec of the merged task that finished last among those that match. */
export async function lastMerged(store: RunStore, matches: (spec: TaskSpec) => boolean): Promise<TaskSpec | undefined> {
  const merged = (await store.tasks()).filter((task) => task.merged);
  for (const { id } of merged.toSorted((a, b) => (b.finishedIndex ?? 0) - (a.finishedIndex ?? 0))) {
    const spec = await store.spec(id);
    if (spec !== null && matches(spec)) return spec;
  }
  return undefined;
}
