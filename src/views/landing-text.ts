/** The lines that describe the outcome of a landing, and the advice on what to run next. */

import { shellWord } from '#base/values/shell-word.ts';
import { isPassing } from '#domain/goal/goal.ts';
import { hasState, itemState, landsWithRun } from '#domain/item/item-state.ts';
import type { RunJson } from '#domain/run/run.ts';
import { namesText } from './evidence-text.ts';
import { DUE_TESTS } from './goal-report.ts';
import { nameItem, withItemNames } from './item-names.ts';
import type {
  BaseRefusal,
  LandingFacts,
  LandingOutcome,
  Mismatch,
  MissingRevert,
  Refusal,
  Tally,
} from './landing-outcome.ts';
import { isMergeRequest, requestName } from './request-name.ts';
import { setupLines } from './run-result.ts';

const MAX_NAMED_FILES = 5;

/** The refusals whose advice works only for a run that has ended. */
const FOR_ENDED_RUNS: readonly Refusal['kind'][] = [
  'base-needed',
  'pull-branch-lost',
  'pull-branch-moved',
  'result-fails',
  'target-deleted',
];

const REST_FOLLOWS = ': the finished part has landed, and the rest follows when it is done';

/** What a user can change if a remote refuses every push. */
export const PUSH_REMEDIES: readonly string[] = [
  'if a rule restricts the names of branches, set `branchPrefix` in raft-manager.yaml, and run: raft-manager trust raft-manager.yaml',
  'if you may not push there, add your fork as a remote, and run: git config remote.pushDefault REMOTE',
];

interface LandFlags {
  readonly into?: string | undefined;
  readonly pr?: boolean;
}

type OutcomeOf<Kind> = Extract<LandingOutcome, { readonly kind: Kind }>;
type Failed = OutcomeOf<'blocked' | 'mismatched'>;

/** Why a landing has failed, followed by one line for each choice that the user has. */
type Explanation = readonly [reason: string, ...advice: string[]];

type Form = 'long' | 'short';

/** A line that is the same in both forms, or its two texts. It has no `short` one if a closing message already says it all. */
type Line = string | Readonly<{ long: string; short?: string }>;

/** The command that lands a run. */
export function landCommand(runId: string, { into, pr }: LandFlags = {}): string {
  return `raft-manager land ${runId}${pr ? ' --pr' : ''}${into === undefined ? '' : ` --into ${shellWord(into)}`}`;
}

/** The lines of a report, or the `short` ones of a closing message. The notices come first, so that the advice is last. */
export function landingLines(outcome: LandingOutcome, form: Form = 'long'): string[] {
  const { by, follow, kind, notices } = outcome;
  const toFollow = by === 'user' && kind === 'proposed' && follow !== undefined ? [`to follow it: ${follow}`] : [];
  const before = [...reconciledLines(outcome), ...notices, ...earlyLandingLines(outcome)];
  const own = [...before, ...outcomeLines(outcome, form)].map((line) => withItemNames(line, outcome.backlogItems));
  return [...own, ...lateSetupLines(outcome), ...toFollow];
}

/** The message of the error with which `land` fails. Unlike a report, it starts with the outcome. */
export function notLandedText(outcome: LandingOutcome): string {
  const lines = [
    ...reconciledLines(outcome),
    ...outcomeLines(outcome, 'long'),
    ...lateSetupLines(outcome),
    ...outcome.notices,
  ];
  // The error code follows the last line, which must therefore not be a command to copy.
  if (['blocked', 'mismatched', 'proposed'].includes(outcome.kind)) lines.push(`the work stays on ${outcome.result}`);
  return `run ${outcome.run.id} did not land: ${withItemNames(lines.join('\n'), outcome.backlogItems)}`;
}

