import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { beginAgain, catchUpWithHead } from '#work/worktree/commit/catch-up.ts';
import { commitTask } from '#work/worktree/commit/commit.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { ownStart } from '#work/worktree/record/task-start.ts';
import { locked, preparedOnce } from '../../../../support/worktree/prepared.ts';
import { read, startedRun, write } from '../../../../support/worktree/repository.ts';

const LINES = 'one\n.\n.\n.\ntwo\n.\n.\n.\nthree\n';
const FIRST = LINES.replace('one', 'first');

const shell = (cwd: string, script: string): string =>
  execFileSync('bash', ['-ec', script], { cwd, encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] }).trim();

/**
 * Task `t` starts after task `first`, which main lacks. Then the user commits on main, and task `later` is merged. The
 * branch `feature` is the user's too.
 */
const startedTask = preparedOnce(async () => {
  const repository = await startedRun({ 'a.txt': LINES, 'old.txt': 'old\n' });
  const [base = '', start = '', head = ''] = shell(
    repository.top,
    `save() { git add -A; git commit -qm "$1" -m "$2"; }
    git checkout -q raft/r1/result
    printf '${FIRST}' >a.txt; echo first >first.txt; save first 'Raft-Task: r1/first'
    printf '${FIRST.replace('two', 'later')}' >a.txt; echo later >later.txt; save later 'Raft-Task: r1/later'
    git checkout -qb feature main; echo feature >feature.txt; save feature ''
    git checkout -q main; echo user >user.txt; save user ''
    git rev-parse main^ raft/r1/result^ raft/r1/result`,
  ).split('\n');
  const opened = await openWorktree({ ...repository.place, head: start }, 't');
  opened.release();
  return { base, head, opened, repository, start };
});

async function runningTask() {
  const { base, head, opened, repository, start } = await startedTask();
  const worktree = await locked({ ...opened, place: { ...opened.place, head } });
  const functions = `start=${start}; result=${head}; own() { echo own >own.txt; }; save() { git add -A; git commit -qm 'feat: own'; }
    edit() { sed "s/$1/$2/" a.txt >a.new; mv a.new a.txt; }`;
  const agent = (script: string): string => shell(worktree.path, `${functions}\n${script}`);
  const notes: string[] = [];
  const onCorrected = async (text: string): Promise<void> => void notes.push(text);
  const commit = (output = '') => commitTask(worktree, { task: { id: 't', title: 't' }, output, onCorrected });
  /** What the task contributes, on which both kinds of history must agree. */
  const contribution = async (output = ''): Promise<string> => {
    const others = (): string => agent('git for-each-ref refs/heads | grep -v /task/t$');
    const before = others();
    const outcome = await commit(output);
    const tip = agent('git rev-parse HEAD');
    expect(outcome).toEqual({ commit: tip });
    expect(others()).toBe(before);
    expect(agent('git status --porcelain --branch')).toBe('## raft/r1/task/t');
    const from = await ownStart(worktree, tip);
    expect(agent(`git merge-base ${head} HEAD`)).toBe(from);
    return agent(`git diff --no-renames --name-status ${from} HEAD | xargs`);
  };
  return { agent, base, commit, contribution, head, notes, repository, worktree };
}

test.each([
  'own; save; git reset -q --soft main; save',
  'own; save; git reset -q main; git checkout -q .; git clean -qf first.txt',
  'echo first.txt >>"$(git rev-parse --git-common-dir)/info/exclude"; git reset -q main; own',
  'git reset -q --hard main; own; git reset -q --soft $start',
  'git reset -q --hard $start^; own',
  'own; save; git reset -q --soft $result; save',
  'own; save; git rebase -q main',
  'own; save; git rebase -q main; git rebase -q $result',
  'own; save; git pull -q --no-rebase . main',
  'own; save; git merge -q -s ours $result',
  'own; git add -A; git commit -q --amend --no-edit',
  'git checkout -q feature; own; save',
  'git checkout -q -b mine; own; save; git branch -D raft/r1/task/t',
  'git checkout -q --orphan mine; own',
  'git switch -q --orphan mine; own; save',
  'own; git update-ref -d HEAD',
  'own; save; git cherry-pick $result',
  'own; save; git reset -q --soft main; save; git reflog expire --expire=now --all',
])('only the own change remains after: %s', async (script) => {
  const { agent, contribution } = await runningTask();
  agent(script);
  expect(await contribution()).toBe('A own.txt');
});

