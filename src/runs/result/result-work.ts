/** What a result consists of according to the log: the tasks of its run, and of the runs that it continues. */

import { otherMachine } from '#base/shell/machine-name.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { GoalJson } from '#domain/goal/goal.ts';
import { LANDING_SOURCE } from '#domain/goal/goal.ts';
import { withRevertedItems } from '#domain/item/collect.ts';
import { isInHistory, listMergedCommits } from '#domain/item/division.ts';
import type { IssueTry } from '#domain/item/issue-try.ts';
import { withLaterRun } from '#domain/item/later-outcomes.ts';
import type { ItemPull } from '#domain/item/pulls.ts';
import { checkKey } from '#domain/queue/check-key.ts';
import { listPullRequests, type RunJson } from '#domain/run/run.ts';
import type { ResultMessage } from '#domain/task/planned.ts';
import { markReverted, revertedAmong } from '#domain/task/reverts.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { resultMessages } from '#domain/task/user-messages.ts';
import type { Work } from '#integrations/pull-request/description.ts';
import { isSection, rejectedPullsIn, splitGoal } from '#prompts/issue-text.ts';
import { readPlannings } from '#swarm/data-dir/plannings.ts';
import type { DescribedPull } from '#views/closing/item-message.ts';
import type { RunPlace } from '#work/git/place.ts';
import { readMessages } from '#work/worktree/record/task-commits.ts';
import type { Authorship } from '#work/worktree/result/base-commits.ts';
import { Catalog, type CatalogEntry } from '../read/catalog.ts';
import { readGitFacts } from '../read/git-facts.ts';
import { readCloneHistory, toCloneHistory } from '../read/issue-tries.ts';
import { revertsInOf } from '../read/later-reverts.ts';
import { mergedSpecs, type RunStore, readerOf } from '../read/run-store.ts';
import { wholeCostOf } from '../read/whole-cost.ts';
import type { ReadContext } from '../record/context.ts';
import { settingsOf } from '../record/settings.ts';

export interface ResultWork extends Authorship {
  /** The first of `runs` that is still in the history. */
  readonly origin: Pick<RunJson, 'base' | 'id'>;
  /** The records of the runs that it continues, newest first. */
  readonly continued: readonly RunJson[];
  /** One task for each distinct `verify`, directory and environment. The task that was merged last comes first. */
  readonly checks: readonly TaskSpec[];
  /** The same for the tasks that have added one of `commits`. */
  checksOf(commits: readonly string[]): readonly TaskSpec[];
  /** Those of `checks` that only tasks of landed parts have. */
  readonly landedChecks: ReadonlySet<TaskSpec>;
  /** Whether an agent has adapted the result to new commits on its target. */
  readonly isReconciled: boolean;
}

interface DoneTask {
  readonly run: RunJson;
  readonly task: TaskJson;
  readonly spec: TaskSpec;
}

export async function readResultWork(
  context: ReadContext,
  store: Pick<RunStore, 'run' | 'spec' | 'tasks'>,
): Promise<ResultWork> {
  const run = await store.run();
  const continued = await continuedRuns(context, run);
  const entries = await entriesOf(context, continued);
  const done = await doneTasks(run, await store.tasks(), store);
  for (const one of entries) done.push(...(await doneTasks(one.run, await one.log.tasks(one.run.id), one.log)));
  const merged = done.filter(({ task }) => task.merged);
  const runs = [...continued, run.id];
  // A continuing run starts at a commit of the result, which is not the user's.
  const onUserCommits = done.filter((one) => one.run.id === runs[0] || one.spec.worktree?.base !== one.run.base);
  // The target in another clone never had a part, and a result without further work is delivered as a whole.
  const landedEarly = merged.filter(
    (one) => one.task.isLanded && otherMachine(one.run.landedPart?.machine) === undefined,
  );
  const landed = landedEarly.length < merged.length ? landedEarly : [];
  return {
    runs,
    continued: entries.map((one) => one.run),
    origin: done.at(-1)?.run ?? run,
    taskCommits: new Set(merged.flatMap(({ task }) => (isInHistory(task) && task.commit) || [])),
    bases: new Set(onUserCommits.flatMap(({ spec }) => spec.worktree?.base ?? [])),
    landed: new Set(landed.flatMap((one) => [one.task.commit ?? [], one.run.landedPart?.commit ?? []].flat())),
    checks: distinctChecks([...merged, ...done].map(({ spec }) => spec)),
    checksOf: (commits) =>
      distinctChecks(
        merged.flatMap(({ spec, task }) => (listMergedCommits(task).some((id) => commits.includes(id)) ? spec : [])),
      ),
    landedChecks: new Set(landed.map(({ spec }) => spec)),
    isReconciled: done.some(({ task }) => isLandingTask(task) && !task.isLanded),
  };
}