/** The sentence that the log keeps about a failed landing. */
export function landingError(outcome: Failed): string {
  const reason = withItemNames(explain(outcome)[0], outcome.backlogItems);
  return {
    branch: `${outcome.target.into} was not updated: ${reason}`,
    open: `failed to open a ${requestName(outcome.target.pullRequest)}: ${reason}`,
    add: `failed to update the pull request: ${reason}`,
    push: reason,
  }[outcome.operation];
}

/** Says why the result was not shown to meet the goal of its run. */
export function goalDoubt(goal: RunJson['goal']): string {
  return goal?.hasDueTests ? `${verdictDoubt(goal)}, and ${DUE_TESTS}` : verdictDoubt(goal);
}

function verdictDoubt(goal: RunJson['goal']): string {
  const unmet = (goal?.items ?? []).filter(
    (item) =>
      itemState(item).delivery === 'to-take-out' || (hasState(item, 'unmet') && item.commits && landsWithRun(item)),
  );
  if (unmet.length > 0)
    return `the result has work on the unmet ${namesText(unmet.map(({ id }) => nameItem(id, goal?.items)))}`;
  if (goal?.check == null) return 'the goal was not checked';
  if (!goal.criteria.every(isPassing)) return 'the goal was not met in its latest check';
  return `the goal was met in ${goal.check.commit.slice(0, 12)}, but the result has changed since`;
}

/** Names the part that has landed earlier, for an outcome that would otherwise read as if nothing had. */
function earlyLandingLines({ kind, landedPart }: LandingOutcome): readonly string[] {
  if (landedPart === undefined || !['blocked', 'mismatched', 'stopped'].includes(kind)) return [];
  return [`an earlier part of the run has landed on ${landedPart.into}`];
}

function reconciledLines({ reconciled }: LandingFacts): readonly string[] {
  if (reconciled === undefined) return [];
  const warning = reconciled.isGoalUnchecked ? ['warning: the goal was not checked in the reconciled result'] : [];
  return [...warning, `run ${reconciled.run} reconciled the result with ${reconciled.into}`];
}

/** The advice to run `setup` because the reconciling run has changed dependency files. Empty if the outcome already gives it. */
function lateSetupLines(outcome: LandingOutcome): readonly string[] {
  return outcome.kind === 'landed' && outcome.setup !== undefined ? [] : setupLines(outcome.reconciled ?? null);
}

function outcomeLines(outcome: LandingOutcome, form: Form): readonly string[] {
  return describeOutcome(outcome).flatMap((line) => (typeof line === 'string' ? line : (line[form] ?? [])));
}

function describeOutcome(outcome: LandingOutcome): readonly Line[] {
  const { result } = outcome;
  switch (outcome.kind) {
    case 'landed':
      return [
        { long: mergedText(outcome.tally, outcome.into) + (outcome.earlyHead ? REST_FOLLOWS : '') },
        ...setupLines(outcome),
      ];
    case 'proposed':
      return outcome.items ? itemProposalLines(outcome) : [mergedLine(outcome.tally, result), proposedLine(outcome)];
    case 'blocked':
    case 'mismatched': {
      const error = landingError(outcome);
      const [, ...advice] = explain(outcome);
      if (outcome.operation === 'branch') return [mergedLine(outcome.tally, result, error), ...advice];
      return [mergedLine(outcome.tally, result), error, ...advice];
    }
    case 'kept':
      return [
        mergedLine(outcome.tally, result),
        ...(outcome.isComplete
          ? [`to land it on the current branch and clean up: ${landCommand(outcome.run.id)}`]
          : []),
        ...(outcome.lacked === undefined ? [] : [`warning: git merge would also bring ${outcome.lacked}`]),
        `to merge the result: ${outcome.merge}`,
      ];
    case 'stopped':
      return stoppedLines(outcome);
    case 'empty':
      return [emptyText(outcome)];
    case 'already-landed':
      if (outcome.landedPart === undefined) return [`already merged into ${outcome.into}`];
      return [`the finished part has landed on ${outcome.into}, and nothing else is left to land`];
    case 'on-other-branch':
      return [`it has landed on ${outcome.branch}; to merge that branch: git merge ${shellWord(outcome.branch)}`];
    case 'deleted':
      if (outcome.landedOn === undefined) return [`${result} no longer exists`];
      return [`it landed on ${outcome.landedOn}, which no longer has its commits, and git has deleted its result`];
    case 'recorded':
      return recordedLines(outcome);
  }
}

