/**
 * Describes how the work of one task was checked, for every surface. The texts contain the words of agents and tests, so a
 * surface must escape them.
 */

import { withoutMarkers } from '#base/values/markers.ts';
import { counted, listText } from '#base/values/text.ts';
import { whyUngrantable } from '#domain/task/denial.ts';
import type { EarlierTests, Hold, Review, TestCounts, Verification } from '#domain/task/evidence.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { visibleCommand } from '#domain/task/visible-command.ts';
import {
  currentReview,
  type DecidedTask,
  type JudgedApproval,
  judgeApprovals,
  mayApply,
  overrulingApproval,
} from './approvals.ts';

export interface EvidenceLine {
  /** Fixed wording in lower case, such as `tests`. Several lines may have the same label. */
  readonly label: string;
  /** May have several lines if an agent wrote it. */
  readonly text: string;
  /** The text is a command or an id. */
  readonly isCode?: true;
  /** The task did not simply pass its checks, so a summary of many tasks should have this line too. */
  readonly isNotable?: true;
}

export type CheckedTask = DecidedTask &
  Pick<
    TaskJson,
    | 'deniedCommands'
    | 'grantedCommands'
    | 'ungrantable'
    | 'merged'
    | 'result'
    | 'role'
    | 'revertedBy'
    | 'secondPass'
    | 'verified'
  >;

const NOTABLE = { isNotable: true } as const;
const MAX_NAMES = 5;

const BY_EXIT_CODE = 'passed by exit code; no test count was found in the output';

/** A test that has lost its assertions passes every check. The text is fixed, so that a summary says it once. */
export const EDITED_TESTS: EvidenceLine = {
  label: 'edited tests',
  text: 'not judged for strength; their earlier versions pass, but check the diff for lost assertions',
  ...NOTABLE,
};

const REVIEW_DROPPED: EvidenceLine = {
  label: 'review dropped',
  text: "the reviewer's approval was required until the task was changed, for example by --no-review",
  ...NOTABLE,
};

/** The label of the line that names the revert of a task. */
export const REVERTED = 'reverted';

/**
 * Everything that is recorded: the agent's result, `verify`, the holds, and the decisions on them. What no longer applies to
 * the latest work says so, and is not notable. Of a reverted task, only the revert is.
 */
export function evidenceLines(task: CheckedTask): readonly EvidenceLine[] {
  const { approved, earlierTests, holds = [], reviews = [], verification } = task.evidence ?? {};
  const approvals = judgeApprovals(task);
  // An approval lists the holds that it waives.
  const waived = approvals.filter(mayApply).flatMap((one) => one.holds);
  const unlisted = (approved?.holds ?? []).filter(({ kind }) => !waived.some((hold) => hold.kind === kind));
  const texts = new Set([...holds, ...unlisted].map(({ text }) => text));
  for (const { text } of waived) texts.delete(text);
  const label = task.state === 'completed' ? 'accepted hold' : 'hold';
  const lines: readonly EvidenceLine[] = [
    ...endingLines(task),
    ...(task.grantedCommands ?? []).map((command) => ({ ...commandLine('granted', command), ...NOTABLE })),
    ...secondPassLines(task),
    ...(verification === undefined ? unverifiedLines(task) : verificationLines(verification)),
    ...(earlierTests === undefined
      ? []
      : [earlierLine(earlierTests, { isHeld: [...holds, ...waived].some(({ kind }) => kind === 'earlier-tests') })]),
    ...(earlierTests?.outcome === 'passed' && !earlierTests.onlyAdded ? [EDITED_TESTS] : []),
    ...[...texts].map((text) => ({ label, text, ...NOTABLE })),
    ...explanationLines(task),
    ...reviews.flatMap((review) => reviewLines(review, task)),
    ...(task.evidence?.reviewDropped ? [REVIEW_DROPPED] : []),
    ...approvals.map(approvalLine),
  ];
  if (task.revertedBy === undefined) return lines;
  return [
    { label: REVERTED, text: `by ${task.revertedBy}`, ...NOTABLE },
    ...lines.map(({ isNotable: _, ...line }) => line),
  ];
}

function secondPassLines({ secondPass: pass }: CheckedTask): readonly EvidenceLine[] {
  const label = 'second pass';
  if (pass === undefined) return [];
  if (pass.state !== 'done')
    return [{ label, text: pass.state === 'due' ? 'not finished' : `not done: ${pass.reason}` }];
  const { authorCommit, commit, notSearched } = pass;
  const outcome = commit === authorCommit ? 'no changes' : `changes in ${commit.slice(0, 12)}`;
  const done = { label, text: `done on ${authorCommit.slice(0, 12)}, with ${outcome}` };
  return notSearched === undefined ? [done] : [done, { label: 'not searched', text: notSearched }];
}

