/** Runs the earlier tests that tasks have left to the goal check, on the whole result. */

import { SwarmError } from '#base/errors/errors.ts';
import { listDueTasks } from '#domain/goal/due-tests.ts';
import { listMergedCommits } from '#domain/item/division.ts';
import type { ItemJson } from '#domain/item/item.ts';
import { itemState, landsWithRun } from '#domain/item/item-state.ts';
import { checkedTask } from '#domain/queue/queue-view.ts';
import type { TaskJson, TaskRecord } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { toJson } from '#domain/task/task-json.ts';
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
import { isTestFile } from '../../worktree/files/test-files.ts';
import { findMainlineCommit } from '../../worktree/record/task-commits.ts';
import type { EarlierResult, OwnedCommit } from './earlier-verdicts.ts';
import { runSuite, type SuiteOrder } from './suite-run.ts';

interface EarlierOrder extends Omit<SuiteOrder, 'task'> {
  /** The tester's checkout, in which only git objects are written. */
  readonly checkout: Worktree;
  readonly head: string;
  /** All items and tasks of the run. */
  readonly items: readonly ItemJson[];
  readonly tasks: readonly TaskRecord[];
}

/** An order with the task whose commands run. */
type Trials = EarlierOrder & SuiteOrder;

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
  const shared = await listCommits({ ...order, task }, due);
  const checked = new Set(shared.flat().flatMap((one) => (one.edits === 'due' ? one.task : [])));
  const commits = shared.flatMap((some) => some.find(({ edits }) => edits === 'due') ?? some.at(-1) ?? []);
  return { tasks: [...checked], blames: await blameEarlierTests(commits, openPort({ ...order, task })) };
}

/**
 * The commits of the result, oldest first, each with an entry for every task that has work in it. After a fold there may be
 * several. The commit of an item that was taken out has none.
 */
async function listCommits(trials: Trials, due: readonly TaskJson[]): Promise<readonly (readonly OwnedCommit[])[]> {
  const { checkout, head, items } = trials;
  const { base, history } = trials.task.worktree;
  const owned = trials.tasks
    .map(toJson)
    .filter(({ merged }) => merged)
    .flatMap((json) => describeCommits(json, { due, items }));
  const commits = new Map<string, OwnedCommit[]>();
  for (const one of owned) {
    const id = await findMainlineCommit(checkout.place, { commit: one.id, history, taskId: one.task });
    commits.getOrInsert(id, []).push({ ...one, id });
  }
  const { stdout } = await gitIn(checkout, ['rev-list', '--topo-order', '--reverse', head, `^${base}`]);
  return stdout.split('\n').map((id) => commits.get(id) ?? []);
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
    if (all.length > 0 && all.every((item) => itemState(item).delivery === 'skipped')) return [];
    const own = all.filter(landsWithRun);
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
  const obtainTrial = openTrials(trials);
  let confirmed: Trial | undefined;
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
      const tree = await writeEarlierTree(checkout, edits, `${setup}\n${verify}`);
      const subjects = { earlier: await commitTree(checkout, tree, commit), own: commit, base };
      const made: Record<Subject, Trial[]> = { earlier: [], own: [], base: [] };
      const judgement = await judgeEarlierTests(async (subject) => {
        // The verdict quotes the output of a failure on `source`, and the history has none.
        const mayRecallFailure = subject === 'earlier' && source === undefined;
        const trial = await obtainTrial(subjects[subject], { subject, number: made[subject].length, mayRecallFailure });
        made[subject].push(trial);
        return trial;
      }, confirmed);
      if (judgement.kind === 'failed') confirmed ??= made.earlier.at(-1);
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

interface TrialOrder {
  readonly subject: Subject;
  /** Counts the runs of `subject` within a judgement, from 0. */
  readonly number: number;
  /** Whether a failure from the history of the machine will do, which lacks its output. */
  readonly mayRecallFailure: boolean;
}

/**
 * Returns a function that obtains one run of `verify` on a commit. What this search or this machine knows of the same files is
 * used instead, so a check that is resumed or repeated does not run them again.
 */
function openTrials(trials: Trials): (commit: string, order: TrialOrder) => Promise<Trial> {
  const { onOutput, task, workspace } = trials;
  const made = new Map<string, Trial>();
  return async (commit, { mayRecallFailure, number, subject }) => {
    const known = await workspace.tests.read({ commit, task });
    const pass = known.findLast(({ hasPassed }) => hasPassed);
    if (pass !== undefined) return { failure: undefined, tests: pass.tests };
    const key = `${await workspace.treeOf(commit)} ${number}`;
    const own = made.get(key);
    if (own !== undefined) return own;
    const failed = mayRecallFailure ? known.filter((run) => run.subject === SUBJECT)[number] : undefined;
    if (failed !== undefined) return { failure: { reason: 'verify failed', output: '' }, tests: failed.tests };
    onOutput(ANNOUNCEMENTS[subject]);
    // A reused `setup` may have caused the failure that a second run is to confirm.
    const outcome = await runSuite(trials, { commit, isFresh: number > 0, subject: SUBJECT });
    const { isSetupReused, kind, tests } = outcome;
    return made.getOrInsert(key, { failure: kind === 'failed' ? outcome.failure : undefined, isSetupReused, tests });
  };
}