function emptyText({ backlog, landedPart }: OutcomeOf<'empty'>): string {
  const fact = `nothing was ${backlog === undefined ? 'merged' : 'finished'}${landedPart === undefined ? '' : ' since'}`;
  if (backlog === undefined) return fact;
  return `${fact}: ${backlog === 'undone' ? 'the result changes no file, so nothing is delivered' : 'nothing was merged'}`;
}

/** The sentence that the log keeps about the items whose work is in no pull request. Undefined if there are none. */
export function itemProposalError({ backlogItems, items }: OutcomeOf<'proposed'>): string | undefined {
  if (!items?.failures.length) return undefined;
  return withItemNames(['some work was not proposed:', ...items.failures].join('\n  '), backlogItems);
}

function itemProposalLines(outcome: OutcomeOf<'proposed'>): readonly Line[] {
  const lines = (outcome.items?.changes ?? []).map(({ change, items, url }): Line => {
    const text = `${change} pull request ${url} for ${items.join(', ') || 'work that belongs to no item'}`;
    return change === 'opened' && items.length > 0 ? { long: text } : text;
  });
  const error = itemProposalError(outcome);
  if (error === undefined) return lines.length === 0 ? ['no pull request needed a change'] : lines;
  const whole = outcome.isUnfinished
    ? []
    : [`to get all the work on a local branch instead: ${landCommand(outcome.run.id, { into: 'BRANCH' })}`];
  return [...lines, error, `to try again: ${retryCommand(outcome)}`, ...whole];
}

function proposedLine({ change, url }: OutcomeOf<'proposed'>): Line {
  if (change === 'merged') return `${requestName(url)} ${url} is merged, and has all the work`;
  const text = `${change} ${requestName(url)} ${url}`;
  if (change === 'found') return `${text} (its description is unchanged; reopen it if it is closed)`;
  return change === 'updated' && isMergeRequest(url)
    ? `${text} (its description does not list the new work)`
    : { long: text };
}

/** The line that says on which branch the merged work is, and the `problem` with its delivery. A closing message has only that. */
function mergedLine(tally: Tally, branch: string, problem?: string): Line {
  const long = mergedText(tally, branch);
  return problem === undefined ? { long } : { long: `${long}, but ${problem}`, short: problem };
}

function mergedText({ merged, reverted, total }: Tally, branch: string): string {
  return `merged ${merged} of ${total} tasks${reverted === 0 ? '' : ` (${reverted} reverted)`} into ${branch}`;
}

function stoppedLines(outcome: OutcomeOf<'stopped'>): readonly Line[] {
  const { backlog, hasOpenRepair, isCancelled, result, run, tally, target } = outcome;
  if (backlog?.hasWorkToLand === false) return ['nothing was merged since'];
  const missed = target.pullRequest
    ? `no ${requestName(target.pullRequest)} was opened or updated`
    : `${target.into} was not updated`;
  const fact = (cause: string): Line => mergedLine(tally, result, `${missed}: ${cause}`);
  const land = withFollowing(outcome, landCommand(run.id));
  const work = `the merged work${hasOpenRepair ? ', with a repair that has not passed a goal check' : ''}`;
  if (isCancelled) return [fact('the run was cancelled'), `to land ${work}: ${land}`];
  const advice = `to land only ${work}: raft-manager runs cancel ${run.id} && ${land}`;
  const when =
    backlog === undefined ? 'the run lands when it finishes' : 'what is finished lands when the run continues';
  return [fact(backlog?.doubt ?? when), advice];
}

