/** Summarizes the evidence of many tasks, so that what they have in common is said once. */

import { counted } from '#base/values/text.ts';
import type { Review, TestCounts, Verification } from '#domain/task/evidence.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { currentReview } from './approvals.ts';
import {
  type CheckedTask,
  EDITED_TESTS,
  type EvidenceLine,
  evidenceLines,
  REVERTED,
  reviewLimit,
  testsText,
} from './evidence-text.ts';

type Task = CheckedTask & Pick<TaskJson, 'abandoned' | 'endedAt' | 'id' | 'takesOut'>;

/** The tasks that passed one `verify` command. */
export interface VerifiedGroup {
  readonly command: string;
  /** `12 tasks in batches of up to 4` */
  readonly tasks: string;
  /** `68 tests passed (before: 60 passed)`, for the last tree and the one before the first; or that only the exit code counted. */
  readonly tests: string;
  readonly after: TestCounts | undefined;
  readonly before: TestCounts | undefined;
}

export interface EvidenceSummary {
  readonly verified: readonly VerifiedGroup[];
  /** Counts of tasks: those with a reused `setup`, a second pass, and an approval after a full review. */
  readonly totals: readonly string[];
  /** The notable lines: reverts, edited tests, the others by task, then the reviewer's. Tasks with the same line share it. */
  readonly notes: readonly (EvidenceLine & { readonly ids: readonly string[] })[];
}

/** Covers the completed ones of `all`, except those of the tester and the planner. */
export function summarizeEvidence(all: readonly Task[]): EvidenceSummary {
  const tasks = all.filter(({ role, state }) => state === 'completed' && role === undefined);
  const total = (text: string, isCounted: (task: Task) => boolean): readonly string[] => {
    const count = tasks.filter((task) => !task.takesOut && isCounted(task)).length;
    return count === 0 ? [] : [text.replace('%', counted(count, 'task'))];
  };
  const totals = [
    ...total('% verified with a reused setup', ({ evidence }) => evidence?.verification?.setupReused === true),
    ...total('% had a second pass', ({ secondPass }) => secondPass?.state === 'done'),
    ...total('% approved by the reviewer', isApproved),
  ];
  return { verified: verifiedGroups(tasks), totals, notes: notesOf(tasks) };
}

/** The review that has approved the merged work. Once the review is dropped, the last verdict may be about other work. */
export function approvingReview(task: Task): Review | undefined {
  const review = currentReview(task);
  return review?.verdict === 'approve' && task.evidence?.reviewDropped !== true ? review : undefined;
}

function isApproved(task: Task): boolean {
  const review = approvingReview(task);
  return review !== undefined && reviewLimit(review) === undefined;
}

function verifiedGroups(tasks: readonly Task[]): readonly VerifiedGroup[] {
  const groups = new Map<string, { first: Verification; last: Verification; count: number; largest: number }>();
  for (const { evidence, takesOut } of tasks.toSorted((a, b) => (a.endedAt ?? 0) - (b.endedAt ?? 0))) {
    const last = evidence?.verification;
    if (last === undefined) continue;
    // Counted runs must not vouch for those that were judged by exit code.
    const key = `${last.tests === undefined} ${last.command}`;
    const { count = 0, first = last, largest = 1 } = groups.get(key) ?? {};
    // A removal of items is no task of the user, but its tests are those of the result.
    groups.set(key, { first, last, count: count + (takesOut ? 0 : 1), largest: Math.max(largest, last.batchSize) });
  }
  const all = [...groups.values()].filter(({ count }) => count > 0);
  const hinted = all.findIndex(({ last }) => last.tests?.packages !== undefined);
  return all.map(({ count, first, largest, last }, at) => ({
    command: last.command,
    after: last.tests,
    before: first.parentTests,
    tasks: counted(count, 'task') + (largest > 1 ? ` in batches of up to ${largest}` : ''),
    tests:
      testsText(last.tests, first.parentTests, 'named') + (at === hinted ? '; go test -v counts single tests' : ''),
  }));
}

function notesOf(tasks: readonly Task[]): EvidenceSummary['notes'] {
  const notes = new Map<string, EvidenceLine & { readonly ids: string[] }>();
  for (const task of tasks) {
    for (const line of evidenceLines(task).filter(({ isNotable }) => isNotable)) {
      const key = `${line.label}\n${line.text}`;
      const note = notes.get(key) ?? { ...line, ids: [] };
      if (note.ids.at(-1) !== task.id) note.ids.push(task.id);
      notes.set(key, note);
    }
  }
  return [...notes.values()].sort((a, b) => rankOf(a) - rankOf(b));
}

/** Views show only the first notes, and the one on edited tests may stand for many tasks. */
function rankOf({ label }: EvidenceLine): number {
  if (label === REVERTED) return -1;
  if (label === EDITED_TESTS.label) return 0;
  return label === 'reviewer' || label === 'comment' ? 2 : 1;
}