/** What the description of a pull request covers. A follow-up or revert gets the goal of the run that it continues. */
export async function describedWork(context: ReadContext, store: RunStore): Promise<Work> {
  const run = await store.run();
  const earlier = await describedRuns(context, run);
  const tasks: TaskJson[] = [];
  const specs: TaskSpec[] = [];
  const readers = [...earlier.toReversed().map((entry) => readerOf(entry.log, entry.run.id)), store];
  for (const one of readers) {
    tasks.push(...(await one.tasks()));
    specs.push(...(await mergedSpecs(one)));
  }
  const verify = new Set(specs.flatMap(({ worktree }) => worktree?.verify ?? []));
  const marked = markReverted(tasks);
  const goal = combineGoals([...earlier.map((entry) => entry.run).reverse(), run], marked);
  return {
    ...{ goal, run, tasks: marked, verify: [...verify], notices: run.queue?.notices },
    ...(specs.some(({ sandbox }) => sandbox === 'strict') && { isStrict: true }),
    git: await readGitFacts(context, { goal, run, tasks: marked }),
    rejectedPulls: await readRejectedPulls(goal, readers),
    tries: await readDescribedTries(context, [...earlier.map((entry) => entry.run).reverse(), run], marked),
    planning: [run, ...earlier.map((entry) => entry.run)].map((one) => wholeCostOf(one).planning.usage),
  };
}

/** The tries of `runs`, which are oldest first, after those of other runs that they revert. `tasks` are those of all `runs`. */
async function readDescribedTries(
  context: ReadContext,
  runs: readonly RunJson[],
  tasks: readonly TaskJson[],
): Promise<readonly IssueTry[]> {
  const withTasks = runs.map((run) => ({ run, tasks: tasks.filter(({ runId }) => runId === run.id) }));
  const { tries } = toCloneHistory(withTasks, readPlannings(context.project));
  const others = runs.some(revertsInOf) ? (await readCloneHistory(context)).tries : [];
  const reverted = others.filter(({ pendingRevert }) => tasks.some(({ id }) => id === pendingRevert?.by));
  // The description decides whether a revert of their own work is still pending after the push.
  return [...reverted, ...tries.flatMap((one) => (one.run ? { ...one, pendingRevert: undefined } : []))];
}

/** The rejected pull requests that the planner has found for each item. The text of the goal has them. */
async function readRejectedPulls(
  goal: GoalJson | undefined,
  runs: readonly Pick<RunStore, 'specification'>[],
): Promise<ReadonlyMap<string, readonly number[]>> {
  if (goal?.items === undefined) return new Map();
  const texts = [goal.text, ...(await Promise.all(runs.map((one) => one.specification())))];
  const sections = texts.flatMap((text) => splitGoal(text ?? '')).filter(isSection);
  return new Map(sections.map((section) => [section.id, rejectedPullsIn(section)]));
}

/** A pull request of items with the messages of its commits. */
export async function describeItemPull(place: Pick<RunPlace, 'repository'>, pull: ItemPull): Promise<DescribedPull> {
  const read = await readMessages(place, ['--no-walk', '--ignore-missing', ...pull.commits.map(({ to }) => to)]);
  const messages = pull.commits.map(({ from, to }) => [from, read.find(({ id }) => id === to)?.message ?? ''] as const);
  return { ...pull, messages: new Map(messages) };
}