function recordedLines(outcome: OutcomeOf<'recorded'>): readonly Line[] {
  const { error, into, machine, pullRequest } = outcome.record ?? {};
  if (pullRequest != null) return [{ long: `opened ${requestName(pullRequest)} ${pullRequest}` }];
  if (into != null) return [`merged into ${into} on ${machine}`];
  const advice = outcome.hasEnded ? [`to land it as it is: ${storedCommand(outcome)}`] : [];
  return [error ?? `the merged work is on ${outcome.result}`, ...advice];
}

function explain(outcome: Failed): Explanation {
  if (outcome.kind === 'blocked') {
    const { isUnfinished, refusal, run } = outcome;
    if (!isUnfinished || !FOR_ENDED_RUNS.includes(refusal.kind)) return explainRefusal(refusal, outcome);
    const [reason, ...advice] = explainRefusal(refusal, { ...outcome, isUnfinished: false });
    return [
      reason,
      `first finish the run, or give up its remaining tasks: raft-manager runs cancel ${run.id}`,
      ...advice,
    ];
  }
  const { agent, by, mismatch } = outcome;
  const [reason, merge] = [mismatchText(mismatch), `to merge the result: ${outcome.merge}`];
  if (agent?.kind === 'failed') {
    const see = `see "raft-manager runs show ${agent.run}"`;
    return [reason, merge, `run ${agent.run} was started to fix this, and did not land; ${see}`];
  }
  const land = by === 'returned' ? storedCommand(outcome) : retryCommand(outcome);
  const fix = agent === undefined ? `to let an agent fix this: ${land}` : `no agent can fix this: ${agent.reason}`;
  if (by === 'host' || by === 'stand-in') return [reason, fix, merge];
  // The command `land` starts the agent itself, so its user needs no advice on that.
  return by === 'user' && agent === undefined ? [reason, merge] : [reason, merge, fix];
}

function explainRefusal(refusal: Refusal, facts: LandingFacts): Explanation {
  const { by, result, run } = facts;
  const retry = retryCommand(facts);
  switch (refusal.kind) {
    case 'interrupted': {
      const command = by === 'host' || by === 'stand-in' ? resumeCommand(facts) : retry;
      return [refusal.reason ?? 'interrupted', `to continue: ${command}`];
    }
    case 'error':
      return [refusal.reason, ...(refusal.refused === 'push' ? PUSH_REMEDIES : []), `to try again: ${retry}`];
    case 'files-in-the-way':
      return [refusal.reason, `commit, stash (with -u) or move these files, then run: ${retry}`];
    case 'target-busy':
      return [refusal.reason, `finish or abort it, then run: ${retry}`];
    case 'other-login':
      return [refusal.reason, `to do it from any clone: ${storedCommand(facts)}`];
    case 'result-fails':
      return [refusal.reason, `fix the failure on ${result}, then run: ${retry}`];
    case 'cancelled':
      return ['the run was cancelled', `to land the merged work: ${retry}`];
    case 'goal-open':
      return [goalDoubt(refusal.goal), `to ${facts.isUnfinished ? 'check it again' : 'land it as it is'}: ${retry}`];
    case 'goal-outdated':
      return [
        `the goal was met in ${refusal.checked.slice(0, 12)}, but the target or the result has changed since`,
        `to land it without checking the goal again: ${retry}`,
      ];
    case 'left-to-starter':
      return [`${refusal.starter} lands it when it returns`, `to land it now from any clone: ${storedCommand(facts)}`];
    case 'task-open':
      return [
        `it has new commits, and task ${refusal.task} is ${refusal.state}`,
        `to merge the result: ${refusal.merge}`,
        ...(refusal.state === 'cancelled'
          ? []
          : [`after that merge: raft-manager task drop ${run.id}/${refusal.task}`]),
      ];
    case 'target-fails':
      return targetFailureLines(refusal, { isRemote: facts.target.pullRequest !== undefined, retry });
    case 'target-deleted': {
      const { current, into } = refusal;
      const other = current === undefined ? [] : [`to land on ${current}: ${landCommand(run.id, { into: current })}`];
      const again = `to create ${into} again: ${landCommand(run.id, { into })}`;
      return ['it has been deleted since the run started', ...other, again];
    }
    case 'kept-moving':
      return [`it moved ${refusal.rounds} times while the result was being verified`, `to try again: ${retry}`];
    case 'result-rewritten':
      return [
        `${result} was rewritten after the run ended, and no longer contains its result`,
        `to take the branch as it is: git merge ${result}`,
        `to restore the result: git branch --force ${result} ${refusal.head}`,
      ];
    case 'pull-branch-lost':
      return [
        `${refusal.branch} was ${refusal.how} in ${refusal.remote}`,
        `the work stays on ${result}`,
        `to open another pull request: ${landCommand(run.id, { pr: true })}`,
      ];
    case 'pull-branch-moved': {
      const { mismatch } = refusal;
      return [`${mismatch.into} has moved: ${mismatchText(mismatch)}`, `merge them into ${result}, then run: ${retry}`];
    }
    case 'held-back':
      return [
        Array.from(refusal.reasons, ([id, reason]) => `${id} ${reason}`).join('; '),
        ...Array.from(
          refusal.reasons.keys(),
          (id) => `to propose the rest without ${id}: raft-manager task revert ${refusal.run}/${id}`,
        ),
        `to propose all of it, once that has changed on GitHub: ${retry}`,
      ];
    case 'revert-missing':
      return explainMissingRevert(refusal, facts);
    default:
      return explainHistory(refusal, facts);
  }
}

