import type { Mutant } from './mutant.ts';

export const DELIVERY_MUTANTS: readonly Mutant[] = [
  {
    id: 'approval-covers-later-commit',
    bug: 'the approval of one commit also accepts the findings of the next',
    file: 'work/attempt/delivery/delivery.ts',
    find: 'task.approvedCommit === tip ? tip : undefined',
    replace: 'task.approvedCommit ?? undefined',
    killedBy: 'unit/work/attempt/delivery/gate.gate.test.ts',
    test: 'an approval does not cover',
  },
  {
    id: 'approval-accepts-unseen-findings',
    bug: 'an approval accepts findings that the user was not shown',
    file: 'work/attempt/delivery/gate.ts',
    find: 'holds.every(({ kind }) => accepted.has(kind))',
    replace: 'holds.length === 0 || approved !== undefined',
    killedBy: 'unit/work/attempt/delivery/gate.gate.test.ts',
    test: 'approving held-back content does not accept a loss',
  },
  {
    id: 'held-content-is-pushed',
    bug: 'a commit that is held back for a secret is pushed to the remote',
    file: 'work/attempt/delivery/delivery.ts',
    find: 'remote !== undefined && held === undefined',
    replace: 'remote !== undefined',
    killedBy: 'unit/work/attempt/delivery/hold-back.gate.test.ts',
    test: 'the agent is told once',
  },
  {
    id: 'no-change-skips-verify',
    bug: 'a task whose agent reports "no change" is completed although verify fails',
    file: 'work/attempt/delivery/delivery.ts',
    find: "!(await isRequested?.('HEAD'))",
    replace: "(await isRequested?.('HEAD')) === true",
    killedBy: 'unit/work/attempt/endings.gate.test.ts',
    test: 'waits while verify fails',
  },
];
