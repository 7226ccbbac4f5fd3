import { expect, test } from 'vitest';
import { removeBranches } from '#runs/follow/clean-up.ts';
import { PULL } from '../../../support/forge/readings.ts';
import { addRemote, commitOn } from '../../../support/worktree/queue.ts';
import { TestRepository } from '../../../support/worktree/repository.ts';

test.each([
  { why: 'is deleted if it has only the merged head', kept: undefined },
  { why: 'stays if someone has pushed to it since', hasLaterCommit: true, kept: 'it has later commits' },
  { why: 'stays if it is the base of another one', hasDependents: true, kept: 'another pull request builds on it' },
])('the branch of a merged pull request $why', async ({ hasDependents = false, hasLaterCommit, kept }) => {
  const repository = TestRepository.withFiles({ 'a.txt': 'a\n' });
  const { git, place } = repository;
  const remote = addRemote(repository);
  const head = commitOn(repository, git('rev-parse', 'main'), { 'a.txt': 'merged\n' });
  const tip = hasLaterCommit ? commitOn(repository, head, { 'a.txt': 'later\n' }) : head;
  const ref = `refs/heads/${PULL.branch}`;
  git('push', '--quiet', 'origin', `${tip}:${ref}`);

  const pull = { ...PULL, state: 'merged', head, hasDependents } as const;
  const removal = await removeBranches([], { place, pull, remote: 'origin', signal: new AbortController().signal });
  expect(removal.hasLanded).toBe(true);
  expect([removal.kept, repository.in(remote, 'for-each-ref', '--format=%(objectname)', ref)]).toEqual(
    kept === undefined ? [[], ''] : [[`origin/${PULL.branch} stays, because ${kept}`], tip],
  );
});
