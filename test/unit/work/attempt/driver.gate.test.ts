import { describe, expect, test } from 'vitest';
import { read, write } from '../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from './worktree-swarm.ts';

const edits =
  (files: Readonly<Record<string, string>>): Script =>
  ({ cwd }) => {
    write(cwd, files);
    return 'done';
  };

const result = (swarm: WorktreeSwarm, path: string): string => swarm.repository.git('show', `raft/r1/result:${path}`);

test('tasks work beside each other, and all of their changes are merged', async () => {
  const swarm = new WorktreeSwarm({ agents: 3, verify: 'test -f a.txt' });
  const ids = ['one', 'two', 'three', 'four'];
  const tasks = await swarm.work(Object.fromEntries(ids.map((id) => [id, edits({ [`${id}.txt`]: id })])));
  for (const id of ids) {
    expect(tasks[id]).toMatchObject({ state: 'completed', branch: `raft/r1/task/${id}`, merged: true, verified: true });
    expect(tasks[id]?.diffstat).toEqual({ files: 1, insertions: 1, deletions: 0 });
    expect(result(swarm, `${id}.txt`)).toBe(id);
  }
  expect(swarm.repository.git('status', '--porcelain')).toBe('');
  expect(swarm.repository.git('log', '--format=%s', 'main..raft/r1/result').split('\n').sort()).toEqual(
    ids.map((id) => `do ${id}`).sort(),
  );
});

test('a dependent task begins with the merged work', async () => {
  const swarm = new WorktreeSwarm({ agents: 2 });
  let found = '';
  const second: Script = ({ cwd }) => {
    found = read(cwd, 'parser.txt');
    write(cwd, { 'manual.txt': 'm' });
    return 'done';
  };
  await swarm.work({ parser: edits({ 'parser.txt': 'p' }), manual: second }, { manual: { dependsOn: ['parser'] } });
  expect(found).toBe('p');
});

describe('verify', () => {
  test('is not run again on the same files, whose commit is left to a person', async () => {
    const swarm = new WorktreeSwarm({ verify: 'test ! -e b.txt' });
    const submitted: string[] = [];
    swarm.beforeCommand = ({ kind }) => void submitted.push(kind);
    const { fix } = await swarm.work({ fix: edits({ 'b.txt': 'b' }) });
    expect(fix).toMatchObject({ state: 'parked', code: 'VERIFY_FAILED', merged: false, commit: expect.any(String) });
    expect(fix?.reason).toBe('"test ! -e b.txt" failed: exit code 1');
    expect(fix?.diffstat).toEqual({ files: 1, insertions: 1, deletions: 0 });
    expect(swarm.told.get('fix')).toEqual([
      undefined,
      expect.stringContaining('exit code 1'),
      expect.stringMatching(/^Nothing has changed/),
    ]);
    expect(submitted.filter((kind) => kind === 'enqueue')).toHaveLength(1);
    expect(() => result(swarm, 'b.txt')).toThrow();
  });

  test('runs again where two tasks are green alone and red together', async () => {
    const swarm = new WorktreeSwarm({ agents: 2, verify: 'test "$(ls x y 2>/dev/null | wc -l)" -lt 2' });
    let hasBegun = 0;
    const both = (name: string): Script => {
      return ({ cwd, followUp }) => {
        hasBegun += 1;
        if (followUp === undefined) write(cwd, { [name]: name });
        else swarm.repository.in(cwd, 'rm', '--quiet', '-f', name === 'x' ? 'y' : 'x');
        return 'done';
      };
    };
    const tasks = await swarm.work({ x: both('x'), y: both('y') });
    expect(Object.values(tasks).map(({ state }) => state)).toEqual(['completed', 'completed']);
    const repaired = [...swarm.told.values()].flat().filter((text) => text !== undefined);
    // The second one may also have begun after the first was merged.
    for (const text of repaired) expect(text).toContain('" failed: ');
    expect(hasBegun).toBe(3);
  });
});

test('a conflict goes to the agent with both sides, and both changes are kept', async () => {
  const swarm = new WorktreeSwarm({ agents: 2, files: { 'a.txt': 'one\ntwo\nthree\n' } });
  const change = (line: string): Script => {
    return ({ cwd, followUp }) => {
      const text = followUp === undefined ? `one\n${line}\nthree\n` : 'one\nleft\nright\nthree\n';
      write(cwd, { 'a.txt': text });
      return 'done';
    };
  };
  // Both begin before either is merged.
  swarm.log.ok({ kind: 'pause', reason: 'prepare' });
  const work = swarm.work({ left: change('left'), right: change('right') });
  await swarm.execute({ kind: 'resume' });
  const tasks = await work;
  expect(Object.values(tasks).map(({ state, merged }) => ({ state, merged }))).toEqual([
    { state: 'completed', merged: true },
    { state: 'completed', merged: true },
  ]);
  expect(result(swarm, 'a.txt')).toBe('one\nleft\nright\nthree');
  expect([...swarm.told.values()].flat().join('\n')).toContain('contain conflict markers');
});

