import { expect, test } from 'vitest';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { HOLD_KINDS } from '#domain/task/evidence.ts';
import { acceptedKinds, holdReason, requestOnTests } from '#work/attempt/endings/holds.ts';

const approvals = [
  { by: 'user', at: 1, commit: 'first', holds: [{ kind: 'weakened', text: 'w' }] },
  { by: 'user', at: 2, commit: 'second', holds: [] },
] as const;

test('an approval accepts the holds that were shown for its commit, and an unrecorded one accepts all', () => {
  expect([...acceptedKinds(approvals, undefined)]).toEqual([]);
  expect([...acceptedKinds(approvals, 'first')]).toEqual(['weakened']);
  expect([...acceptedKinds(approvals, 'second')]).toEqual([]);
  expect([...acceptedKinds([], 'first')]).toEqual(HOLD_KINDS);
});

test('a task that only adds lines to tests may not rename any', () => {
  const earlier = { outcome: 'passed', files: ['a.test.js'], failing: [] } as const;
  expect(requestOnTests(new Set(), { earlierTests: earlier })).toEqual({ tests: 'may-rename' });
  expect(requestOnTests(new Set(), { earlierTests: { ...earlier, onlyAdded: true } })).toEqual({});
});

test('long findings leave room for the explanation', () => {
  const said = 'The API has changed.';
  const reason = holdReason([{ kind: 'earlier-tests', text: 'x'.repeat(600) }], { said });
  expect(reason).toHaveLength(MAX_LINE_CHARS);
  expect(reason).toMatch(/x…; the agent says: The API has changed\.$/);
  expect(holdReason([{ kind: 'weakened', text: 'tsconfig.json: strict is off.' }], { said })).toBe(
    'tsconfig.json: strict is off',
  );
});
