/** Plans the run that repairs a pull request. Nothing is changed, and no process is started. */

import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { DEFAULT_CHECKS, WAIVER_KEYS, withChecks } from '#definitions/task-file/checks.ts';
import { pickFields } from '#definitions/task-file/fields.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { hasState } from '#domain/item/item-state.ts';
import { CI_SOURCE, FEEDBACK_SOURCE } from '#domain/run/follow.ts';
import type { Comment, FailureReport, Forge, Location, PullRequestState } from '#integrations/forge.ts';
import type { RunPlace } from '#work/git/place.ts';
import { isMergedInto } from '#work/git/place.ts';
import { describeAnswer, withOpenItems } from '../act/item-follow-up.ts';
import { reworkSettings, whyNoPrompts } from '../land/rework.ts';
import { planLaterRun, planRunWith, validated } from '../prepare/continuation.ts';
import { checkNoToken } from '../prepare/follow-options.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import { type FoundItem, findItem } from '../project/items.ts';
import { Project } from '../project/project.ts';
import type { NamedRun } from '../project/run.ts';
import { findBacklogKey } from '../read/later-items.ts';
import { buildRevision, CONFLICT_KEY, checkKey, type RoundItem } from '../record/follow-journal.ts';
import { runName } from '../submit/worktree-plan.ts';
import { type CommitRange, changedByBoth, tasksBehind } from './authors.ts';
import { chooseRound, findBacklogRun, type ItemAnswer } from './backlog.ts';
import { earlierComments, isBaseFailing, type PullFacts, type RoundWork } from './policy.ts';
import { ANSWER_NOTICE, MAX_REPORTS, MAX_TASK_COMMENTS, type Repair, repairPrompt, repairTitle } from './prompt.ts';
import { type PullOrigin, readOrigin } from './pull-origin.ts';
import { type MergedTask, mergedTasksOf, runsOfPullRequest } from './pull-request-runs.ts';

export interface RepairRequest {
  /** The run that is followed. */
  readonly run: PullOrigin;
  readonly facts: PullFacts;
  readonly work: RoundWork;
  readonly forge: Pick<Forge, 'reportOf'>;
  readonly remote: string;
  /** The head and the base of the pull request. The repository has both commits. */
  readonly range: CommitRange;
}

/** The part of the work that one task gets. */
interface Share extends Pick<Repair, 'checks' | 'hasConflict'> {
  readonly author: MergedTask | undefined;
  readonly comments: readonly Comment[];
  /** The open item that the comments name. */
  readonly answered?: FoundItem | undefined;
}

/**
 * Plans a repair run, and lists the part of the work and the items that its tasks are sent. The run starts at the head of the pull request, and
 * adds its result to that branch. It has no budget yet.
 *
 * @throws SwarmError WRONG_STATE if no agent can work for it; as `planLaterRun`, `checkNoToken` and `Forge.reportOf`.
 */
export async function planRepairRun(
  request: RepairRequest,
): Promise<{ readonly planned: PlannedRun; readonly items: readonly RoundItem[]; readonly work: RoundWork }> {
  const { facts, range, remote, run } = request;
  const { context, record } = run;
  const { journal, pull } = facts;
  const { settings: ofOrigin, standIns } = await readOrigin(run);
  const { defaults = {}, worktrees } = ofOrigin;
  const runs = await runsOfPullRequest(run, { journal, url: pull.url });
  const merged = await mergedTasksOf(runs);
  const specs = [...[...merged.values()].map(({ spec }) => spec), ...standIns];
  if (worktrees === undefined) throw new SwarmError('WRONG_STATE', 'the run has no worktrees');
  const backlog = findBacklogRun(runs);
  const own = record?.pulls?.find(({ branch }) => branch === pull.branch)?.items;
  const items =
    backlog?.record.goal?.items?.filter(
      ({ id, state }) => ['done', 'open'].includes(state) && (own?.includes(id) ?? true),
    ) ?? [];
  const { answers, work } = chooseRound(request.work, { items, url: pull.url });
  // An agent would take a comment that waits for the next round for one that was ignored.
  const waiting = request.work.comments.filter((comment) => !work.comments.includes(comment));
  const shown = { ...facts, pull: { ...pull, comments: pull.comments.filter((one) => !waiting.includes(one)) } };
  const shares =
    backlog && answers.length > 0
      ? await shareAnswers(answers, backlog)
      : await divide(request, { ...worktrees, run: record?.id ?? '' }, merged);
  const name = runName(`repair-${pull.url.split('/').at(-1)}.yaml`, new Date());
  const mergesBase = await needsBase({ ...request, work }, worktrees);
  const plans = shares.map(async (share, at): Promise<TaskSpec> => {
    const isBuild = share.hasConflict || share.checks.length > 0;
    const others = items.filter((item) => share.answered === undefined || hasState(item, 'done'));
    const repair = repairOf(share, shown, {
      hasSiblings: shares.length > 1,
      items: others,
      description: run.record === undefined ? run.description : undefined,
      mergesBase: isBuild && mergesBase,
    });
    const start = { run: name, base: repair.mergesBase ? range.base : range.head };
    const settings = reworkSettings(specs, { defaults, start, ...present({ author: share.author?.spec }) });
    if (settings === undefined) throw new SwarmError('WRONG_STATE', 'the run has no merged task');
    const repairsCi = share.checks.length > 0;
    return {
      ...settings,
      ...{ id: `repair-${at + 1}`, title: repairTitle(repair), prompt: repairPrompt(repair) },
      source: repairsCi ? CI_SOURCE : FEEDBACK_SOURCE,
      priority: isBuild ? 'high' : 'normal',
      // The run's waivers were given for its plan, not for making CI pass.
      ...(repairsCi && { worktree: withChecks(settings.worktree, pickFields(WAIVER_KEYS, DEFAULT_CHECKS)) }),
      ...present({ continues: share.author?.history }),
      ...(share.answered && (await describeAnswer(share.answered, `${ANSWER_NOTICE}\n\n${repairPrompt(repair)}`))),
    };
  });
  const tasks = await Promise.all(plans);
  checkNoToken(tasks);
  for (const task of tasks) {
    const refusal = record && (await whyNoPrompts(context, record, task));
    if (refusal !== undefined) throw new SwarmError('WRONG_STATE', `no agent can repair the pull request: ${refusal}`);
  }
  const later = await (record ? planLaterRun(context, record, tasks) : planRunWith(context, ofOrigin, tasks));
  const { withBase: _ofFirstRun, ...place } = worktrees;
  const delivery = {
    pullRequest: { remote, base: pull.base.name, branch: pull.branch },
    continues: runs.map((one) => one.record.id),
    ...(mergesBase && { withBase: { base: range.base, target: range.head } }),
  };
  const settings = {
    ...later.settings,
    ...{ sharesBudget: journal.sharesBudget, worktrees: { ...place, ...delivery } },
    ...present({ itemsOf: backlog && findBacklogKey(backlog.record) }),
  };
  const planned = { ...later, name, settings, tasks: validated(tasks), base: range.head };
  const sent = shares.flatMap((share, at) => itemsOf(share, tasks[at]?.id ?? '', pull));
  return {
    planned: shares[0]?.answered ? await withOpenItems(planned, shares[0].answered) : planned,
    // A comment that answers several items gets the reply of the first.
    items: sent.filter((one) => sent.find(({ key }) => key === one.key) === one),
    work,
  };
}