function explainMissingRevert({ ownBase, revert, work }: MissingRevert, facts: LandingFacts): Explanation {
  const land = targetCommand({ ...facts, run: { id: revert.run, into: null } });
  const first: Explanation = [
    `the result still has ${namesText(work)}, which run ${revert.run} reverts`,
    ...(revert.hasEnded ? [] : [`first finish or cancel that run; see: raft-manager runs show ${revert.run}`]),
    `to deliver ${ownBase === undefined ? 'the result with ' : ''}the revert: ${land}`,
  ];
  if (ownBase === undefined) return first;
  const pick = `git cherry-pick --no-merges ${ownBase.slice(0, 12)}..${facts.result}`;
  const byHand = revert.isDelivered ? [`if the revert was squashed, apply the rest by hand, unverified: ${pick}`] : [];
  return [...first, `once the target has it, run: ${retryCommand(facts)}`, ...byHand];
}

/** Explains a refusal that is due to commits which the target has or lacks. */
function explainHistory(
  refusal: Extract<Refusal, { kind: `base-${string}` | 'landed-without-base' | 'undoes-merged' }>,
  facts: LandingFacts,
): Explanation {
  switch (refusal.kind) {
    case 'undoes-merged':
      return [
        `task ${refusal.task} has taken out work that is merged by now`,
        `to keep that work, and propose the rest: raft-manager task revert ${facts.run.id}/${refusal.task}`,
      ];
    case 'base-discarded':
      return [
        `the result builds on ${refusal.commits}, which only --with-base publishes`,
        'they are left out when the run finishes',
      ];
    case 'base-removed':
      return [
        'an earlier landing has removed the base from the result',
        `to land the base, merge it into the target first: git merge ${refusal.base.slice(0, 12)}`,
      ];
    case 'landed-without-base':
      return [
        `${refusal.branch} already has the work, and the result builds on commits that it lacks`,
        `use ${refusal.branch} instead`,
      ];
    case 'base-needed':
      return explainBase(refusal, facts);
  }
}

