import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { backlogOf } from '../../support/runs/divided-backlog.ts';
import { signCommits } from '../../support/worktree/signer.ts';

test('each item lands as a commit like that of a task, and is shown and reverted together with its repair', async () => {
  const { backlog, project, repository, run, subjects } = backlogOf();
  const { git, top } = repository;
  const hook = join(top, '.git/hooks/commit-msg');
  writeFileSync(
    hook,
    `#!/bin/sh\ngrep -qE '^(fix: |Revert)' "$1" || exit 3\necho "Change-Id: I$(git hash-object "$1")" >>"$1"`,
  );
  chmodSync(hook, 0o755);
  signCommits(repository);
  project.write('strict', '');

  const ended = await run();
  expect(ended.exitCode, ended.stdout + ended.stderr).toBe(0);
  expect(subjects()).toEqual(
    ['item-1', 'item-2', 'item-3+item-4', 'the rest', 'item-2'].map((name) => `fix: Do ${name}`),
  );
  expect(git('log', '-1', '--format=%B', 'main~3')).toMatch(
    /^fix: Do item-2\n\nFixes \(#99\)\n\nRefs: #2\nAssisted-by: A model\nChange-Id: \w+\nRaft-Part: 2\/4 item-2\nRaft-Task: \S+\/fixes$/,
  );
  const all = git('log', '--format=raw', 'origin/main..main');
  expect([all.match(/^gpgsig/gm).length, new Set(all.match(/Change-Id.*/g)).size]).toEqual([5, 5]);
  expect(project.read('verified')).toBe('\nfixes\nrepair\n');

  const { run: record } = await backlog.show();
  const [own, repair] = ['main~3', 'main'].map((name) => git('rev-parse', '--short=8', name));
  expect((await backlog.command('runs', 'show')).stdout).toContain(`[done] item-2: Wish 2 (${own}, ${repair})`);
  const changed = async (id: string) =>
    (await backlog.command('task', 'diff', id)).stdout.match(/(?<=^\+\+\+ b\/).*/gm);
  expect(await changed('item-2')).toEqual(['item-2.test', 'list', 'item-2.fix']);
  expect(await changed('fixes')).toHaveLength(5);
  expect((await backlog.command('task', 'diff', 'item-3')).stderr).toContain('include those of item-4');
  expect((await backlog.command('task', 'diff', 'itme-2')).stderr).toContain('items with commits: item-1, item-2');
  const refused = await backlog.command('task', 'revert', 'item-3');
  expect(refused.stderr).toMatch(/shares commit \w+ with item-4.*run: raft-manager task revert \S+\/fixes/s);

  expect((await backlog.command('task', 'revert', 'item-2')).stderr).toContain('gh issue reopen --repo=acme/app 2');
  expect(backlog.filesOnMain().filter((name) => name.startsWith('item'))).toEqual(['item-1.test', 'item-3+item-4']);
  expect(git('show', 'main:list')).toMatch(/^item-1 new\n.*item-2 old$/s);
  expect(project.read('verified')).toContain('revert-item-2');
  expect((await backlog.command('runs', 'show', record.id)).stdout).toMatch(/^3 of 4 done, 1 reverted/m);
  expect((await backlog.command('task', 'revert', 'item-2')).stderr).toContain('is already reverted by');

  expect((await backlog.command('task', 'revert', 'fixes')).exitCode).toBe(0);
  expect(git('diff', 'origin/main', 'main')).toBe('');
});

test('a pull request names the commits of each item, and closes a reverted one only after it is restored', async () => {
  const { backlog, project, repository, run } = backlogOf();
  await run('--pr');
  const closed = () => (backlog.github.pull.body.match(/(?<=Closes #)\d/g) ?? []).sort().join('');
  const first = repository.in(backlog.bare, 'rev-parse', '--short=8', `${backlog.github.pull.headRefName}~3`);
  expect(backlog.github.pull.body).toContain(`Wish 1 Closes #1\n  - ${first}\n`);
  expect(project.read('prompt')).toMatch(/### private.txt \(edited\)\n\d+ \* the whole file/);
  expect(project.read('prompt')).not.toMatch(/A secret|is private/);

  const { taskId } = JSON.parse((await backlog.command('task', 'revert', 'item-1', '--json')).stdout);
  expect(closed()).toBe('234');
  await backlog.command('task', 'revert', taskId);
  expect(closed()).toBe('1234');
});

test('the commits of items follow a target that moves while the model divides them', async () => {
  const { project, repository, run, subjects } =
    backlogOf(`git -C "$(cat "$here/top")" commit -q -m 'Of the user' || true
    exec node "$here/divider.mjs" "$1"`);
  project.write('top', repository.top);
  writeFileSync(join(repository.top, 'users.txt'), 'x');
  repository.git('add', 'users.txt');
  const ended = await run();
  expect(ended.exitCode, ended.stdout + ended.stderr).toBe(0);
  expect(subjects()).toEqual(['Of the user', 'Do item-1', 'Do item-2', 'Do item-3+item-4', 'Do the rest']);
  expect(project.read('divided')).toBe('fixes\n');
  const [, commit] = /item-2: Wish 2 \((\w+)\)/.exec(ended.stdout);
  expect(repository.git('rev-parse', '--short=8', 'main~2')).toBe(commit);
});

test('if the model loses lines twice, the task lands as one commit with a note', async () => {
  const divide = `echo "VERDICT $RAFT_REVIEW_ID:" '{"commits": [{"message": "m", "items": [], "lines": "1"}]}'; exit`;
  const { backlog, project, run, subjects } = backlogOf(divide);
  expect((await run()).exitCode).toBe(0);
  expect(subjects()).toEqual(['fix: do all']);
  expect([project.read('divided'), project.read('verified')]).toEqual(['fixes\nfixes\n', '\nfixes\n']);
  const [{ attempts, notes }] = (await backlog.show()).tasks;
  expect([attempts, notes.at(-1).text]).toEqual([1, expect.stringMatching('lands as one commit.*not assigned: 2-')]);
});