const RESULT_LABELS = { done: 'done', 'no-change': 'no change needed', blocked: 'blocked', question: 'question' };

/** The agent's result, and the commands that it was denied. */
export function endingLines(task: CheckedTask): readonly EvidenceLine[] {
  const { deniedCommands = [], merged, result, role, state } = task;
  const denied = deniedCommands.flatMap((command): readonly EvidenceLine[] => {
    // The agent of merged work has done without the command.
    if (state === 'completed') return [{ ...commandLine('denied', command), ...(!merged && NOTABLE) }];
    const cause = whyUngrantable(task, command);
    const line = { label: 'denied', text: visibleCommand(command), isCode: true, ...NOTABLE } as const;
    return cause === undefined ? [line] : [line, { label: 'not grantable', text: cause, ...NOTABLE }];
  });
  if (result === undefined) return denied;
  const { status, summary } = result;
  if (status === 'done' || role !== undefined) {
    const text = withoutMarkers(summary);
    return text === '' ? denied : [{ label: role ?? 'done', text }, ...denied];
  }
  // Until the task is completed, that is only the agent's claim.
  const label = status === 'no-change' && state !== 'completed' ? 'agent changed nothing' : RESULT_LABELS[status];
  return [{ label, text: summary.trim() || 'no reason given', ...NOTABLE }, ...denied];
}

function commandLine(label: string, command: string): EvidenceLine {
  return { label, text: commandText(command), isCode: true };
}

/** A command on one line, with `↵` between the lines of a script. Only one with other hidden characters is quoted and escaped. */
export function commandText(command: string): string {
  const lines = command.trim().split(/\n[\t ]*/);
  const isPlain = lines.every((line) => visibleCommand(line) === line && !line.includes('↵'));
  return isPlain ? lines.join(' ↵ ') : visibleCommand(command.trim());
}

/** A task that passed `verify` under an earlier release has no details, and gets no line. */
function unverifiedLines(task: CheckedTask): readonly EvidenceLine[] {
  return isUnverified(task) ? [{ label: 'verify', text: 'none; no verify command was set' }] : [];
}

/** Whether a task was merged, or completed as needing no change, although nothing verified that. */
export function isUnverified({ evidence, merged, result, role, state, verified }: CheckedTask): boolean {
  const isAccepted = merged || (state === 'completed' && result?.status === 'no-change' && role === undefined);
  return isAccepted && !verified && evidence?.verification === undefined;
}

function verificationLines(verification: Verification): readonly EvidenceLine[] {
  const { batchSize, command, flaky, parentTests, setupReused, tests, tree } = verification;
  const isLoss = tests !== undefined && (tests.passed === 0 || tests.passed < (parentTests?.passed ?? 0));
  return [
    commandLine('verify', command),
    ...(setupReused ? [{ label: 'setup', text: 'reused, because its inputs were unchanged' }] : []),
    { label: 'tree', text: tree, isCode: true },
    { label: 'batch', text: batchSize === 1 ? 'verified alone' : `verified in a batch of ${batchSize} tasks` },
    { label: 'tests', text: testsText(tests, parentTests), ...(isLoss && NOTABLE) },
    ...(flaky === undefined ? [] : [{ label: 'flaky', text: `${flaky}, then passed on the same files`, ...NOTABLE }]),
  ];
}

/** `12 passed, 1 skipped (before: 10 passed)`. See `countsText` for `unit`. */
export function testsText(tests: TestCounts | undefined, before: TestCounts | undefined, unit?: 'named'): string {
  if (tests === undefined) return BY_EXIT_CODE;
  return `${countsText(tests, unit)} (before: ${before === undefined ? 'unknown' : countsText(before)})`;
}

/** `12 passed, 1 skipped`, `1 package passed` or `12 tests and 2 packages passed`. `named`: `12 tests passed`. */
export function countsText(tests: TestCounts, unit?: 'named'): string {
  const subject = !tests.packages && unit === undefined ? tests.passed : countPassed(tests);
  return [`${subject} passed`, ...countUnpassed(tests)].join(', ');
}

/** `12 tests`, `12 tests and 2 packages` or `no tests`. */
export function countPassed({ packages = 0, passed }: TestCounts): string {
  const units = Object.entries({ test: passed - packages, package: packages }).filter(([, count]) => count > 0);
  return units.map(([noun, count]) => counted(count, noun)).join(' and ') || 'no tests';
}

