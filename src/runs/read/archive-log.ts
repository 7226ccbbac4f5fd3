import { MAX_QUEUE_NOTICES } from '#base/limits/tasks.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { present } from '#base/values/present.ts';
import { listItemCommits } from '#domain/item/collect.ts';
import { rewriteWork } from '#domain/item/division.ts';
import { itemState } from '#domain/item/item-state.ts';
import { withFates } from '#domain/item/later-outcomes.ts';
import { listNeededCommits } from '#domain/item/needs.ts';
import { type QueueRecord, validNotices } from '#domain/queue/queue-record.ts';
import { followJson, resultJson } from '#domain/run/run.ts';
import type { TargetReading } from '#domain/run/run-result.ts';
import { markReverted, revertedAmong } from '#domain/task/reverts.ts';
import { bareId } from '#domain/task/task-id.ts';
import { addUsage, NO_USAGE, type Usage } from '#domain/task/usage.ts';
import { type RunArchive, readArchive, saveArchive } from '#swarm/data-dir/run-folder.ts';
import type { HeadChange, RunLog } from './run-log.ts';

/**
 * Opens the archive of a run as a `RunLog`; undefined if the directory has no archive. A caller that writes holds the
 * lock of the run, which stands in for the fence.
 */
export function archiveLog(folder: SwarmFolder): RunLog | undefined {
  const stored = readArchive(folder);
  if (stored === undefined) return undefined;
  let archive = stored;
  const save = async (next: RunArchive): Promise<void> => {
    saveArchive(folder, next);
    archive = next;
  };
  const find = (name: string) => archive.tasks.find(({ spec }) => spec.id === name || bareId(spec.id) === name);
  // The record in an archive of an earlier release lacks them.
  const revertedTasks = revertedAmong(markReverted(stored.tasks.map(({ detail }) => detail)));
  return {
    runs: async () => [{ ...archive.run, ...present({ revertedTasks }) }],
    tasks: async () => archive.tasks.map(({ detail }) => detail),
    task: async (name) => find(name)?.detail ?? null,
    spec: async (id) => find(id)?.spec ?? null,
    defaultRunUsage: async () => NO_USAGE,
    queue: async () => archive.queue,
    startQueue: (runId, head) =>
      save(withRecord(archive, archive.queue ?? { name: runId, head, verified: false, notices: [] })),
    hold: (_runId, use) =>
      use({
        fence: Number.MAX_SAFE_INTEGER,
        signal: new AbortController().signal,
        confirm: async () => undefined,
        decide: (change) => save(decided(archive, change)),
        record: ({ notice }) => save(recorded(archive, notice)),
        decideLanding: async () => undefined,
      }),
    recordResult: (_runId, result) => save({ ...archive, run: { ...archive.run, result: resultJson(result) } }),
    recordTarget: (_runId, reading) => save({ ...archive, run: withReading(archive, reading) }),
    recordPulls: (_runId, pulls) => save({ ...archive, run: { ...archive.run, pulls } }),
    addUsage: (taskId, usage) => save(withUsage(archive, find(taskId), usage)),
    recordFollow: (_runId, follow) => save({ ...archive, run: { ...archive.run, ...followJson(follow) } }),
  };
}

function withUsage(archive: RunArchive, task: RunArchive['tasks'][number] | undefined, usage: Usage): RunArchive {
  const tasks = archive.tasks.map((one) =>
    one === task ? { ...one, detail: { ...one.detail, usage: addUsage(one.detail.usage ?? NO_USAGE, usage) } } : one,
  );
  return { ...archive, run: { ...archive.run, usage: addUsage(archive.run.usage, usage) }, tasks };
}

function decided(archive: RunArchive, change: HeadChange): RunArchive {
  const { flaky, folded, from, rewritten, to, verified } = change;
  const ids = new Map(rewritten.map((rewrite) => [rewrite.from, rewrite.to]));
  const tasks = archive.tasks.map(({ detail, spec }) => {
    const { commit, parts } = folded?.find(({ taskId }) => bareId(taskId) === bareId(detail.id)) ?? {};
    return { spec, detail: detail.merged ? { ...rewriteWork(detail, ids), ...present({ commit, parts }) } : detail };
  });
  const work = tasks.map(({ detail }) => detail);
  const moves = work.flatMap(({ commit, id: taskId }, at) => {
    const before = archive.tasks[at]?.detail.commit;
    return before == null || commit === null || commit === before ? [] : [{ taskId, from: before, to: commit }];
  });
  const { goal } = archive.run;
  const items = goal?.items?.map((item) => {
    const own = work.filter(({ id }) => item.commits?.some(({ task }) => task === bareId(id)));
    const commits = listItemCommits(item.id, { state: 'done', tasks: own, work: own });
    const needed = work.filter(({ id }) => item.needs?.some(({ task }) => task === bareId(id)));
    return { ...item, ...present({ commits, needs: item.needs && listNeededCommits(item.id, needed) }) };
  });
  const check = folded && goal?.check?.commit === from ? { ...goal.check, commit: to } : undefined;
  const run = { ...archive.run, ...(goal && { goal: { ...goal, ...present({ check, items }) } }) };
  const notices = withNotice(archive, flaky && `flaky: with the result, ${flaky}, then passed on the same files`);
  const replaced = rewritten.length > 0 || folded !== undefined ? from : undefined;
  const queue = { name: archive.run.id, head: to, verified, notices, decision: { from, to, tasks: moves } };
  return withRecord({ ...archive, run, tasks }, { ...queue, ...present({ replaced }) });
}

/** The record with the outcomes of its items. An ended run judges nothing again, so its tasks need no marks. */
function withReading({ run, tasks }: RunArchive, { goneItems, merged }: TargetReading): RunArchive['run'] {
  const { goal } = run;
  if (goal?.items === undefined) return run;
  const part = tasks.filter(({ detail }) => (detail.finishedIndex ?? Infinity) <= (merged?.upTo ?? 0));
  const has = (name: string | undefined): boolean => part.some(({ spec }) => bareId(spec.id) === name);
  const kept = goal.items.filter(
    (item) => (item.commits ?? item.needs)?.every(({ task }) => has(task)) && !has(itemState(item).takenOutBy),
  );
  return {
    ...run,
    goal: { ...goal, items: withFates(goal.items, { gone: goneItems, landed: kept.map(({ id }) => id) }) },
  };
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
  const { failure: baseFailure = null, head, name, verified } = queue;
  const notices = validNotices(queue);
  const idle = { holder: null, waiting: [], verifying: [], returned: [], standby: [], waitsFor: null };
  return { ...archive, queue, run: { ...archive.run, queue: { name, head, verified, baseFailure, ...idle, notices } } };
}
