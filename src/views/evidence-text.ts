/**
 * Describes how the work of one task was checked, for every surface. The texts contain the words of agents and tests, so a
 * surface must escape them.
 */
import { listText } from '#base/values/text.ts';
import { concernsOf } from '#consensus/tasks/goal/concerns.ts';
import { whyUngrantable } from '#consensus/tasks/task/denial.ts';
import type { Approval, EarlierTests, Hold, Review, TestCounts, Verification } from '#consensus/tasks/task/evidence.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';
import { visibleCommand } from '#consensus/tasks/task/visible-command.ts';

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

export type CheckedTask = Pick<
  TaskJson,
  | 'deniedCommands'
  | 'evidence'
  | 'grantedCommands'
  | 'ungrantable'
  | 'merged'
  | 'result'
  | 'role'
  | 'state'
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

/** Everything that is recorded: the agent's result, `verify`, the findings, and the decisions on them. */
export function evidenceLines(task: CheckedTask): readonly EvidenceLine[] {
  const { approvals = [], earlierTests, holds = [], reviews = [], verification } = task.evidence ?? {};
  // An approval lists the findings that it waives.
  const waived = new Set(approvals.flatMap((approval) => approval.holds.map(({ text }) => text)));
  return [
    ...endingLines(task),
    ...(task.grantedCommands ?? []).map((command) => commandLine('granted', command)),
    ...(verification === undefined ? unverifiedLines(task) : verificationLines(verification)),
    ...(earlierTests === undefined ? [] : [earlierLine(earlierTests)]),
    ...(earlierTests?.outcome === 'passed' && !earlierTests.onlyAdded ? [EDITED_TESTS] : []),
    ...holds.filter(({ text }) => !waived.has(text)).map(({ text }) => ({ label: 'finding', text, ...NOTABLE })),
    ...explanationLines(task),
    ...reviews.flatMap((review, at) => reviewLines(review, at === reviews.length - 1 ? 'latest' : 'earlier')),
    ...(task.evidence?.reviewDropped ? [REVIEW_DROPPED] : []),
    ...approvals.map(approvalLine),
  ];
}

/** `evidenceLines` with the verdicts of a check and the concerns, for a view that has no other place for those. */
export function fullEvidenceLines(task: TaskJson): readonly EvidenceLine[] {
  const { criteria = [], uncovered = [] } = task.result?.check ?? {};
  return [
    ...evidenceLines(task),
    ...criteria.map(({ evidence, id, status, text }) => ({ label: status, text: `${id}: ${text}\n${evidence}` })),
    ...uncovered.map((text) => ({ label: 'not covered', text })),
    ...concernsOf(task).map(({ by, text }) => ({ label: `${by}'s concern`, text })),
  ];
}

const RESULT_LABELS = { done: 'done', 'no-change': 'no change needed', blocked: 'blocked', question: 'question' };

/** The agent's result, and the commands that it was denied. */
export function endingLines(task: CheckedTask): readonly EvidenceLine[] {
  const { deniedCommands = [], result, role, state } = task;
  const denied = deniedCommands.flatMap((command): readonly EvidenceLine[] => {
    const cause = state === 'completed' ? undefined : whyUngrantable(task, command);
    const line = commandLine('denied', command);
    return cause === undefined ? [line] : [line, { label: 'not grantable', text: cause, ...NOTABLE }];
  });
  if (result === undefined) return denied;
  const { status, summary } = result;
  if (status === 'done' || role !== undefined) {
    return summary.trim() === '' ? denied : [{ label: role ?? 'done', text: summary }, ...denied];
  }
  // Until the task is completed, that is only the agent's claim.
  const label = status === 'no-change' && state !== 'completed' ? 'agent changed nothing' : RESULT_LABELS[status];
  return [{ label, text: summary.trim() || 'no reason given', ...NOTABLE }, ...denied];
}

function commandLine(label: string, command: string): EvidenceLine {
  return { label, text: visibleCommand(command), isCode: true, ...NOTABLE };
}