/** `2 failed` and `1 skipped`, for the counts that are not zero. */
export function countUnpassed({ failed, skipped }: TestCounts): readonly string[] {
  return Object.entries({ failed, skipped }).flatMap(([name, count]) => (count > 0 ? `${count} ${name}` : []));
}

function earlierLine(
  { failing, files, outcome }: EarlierTests,
  { isHeld }: { readonly isHeld: boolean },
): EvidenceLine {
  const label = 'earlier tests';
  if (outcome === 'passed') return { label, text: `passed: ${namesText(files)}` };
  if (outcome === 'waived') return { label, text: `not run (testChanges: allow): ${namesText(files)}`, ...NOTABLE };
  if (outcome === 'deferred') return { label, text: `not run yet: ${namesText(files)}`, ...NOTABLE };
  if (outcome === 'reviewed')
    return { label, text: `not run, but left to the reviewer: ${namesText(files)}`, ...NOTABLE };
  const names = failing.length === 0 ? '' : `: ${namesText(failing)}`;
  // A summary has the hold instead. A goal check leaves none.
  return { label, text: `failed in ${namesText(files)}${names}`, ...(!isHeld && NOTABLE) };
}

/** `a, b, c, d, e and 2 more` */
export function namesText(names: readonly string[], limit = MAX_NAMES): string {
  return listText(names, limit);
}

function explanationLines({ evidence, result }: CheckedTask): readonly EvidenceLine[] {
  if (result?.testChanges === undefined) return [];
  const isHeld = (evidence?.holds ?? []).length > 0;
  return [{ label: 'agent on tests', text: result.testChanges, ...(isHeld && NOTABLE) }];
}

const VERDICTS = { approve: 'approved', 'request-changes': 'requested changes', escalate: 'escalated' };

/** What a review was, if it was less than a reading of the whole change. */
export function reviewLimit({ coverage, scope }: Review): string | undefined {
  const subject = scope === 'holds' ? 'review of the holds only' : 'review';
  if (coverage === undefined) return scope && `a ${subject}`;
  return coverage === 'partial' ? `a partial ${subject}` : `a ${subject} that may be partial`;
}

/** An approval is notable only if it accepts holds or has comments. The verdict on earlier work never is. */
function reviewLines(review: Review, task: CheckedTask): readonly EvidenceLine[] {
  const { agent, comments, commit, executor, holds, model, summary, verdict } = review;
  const isCurrent = review === currentReview(task);
  const isNotable = isCurrent && (verdict !== 'approve' || holds.length + comments.length > 0);
  const who = [agent, executor.replace(/:.*/s, ''), model ?? []].flat().join(', ');
  const accepted = verdict === 'approve' && holds.length > 0 ? `, accepting ${kindsText(holds)}` : '';
  const user = isCurrent ? overrulingApproval(task)?.by : undefined;
  const remark = user === undefined ? accepted : `, then approved by ${user}`;
  const limit = reviewLimit(review);
  const text = `${VERDICTS[verdict]} ${commit.slice(0, 12)}${limit ? ` after ${limit}` : ''} (${who})${remark}${summary === '' ? '' : `: ${summary}`}`;
  return [
    { label: isCurrent ? 'reviewer' : 'earlier review', text },
    ...comments.map(({ file, line, text: comment }) => ({
      label: isCurrent ? 'comment' : 'earlier comment',
      text: `${file}${line === undefined ? '' : `:${line}`}: ${comment}`,
    })),
  ].map((line) => ({ ...line, ...(isNotable && NOTABLE) }));
}

/** The label of an approval, and the words before its holds. */
const APPROVAL_WORDS = {
  current: ['approved', 'waiving'],
  unconfirmed: ['approval', 'for holds that may or may not remain'],
  outdated: ['earlier approval', 'which had waived'],
  withdrawn: ['withdrawn approval', 'which had waived'],
} as const;

function approvalLine(approval: JudgedApproval): EvidenceLine {
  const { by, commit, holds, standing } = approval;
  const [label, words] = APPROVAL_WORDS[standing];
  const waived = holds.length === 0 ? '' : `, ${words}: ${holds.map(({ text }) => text).join('; ')}`;
  return { label, text: `${commit.slice(0, 12)} by ${by}${waived}`, ...(mayApply(approval) && NOTABLE) };
}

const HOLD_NAMES: Readonly<Record<Hold['kind'], string>> = {
  content: 'held-back content',
  weakened: 'weakened checks',
  'earlier-tests': 'changed tests',
  'test-loss': 'lost tests',
  review: 'an earlier verdict',
  damage: 'known damage',
};

function kindsText(holds: readonly Hold[]): string {
  return [...new Set(holds.map(({ kind }) => HOLD_NAMES[kind]))].join(' and ');
}
