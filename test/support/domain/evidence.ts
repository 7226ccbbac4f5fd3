import type { Evidence, Review, Verification } from '#domain/task/evidence.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { TASK } from './ended-task.ts';

export const VERIFICATION: Verification = {
  command: 'npm test',
  tree: 'e'.repeat(40),
  batchSize: 3,
  tests: { passed: 12, failed: 0, skipped: 1 },
  parentTests: { passed: 10, failed: 0, skipped: 0 },
};

export const REVIEW: Review = {
  diff: 'd'.repeat(40),
  commit: 'c'.repeat(40),
  start: 'a'.repeat(40),
  index: 1,
  verdict: 'approve',
  summary: 'Correct.',
  comments: [],
  agent: 'reviewer',
  executor: 'codex',
  holds: [],
};

/** A task that passed `VERIFICATION` and was merged. */
export function mergedTask(id: string, evidence: Partial<Evidence> = {}, fields: Partial<TaskJson> = {}) {
  const checked = { verification: VERIFICATION, reviews: [], approvals: [], ...evidence };
  return { ...TASK, id, branch: `raft/r1/task/${id}`, merged: true, verified: true, evidence: checked, ...fields };
}

/** A merged task in which `text` is everything that an agent, a test or a user can write. */
export function taskSaying(text: string, id = 'pack') {
  const holds = [{ kind: 'weakened', text: `${text}.` }] as const;
  const comments = [{ file: text, line: 1, text }];
  return mergedTask(
    id,
    {
      verification: { ...VERIFICATION, command: text, flaky: text },
      holds: [{ kind: 'test-loss', text }],
      earlierTests: { outcome: 'failed', files: [text], failing: [text] },
      reviews: [{ ...REVIEW, summary: text, comments, agent: text, model: text }],
      approvals: [{ by: text, at: 0, commit: REVIEW.commit, holds }],
    },
    { title: text, result: { status: 'no-change', summary: text, testChanges: text }, deniedCommands: [text] },
  );
}
