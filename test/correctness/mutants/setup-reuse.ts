import type { Mutant } from './mutant.ts';

const STORE = 'unit/work/worktree/setup/store.gate.test.ts';

export const SETUP_REUSE_MUTANTS: readonly Mutant[] = [
  {
    id: 'setup-key-ignores-values',
    bug: 'the output of setup is reused although a variable has another value',
    file: 'work/worktree/setup/key.ts',
    find: 'variables.sort()',
    replace: 'variables.map(([name]) => name).sort()',
    killedBy: STORE,
    test: 'setup runs again for other inputs or variables',
  },
  {
    id: 'edited-output-is-reused',
    bug: 'the output of setup is reused although a test has edited it',
    file: 'work/worktree/setup/store.ts',
    find: 'changed.length > 0 || before.size === 0',
    replace: 'before.size === 0',
    killedBy: STORE,
    test: 'nothing that a test has done to the output is reused',
  },
  {
    id: 'failed-setup-is-stored',
    bug: 'the partial output of a failed setup is reused',
    file: 'work/worktree/setup/reuse.ts',
    find: "result.kind === 'passed' && watch !== undefined",
    replace: 'watch !== undefined',
    killedBy: STORE,
    test: 'the output of a failed install is not reused',
  },
  {
    id: 'copy-keeps-other-path',
    bug: 'a copy of the output of setup runs the code of the checkout in which it was made',
    file: 'work/worktree/setup/output.ts',
    find: "found === 'replaceable'",
    replace: "found === 'fixed'",
    killedBy: STORE,
    test: 'text and links get the path of their checkout',
  },
  {
    id: 'installer-copies-its-slot',
    bug: 'a task gets the port that an install script has written for another checkout',
    file: 'work/worktree/setup/reuse.ts',
    find: 'const effect = step.lacksInputs ?',
    replace: 'const effect = isScript(step) ?',
    killedBy: STORE,
    test: 'writes the port of its checkout',
  },
  {
    id: 'spare-keeps-its-process',
    bug: "a directory in which a process still works becomes the next task's worktree",
    file: 'work/worktree/spares/create.ts',
    find: 'isDirectoryInUse(trash)',
    replace: 'isDirectoryInUse(draft.path)',
    killedBy: 'unit/work/worktree/spares/spares.gate.test.ts',
    test: 'works in it',
  },
];
