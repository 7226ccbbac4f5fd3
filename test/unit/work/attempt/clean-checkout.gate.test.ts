import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { cleanWorktrees } from '#work/worktree/cleanup/clean-up.ts';
import { read, write } from '../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from './worktree-swarm.ts';

/** The n-th call of the agent writes the n-th files; later calls write nothing. */
const writes =
  (...rounds: readonly Readonly<Record<string, string>>[]): Script =>
  ({ cwd }, round) => {
    write(cwd, rounds[round - 1] ?? {});
    return 'done';
  };

const PLAN = { files: { '.gitignore': 'lib/\n', 'main.sh': 'true\n' }, verify: 'cat main.* | bash' };
const NEEDS_IGNORED = { 'src/lib/util.sh': 'true\n', 'main.sh': '. src/lib/util.sh\n' };

const worktreeOf = ({ repository }: WorktreeSwarm, id: string): string => join(repository.place.root, 'r1', id);

/** Merges the result by hand and cleans up. Returns the worktrees that are kept. */
async function end({ repository }: WorktreeSwarm): Promise<readonly (string | null)[]> {
  repository.git('merge', '--quiet', '--ff-only', 'raft/r1/result');
  return (await cleanWorktrees(repository.top, { run: 'r1' })).kept.map(({ path }) => path);
}

describe('work that needs a file which git ignores', () => {
  test.each(['one', 'several'] as const)('is not merged, also when approved (machines: %s)', async (machines) => {
    const swarm = new WorktreeSwarm({ ...PLAN, machines });
    const { git, top } = swarm.repository;
    const { fix } = await swarm.work({ fix: writes(NEEDS_IGNORED) }, { fix: { run: 'x' } });
    const reason =
      'in a clean checkout, "cat main.* | bash" failed: exit code 1; ignored by git, so not committed: src/lib/util.sh';
    const parked = { state: 'parked', code: 'VERIFY_FAILED', merged: false, reason };
    expect(fix).toMatchObject(parked);
    expect(fix?.notes).toMatchObject([
      { text: expect.stringContaining(`${worktreeOf(swarm, 'fix')}: src/lib/util.sh.`) },
    ]);
    await swarm.execute({ kind: 'approve', taskId: 'fix', by: 'ann' });
    expect((await swarm.settled()).fix).toMatchObject({ ...parked, attempts: 2 });
    const results = git('for-each-ref', '--format=%(objectname)', 'refs/**/raft/r1/result').split('\n');
    expect(new Set(results)).toEqual(new Set([git('rev-parse', 'main')]));
    await cleanWorktrees(top, { run: 'r1' });
    expect(read(worktreeOf(swarm, 'fix'), 'src/lib/util.sh')).toBe('true\n');
  });

  test('is merged when the agent, told of the file, has made an exception for it', async () => {
    const swarm = new WorktreeSwarm(PLAN);
    await swarm.work({ fix: writes(NEEDS_IGNORED, { '.gitignore': '/lib/\n' }) });
    expect(swarm.told.get('fix')).toEqual([
      undefined,
      expect.stringMatching(/were not committed:\n.*BEGIN.*\nsrc\/lib\/util.sh\n/),
    ]);
    await swarm.stop('agent-1');
    expect(await end(swarm)).toEqual([]);
    expect(read(swarm.repository.top, 'src/lib/util.sh')).toBe('true\n');
    expect(existsSync(worktreeOf(swarm, 'fix'))).toBe(false);
  });

  test('has that file archived when it is merged without it', async () => {
    const swarm = new WorktreeSwarm(PLAN);
    const { fix } = await swarm.work({ fix: writes(NEEDS_IGNORED, { 'main.sh': ': inlined\n' }) });
    await swarm.stop('agent-1');
    expect(await end(swarm)).toEqual([]);
    expect(read(fix?.archived?.location ?? '', 'src/lib/util.sh')).toBe('true\n');
  });

  test('is told of it when it has nothing else, and keeps it in place while it may continue', async () => {
    const swarm = new WorktreeSwarm(PLAN);
    const { fix } = await swarm.work({ fix: writes({ 'lib/util.sh': 'true\n' }) });
    const parked = { code: 'NO_CHANGES', reason: expect.stringMatching(/not committed: lib\/util\.sh$/) };
    expect(fix).toMatchObject(parked);
    await swarm.execute({ kind: 'retry', taskId: 'fix' });
    expect((await swarm.settled()).fix).toMatchObject({ ...parked, attempts: 2 });
    await swarm.stop('agent-1');
    await cleanWorktrees(swarm.repository.top, { resumable: new Set(['raft/r1/task/fix']) });
    expect(read(worktreeOf(swarm, 'fix'), 'lib/util.sh')).toBe('true\n');
    const { archived } = await cleanWorktrees(swarm.repository.top);
    expect(read(archived[0]?.location ?? '', 'lib/util.sh')).toBe('true\n');
    expect(existsSync(worktreeOf(swarm, 'fix'))).toBe(false);
  });
});

test('names changes to included files and to the output of setup, and nothing that both checkouts have', async () => {
  const swarm = new WorktreeSwarm({
    files: { '.gitignore': '.env*\ngen/\n', '.worktreeinclude': '.env*\n' },
    setup: 'mkdir -p gen node_modules/a; touch gen/made node_modules/a/index.js',
    verify: 'grep -q 2 .env',
  });
  write(swarm.repository.top, { '.env': '1', '.env.test': '1' });
  const files = { 'b.txt': '', '.env': '2', 'gen/by-hand': '', 'node_modules/b/index.js': '' };
  const { fix } = await swarm.work({ fix: writes(files) }, { fix: { run: 'x' } });
  expect(fix?.reason).toMatch(/not committed: \.env, gen\/by-hand, node_modules\/b\/$/);
});

test.each([
  {
    why: 'an earlier verify',
    steps: { verify: 'cp source lib/built || true; test -e lib/built', setup: 'mkdir -p lib' },
  },
  { why: 'an earlier setup', steps: { verify: 'test -e built', setup: 'cp source built || true' } },
])('the output of $why does not hide that its source is deleted', async ({ steps }) => {
  const swarm = new WorktreeSwarm({ files: { '.gitignore': 'lib/\n', source: '' }, ...steps });
  const remove: Script = ({ cwd }) => {
    write(cwd, { 'lib/built': '' });
    return swarm.repository.in(cwd, 'rm', '--quiet', 'source');
  };
  const specs = { second: { run: 'x', dependsOn: ['first'] } };
  const { first, second } = await swarm.work({ first: writes({ 'b.txt': '' }), second: remove }, specs);
  expect(first?.state).toBe('completed');
  expect(second).toMatchObject({ state: 'parked', reason: expect.stringMatching(/^in a clean checkout, /) });
});
