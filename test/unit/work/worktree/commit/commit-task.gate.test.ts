import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { checkRepository } from '#work/worktree/checkout/check.ts';
import { catchUpWithHead } from '#work/worktree/commit/catch-up.ts';
import { commitTask, recentSubjects } from '#work/worktree/commit/commit.ts';
import { changeRecord } from '#work/worktree/record/record.ts';
import { installHooks, REJECTS_DUPLICATES, SIGN_OFF, SIGNS_OFF } from '../../../../support/worktree/message-hooks.ts';
import { preparedTask } from '../../../../support/worktree/prepared.ts';
import { write } from '../../../../support/worktree/repository.ts';

const TRAILER = 'Raft-Task: r1/t';
const NEEDS_TYPE = `head -1 "$1" | grep -q '^feat: ' || { echo 'the subject needs a type'; exit 1; }`;
const ADDS_CHANGE_ID = `grep -q ^Change-Id: "$1" || echo "Change-Id: I$$" >> "$1"`;
const SIGNS = 'cat > /dev/null; printf "\\n[GNUPG:] SIG_CREATED \\n" >&2; echo SIGNATURE';

const startedTask = preparedTask({ 'a.txt': 'a' });

async function openTask() {
  const { repository, worktree } = await startedTask();
  const git = (...args: readonly string[]): string => repository.in(worktree.path, ...args);
  const edit = (text: string): void => write(worktree.path, { 'a.txt': text });
  const script = (name: string, text: string): string => {
    write(repository.top, { [`.git/${name}`]: `#!/bin/sh\n${text}\n` });
    chmodSync(join(repository.top, '.git', name), 0o755);
    return join(repository.top, '.git', name);
  };
  return {
    repository,
    worktree,
    git,
    edit,
    script,
    commit: (output = '') => commitTask(worktree, { task: { id: 't', title: 't', prompt: 'Add a greeting.' }, output }),
    commitAsAgent: (message: string): void => {
      edit(message);
      git('commit', '--quiet', '--all', '--no-verify', '--no-gpg-sign', '--author=Bo <bo@example.com>', '-m', message);
    },
    message: (): string => git('log', '-1', '--format=%B'),
    subjects: (): readonly string[] => git('log', '--reverse', '--format=%s', 'raft/r1/result..').split('\n'),
  };
}

test('makes no commit without a change', async () => {
  const { commit, subjects } = await openTask();
  expect(await commit('COMMIT: feat: nothing')).toEqual({ commit: undefined });
  expect(subjects()).toEqual(['']);
});

test('falls back to the prompt, and names run and task', async () => {
  const { commit, edit, git, message } = await openTask();
  edit('b');
  const outcome = await commit('Done.');
  const tip = git('rev-parse', 'HEAD');
  expect(outcome).toEqual({ commit: tip });
  expect(message()).toBe(`Add a greeting\n\n${TRAILER}`);
});

test('returns the same commit until something changes, also without the record', async () => {
  const { commit, edit, git, script, worktree } = await openTask();
  script('hooks/commit-msg', ADDS_CHANGE_ID);
  edit('b');
  const environment = { GIT_COMMITTER_DATE: '@1000000000 +0000' };
  const first = await commitTask(worktree, { task: { id: 't', title: 't' }, output: 'COMMIT: feat: b', environment });
  for (const output of ['COMMIT: feat: b', '']) {
    expect(await commit(output)).toEqual(first);
    await changeRecord(worktree.record, { message: undefined });
    expect(await commit(output)).toEqual(first);
  }
  git('tag', 'published');
  await changeRecord(worktree.record, { message: undefined });
  expect(await commit()).toEqual(first);
});

test('later rounds keep the message until the agent proposes another', async () => {
  const { commit, commitAsAgent, edit, message, script, subjects } = await openTask();
  script('hooks/commit-msg', ADDS_CHANGE_ID);
  edit('b');
  await commit('COMMIT: feat: greet\n\nBecause.');
  const first = message();
  expect(first).toMatch(/^feat: greet\n\nBecause\.\n\nRaft-Task: r1\/t\nChange-Id: I\d+$/);
  edit('c');
  await commit('Fixed the failing test.');
  commitAsAgent('fix the test again');
  await commit('Fixed.');
  expect(message().split('\n').sort()).toEqual(first.split('\n').sort());
  await commit('COMMIT: feat: welcome');
  expect(message()).toBe(`feat: welcome\n\n${first.split('\n').at(-1)}\n${TRAILER}`);
  expect(subjects()).toEqual(['feat: greet', 'feat: greet', 'feat: welcome']);
});