/** The runs that `run` continues, and the other follow-ups and reverts of those that are in their pull request. Newest first. */
async function describedRuns(context: ReadContext, run: RunJson): Promise<readonly CatalogEntry[]> {
  const continued = await continuedRuns(context, run);
  const all = continued.length === 0 ? [] : await new Catalog(context).runs();
  const urls = all.flatMap(({ run: one }) => (continued.includes(one.id) ? listPullRequests(one) : []));
  const isSibling = (other: RunJson): boolean =>
    other.id !== run.id &&
    urls.includes(other.result?.pullRequest ?? '') &&
    settingsOf(context.project, other).worktrees?.continues?.some((id) => continued.includes(id)) === true;
  return all.filter(({ run: other }) => continued.includes(other.id) || isSibling(other));
}

/** The first goal of `runs`, which are oldest first, with what reverts, follow-ups and repairs have made of its items. */
function combineGoals(runs: readonly RunJson[], tasks: readonly TaskJson[]): GoalJson | undefined {
  const all = runs.map(({ droppedItems, goal, id }) => {
    const reverted = revertedAmong(tasks.filter(({ runId }) => runId === id)) ?? [];
    return { id, goal, droppedItems, items: withRevertedItems(goal?.items ?? [], reverted) };
  });
  const first = all.find(({ goal }) => goal !== undefined);
  if (first?.goal === undefined) return undefined;
  return {
    ...first.goal,
    ...(first.goal.items && { items: all.slice(all.indexOf(first) + 1).reduce(withLaterRun, first.items) }),
    ...(runs.at(-1)?.goal === undefined && { isOutdated: true }),
  };
}

/** The messages of users that have shaped the results of the runs with these ids. Oldest first. */
export async function readResultMessages(
  context: ReadContext,
  ids: readonly string[],
): Promise<readonly ResultMessage[]> {
  const messages: ResultMessage[] = [];
  for (const entry of await entriesOf(context, ids))
    messages.unshift(...resultMessages(markReverted(await entry.log.tasks(entry.run.id), entry.run.reverted?.tasks)));
  return messages;
}

/** The runs with these ids that are still in the history, newest first. */
async function entriesOf(context: ReadContext, ids: readonly string[]): Promise<readonly CatalogEntry[]> {
  return ids.length === 0 ? [] : (await new Catalog(context).runs()).filter(({ run }) => ids.includes(run.id));
}

/** The ids of the runs on whose result `run` starts, oldest first. */
export async function continuedRuns(context: ReadContext, run: RunJson): Promise<readonly string[]> {
  const stored = settingsOf(context.project, run).worktrees?.continues;
  if (stored !== undefined || run.file !== null) return stored ?? [];
  // Releases before 0.4.0 did not store the continued runs, so they are found by their commits.
  const isContinued = ({ base, createdAt, queue, result }: RunJson): boolean =>
    createdAt < run.createdAt && base !== run.base && queue?.head === run.base && result?.into == null;
  const earlier = (await new Catalog(context).runs()).find((entry) => isContinued(entry.run));
  return earlier === undefined ? [] : [...(await continuedRuns(context, earlier.run)), earlier.run.id];
}

/** Keeps the first task of each group of tasks that are verified alike. */
function distinctChecks(specs: readonly TaskSpec[]): readonly TaskSpec[] {
  const checks = new Map<string, TaskSpec>();
  for (const spec of specs) {
    const { id, worktree } = spec;
    if (worktree?.verify === undefined) continue;
    const key = checkKey({ ...spec, taskId: bareId(id), worktree });
    if (!checks.has(key)) checks.set(key, spec);
  }
  return [...checks.values()];
}

/** The merged or completed tasks of a run, latest first, without those of the tester and the planner. */
async function doneTasks(run: RunJson, tasks: readonly TaskJson[], log: Pick<RunStore, 'spec'>): Promise<DoneTask[]> {
  const done: DoneTask[] = [];
  for (const task of tasks.toSorted((a, b) => (b.finishedIndex ?? 0) - (a.finishedIndex ?? 0))) {
    const spec = task.merged || task.state === 'completed' ? await log.spec(task.id) : null;
    if (spec !== null && spec.role === undefined) done.push({ run, task, spec });
  }
  return done;
}

export function isLandingTask({ source }: Pick<TaskJson, 'source'>): boolean {
  return source === LANDING_SOURCE;
}
