import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { tryChecks } from '#runs/result/try-checks.ts';
import { write } from '../../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from '../worktree-swarm.ts';

/** A coder that writes `files`, commits those in `committed`, and deletes `scratch` if it is asked. */
function coder(swarm: WorktreeSwarm, { committed = [], files }: Record<string, readonly string[]>): Script {
  return ({ cwd }, round) => {
    if (round > 1) rmSync(join(cwd, 'scratch'), { force: true });
    else write(cwd, Object.fromEntries(files.map((name) => [name, `${name}\n`])));
    if (round === 1 && committed.length > 0) {
      swarm.repository.in(cwd, 'add', ...committed);
      swarm.repository.in(cwd, 'commit', '--quiet', '--message', 'Do it');
    }
    return 'DONE';
  };
}

test.each([
  {
    why: 'a coder that has committed is asked once about the files that it has left, and keeps what it wants',
    work: { files: ['code', 'forgotten', 'ignored.log', 'scratch'], committed: ['code'] },
    asked: ['You have committed your work without these: forgotten, scratch'],
    merged: ['code', 'forgotten'],
  },
  {
    why: 'a coder that commits nothing is not asked',
    work: { files: ['code', 'scratch'] },
    asked: [],
    merged: ['code', 'scratch'],
  },
  {
    why: 'nor is one that commits everything',
    work: { files: ['code'], committed: ['code'] },
    asked: [],
    merged: ['code'],
  },
])('$why', async ({ asked, merged, work }) => {
  const swarm = new WorktreeSwarm({ executors: ['exec: coder'], files: { '.gitignore': '*.log\n' } });
  const { a } = await swarm.work({ a: coder(swarm, work) });
  expect(a).toMatchObject({ state: 'completed', attempts: 1, failures: 0 });
  expect(swarm.told.get('a').slice(1)).toEqual(asked.map((text) => expect.stringContaining(text)));
  expect(swarm.repository.git('diff', '--name-only', 'main', 'raft/r1/result').split('\n')).toEqual(merged);
});

test('a coder is asked about the files that `verify` has written in the trial of the base', async () => {
  const verify = 'touch scratch';
  const swarm = new WorktreeSwarm({ executors: ['exec: coder'], verify });
  const { folder, git, place } = swarm.repository;
  const base = git('rev-parse', 'HEAD');
  await tryChecks(
    { ...place, base, task: { id: 'trial', env: {}, worktree: { run: 'trial', base, verify } } },
    { onPhase: () => undefined, signal: new AbortController().signal },
    { environment: swarm.environment, project: { state: join(folder, 'state') }, warn: () => undefined },
  );
  await swarm.work({ a: coder(swarm, { files: ['code', 'scratch'] }) });
  expect(swarm.told.get('a').slice(1)).toEqual([expect.stringContaining('also without your change: scratch\n')]);
  expect(git('diff', '--name-only', 'main', 'raft/r1/result')).toBe('code');
});