test.each([
  { why: 'one hook signs off', hooks: { 'prepare-commit-msg': SIGNS_OFF } },
  { why: 'another rejects a duplicate', hooks: { 'prepare-commit-msg': SIGNS_OFF, 'commit-msg': REJECTS_DUPLICATES } },
  { why: 'a hook appends a paragraph', hooks: { 'commit-msg': `printf '\\n${SIGN_OFF}\\n' >>"$1"` } },
])('a trailer that the agent or an earlier round has is not repeated when $why', async ({ hooks }) => {
  const { commit, commitAsAgent, edit, message, repository, worktree } = await openTask();
  installHooks(repository, hooks);
  commitAsAgent('feat: greet');
  const first = await commit('Done.');
  expect(
    message()
      .match(/^(Signed-off-by|Raft-Task).*/gm)
      .sort(),
  ).toEqual([TRAILER, SIGN_OFF]);
  edit('c');
  expect(await commit('Fixed.')).not.toEqual(first);
  expect(
    message()
      .match(/^(Signed-off-by|Raft-Task).*/gm)
      .sort(),
  ).toEqual([TRAILER, SIGN_OFF]);
  const second = await commit('Fixed.');
  expect(second).toHaveProperty('commit');
  await changeRecord(worktree.record, { message: undefined });
  expect(await commit('Fixed.')).toEqual(second);
});

const CO_AUTHOR = 'Co-authored-by: Cy <cy@example.com>';

test.each([
  { why: 'a proposed subject', block: SIGN_OFF, output: 'COMMIT: feat: b', kept: [SIGN_OFF] },
  { why: 'a folded line', block: 'Note: one\n  two', output: '', kept: ['Note: one', '  two'] },
  { why: 'a remark among them', block: `[bo: tidied]\n${SIGN_OFF}`, output: '', kept: [SIGN_OFF] },
  { why: 'no space after the colon', block: 'Bug:7', output: 'COMMIT: feat: b', kept: ['Bug: 7'] },
  { why: 'a closing keyword', block: 'Fixes: #9', output: 'COMMIT: feat: b', kept: ['Fixes: (#9)'] },
  { why: 'a forged task', block: 'Raft-Task: r1/other', output: 'COMMIT: feat: b', kept: [] },
])("git finds the trailers of the agent's commit after $why", async ({ block, kept, output }) => {
  const { commit, commitAsAgent, git } = await openTask();
  commitAsAgent(`feat: a\n\n${block}`);
  await commit(output);
  expect(git('log', '-1', '--format=%(trailers:only)').split('\n')).toEqual([...kept, TRAILER]);
});

test('trailers outlast an undone commit, a rejected subject and a second pass that replaces the commit', async () => {
  const { commit, commitAsAgent, git, message, script, worktree } = await openTask();
  script('hooks/pre-commit', 'true');
  script('hooks/commit-msg', NEEDS_TYPE);
  commitAsAgent(`greet\n\n${SIGN_OFF}`);
  expect(await commit('COMMIT: Greet')).toHaveProperty('refused');
  await commit('feat: greet');
  expect(message()).toBe(`feat: greet\n\n${SIGN_OFF}\n${TRAILER}`);
  git('reset', '--soft', 'HEAD~');
  commitAsAgent(`repair\n\n${CO_AUTHOR}`);
  await commitTask(worktree, { task: { id: 't', title: 't' }, output: '', keepsMessage: true });
  expect(message()).toBe(`feat: greet\n\n${SIGN_OFF}\n${CO_AUTHOR}\n${TRAILER}`);
});

test('a trailer that a hook forbids does not block the commit', async () => {
  const { commit, commitAsAgent, message, script } = await openTask();
  script('hooks/commit-msg', '! grep -q ^Co-authored-by "$1"');
  commitAsAgent(`greet\n\n${CO_AUTHOR}`);
  await commit('COMMIT: feat: greet');
  expect(message()).toBe(`feat: greet\n\n${TRAILER}`);
});

test('takes the messages of the agent, cleans them and adds no commit', async () => {
  const { commit, commitAsAgent, git, message, subjects } = await openTask();
  commitAsAgent('feat: \u001b[2Jone\n\nRaft-Task: r1/other');
  commitAsAgent('add tests');
  await commit('Done.');
  expect(message()).toBe(`feat: one\n\n* add tests\n\n${TRAILER}`);
  expect(subjects()).toHaveLength(2);
  expect(git('log', '-1', '--format=%an %B', 'HEAD^')).toBe('Bo feat: one');
  expect(git('status', '--porcelain')).toBe('');
});

test('never rewrites a commit of the user', async () => {
  const { commit, git, message, repository } = await openTask();
  repository.git('checkout', '--quiet', '-b', 'feature');
  const theirs = repository.commit({ 'b.txt': 'b' });
  repository.git('checkout', '--quiet', 'main');
  git('merge', '--quiet', '--ff-only', 'feature');
  await commit();
  expect(git('rev-parse', 'HEAD^')).toBe(theirs);
  expect(message()).toBe(`Add a greeting\n\n${TRAILER}`);
});

