/** Runs the earlier tests that tasks have left to the goal check, on the whole result. */

import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { listDueTasks } from '#consensus/tasks/goal/due-tests.ts';
import type { ItemJson } from '#consensus/tasks/goal/item.ts';
import { type CheckedTask, checkedTask } from '#consensus/tasks/queue/queue-view.ts';
import { listMergedCommits } from '#consensus/tasks/task/division.ts';
import type { TaskJson, TaskRecord } from '#consensus/tasks/task/task.ts';
import { bareId } from '#consensus/tasks/task/task-id.ts';
import { toJson } from '#consensus/tasks/task/task-json.ts';
import { ANNOUNCEMENTS } from '#views/check-output.ts';
import { type BlamePort, blameEarlierTests, type ResultCommit } from '../../checks/earlier-tests/blame.ts';
import {
  commitTree,
  findEditsBetween,
  readTexts,
  writeEarlierTree,
  writeTreeWithout,
} from '../../checks/earlier-tests/earlier-tree.ts';
import { judgeEarlierTests, type Subject, type Trial } from '../../checks/earlier-tests/judge.ts';
import { SEPARATOR } from '../../checks/test-results/results.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { changesBetween, objectOf } from '../../git/versions.ts';
import type { MergeWorkspace } from '../../merge-queue/port.ts';
import { isTestFile } from '../../worktree/files/test-files.ts';
import { findAddition, WHOLE } from '../../worktree/record/task-commits.ts';
import type { EarlierResult, OwnedCommit } from './earlier-verdicts.ts';

interface EarlierOrder {
  /** The tester's checkout, in which only git objects are written. */
  readonly checkout: Worktree;
  readonly head: string;
  /** All items and tasks of the run. */
  readonly items: readonly ItemJson[];
  readonly tasks: readonly TaskRecord[];
  readonly signal: AbortSignal;
  readonly workspace: MergeWorkspace;
  onOutput(text: string): void;
}

/** An order with the task whose commands run. */
type Trials = EarlierOrder & { readonly task: CheckedTask };

/** The subject of these runs in the history of a machine, so that the merge queue does not take them for its own. */
const SUBJECT = 'earlier tests';

/**
 * Runs the earlier tests that are due, and finds the cause of each failure. Undefined if none are due.
 *
 * @throws the errors of git and of the workspace; SwarmError if the result fails its own tests here.
 */
export async function runDueTests(order: EarlierOrder): Promise<EarlierResult | undefined> {
  const due = listDueTasks(order.tasks.map(toJson), order.items);
  const [task] = checkedTask(order.tasks.find(({ id }) => id === due.at(-1)?.id));
  if (task === undefined) return undefined;
  const commits = await listCommits({ ...order, task }, due);
  const checked = new Set(commits.flatMap((one) => (one.edits === 'due' ? one.task : [])));
  return { tasks: [...checked], blames: await blameEarlierTests(commits, openPort({ ...order, task })) };
}

/** The commits of the run's tasks in the result, oldest first, without those of items that were taken out. */
async function listCommits(trials: Trials, due: readonly TaskJson[]): Promise<readonly OwnedCommit[]> {
  const { checkout, head, items } = trials;
  const { base, history } = trials.task.worktree;
  const owned = trials.tasks
    .map(toJson)
    .filter(({ merged }) => merged)
    .flatMap((json) => describeCommits(json, { due, items }));
  const commits = new Map<string, OwnedCommit>();
  for (const one of owned) {
    const merge =
      history === 'merge' &&
      (await findAddition(checkout.place, { commit: one.id, history, part: WHOLE, taskId: one.task }));
    const { id } = merge || one;
    commits.set(id, { ...one, id });
  }
  const { stdout } = await gitIn(checkout, ['rev-list', '--topo-order', '--reverse', head, `^${base}`]);
  return stdout.split('\n').flatMap((id) => commits.get(id) ?? []);
}