/** One share for each item that is answered. */
async function shareAnswers(answers: readonly ItemAnswer[], backlog: NamedRun): Promise<readonly Share[]> {
  const project = new Project(backlog.context);
  const shares: Share[] = [];
  for (const { comments, item } of answers) {
    const answered = await findItem(project, backlog.fullId(item.id));
    shares.push({ author: undefined, checks: [], hasConflict: false, comments, answered });
  }
  return shares;
}

/** Whether the repair must merge the base first. CI tests the merge with the base, so a failure may need its new commits. */
async function needsBase({ facts, range, work }: RepairRequest, place: Pick<RunPlace, 'repository'>): Promise<boolean> {
  const helpsChecks = work.checks.length > 0 && !isBaseFailing(facts.pull);
  return (work.hasConflict || helpsChecks) && !(await isMergedInto(place, range.base, range.head));
}

/**
 * Divides the work into one share for each conversation. The checks and the conflict stay together, because they tend
 * to have one cause.
 */
async function divide(
  { forge, range, run, work }: RepairRequest,
  place: RunPlace,
  merged: ReadonlyMap<string, MergedTask>,
): Promise<readonly Share[]> {
  const ofRun = [...merged].filter(([id]) => run.record !== undefined && id.startsWith(run.fullId('')));
  const authorOf = async (locations: readonly Location[]): Promise<MergedTask | undefined> =>
    (await tasksBehind(place, range, locations)).flatMap((id) => merged.get(id) ?? [])[0] ??
    (ofRun.length === 1 ? ofRun[0]?.[1] : undefined);
  const shares: (Share & { readonly comments: Comment[] })[] = [];
  if (work.hasConflict || work.checks.length > 0) {
    const reports: FailureReport[] = [];
    for (const check of work.checks.slice(0, MAX_REPORTS)) reports.push(await forge.reportOf(check));
    const checks = work.checks.map(({ name }, at) => ({ name, report: reports[at]?.text }));
    const conflicts = work.hasConflict ? await changedByBoth(place, range) : [];
    const locations = [...conflicts, ...reports.flatMap((report) => report.locations)];
    shares.push({ author: await authorOf(locations), checks, hasConflict: work.hasConflict, comments: [] });
  }
  for (const comment of work.comments) {
    const author = await authorOf(comment.thread === undefined ? [] : [comment.thread]);
    const share = shares.find((one) => one.author === author && one.comments.length < MAX_TASK_COMMENTS);
    if (share === undefined) shares.push({ author, checks: [], hasConflict: false, comments: [comment] });
    else share.comments.push(comment);
  }
  return shares;
}

function repairOf(
  share: Share,
  facts: PullFacts,
  situation: Pick<Repair, 'description' | 'hasSiblings' | 'items' | 'mergesBase'>,
): Repair {
  return {
    ...{ ...share, ...situation, base: facts.pull.base.name, earlierPrompt: share.author?.spec.prompt },
    comments: share.comments.map((comment) => ({ comment, earlier: earlierComments(comment, share.comments, facts) })),
  };
}

function itemsOf({ checks, comments, hasConflict }: Share, taskId: string, pull: PullRequestState): RoundItem[] {
  const build = buildRevision({ head: pull.head, isBaseFailing: isBaseFailing(pull) });
  const keys = new Set([...(hasConflict ? [CONFLICT_KEY] : []), ...checks.map(({ name }) => checkKey(name))]);
  return [
    ...[...keys].map((key) => ({ key, revision: build, taskId })),
    ...comments.map(({ id, revision }, at) => ({ key: id, revision, taskId, number: at + 1 })),
  ];
}
