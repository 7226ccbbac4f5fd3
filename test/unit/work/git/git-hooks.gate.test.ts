import { chmodSync, existsSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { missingProgramIn, packageOfHooks } from '#work/git/hook-programs.ts';
import { missingFrom } from '#work/worktree/commit/ignored-files.ts';
import { openCheckout } from '#work/worktree/open/merge-checkout.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { commitWork, read, startedRun, type TestRepository, write } from '../../../support/worktree/repository.ts';
import { WorktreeSwarm } from '../attempt/worktree-swarm.ts';

function writeHook(top: string, path: string, text: string): void {
  write(top, { [path]: `#!/bin/sh\n${text}\n` });
  chmodSync(join(top, path), 0o755);
}

/** The layout of husky 9: an ignored directory whose hook runs the tracked script beside it. */
function generateHusky(top: string): void {
  write(top, { '.husky/_/.gitignore': '*' });
  writeHook(top, '.husky/_/pre-commit', '[ "$HUSKY" = 0 ] || sh -e "$(dirname "$0")/../pre-commit"');
}

function installHusky({ git, top }: TestRepository): void {
  generateHusky(top);
  git('config', 'core.hooksPath', '.husky/_');
}

const REJECTING = { '.husky/pre-commit': 'echo rejected; exit 1\n' };

interface Case {
  readonly why: string;
  install(repository: TestRepository): void;
  /** What `setup` or the agent does in the worktree. */
  change?(path: string): void;
  readonly isGuarded: boolean;
}

test.each<Case>([
  { why: 'in an ignored directory', install: installHusky, isGuarded: true },
  {
    why: 'that the agent has deleted',
    install: installHusky,
    change: (path) => rmSync(join(path, '.husky/_'), { recursive: true }),
    isGuarded: true,
  },
  ...['.git/hooks', '../hooks'].map((directory) => ({
    why: `in ${directory}, which a worktree resolves differently`,
    install: ({ git, top }: TestRepository) => {
      writeHook(top, `${directory}/pre-commit`, 'echo rejected; exit 1');
      git('config', 'core.hooksPath', directory);
    },
    isGuarded: true,
  })),
  {
    why: 'that only setup has generated',
    install: ({ git }) => git('config', 'core.hooksPath', '.husky/_'),
    change: generateHusky,
    isGuarded: false,
  },
])('a hook $why guards the commit: $isGuarded', async ({ change, install, isGuarded }) => {
  const repository = await startedRun(REJECTING);
  install(repository);
  const worktree = await openWorktree(repository.place, 't');
  change?.(worktree.path);
  write(worktree.path, { 'a.txt': 'a' });
  const outcome = await commitWork(worktree);
  worktree.release();
  expect(outcome).toMatchObject(isGuarded ? { refused: 'rejected' } : { commit: expect.any(String) });
});

test("a rejection starts with the error, and not with a hook manager's progress", async () => {
  const repository = await startedRun({
    '.husky/pre-commit': 'echo "[STARTED] tasks"; echo "a.txt: error: bad"; exit 1',
  });
  installHusky(repository);
  const worktree = await openWorktree(repository.place, 't');
  write(worktree.path, { 'a.txt': 'a' });
  expect(await commitWork(worktree)).toMatchObject({
    refused: 'a.txt: error: bad\n[STARTED] tasks\na.txt: error: bad',
  });
  worktree.release();
});

test('the pre-commit hook sees what the agent has committed with --no-verify', async () => {
  const repository = await startedRun({ '.husky/pre-commit': '! git diff --cached | grep FORBIDDEN' });
  installHusky(repository);
  const worktree = await openWorktree(repository.place, 't');
  write(worktree.path, { 'a.txt': 'FORBIDDEN\n' });
  repository.in(worktree.path, 'add', 'a.txt');
  repository.in(worktree.path, 'commit', '--no-verify', '--message', 'feat: own');
  expect(await commitWork(worktree)).toMatchObject({ refused: '+FORBIDDEN' });
  write(worktree.path, { 'a.txt': 'allowed\n' });
  expect(await commitWork(worktree)).toEqual({ commit: expect.any(String) });
  expect(repository.in(worktree.path, 'log', '--format=%s', 'main..')).toBe('feat: own');
  worktree.release();
});

test('the copied hooks and the scratch directory of a client are not named as a cause when verify fails', async () => {
  const repository = await startedRun({ '.gitignore': 'notes' });
  installHusky(repository);
  const [worktree, clean] = [await openWorktree(repository.place, 't'), await openCheckout(repository.place)];
  write(worktree.path, { notes: 'own' });
  mkdirSync(join(worktree.path, '.claude/.cc-writes'), { recursive: true });
  expect(await missingFrom(clean, worktree)).toEqual(['notes']);
  for (const { release } of [worktree, clean]) release();
});

test('commits whose hook runs lint-staged do not overlap', async () => {
  const repository = await startedRun({ 'a.txt': 'a' });
  const busy = join(repository.folder, 'busy');
  const work = 'for i in 1 2 3 4 5 6 7 8 9 10; do git stash list; done';
  writeHook(repository.top, '.git/hooks/pre-commit', `set -e # lint-staged\nmkdir ${busy}; ${work}; rmdir ${busy}`);
  const worktrees = [await openWorktree(repository.place, 'a'), await openWorktree(repository.place, 'b')];
  for (const { path } of worktrees) write(path, { 'a.txt': 'changed' });
  const outcomes = await Promise.all(worktrees.map((worktree) => commitWork(worktree)));
  for (const worktree of worktrees) worktree.release();
  expect(outcomes).toMatchObject([{ commit: expect.any(String) }, { commit: expect.any(String) }]);
});

test("what lefthook installs during a task's commit does not reach the user's hooks", async () => {
  const repository = await startedRun({ 'a.txt': 'a' });
  const install =
    'touch "$(git rev-parse --git-path hooks)/pre-push"; echo new > "$(git rev-parse --git-path info)/lefthook.checksum"';
  writeHook(
    repository.top,
    '.git/hooks/pre-commit',
    `call_lefthook() { ${install}; echo ran; exit 1; }\ncall_lefthook`,
  );
  write(repository.top, { '.git/info/lefthook.checksum': 'old' });
  const worktree = await openWorktree(repository.place, 't');
  write(worktree.path, { 'a.txt': 'changed' });
  expect(await commitWork(worktree)).toMatchObject({ refused: 'ran' });
  worktree.release();
  expect(existsSync(join(repository.top, '.git/hooks/pre-push'))).toBe(false);
  expect(read(repository.top, '.git/info/lefthook.checksum')).toBe('old');
});

test.each([
  { why: 'without setup', steps: {}, calls: 1 },
  { why: 'with setup', steps: { setup: 'true' }, calls: 2 },
])('a hook that lacks its program parks the task $why after $calls rounds', async ({ calls, steps }) => {
  const swarm = new WorktreeSwarm({ files: { '.husky/pre-commit': 'no-such-linter\n' }, ...steps });
  installHusky(swarm.repository);
  const { a } = await swarm.work({
    a: ({ cwd }) => {
      write(cwd, { 'a.txt': 'a' });
      return '';
    },
  });
  expect(a).toMatchObject({ state: 'parked', reason: expect.stringMatching(/`setup`.*no-such-linter/) });
  expect(swarm.calls).toHaveLength(calls);
});

test('a package that a husky hook always runs is found before any agent starts', async () => {
  const repository = await startedRun({ 'a.txt': 'a' });
  installHusky(repository);
  const programs = join(repository.top, 'node_modules/.bin');
  mkdirSync(programs, { recursive: true });
  write(programs, { linter: '' });
  const find = async (script: string, environment: Readonly<Record<string, string>> = {}) => {
    write(repository.top, { '.husky/pre-commit': script });
    return (await packageOfHooks(repository.top, { HOME: repository.folder, ...environment }))?.program;
  };
  for (const script of ['linter', '# check\necho a\nnpx --no -- linter -q', 'pnpm exec linter']) {
    expect(await find(script), script).toBe('linter');
  }
  for (const script of ['linter || true', '[ -d node_modules ] || exit 0\nlinter', 'echo linter', 'npx other']) {
    expect(await find(script), script).toBeUndefined();
  }
  expect(await find('linter', { HUSKY: '0' })).toBeUndefined();
  expect(await find('linter', { PATH: programs })).toBeUndefined();
});

test.each([
  { output: 'start\n.husky/pre-commit: line 1: eslint: command not found', isMissing: true },
  { output: 'npm error npx canceled due to missing packages and no YES option', isMissing: true },
  { output: "Error: Cannot find module '@commitlint/config-conventional'", isMissing: true },
  { output: "Error: Cannot find module './moved.js'", isMissing: false },
  { output: "a.ts(1,2): error TS2307: Cannot find module 'left-pad'", isMissing: false },
  { output: 'expected 200, got 404: not found', isMissing: false },
])('$output reports a missing program: $isMissing', ({ isMissing, output }) => {
  expect(missingProgramIn(output) !== undefined).toBe(isMissing);
});
