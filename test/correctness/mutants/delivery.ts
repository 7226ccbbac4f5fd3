import type { Mutant } from './mutant.ts';

export const DELIVERY_MUTANTS: readonly Mutant[] = [
  {
    id: 'approval-covers-later-commit',
    bug: 'the approval of one commit also accepts the findings of the next',
    file: 'work/attempt/machine/gate.ts',
    find: 'task.approvedCommit === phase.tip ? phase.tip : undefined',
    replace: 'task.approvedCommit !== undefined ? task.approvedCommit : undefined',
    killedBy: 'unit/work/attempt/machine/gate.test.ts',
    test: 'an approval does not cover',
  },
  {
    id: 'approval-accepts-unseen-findings',
    bug: 'an approval accepts findings that the user was not shown',
    file: 'work/attempt/machine/gate.ts',
    find: 'holds.every(({ kind }) => accepted.has(kind))',
    replace: 'holds.length === 0 || approved !== undefined',
    killedBy: 'unit/work/attempt/machine/gate.test.ts',
    test: 'approving held-back content',
  },
  {
    id: 'held-content-is-pushed',
    bug: 'a commit that is held back for a secret is pushed to the remote',
    file: 'work/attempt/machine/next.ts',
    find: 'change.held === undefined ? state.facts.spec.remote : undefined',
    replace: 'state.facts.spec.remote',
    killedBy: 'unit/work/attempt/machine/gate.test.ts',
    test: 'held-back content is neither pushed nor reviewed',
  },
  {
    id: 'no-change-skips-verify',
    bug: 'a task whose agent reports "no change" is completed although verify fails',
    file: 'work/attempt/machine/next.ts',
    find: 'needsEmptyRequest(task, spec) ||',
    replace: 'needsEmptyRequest(task, { ...spec, verify: undefined } as never) ||',
    killedBy: 'unit/work/attempt/machine/next.test.ts',
    test: 'without a change, a stated',
  },
];