function describeCommits(
  json: TaskJson,
  { due, items }: Pick<EarlierOrder, 'items'> & { readonly due: readonly TaskJson[] },
): readonly OwnedCommit[] {
  const task = bareId(json.id);
  const edits = due.some(({ id }) => id === json.id) ? 'due' : EDITS[json.evidence?.earlierTests?.outcome ?? 'none'];
  const ofTask = items.filter((item) => item.commits?.some((one) => one.task === task));
  return listMergedCommits(json).flatMap((id) => {
    const named = ofTask.filter((item) => item.commits?.some(({ commit }) => commit === id));
    // Groundwork counts for all items of its task.
    const all = named.length > 0 ? named : ofTask;
    if (all.length > 0 && all.every(({ delivery }) => delivery === 'skipped')) return [];
    const own = all.filter(({ delivery }) => delivery === undefined);
    return { id, task, edits, items: own, owner: own.map((item) => item.id).join() || `task ${task}` };
  });
}

/** The standing of a task's edits by the outcome of its earlier tests, unless those are due. */
const EDITS = {
  none: 'none',
  passed: 'passed',
  deferred: 'passed',
  failed: 'accepted',
  reviewed: 'accepted',
  waived: 'accepted',
} as const satisfies Record<string, ResultCommit['edits']>;

function openPort(trials: Trials): BlamePort<OwnedCommit> {
  const { checkout, head, task } = trials;
  const { base, setup = '', verify } = task.worktree;
  return {
    async judge(undone, source) {
      const commit = source?.id ?? head;
      const baseline = await writeTreeWithout(
        checkout,
        commit,
        undone.map(({ id }) => id),
      );
      const edits = await findEditsBetween(checkout, { baseline, commit });
      if (edits === undefined) return { kind: 'passed' };
      const earlier = await commitTree(
        checkout,
        await writeEarlierTree(checkout, edits, `${setup}\n${verify}`),
        commit,
      );
      const runs = { earlier: 0, own: 0, base: 0 };
      const judgement = await judgeEarlierTests((subject) => {
        // The verdict quotes the output of a failure on `source`, and the history has none.
        const trial = {
          subject,
          number: runs[subject]++,
          mayRecallFailure: subject === 'earlier' && source === undefined,
        };
        return obtainTrial(trials, { earlier, own: commit, base }[subject], trial);
      });
      // The merge queue has verified the result, so no item is to blame for that.
      if (source === undefined && (judgement.kind === 'own-failure' || judgement.kind === 'unknown')) {
        const message = `the earlier tests cannot run, because the result fails its own here: ${judgement.failure.reason}`;
        throw new SwarmError('WRONG_STATE', message);
      }
      return judgement;
    },
    async mentions(commits, names) {
      const ids: string[] = [];
      for (const { id } of commits)
        for (const [path, { from }] of await changesBetween(checkout, `${id}^`, id))
          if (isTestFile(path)) ids.push(...[objectOf(from) ?? []].flat());
      const titles = names.map((name) => name.split(SEPARATOR).at(-1)?.split('::').at(-1) ?? name);
      return [...(await readTexts(checkout, ids)).values()].some((text) =>
        titles.some((title) => text.includes(title)),
      );
    },
  };
}

/**
 * One run of `verify` on `commit`. `number` counts the runs of `subject` within a judgement, from 0. What this machine knows of
 * the same files is used instead, so a check that is resumed or repeated does not run them again.
 */
async function obtainTrial(
  { onOutput, signal, task, workspace }: Trials,
  commit: string,
  { mayRecallFailure, number, subject }: { subject: Subject; number: number; mayRecallFailure: boolean },
): Promise<Trial> {
  const known = await workspace.tests.read({ commit, task });
  const pass = known.findLast(({ hasPassed }) => hasPassed);
  if (pass !== undefined) return { failure: undefined, tests: pass.tests };
  const failed = mayRecallFailure ? known.filter((run) => run.subject === SUBJECT)[number] : undefined;
  if (failed !== undefined) return { failure: { reason: 'verify failed', output: '' }, tests: failed.tests };
  onOutput(ANNOUNCEMENTS[subject]);
  // A reused `setup` may have caused the failure that a second run is to confirm.
  const candidate = await workspace.stack({
    parent: commit,
    batch: { task, requests: [], isFresh: number > 0 },
    signal,
  });
  const outcome = await candidate.verify({ onOutput, signal }).finally(() => candidate.release());
  signal.throwIfAborted();
  const { isSetupReused, kind, tests } = outcome;
  await workspace.tests.add(
    { commit, task },
    { hasPassed: kind === 'passed', subject: SUBJECT, ...(!tests?.isPartial && present({ tests })) },
  );
  return { failure: kind === 'failed' ? outcome.failure : undefined, isSetupReused, tests };
}
