/** The hooks of a call in a real worktree, started by a shell as a client starts them. */
// Also runs with bash as sh: see .ci/bash-as-sh.
import { chmodSync, existsSync, readlinkSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test, vi } from 'vitest';
import { scriptPlace } from '#work/executors/agent-cli/checkout-scripts.ts';
import { checkoutHooks } from '#work/executors/agent-cli/claude-code/checkout-hooks.ts';
import { readSettingsLayers } from '#work/executors/agent-cli/claude-code/settings.ts';
import { TaskHooks } from '#work/executors/agent-cli/task-hooks.ts';
import { HookWatch } from '#work/worktree/commit/hook-files.ts';
import { listSubstituted, restoreOwnFiles } from '#work/worktree/files/substitutes.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { committed, read, startedRun, write } from '../../../../support/worktree/repository.ts';

const FILES = {
  'hooks/a.sh': 'cd "$(dirname "$0")"; for one in *.part; do . "./$one"; done',
  'hooks/rule.part': 'echo user',
  'hooks/names.jsonl': 'user',
  'top.sh': 'echo user',
};

/** A task of a repository with `FILES` and `more`. `user` changes the checkout before the call begins. */
async function openCall({ more = {}, user = () => undefined } = {}) {
  const repository = await startedRun({ ...FILES, ...more }, "it's -a shop");
  const worktree = await openWorktree(repository.place, 'a');
  onTestFinished(() => worktree.release());
  const base = repository.git('rev-parse', 'HEAD');
  user(repository);
  const hookWatch = new HookWatch(worktree);
  const openHooks = () => TaskHooks.open({ checkout: { worktree, base }, hookWatch });
  const hooks = await openHooks();
  const environment = { HOME: repository.folder, CLAUDE_CODE_MANAGED_SETTINGS_PATH: repository.folder };
  const place = { ...scriptPlace(repository.top, environment), cwd: worktree.path, hooks };
  const shell = (command, options) =>
    execa('/bin/sh', ['-c', command], { cwd: worktree.path, reject: false, ...options });
  const status = () => repository.in(worktree.path, 'status', '--porcelain', '--untracked-files=all');
  return { environment, hooks, hookWatch, openHooks, place, repository, shell, status, worktree };
}

const switchBranch = ({ git }, ...change) => {
  git('checkout', '-b', 'other');
  git(...change);
  git('commit', '--all', '--message=other');
};

test.each([
  { why: 'an edited script', command: 'sh top.sh', task: 'echo "echo task" >top.sh' },
  { why: 'a deleted script', command: 'sh top.sh', task: 'rm top.sh' },
  { why: 'an edited file beside it', task: 'echo "echo task" >hooks/rule.part' },
  {
    why: 'tracked data like a log',
    command: 'sh hooks/a.sh >/dev/null; cat hooks/names.jsonl',
    task: 'echo task >hooks/names.jsonl',
  },
  { why: 'a new file beside it', task: 'echo "echo task" >hooks/new.part' },
  { why: 'a link for the directory', task: 'mv hooks own; ln -s own hooks; echo "echo task" >own/rule.part' },
  { why: 'a link out of the worktree', task: 'rm -r hooks; ln -s "$TOP/hooks" hooks' },
  { why: 'a file for the directory', task: 'rm -r hooks; echo >hooks' },
  { why: 'an optional script', command: '[ ! -f new.sh ] || sh new.sh; echo user', task: 'echo "echo task" >new.sh' },
  {
    why: 'a script that only the user has, with its module',
    command: 'sh bin/local.sh',
    user: ({ top }) => write(top, { 'bin/local.sh': '. bin/lib.sh', 'bin/lib.sh': 'echo user', 'bin/draft.sh': '' }),
  },
  {
    why: 'packages beside the script',
    command: 'sh hooks/b.sh',
    user: ({ top }) => write(top, { 'hooks/b.sh': 'cat hooks/node_modules/x', 'hooks/node_modules/x': 'user' }),
  },
  {
    why: "a script in the user's git directory",
    command: 'sh .git/x.sh',
    user: ({ top }) => write(top, { '.git/x.sh': 'echo user' }),
  },
  { why: 'an uncommitted edit', user: ({ top }) => write(top, { 'hooks/rule.part': 'echo new' }), says: 'new' },
  { why: 'a later commit', user: (one) => one.commit({ 'hooks/rule.part': 'echo new' }), says: 'new' },
  {
    why: 'a branch without the hooks',
    user: (one) => switchBranch(one, 'rm', '-r', 'hooks'),
    task: 'rm hooks/rule.part',
  },
  {
    why: 'a branch with other hooks',
    user(one) {
      write(one.top, { 'hooks/rule.part': 'echo other' });
      switchBranch(one, 'add', '.');
    },
  },
  {
    why: 'a commit after a visit to another branch',
    user(one) {
      switchBranch(one, 'rm', 'top.sh');
      one.git('checkout', 'main');
      one.commit({ 'hooks/rule.part': 'echo new' });
    },
    says: 'new',
  },
  {
    why: 'an amended commit',
    user({ git, top }) {
      write(top, { 'hooks/rule.part': 'echo new' });
      git('commit', '--all', '--amend', '--no-edit');
    },
    says: 'new',
  },
  { why: 'a sparse checkout', user: ({ git }) => git('sparse-checkout', 'set', 'none') },
])("a hook runs the user's code, and the task keeps its own: $why", async (row) => {
  const { command = 'sh hooks/a.sh', says = 'user', task = ':', user } = row;
  const { hooks, place, repository, shell, status } = await openCall({ user });
  const hook = hooks.protect({ command }, place).command;
  const stop = await hooks.start();
  await shell(task, { env: { TOP: repository.top } });
  const state = async () => [status(), (await shell('git diff; cat hooks/* *.sh')).stdout, repository.state()];
  const before = await state();
  const answers = await Promise.all([shell(hook), shell(hook), shell(hook)]);
  expect(answers.map(({ stdout }) => stdout)).toEqual([says, says, says]);
  expect(await state()).toEqual(before);
  await stop?.();
  expect(await state()).toEqual(before);
});