test.each(['edits', 'commits'])('the last line answers a commit-msg rejection when the agent %s', async (how) => {
  const { commit, commitAsAgent, edit, script, subjects } = await openTask();
  script('hooks/commit-msg', NEEDS_TYPE);
  if (how === 'edits') edit('b');
  else commitAsAgent(`Add a greeting\n\n${TRAILER}`);
  expect(await commit('feat: not a subject yet')).toEqual({
    refused: expect.stringMatching(/needs a type/),
    advice: expect.stringMatching(/"Add a greeting".*Report a new commit message/),
  });
  expect(await commit('COMMIT: wrong\n\nfeat: only the body')).toMatchObject({
    advice: expect.stringContaining('"wrong'),
  });
  expect(await commit('Sorry.\nfeat: greet\n')).toEqual({ commit: expect.any(String) });
  edit('c');
  await commit('feat: no longer a subject');
  expect(subjects()).toEqual(['feat: greet', 'feat: greet']);
});

test('a pre-commit rejection keeps the proposal and does not ask for a subject', async () => {
  const { commit, edit, script, subjects } = await openTask();
  edit('b');
  await commit();
  script('hooks/pre-commit', 'if grep -q TODO a.txt; then echo found a TODO; exit 1; fi');
  edit('TODO');
  expect(await commit('COMMIT: feat: greet')).toEqual({
    refused: 'found a TODO',
    advice: expect.stringContaining('hooks'),
  });
  edit('c');
  await commit('I removed it.');
  expect(subjects()).toEqual(['Add a greeting', 'feat: greet']);
});

test('restores the trailer and removes control characters after a hook has replaced the message', async () => {
  const { commit, edit, message, script } = await openTask();
  script('hooks/commit-msg', `printf 'APP-1 \\033[1mgreet\\n' > "$1"`);
  edit('b');
  await commit();
  expect(message()).toBe(`APP-1 greet\n\n${TRAILER}`);
});

test.each(['raft-manager', 'the agent'])(
  'a conflict with the base counts as work when %s concludes it',
  async (who) => {
    const { commit, edit, git, repository, worktree } = await openTask();
    edit('head');
    git('commit', '--quiet', '--all', '-m', 'landed');
    git('branch', '--force', 'raft/r1/result', 'HEAD');
    const base = repository.commit({ 'a.txt': 'base' });
    await catchUpWithHead(worktree, { head: git('rev-parse', 'HEAD'), base });
    edit('head');
    if (who === 'the agent') git('commit', '--quiet', '--all', '--no-edit');
    const outcome = await commit('KEEP OURS: a.txt');
    expect(outcome).toEqual({ commit: git('rev-parse', 'HEAD') });
    expect(git('rev-parse', 'HEAD^2')).toBe(base);
    expect(await commit()).toEqual(outcome);
  },
);

test('concludes a merge of the head that leaves no change', async () => {
  const { commit, edit, git, repository } = await openTask();
  edit('b');
  await commit();
  git('branch', '--force', 'raft/r1/result', repository.commit({ 'a.txt': 'b' }));
  git('merge', '--quiet', '--no-commit', 'raft/r1/result');
  expect(await commit()).toEqual({ commit: undefined });
  expect(git('rev-parse', 'HEAD^2')).toBe(git('rev-parse', 'main'));
});

test.each(['openpgp', 'x509'])('signs the commits of the agent with %s', async (format) => {
  const { commit, commitAsAgent, edit, git, script } = await openTask();
  git('config', 'commit.gpgSign', 'yes');
  git('config', 'gpg.format', format);
  git('config', `gpg.${format}.program`, script('signer', SIGNS));
  commitAsAgent('one\n\n    indented\n\tand tabbed');
  const written = git('log', '-1', '--format=%an %ad %T %B');
  commitAsAgent('two');
  edit('three');
  await commit();
  expect(git('rev-list', '--header', 'HEAD').match(/^gpgsig /gm)).toHaveLength(3);
  expect(git('log', '-1', '--format=%an %ad %T %B', 'HEAD~2')).toBe(written);
});

test('warns up front about a key that needs a prompt, and runs no program of the repository', async () => {
  const { git, repository, script } = await openTask();
  const notes = async () => (await checkRepository(repository.top)).notes;
  git('config', 'commit.gpgSign', 'true');
  git('config', '--global', 'gpg.program', script('signer', SIGNS));
  expect(await notes()).toEqual([]);
  script('signer', 'exit 2');
  expect(await notes()).toEqual([expect.stringMatching(/^Commits will be unsigned.*unlock the key/)]);
  git('config', 'gpg.program', script('other', 'touch ran'));
  expect(await notes()).toEqual([expect.stringContaining('was not tested')]);
  expect(repository.git('status', '--porcelain')).toBe('');
});

test("lists the recent subjects of the run's result, cleaned and clipped", async () => {
  const { commitAsAgent, git, worktree } = await openTask();
  for (const subject of ['1', '2', '3', '\u001b[1m4', 'x'.repeat(300)]) commitAsAgent(subject);
  commitAsAgent('Another task\n\nRaft-Task: r1/other');
  git('update-ref', 'refs/heads/raft/r1/result', 'HEAD');
  commitAsAgent('unfinished');
  expect(await recentSubjects(worktree)).toEqual(['Another task', 'x'.repeat(100), '4', '3', '2']);
});