/** A `verify` command on one line. A block in a task file ends with a line break, which is no reason to quote it. */
export function verifyText(command: string): string {
  return visibleCommand(command.trim());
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
    { label: 'verify', text: verifyText(command), isCode: true },
    ...(setupReused ? [{ label: 'setup', text: 'reused, because its inputs were unchanged' }] : []),
    { label: 'tree', text: tree, isCode: true },
    { label: 'batch', text: batchSize === 1 ? 'verified alone' : `verified in a batch of ${batchSize} tasks` },
    { label: 'tests', text: testsText(tests, parentTests), ...(isLoss && NOTABLE) },
    ...(flaky === undefined ? [] : [{ label: 'flaky', text: `${flaky}, then passed on the same files`, ...NOTABLE }]),
  ];
}

/** `12 passed, 1 skipped (before: 10 passed)` */
export function testsText(tests: TestCounts | undefined, before: TestCounts | undefined): string {
  if (tests === undefined) return BY_EXIT_CODE;
  return `${countsText(tests)} (before: ${before === undefined ? 'unknown' : countsText(before)})`;
}

/** `12 passed, 1 skipped`, `1 package passed` or `12 tests and 2 packages passed` */
export function countsText({ failed, packages = 0, passed, skipped }: TestCounts): string {
  const units = Object.entries({ test: passed - packages, package: packages })
    .filter(([, count]) => count > 0)
    .map(([unit, count]) => `${count} ${unit}${count === 1 ? '' : 's'}`);
  const others = Object.entries({ failed, skipped }).filter(([, count]) => count > 0);
  const subject = packages === 0 ? passed : units.join(' and ');
  return [`${subject} passed`, ...others.map(([name, count]) => `${count} ${name}`)].join(', ');
}

function earlierLine({ failing, files, outcome }: EarlierTests): EvidenceLine {
  const label = 'earlier tests';
  if (outcome === 'passed') return { label, text: `passed: ${namesText(files)}` };
  if (outcome === 'waived') return { label, text: `not run (testChanges: allow): ${namesText(files)}`, ...NOTABLE };
  const names = failing.length === 0 ? '' : `: ${namesText(failing)}`;
  // A summary has the finding instead.
  return { label, text: `failed in ${namesText(files)}${names}` };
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

/** An approval is notable only if it accepts findings or has comments. Earlier verdicts never are. */
function reviewLines(review: Review, age: 'latest' | 'earlier'): readonly EvidenceLine[] {
  const { agent, comments, commit, executor, holds, model, summary, verdict } = review;
  const isNotable = age === 'latest' && (verdict !== 'approve' || holds.length + comments.length > 0);
  const who = [agent, executor.startsWith('exec:') ? 'exec' : executor, model ?? []].flat().join(', ');
  const accepted = verdict === 'approve' && holds.length > 0 ? `, accepting ${kindsText(holds)}` : '';
  const text = `${VERDICTS[verdict]} ${commit.slice(0, 12)} (${who})${accepted}${summary === '' ? '' : `: ${summary}`}`;
  return [
    { label: 'reviewer', text },
    ...comments.map(({ file, line, text: comment }) => ({
      label: 'comment',
      text: `${file}${line === undefined ? '' : `:${line}`}: ${comment}`,
    })),
  ].map((line) => ({ ...line, ...(isNotable && NOTABLE) }));
}

function approvalLine({ by, commit, holds }: Approval): EvidenceLine {
  const waived = holds.length === 0 ? '' : `, waiving: ${holds.map(({ text }) => text).join('; ')}`;
  return { label: 'approved', text: `${commit.slice(0, 12)} by ${by}${waived}`, ...NOTABLE };
}

const HOLD_NAMES: Readonly<Record<Hold['kind'], string>> = {
  content: 'held-back content',
  weakened: 'weakened checks',
  'earlier-tests': 'failing earlier tests',
  'test-loss': 'lost tests',
  review: 'an earlier verdict',
};

function kindsText(holds: readonly Hold[]): string {
  return [...new Set(holds.map(({ kind }) => HOLD_NAMES[kind]))].join(' and ');
}