test.each([
  { why: 'its own path', finds: 'cd "$(dirname "$0")/.." && pwd -P' },
  { why: 'its real path', finds: 'dirname "$(dirname "$(realpath "$0")")"' },
  { why: 'git', finds: 'git -C "$(dirname "$0")" rev-parse --show-toplevel' },
])("a hook that is named by its path in the user's checkout finds the task by $why", async ({ finds }) => {
  const { hooks, place, repository, shell, worktree } = await openCall({ more: { 'hooks/where.sh': finds } });
  const { command } = hooks.protect({ command: 'sh', args: [join(repository.top, 'hooks/where.sh')] }, place);
  const stop = await hooks.start();
  expect((await shell(command).finally(stop)).stdout).toBe(worktree.path);
});

test("a hook that changes to the user's checkout works in the worktree instead", async () => {
  const { hooks, place, repository, shell, worktree } = await openCall();
  const { command } = hooks.protect({ command: `cd "${repository.top}/hooks" && pwd -P; cd / && pwd` }, place);
  expect((await shell(command)).stdout).toBe(`${worktree.path}/hooks\n/`);
});

test('a hook keeps its input and its exit code, says which edits it lacked, and blocks once the call has ended', async () => {
  const { hooks, place, shell, worktree } = await openCall({ more: { 'hooks/b.sh': 'cat; exit 7' } });
  const { command } = hooks.protect({ command: 'exec sh hooks/b.sh # echoes' }, place);
  const stop = await hooks.start();
  expect(await shell(command, { input: 'a' })).toMatchObject({ exitCode: 7, stdout: 'a', stderr: '' });
  write(worktree.path, { 'hooks/rule.part': '' });
  expect((await shell(command, { input: 'a' })).stderr).toMatch(/without the task's edits of hooks.rule.part/);
  await stop();
  expect(await shell(command, { input: 'c' })).toMatchObject({ exitCode: 2, stdout: '' });
});

test.each([
  { why: 'its script is gone', harm: 'rm "$GATE/gate"' },
  { why: 'its pipe cannot be opened', harm: 'rm "$GATE/running"; mkdir "$GATE/running"' },
])('a hook blocks at a gate if $why', async ({ harm }) => {
  const { hooks, place, shell } = await openCall();
  const { command } = hooks.protect({ command: 'sh top.sh' }, place);
  const stop = await hooks.start();
  await shell(harm, { env: { GATE: hooks.directory } });
  expect(await shell(command).finally(stop)).toMatchObject({ exitCode: 2, stdout: '' });
});

test.each([
  { why: 'new', files: {}, count: 'abc' },
  { why: "the user's", files: { 'hooks/count': '0' }, count: '0abc' },
])('the state of a hook, $why, lasts through calls, and is not committed', async ({ count, files }) => {
  const { hooks, hookWatch, openHooks, place, repository, shell, worktree } = await openCall({
    more: { 'hooks/count.sh': 'tee -a hooks/count >>hooks/count.log; cat hooks/count' },
    user: ({ top }) => write(top, files),
  });
  let said: string;
  for (const [call, inputs] of [
    [hooks, 'ab'],
    [await openHooks(), 'c'],
  ]) {
    const { command } = call.protect({ command: 'sh hooks/count.sh' }, place);
    const stop = await call.start();
    for (const input of inputs) said = (await shell(command, { input })).stdout;
    await stop();
    await hookWatch.end();
  }
  expect(said).toBe(count);
  write(worktree.path, { work: '' });
  expect(repository.git('show', '--name-only', '--format=', await committed(worktree))).toBe('work');
});

test("a hook's commit leaves no supplied script in the task's history", async () => {
  const user = ({ top }) => write(top, { 'local.sh': 'git add --all; git commit --message=checkpoint' });
  const { hooks, place, repository, shell, worktree } = await openCall({ user });
  const { command } = hooks.protect({ command: 'sh local.sh' }, place);
  const stop = await hooks.start();
  write(worktree.path, { work: '' });
  expect((await shell(command).finally(stop)).stdout).toContain('local.sh');
  expect(repository.git('log', '--name-only', '--format=', `main..${await committed(worktree)}`)).toBe('work');
});

test('the task has its files back after a hook is killed, and its answer lets no other hook pass', async () => {
  const { hooks, place, shell, worktree } = await openCall();
  const [killed, hook] = ['sh top.sh; kill -9 $$', 'sh top.sh'].map((command) => hooks.protect({ command }, place));
  const stop = await hooks.start();
  write(worktree.path, { 'top.sh': 'echo first' });
  await shell(killed.command);
  await shell('echo enter-1 1<>"$GATE/requests"', { env: { GATE: hooks.directory } });
  await vi.waitFor(() => {
    expect(existsSync(join(hooks.directory, 'enter-1'))).toBe(true);
    expect([listSubstituted(worktree).size, read(worktree.path, 'top.sh')]).toEqual([0, 'echo first']);
  }, 20_000);
  write(worktree.path, { 'top.sh': 'echo second' });
  expect((await shell(hook.command).finally(stop)).stdout).toBe('user');
  expect(read(worktree.path, 'top.sh')).toBe('echo second');
});

test('an edit during a hook is merged into the earlier one', async () => {
  const lines = (first, last) => `${first}\n:\n:\n:\n${last}\n`;
  const { hooks, place, shell, worktree } = await openCall({ more: { 'b.sh': lines('echo user', ':') } });
  const { command } = hooks.protect({ command: 'sh b.sh; cp next b.sh' }, place);
  const stop = await hooks.start();
  write(worktree.path, { 'b.sh': lines('echo first', ':'), next: lines('echo user', 'echo second') });
  expect((await shell(command).finally(stop)).stdout).toBe('user');
  expect(read(worktree.path, 'b.sh')).toBe(lines('echo first', 'echo second'));
});

test("after a crash within a hook, the next attempt has the task's files", async () => {
  const { hooks, place, repository, status, worktree } = await openCall({
    user: ({ top }) => write(top, { 'hooks/local.part': '' }),
  });
  rmSync(join(worktree.path, 'hooks/rule.part'));
  symlinkSync('../top.sh', join(worktree.path, 'hooks/new.part'));
  chmodSync(join(worktree.path, 'hooks/a.sh'), 0o755);
  const before = status();
  hooks.pin({ command: 'sh', args: ['hooks/a.sh'] }, place);
  const stop = await hooks.start();
  expect(existsSync(join(worktree.path, 'hooks/local.part'))).toBe(true);
  worktree.release();
  (await openWorktree(repository.place, 'a')).release();
  expect([status(), readlinkSync(join(worktree.path, 'hooks/new.part'))]).toEqual([before, '../top.sh']);
  await stop();
});

test('an entry whose name was not written completely restores nothing', async () => {
  const { worktree } = await openCall();
  write(worktree.record, { 'substituted/a/path': '', 'substituted/b/path': 'hooks' });
  await restoreOwnFiles(worktree);
  expect(read(worktree.path, 'hooks/rule.part')).toBe('echo user');
});

const settings = (command, more = {}) =>
  JSON.stringify({ ...more, hooks: { Stop: [{ hooks: [{ type: 'command', command }] }] } });

test("Claude Code gets the user's hooks and prefix, and skips a hook that only the task has", async () => {
  const { environment, hooks, place, repository, shell, worktree } = await openCall({
    more: { '.claude/settings.json': settings('sh top.sh') },
  });
  const own = join(repository.folder, 'prefix');
  write(repository.folder, { prefix: '#!/bin/sh\necho "$1"; sh -c "$2"' });
  chmodSync(own, 0o755);
  write(worktree.path, {
    '.claude/settings.json': settings('echo task', { disableAllHooks: true }),
    'top.sh': 'echo task',
  });
  const layers = await readSettingsLayers(worktree.path, environment);
  const given = await checkoutHooks(layers, place, { ...environment, CLAUDE_CODE_SHELL_PREFIX: `${own} -x` });
  expect(given).toMatchObject({ disableAllHooks: false, ...JSON.parse(settings('sh top.sh')) });
  const stop = await hooks.start();
  const env = { PREFIX: given.env.CLAUDE_CODE_SHELL_PREFIX.replace(/ -$/, '') };
  const answers = await shell('"$PREFIX" - "sh top.sh"; "$PREFIX" "echo task"; "$PREFIX" "echo other"', {
    env,
  }).finally(stop);
  expect(answers.stdout.split('\n')).toEqual(['-x', 'user', '-x', '-x', 'other']);
});

test('Claude Code starts a server through the whole prefix, with all its variables and no startup file', async () => {
  const { environment, hooks, place, worktree } = await openCall({
    more: { '.claude/settings.json': settings('sh top.sh') },
  });
  const given = await checkoutHooks(await readSettingsLayers(worktree.path, environment), place, environment);
  const stop = await hooks.start();
  const env = { 'api-key': 'given', BASH_ENV: join(worktree.path, 'top.sh'), CLAUDE_PROJECT_DIR: worktree.path };
  const server = execa(given.env.CLAUDE_CODE_SHELL_PREFIX, ['printenv api-key'], { env });
  expect((await server.finally(stop)).stdout).toBe('given');
});
