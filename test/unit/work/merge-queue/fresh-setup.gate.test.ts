import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { TaskSpec } from '#domain/commands/command.ts';
import { verifyCommit, verifyOnce } from '#runs/result/verify-commit.ts';
import { PATH } from '../../../support/shell/playground.ts';
import { TestRepository, write } from '../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from '../attempt/worktree-swarm.ts';

const FILES = { '.gitignore': 'out', listed: '', unlisted: 'a\n' };
/** Its output is outdated once `unlisted` changes. */
const SETUP = { setup: 'test ! -e ~/offline && mkdir -p out && cp unlisted out', setupInputs: ['listed'] };

const changes =
  (file: string): Script =>
  ({ cwd }) => {
    write(cwd, { [file]: 'b\n' });
    return 'done';
  };

async function withStoredOutput() {
  const repository = TestRepository.withFiles(FILES);
  const { folder, top } = repository;
  const base = repository.git('rev-parse', 'HEAD');
  const worktree = { run: 'r1', base, ...SETUP, verify: 'cmp unlisted out/unlisted' };
  const output: string[] = [];
  const check = {
    place: { repository: top, root: join(folder, 'trees'), run: 'r1' },
    task: { id: 'a', env: {}, worktree } as unknown as TaskSpec,
    environment: { PATH, HOME: folder },
    stateDir: '/s',
    verifyJobs: undefined,
    signal: new AbortController().signal,
    onOutput: (text: string) => output.push(text),
  };
  await verifyOnce(base, check);
  return { check, output, repository };
}

test('landing repeats a failure with a fresh setup, and does not call it flaky', async () => {
  const { check, output, repository } = await withStoredOutput();
  expect(await verifyCommit(repository.commit({ unlisted: 'b\n' }), check)).toEqual({ kind: 'passed' });
  expect(output.join('')).toMatch(/\(reused\).*running it again/s);
});

test.each([
  { why: 'is used for another commit with the same files', acceptsKnown: true, kind: 'passed' },
  { why: 'is not used by default', kind: 'failed' },
  { why: 'does not replace a repetition', acceptsKnown: true, isFresh: true, kind: 'failed' },
  { why: 'is void after a failure', acceptsKnown: true, failsFirst: true, kind: 'failed' },
  { why: 'does not hold for other variables', acceptsKnown: true, env: { A: '1' }, kind: 'failed' },
  {
    why: 'does not hold if a script may read the ids of tasks',
    acceptsKnown: true,
    more: { batch: 1 },
    kind: 'failed',
  },
])('a known pass $why', async ({ env = {}, failsFirst, kind, more, why: _why, ...flags }) => {
  const { check, repository } = await withStoredOutput();
  const { base, run } = check.task.worktree;
  const task = { ...check.task, worktree: { base, run, verify: 'test ! -e ~/broken', ...more } };
  await verifyOnce(base, { ...check, task });
  write(repository.folder, { broken: '' });
  if (failsFirst) await verifyOnce(base, { ...check, task });
  const copy = repository.git('commit-tree', '-m', 'Copy', '-p', base, `${base}^{tree}`);
  expect(await verifyOnce(copy, { ...check, ...flags, task: { ...task, env } })).toMatchObject({ kind });
});

test('stored output does not hide an outage from the probe', async () => {
  const { check, repository } = await withStoredOutput();
  write(repository.folder, { offline: '' });
  await expect(verifyOnce(repository.commit({ listed: 'new' }), check)).rejects.toThrow('with which it has passed');
});

test('tests that only a reused setup loses are not blamed on the task', async () => {
  const verify = `echo TAP version 13; cat unlisted out/unlisted | sort | uniq -d | awk '{ print "ok " NR " test" } END { print "1.." NR }'`;
  const swarm = new WorktreeSwarm({ files: FILES, ...SETUP, verify });
  const { a } = await swarm.work({ a: changes('unlisted') });
  expect([a?.merged, a?.evidence?.verification?.flaky, swarm.calls]).toEqual([true, undefined, ['a']]);
});

test('tests that the parent has only with a reused setup are not required', async () => {
  const verify = 'echo TAP version 13; echo "ok 1 $(cat out/unlisted)"; echo 1..1';
  const swarm = new WorktreeSwarm({ files: FILES, ...SETUP, verify });
  const { b } = await swarm.work({ a: changes('unlisted'), b: changes('listed') }, { b: { dependsOn: ['a'] } });
  expect([b?.merged, swarm.calls]).toEqual([true, ['a', 'b']]);
});
