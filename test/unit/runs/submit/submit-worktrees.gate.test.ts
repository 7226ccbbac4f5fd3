import { join } from 'node:path';
import { expect, test } from 'vitest';
import { swarmFolder } from '#base/state/state-layout.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { RunSettings } from '#runs/record/settings.ts';
import { joinRun } from '#runs/submit/submit-base.ts';
import type { SubmitTarget } from '#runs/submit/submit-target.ts';
import { planBranches } from '#runs/submit/submit-worktrees.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import { TestRepository } from '../../../support/worktree/repository.ts';

const RESULT = 'raft/tasks/result';

/** `answers`: by kind of query. Any other query fails the test. */
function openResult(answers: Readonly<Record<string, unknown>>) {
  const repository = new TestRepository();
  const first = repository.commit({ 'base.txt': 'base\n' });
  repository.git('branch', RESULT);
  const query = async ({ kind }: { kind: string }) => (kind in answers ? answers[kind] : expect.fail(kind));
  const target = {
    client: { query },
    folder: swarmFolder(join(repository.folder, 'swarm')),
    run: undefined,
  } as unknown as SubmitTarget;
  const request = { cwd: repository.top, project: openProject({ dir: join(repository.folder, 'state') }), tasks: [] };
  const plan = (more: object = {}) => planBranches(target, { ...request, merging: {}, ...more });
  return { first, plan, repository };
}

test.each([
  { why: 'stays while it has a merge queue', queue: { requests: [] }, moves: false },
  { why: 'starts again without one', queue: null, moves: true },
])('a result that HEAD contains $why, also in the remote', async ({ moves, queue }) => {
  const { first, plan, repository } = openResult({ queue, tasks: [] });
  const remote = join(repository.folder, 'remote.git');
  repository.git('clone', '--quiet', '--bare', '.', remote);
  repository.git('remote', 'add', 'origin', remote);
  const base = repository.commit({ 'new.txt': 'new\n' });
  expect((await plan({ remote: 'origin' })).place.base).toBe(base);
  const expected = moves ? base : first;
  expect([repository.git('rev-parse', RESULT), repository.in(remote, 'rev-parse', RESULT)]).toEqual([
    expected,
    expected,
  ]);
  expect(repository.in(remote, 'branch', '--contains', base)).toContain('raft/tasks/');
});

test.each([
  { why: 'newer commits of its branch', steps: [], isNewer: true, warning: undefined },
  { why: 'no other branch', steps: ['checkout', '-qb', 'feature'], isNewer: false, warning: 'builds on branch main' },
  { why: "no task's branch", steps: ['checkout', '-qb', 'raft/r1/task/a'], isNewer: false, warning: undefined },
  {
    why: 'no rewritten history',
    steps: ['commit', '-q', '--amend', '-mx'],
    isNewer: false,
    warning: 'does not contain',
  },
])('a task of a run without into takes $why', async ({ isNewer, steps, warning }) => {
  const repository = new TestRepository();
  const base = repository.commit({ 'base.txt': 'base\n' });
  if (steps.length > 0) repository.git(...steps);
  const newer = repository.commit({ 'new.txt': 'new\n' });
  const run = { id: 'r1', base, into: null } as RunJson & { base: string };
  const settings = { worktrees: { ...repository.place, branch: 'main' } } as unknown as RunSettings;
  const { notes, place } = await joinRun(run, settings, { merging: {}, remote: undefined });
  expect(place.base).toBe(isNewer ? newer : base);
  expect(notes).toEqual(warning === undefined ? [] : [expect.stringContaining(warning)]);
});