function explainBase(refusal: BaseRefusal, facts: LandingFacts): Explanation {
  const { cause, cherryPick, commits, isDiscarded, otherBranch = 'BRANCH' } = refusal;
  const land = (flag: string): string => withFollowing(facts, `${targetCommand(facts)} ${flag}`);
  const caveat = isDiscarded ? ', including what you have amended or dropped' : '';
  return [
    `the result builds on ${commits}, and ${causeText(cause)}`,
    ...(cause.kind === 'history-changed' ? [`to land only the work: ${land('--no-with-base')}`] : []),
    `to land the work on another branch: ${landCommand(facts.run.id, { into: otherBranch })} --no-with-base`,
    `to land it with these commits${caveat}: ${land('--with-base')}`,
    ...(cherryPick === undefined ? [] : [`to apply it by hand, unverified: ${cherryPick}`]),
  ];
}

function causeText(cause: BaseRefusal['cause']): string {
  if (cause.kind === 'conflict') return `without them its work conflicts in ${filesText(cause.files)}`;
  if (cause.kind === 'failed') return `without them, ${cause.reason}`;
  if (cause.kind === 'entangled') return 'its work cannot be separated from them';
  return 'your history has changed since --with-base was given';
}

/** Describes a mismatch, in a clause that continues a sentence about the target. */
function mismatchText(mismatch: Mismatch): string {
  if (mismatch.kind === 'incompatible') return `with its new commits, ${mismatch.reason}`;
  return `its new commits conflict with the result in ${filesText(mismatch.files)}`;
}

/** Names the first files, and counts the others. */
function filesText(files: readonly string[]): string {
  const more = files.length > MAX_NAMED_FILES ? ` and ${files.length - MAX_NAMED_FILES} more files` : '';
  return `${files.slice(0, MAX_NAMED_FILES).join(', ')}${more}`;
}

function resumeCommand({ run }: LandingFacts): string {
  return `raft-manager runs resume ${run.id}`;
}

/** The command that lands the run with its stored options, and then follows it if it was asked to. */
function storedCommand(facts: LandingFacts): string {
  const { follow, isUnfinished, run } = facts;
  if (isUnfinished) return resumeCommand(facts);
  return follow === undefined ? landCommand(run.id) : `${landCommand(run.id)} && ${follow}`;
}

/** Extends the command `land` so that it also follows, if this landing leads to a pull request that is to be followed. */
function withFollowing({ follow, target }: LandingFacts, land: string): string {
  return follow === undefined || target.pullRequest === undefined ? land : `${land} && ${follow}`;
}

/** The command that names the target of this landing. An open pull request needs no flag, because the run stores it. */
function targetCommand({ run, target: { into, pullRequest } }: LandingFacts): string {
  if (pullRequest === undefined) return landCommand(run.id, { into });
  return landCommand(run.id, pullRequest.branch === undefined ? { into: pullRequest.base, pr: true } : {});
}

/** The command that repeats this landing, with the options that the run does not store. */
function retryCommand(facts: LandingFacts): string {
  if (facts.isUnfinished) return resumeCommand(facts);
  const { into = null, pullRequest, withBase } = facts.target;
  const land = pullRequest === undefined && into === facts.run.into ? landCommand(facts.run.id) : targetCommand(facts);
  return withFollowing(facts, typeof withBase === 'boolean' ? `${land} --${withBase ? '' : 'no-'}with-base` : land);
}

/** The lines for a branch that fails by itself. One in a remote cannot be merged into by hand. */
function targetFailureLines(
  { into, merge, reason }: Extract<Refusal, { kind: 'target-fails' }>,
  { isRemote, retry }: { readonly isRemote: boolean; readonly retry: string },
): Explanation {
  return [
    `${isRemote ? into : 'it'} fails without the work of this run: ${reason}`,
    `fix ${into}, then run: ${retry}`,
    ...(isRemote ? [] : [`to merge the result without verifying it: ${merge}`]),
  ];
}