test.each([
  { script: 'git rm -q first.txt; edit first one', changes: 'M a.txt D first.txt' },
  { script: 'git revert --no-edit HEAD; git reset -q --soft main; save', changes: 'M a.txt D first.txt' },
  { script: 'git checkout -q --detach main; git checkout -q -; rm first.txt', changes: 'D first.txt' },
  { script: 'git rm -q first.txt; git commit -q --amend -m own', changes: 'D first.txt' },
  { script: 'git reset -q --hard main; rm old.txt', changes: 'D old.txt' },
  { script: 'git merge -q feature', changes: 'A feature.txt' },
])('a deliberate change stays after: $script', async ({ changes, script }) => {
  const { agent, contribution } = await runningTask();
  agent(script);
  expect(await contribution()).toBe(changes);
});

test.each([
  { script: 'git reset -q --hard main; edit three own; save', text: FIRST.replace('three', 'own') },
  { script: 'edit first own; git reset -q --soft main; save', text: LINES.replace('one', 'own') },
])('an edit of a file that another task changed is kept after: $script', async ({ script, text }) => {
  const { agent, contribution, worktree } = await runningTask();
  agent(script);
  expect(await contribution()).toBe('M a.txt');
  expect(read(worktree.path, 'a.txt')).toBe(text);
  expect(agent('git log -1 --format=%s')).toBe('feat: own');
});

test.each([
  { script: 'git reset -q --hard main; edit one own', theirs: 'first' },
  { script: 'edit two own; save; git merge -q -X ours $result', theirs: 'later' },
  { script: 'edit two own; save; git rebase -q -X theirs $result', theirs: 'later' },
])('a conflict that the agent has not seen goes to it after: $script', async ({ script, theirs }) => {
  const { agent, commit, contribution, worktree } = await runningTask();
  agent(script);
  expect(await commit()).toEqual({ refused: expect.stringMatching(/^Conflict markers remain in a\.txt\./) });
  const text = read(worktree.path, 'a.txt');
  expect(text).toMatch(new RegExp(`<{7} ours\nown\n(?:.*\\n)*={7}\n${theirs}\n>{7} theirs`));
  write(worktree.path, { 'a.txt': text.replace(/<{7}.*>{7} theirs/s, 'both') });
  expect(await contribution()).toBe('M a.txt');
});

test("the agent's own resolution of a merge with the result is accepted", async () => {
  const { agent, contribution, notes } = await runningTask();
  agent(`edit two own; save; git merge -q $result || printf '${FIRST.replace('two', 'both')}' >a.txt; save`);
  expect(await contribution()).toBe('M a.txt');
  expect(notes).toEqual([]);
});

test('a deletion that may be inherited is undone once, and counts when it is repeated', async () => {
  const { agent, commit, contribution, notes } = await runningTask();
  agent('own; rm first.txt; git reset -q --soft main; save');
  expect(await commit()).toEqual({ refused: expect.stringMatching(/restored in first\.txt\./) });
  expect(notes).toEqual([expect.stringContaining('moved back to its start')]);
  agent('rm first.txt');
  expect(await contribution()).toBe('D first.txt A own.txt');
});

test.each([
  { script: 'echo new >old.txt; git stash -q; own', advice: 'git stash apply' },
  { script: 'git checkout -q -b mine; echo new >old.txt; save; git checkout -q -; own', advice: 'git merge' },
])('work that is left behind is reported once: $script', async ({ advice, script }) => {
  const { agent, commit, contribution } = await runningTask();
  agent(script);
  await commit();
  // The first refusal never reached the agent.
  const refusal = await commit();
  expect(refusal).toMatchObject({ refused: expect.stringContaining(advice) });
  if ('refused' in refusal) await refusal.onTold?.();
  expect(await contribution()).toBe('A own.txt');
});

test("neither a catch-up nor a new start moves a user's branch that the worktree is on", async () => {
  const { agent, base, head, worktree } = await runningTask();
  const feature = agent('git checkout -q feature; git rev-parse HEAD');
  await expect(catchUpWithHead(worktree, { head, base })).rejects.toThrow('the agent has moved HEAD');
  await beginAgain(worktree, { head, base });
  expect(agent('git rev-parse feature HEAD')).toBe(`${feature}\n${head}`);
});
