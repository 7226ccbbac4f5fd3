/** The rest of a backlog, after the maintainer has acted on the pull request of its first part. */
import { readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { commandFor } from '#domain/task/decision.ts';
import { write } from '../../../support/worktree/repository.ts';
import { RESULT } from './merged-run.ts';
import { proposed } from './proposed-backlog.ts';

test.each<{ why: string; script: string; outcomes?: string }>([
  { why: 'a squash and a revert', script: 'squash; delete; revert', outcomes: 'reverted done' },
  { why: 'a merge commit and a revert', script: 'merge; revert', outcomes: 'reverted done' },
  { why: 'a rebase and an edit', script: 'rebase; delete; echo edited >a.txt; save' },
  { why: 'a suggestion on the same line', script: 'review; echo better >a.txt; save; squash; delete' },
  {
    why: 'a removal before the merge',
    script: 'review; echo >note; revert; squash; delete',
    outcomes: 'reverted done',
  },
])('after $why, the next pull request has only the rest, as it was judged', async ({ outcomes, script }) => {
  const { backlog, changes, commits, maintainer } = await proposed();
  maintainer(script);
  const { lines } = await backlog.resume('approve');
  expect(lines.at(-1), lines.join('\n')).toMatch(/^opened pull request/);
  expect([changes(), commits(), backlog.judged]).toEqual(['A b.txt', 1, ['item-a', 'item-b']]);
  expect(await backlog.outcomes()).toBe(outcomes ?? 'done done');
  const checked = (await backlog.run.store.run()).goal?.check?.commit;
  expect(maintainer(`git rev-parse ${checked} ${checked}^`)).toBe(maintainer(`git rev-parse origin/${RESULT} main`));
});

test.each([
  { why: 'amends a commit', script: 'git mv a.txt c.txt; git reset --soft HEAD~; save', files: 'A b.txt A c.txt' },
  { why: 'removes an item', script: 'revert', files: 'A b.txt', isReverted: true },
  { why: 'drops its commit', script: 'git reset --hard HEAD~; echo >note; save', files: 'A b.txt', isReverted: true },
])('if a reviewer $why, the rest is verified with that and follows it', async ({ files, isReverted, script }) => {
  const { backlog, changes, maintainer } = await proposed();
  const tip = maintainer(`review; { ${script}; } >/dev/null; git rev-parse HEAD`);
  const { lines } = await backlog.resume('approve');
  expect(lines.at(-1), lines.join('\n')).toMatch(/^updated pull request/);
  const { goal, queue } = await backlog.run.store.run();
  expect([changes(), maintainer(`git rev-parse ${queue?.head}^`)]).toEqual([files, tip]);
  expect([queue?.verified, goal?.check?.commit]).toEqual([true, queue?.head]);
  expect([backlog.judged[1], await backlog.outcomes()]).toEqual(
    isReverted ? ['item-b', 'reverted done'] : ['item-a item-b', 'done done'],
  );
});

test("a reviewer's commit stays if the rest is dropped", async () => {
  const { backlog, changes, maintainer } = await proposed();
  maintainer('review; echo >note.txt; save');
  expect((await backlog.resume('drop')).lines.at(-1)).toMatch(/^updated pull request/);
  expect(changes()).toBe('A a.txt A note.txt');
});

test.each([
  { why: 'a suggestion', script: 'review; echo theirs >b.txt; save', files: 'A a.txt A b.txt' },
  { why: 'the base, after a revert', script: 'squash; delete; echo theirs >b.txt; revert', files: 'M b.txt' },
])('an agent resolves a conflict with $why', async ({ files, script }) => {
  const { backlog, changes, maintainer } = await proposed();
  maintainer(script);
  const agent = ({ cwd }: { cwd: string }) => {
    expect(readFileSync(join(cwd, 'b.txt'), 'utf8')).toMatch(/^<{7}/);
    write(cwd, { 'b.txt': 'both\n' });
    return 'DONE';
  };
  const { lines } = await backlog.resume('approve', 'b', { agent });
  expect(changes(), lines.join('\n')).toBe(files);
  expect(maintainer(`git show origin/${RESULT}:b.txt`)).toBe('both');
});

test('the rest builds on a merged part that it changes, also in a third pull request', async () => {
  const files = { b: { 'a.txt': 'a and b\n' } };
  const { backlog, changes, commits, maintainer } = await proposed({ files, waiting: ['b', 'c'] });
  maintainer('squash');
  await backlog.resume('approve');
  expect(changes()).toBe('M a.txt A b.txt');
  maintainer(`git push --quiet origin :refs/pull/1/head; squash; delete`);
  await backlog.resume('approve', 'c');
  expect([changes(), commits(), backlog.judged]).toEqual(['A c.txt', 1, ['item-a', 'item-b', 'item-c']]);
});

test('the items of a closed pull request have not landed', async () => {
  const { backlog, changes, maintainer } = await proposed();
  maintainer('onto; delete');
  await backlog.resume('approve');
  expect([changes(), backlog.judged[1]]).toEqual(['A a.txt A b.txt', 'item-a item-b']);
});

test('a remote that is down delays the judgement, and nothing is judged blind', async () => {
  const { backlog, changes, maintainer, remote } = await proposed();
  maintainer('squash; delete; revert');
  renameSync(remote, `${remote}.away`);
  backlog.run.onOutage = () => renameSync(`${remote}.away`, remote);
  await backlog.resume('approve');
  expect([changes(), backlog.judged[1], await backlog.outcomes()]).toEqual(['A b.txt', 'item-b', 'reverted done']);
});

test('a cancelled run finds the merge when it is landed', async () => {
  const { backlog, changes, maintainer } = await proposed({ waiting: ['b', 'c'] });
  const { run } = backlog;
  run.resume();
  await run.swarm.execute(commandFor('r1/b', { choice: 'approve' }, 'user'));
  await run.swarm.settled();
  run.swarm.log.ok({ kind: 'cancel-run', runId: 'r1' });
  maintainer('squash; delete; revert');
  await run.land();
  expect([changes(), await backlog.outcomes()]).toEqual(['A b.txt', 'reverted done unmet']);
});

test("the merge queue of a shared run does not set a reviewer's commit aside", async () => {
  const { backlog, changes, maintainer } = await proposed({}, { remote: 'origin' });
  maintainer('review; echo >note.txt; save');
  await backlog.resume('approve');
  expect(changes()).toBe('A a.txt A b.txt A note.txt');
});