test('a conflict is told again to an agent that was interrupted while it resolved it', async () => {
  const swarm = new WorktreeSwarm({ agents: 2, files: { 'a.txt': 'one\n' } });
  const change = (line: string): Script => {
    return ({ cwd }, round) => {
      if (round === 2)
        return { outcome: 'failed', hold: { code: 'USAGE_LIMIT', until: Date.now() + 9e5, reason: 'limit' } };
      write(cwd, { 'a.txt': round === 1 ? `${line}\n` : 'left\nright\n' });
      return 'done';
    };
  };
  swarm.beforeCommand = ({ kind }) => {
    if (kind === 'release') setImmediate(() => swarm.execute({ kind: 'resume' }));
  };
  // Both begin before either is merged.
  swarm.log.ok({ kind: 'pause', reason: 'prepare' });
  const work = swarm.work({ left: change('left'), right: change('right') });
  await swarm.execute({ kind: 'resume' });
  await work;
  const [, conflict, again] = [...swarm.told.values()].find(({ length }) => length > 1) ?? [];
  expect(conflict).toContain('contain conflict markers');
  expect(again).toBe(conflict);
  expect(result(swarm, 'a.txt')).toBe('left\nright');
});

test('a command whose changes conflict runs again on the merged files', async () => {
  const swarm = new WorktreeSwarm({ agents: 2, files: { list: 'a\n' } });
  const append = (line: string): Script => {
    return ({ cwd }) => {
      write(cwd, { list: `${read(cwd, 'list')}${line}\n` });
      return '';
    };
  };
  swarm.log.ok({ kind: 'pause', reason: 'prepare' });
  const work = swarm.work({ b: append('b'), c: append('c') }, { b: { run: 'x' }, c: { run: 'x' } });
  await swarm.execute({ kind: 'resume' });
  const tasks = await work;
  expect(Object.values(tasks).map(({ merged }) => merged)).toEqual([true, true]);
  expect(result(swarm, 'list').split('\n').sort()).toEqual(['a', 'b', 'c']);
});

test('a setup that fails ends the attempt before an agent begins', async () => {
  const swarm = new WorktreeSwarm({ setup: 'echo no NPM_TOKEN; exit 7', environment: { NPM_TOKEN: 'made-up' } });
  const { fix } = await swarm.work({ fix: edits({ b: 'b' }) }, { fix: { retries: 0 } });
  expect(fix).toMatchObject({ state: 'failed', code: 'SETUP_FAILED', output: 'no NPM_TOKEN\n' });
  expect(fix?.reason).toContain('envFrom: [NPM_TOKEN]');
  expect(swarm.told.size).toBe(0);
});

test('a repository without the commit of the run is named before an agent begins', async () => {
  const swarm = new WorktreeSwarm();
  const worktree = { run: 'r1', base: 'f'.repeat(40) };
  const { fix } = await swarm.work({ fix: edits({ b: 'b' }) }, { fix: { retries: 0, worktree } });
  expect(fix).toMatchObject({
    state: 'failed',
    reason: expect.stringContaining(`base commit ${worktree.base} does not exist`),
  });
  expect(swarm.told.size).toBe(0);
});

test('an attempt that lost its lease after the merge is not repeated', async () => {
  const swarm = new WorktreeSwarm();
  let lost = 0;
  swarm.beforeCommand = (command) => {
    if (command.kind !== 'complete' || lost > 0) return;
    lost = command.fence;
    const { phase } = swarm.log.task('fix');
    const renewedAt = 'lease' in phase ? phase.lease.renewedAt : 0;
    swarm.log.ok({ kind: 'expire', taskId: 'fix', fence: lost, renewedAt });
  };
  const { fix } = await swarm.work({ fix: edits({ 'b.txt': 'b' }) });
  expect(lost).toBeGreaterThan(0);
  expect(fix).toMatchObject({ state: 'completed', attempts: 1, merged: true, diffstat: { files: 1 } });
  expect(swarm.told.get('fix')).toHaveLength(1);
  expect(swarm.repository.git('rev-list', '--count', 'main..raft/r1/result')).toBe('1');
});

test('a usage limit takes no attempt, and the task continues in its worktree', async () => {
  const swarm = new WorktreeSwarm();
  const script: Script = ({ cwd }, round) => {
    if (round === 2) return `${read(cwd, 'half.txt')} done`;
    write(cwd, { 'half.txt': 'half' });
    return { outcome: 'failed', hold: { code: 'USAGE_LIMIT', until: Date.now() + 3_600_000, reason: 'limit reached' } };
  };
  // A person buys more.
  swarm.beforeCommand = ({ kind }) => {
    if (kind === 'release') setImmediate(() => swarm.execute({ kind: 'resume' }));
  };
  const { fix } = await swarm.work({ fix: script });
  expect(fix).toMatchObject({ state: 'completed', failures: 0, attempts: 2, output: 'half done', merged: true });
});

