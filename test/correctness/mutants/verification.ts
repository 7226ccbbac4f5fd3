import type { Mutant } from './mutant.ts';

/** The part of the merge queue that the simulator replaces with a model: git, and the commands in a clean checkout. */
export const VERIFICATION_MUTANTS: readonly Mutant[] = [
  {
    id: 'added-tests-never-run',
    bug: 'a batch that passes its earlier tests is merged without running the tests that it adds',
    file: 'work/merge-queue/git-workspace.ts',
    find: "const outcome = await verify('own', candidate);",
    replace: "const outcome = await verify('own', base);",
    killedBy: 'unit/work/merge-queue/added-tests.gate.test.ts',
    test: 'an added test that fails',
  },
  {
    id: 'foreign-server-passes-verify',
    bug: 'verify counts as passed although the server of another worktree has answered it',
    file: 'work/merge-queue/clean-check.ts',
    find: 'if (foreign.length === 0) return outcome;',
    replace: "if (foreign.length === 0 || outcome.kind === 'passed') return outcome;",
    killedBy: 'unit/work/worktree/isolation/daemons.linux.gate.test.ts',
    test: 'a fixed port ends',
  },
  {
    id: 'setup-outage-is-blamed',
    bug: 'work is rejected for a setup that also fails on files with which it has passed',
    file: 'work/merge-queue/setup-outage.ts',
    find: 'if (unexpected !== undefined) throw',
    replace: 'if (unexpected !== undefined && network !== undefined) throw',
    killedBy: 'unit/work/attempt/setup-outages.gate.test.ts',
    test: 'setup fails without saying why',
  },
  {
    id: 'missing-report-passes',
    bug: 'verify passes without writing its test report',
    file: 'work/checks/verify.ts',
    find: "{ ...result, kind: 'failed', reason: outcome.error }",
    replace: '{ ...result, reason: outcome.error }',
    killedBy: 'unit/work/checks/test-results/verify.gate.test.ts',
    test: 'reads only the reports that the command has written',
  },
];
