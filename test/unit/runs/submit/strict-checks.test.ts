import { expect, test } from 'vitest';
import { checkStrictKept } from '#runs/submit/strict-checks.ts';
import { MergeLog } from '../../../support/domain/merge-log.ts';

test('a resumed run can neither add nor remove strict for tasks in worktrees', () => {
  const { spec: plain } = new MergeLog('a').task('r/a');
  const strict = { ...plain, sandbox: 'strict' } as const;
  expect(() => checkStrictKept([plain], [strict])).toThrow('cannot add `sandbox: strict` for task r/a');
  expect(() => checkStrictKept([strict], [plain])).toThrow('cannot remove `sandbox: strict`');
  expect(() => checkStrictKept([strict], [{ ...strict, sandboxHosts: ['a.example'] }])).not.toThrow();
  const { worktree: _worktree, ...shared } = plain;
  expect(() => checkStrictKept([shared], [{ ...shared, sandbox: 'strict' }])).not.toThrow();
});
