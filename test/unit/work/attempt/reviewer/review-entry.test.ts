import { expect, test } from 'vitest';
import type { Finding, FindingState } from '#domain/findings/finding.ts';
import { toReviewEntry } from '#work/attempt/reviewer/review-entry.ts';

type Given = Parameters<typeof toReviewEntry>[0];

const OLD = { commit: 'a'.repeat(40), diff: 'a'.repeat(64) };
const NEW = { commit: 'b'.repeat(40), diff: 'b'.repeat(64) };
const APPROVAL = { verdict: 'approve', summary: 'fine', comments: [] } as const;
const REVIEW: Given = { ...NEW, ...APPROVAL, start: 'c'.repeat(40), agent: 'reviewer', executor: 'x', holds: [] };

function finding(id: string, role: FindingState['role'], is: FindingState['is'] = 'suspected'): Finding {
  const raisedBy = { task: 't', role, commit: OLD.commit };
  return { id, kind: 'defect', severity: 'low', summary: id, raisedBy, state: { ...raisedBy, is } };
}

const FINDINGS: readonly Finding[] = [
  finding('own', 'coder'),
  finding('shown', 'second-pass', 'reproduced'),
  finding('concern', 'reviewer'),
  { ...finding('comment', 'reviewer'), isChangeRequest: true },
];

function entryOf(given: Partial<Given>) {
  return toReviewEntry({ ...REVIEW, ...given }, FINDINGS);
}

test.each<Partial<Given> & { why: string; closes: string }>([
  { why: 'silence', answers: [], closes: '' },
  { why: 'a repair', answers: [{ id: 'shown', state: 'repaired' }], closes: 'shown repaired' },
  { why: 'a repair without a change', ...OLD, answers: [{ id: 'shown', state: 'repaired' }], closes: '' },
  { why: 'a wrong suspicion', ...OLD, answers: [{ id: 'own', state: 'absent' }], closes: 'own absent' },
  { why: 'reading refutes no run', answers: [{ id: 'shown', state: 'absent' }], closes: '' },
  { why: 'reading reproduces nothing', answers: [{ id: 'own', state: 'reproduced' }], closes: '' },
  { why: 'a duplicate', answers: [{ id: 'own', state: 'duplicate', of: 'shown' }], closes: 'own duplicate' },
  { why: "another task's finding", answers: [{ id: 'other#1', state: 'repaired' }], closes: '' },
  { why: 'a verdict without answers', closes: '' },
])('what a review closes: $why', ({ closes, why: _why, ...given }) => {
  expect((entryOf(given).findings ?? []).map(({ id, is }) => `${id} ${is}`).join()).toBe(closes);
});

test('a comment keeps only a known id', () => {
  const comment = { file: 'a.js', text: 'no' };
  const comments = ['own', 'unknown'].map((id) => ({ ...comment, finding: id }));
  expect(entryOf({ comments }).comments).toEqual([comments[0], comment]);
});