test('what people say while the agent works reaches it before its work is merged', async () => {
  const swarm = new WorktreeSwarm({ verify: 'true' });
  const say = (text: string) => swarm.execute({ kind: 'comment', taskId: 'fix', by: 'ann', text });
  // The second comment comes while its commit is verified.
  swarm.beforeCommand = ({ kind }) => {
    if (kind === 'decide-merge' && swarm.told.get('fix')?.length === 2) void say('and shorter');
  };
  const { fix } = await swarm.work({
    fix: ({ cwd }, round) => {
      write(cwd, { 'b.txt': `${round}` });
      if (round === 1) void say('in verse');
      return 'done';
    },
  });
  expect(fix).toMatchObject({ state: 'completed', merged: true, attempts: 1 });
  expect(swarm.told.get('fix')).toEqual([undefined, 'Comment from ann: in verse', 'Comment from ann: and shorter']);
  expect(result(swarm, 'b.txt')).toBe('3');
});

test('a task that deletes a test waits for a person, who can approve that commit', async () => {
  const tests = "import { test } from 'vitest';\ntest('adds', () => {});\ntest('subtracts', () => {});\n";
  const swarm = new WorktreeSwarm({ files: { 'sum.test.ts': tests }, verify: 'true' });
  const { fix } = await swarm.work({
    fix: edits({ 'sum.test.ts': tests.replace("test('adds', () => {});\n", ''), 'sum.ts': '' }),
  });
  expect(fix).toMatchObject({
    state: 'parked',
    code: 'NEEDS_APPROVAL',
    reason: expect.stringContaining('sum.test.ts'),
  });
  await swarm.execute({ kind: 'approve', taskId: 'fix', by: 'ann' });
  expect((await swarm.settled()).fix).toMatchObject({ state: 'completed', merged: true, commit: fix?.commit });
  expect(swarm.told.get('fix')).toHaveLength(1);
});

test('an edit in the checkout of the user is told to them', async () => {
  const swarm = new WorktreeSwarm();
  const { fix } = await swarm.work({
    fix: ({ cwd }) => {
      write(swarm.repository.top, { 'a.txt': 'oops' });
      write(cwd, { 'b.txt': 'b' });
      return 'done';
    },
  });
  expect(fix?.notes.map(({ text }) => text)).toEqual([expect.stringContaining('a.txt has changed')]);
});

test('agents on several machines share the branches through a remote', async () => {
  const swarm = new WorktreeSwarm({ agents: 2, machines: 'several', verify: 'true' });
  const places: string[] = [];
  const write1 = (name: string): Script => {
    return ({ cwd }) => {
      places.push(cwd.slice(0, cwd.indexOf('.worktrees')));
      write(cwd, { [name]: name });
      return 'done';
    };
  };
  const last: Script = ({ cwd }) => `NO CHANGES: ${read(cwd, 'one')} and ${read(cwd, 'two')} are there`;
  const tasks = await swarm.work(
    { one: write1('one'), two: write1('two'), last },
    { last: { dependsOn: ['one', 'two'] } },
  );
  expect(new Set(places).size).toBe(2);
  expect(tasks.last).toMatchObject({ state: 'completed', output: 'NO CHANGES: one and two are there' });
  const merges = swarm.repository.in(
    `${swarm.repository.folder}/origin.git`,
    'log',
    '--format=%s',
    'main..raft/r1/result',
  );
  expect(merges.split('\n').sort()).toEqual(['do one', 'do two']);
});

test('work that was begun on another machine continues at its last commit', async () => {
  const swarm = new WorktreeSwarm({ agents: 2, machines: 'several', verify: 'test -f good' });
  const places: string[] = [];
  swarm.scripts.set('fix', ({ cwd }) => {
    places.push(cwd);
    write(cwd, { half: 'half' });
    return 'done';
  });
  const { fix } = await swarm.work({ fix: swarm.scripts.get('fix') ?? (() => '') });
  expect(fix?.state).toBe('parked');
  swarm.scripts.set('fix', ({ cwd }) => {
    places.push(cwd);
    write(cwd, { good: read(cwd, 'half') });
    return 'done';
  });
  await swarm.stop('agent-1');
  await swarm.execute({ kind: 'retry', taskId: 'fix' });
  expect((await swarm.settled()).fix).toMatchObject({ reason: '', state: 'completed', merged: true });
  expect(places[0]).not.toBe(places.at(-1));
});
