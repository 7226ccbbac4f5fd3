import { describe, expect, test } from 'vitest';
import { type Ended, openProject, type Project } from '../../support/process/harness.ts';
import { statusOf } from '../../support/process/swarm-view.ts';

/** Commands of one project, in short. */
function shell(project: Project) {
  const run = (...args: string[]): Promise<Ended> => project.run(args);
  const json = async (...args: string[]) => {
    const { exitCode, stdout, stderr } = await run(...args, '--json');
    expect({ args, exitCode, stderr }).toEqual({ args, exitCode: 0, stderr: '' });
    return JSON.parse(stdout);
  };
  return { run, json };
}

describe('the command line of a standing swarm', () => {
  test('takes tasks from submission to their end', async () => {
    const project = openProject();
    const { run, json } = shell(project);
    expect(await run('up', '--agents', '1')).toMatchObject({ exitCode: 0, stderr: '' });

    expect((await run('task', 'add', 'build', '--run', 'echo built', '--key', 'k')).stdout).toBe('build\n');
    expect((await run('task', 'add', 'build', '--run', 'echo again', '--key', 'k')).stdout).toContain(
      'already submitted',
    );
    expect(await run('task', 'watch', 'build')).toMatchObject({ exitCode: 0 });
    expect(await json('task', 'show', 'build')).toMatchObject({
      state: 'completed',
      exitCode: 0,
      output: 'built\n',
    });
    expect((await run('task', 'show', 'build')).stdout).toMatch(/state\s+completed/);

    await run('task', 'add', 'bad', '--run', 'exit 7', '--retries', '0');
    expect(await run('task', 'watch', 'bad')).toMatchObject({ exitCode: 1 });
    expect(await json('task', 'show', 'bad')).toMatchObject({ state: 'failed', exitCode: 7 });
    // What has ended before is told as it would have been.
    expect(await run('task', 'watch', 'bad')).toMatchObject({
      exitCode: 1,
      stdout: expect.stringMatching(/^failed +bad, raft-manager-\d: exit code 7\n$/m),
    });
    expect(await run('task', 'watch', 'build')).toMatchObject({
      exitCode: 0,
      stdout: expect.stringMatching(/^output +build run \| built\n(.*\n)*completed +build, raft-manager-\d/m),
    });
    await run('task', 'add', 'after', '--run', 'true', '--depends-on', 'bad');
    expect(await json('task', 'list', '--state', 'blocked')).toMatchObject([{ id: 'after' }]);
    expect((await run('task', 'retry', 'bad')).stdout).toContain('bad');

    // No instance has this capability, so the swarm leaves the task to a worker outside.
    await run('task', 'add', 'look', '--prompt', 'look at it', '--requires', 'review');
    const nothing = await run('task', 'claim', '--as', 'me', '--capabilities', 'cooking');
    expect(nothing).toMatchObject({ exitCode: 1, stdout: '' });
    const claimed = await json('task', 'claim', '--as', 'me', '--capabilities', 'review');
    expect(claimed).toMatchObject({ id: 'look', agent: 'me', state: 'running' });
    const fence = String(claimed.fence);
    expect(await run('task', 'claim', 'look', '--as', 'you', '--capabilities', 'review')).toMatchObject({
      exitCode: 1,
    });
    expect(await run('task', 'renew', 'look', '--fence', fence)).toMatchObject({ exitCode: 0 });
    expect(await run('task', 'note', 'look', 'half way', '--fence', fence)).toMatchObject({ exitCode: 0 });
    const stale = await run('task', 'complete', 'look', '--fence', String(claimed.fence - 1));
    expect(stale.exitCode).toBe(1);
    expect(stale.stderr).toContain('STALE_FENCE');
    const done = await json('task', 'complete', 'look', '--fence', fence, '--output', 'fine');
    expect(done).toMatchObject({
      state: 'completed',
      output: 'fine',
      notes: [{ text: 'half way', agent: 'me' }],
    });

    await run('task', 'add', 'never', '--prompt', 'x', '--requires', 'flying');
    expect(await json('task', 'cancel', 'never')).toMatchObject({ state: 'cancelled' });
    expect(await run('task', 'show', 'nothing')).toMatchObject({ exitCode: 2 });
    expect(await run('down')).toMatchObject({ exitCode: 0 });
  });

  test('reserves paths, pauses, hands over, and tells how things stand', async () => {
    const project = openProject();
    const { run, json } = shell(project);
    await run('up');

    const granted = await json('reserve', 'src/api/**', '--as', 'me');
    expect(granted).toMatchObject({ holder: 'me', paths: ['src/api/**'], mode: 'exclusive' });
    const refused = await run('reserve', 'src/api/users.ts', '--as', 'you');
    expect(refused.exitCode).toBe(1);
    expect(refused.stderr).toContain('RESERVED');
    expect((await run('reserve', '--list')).stdout).toContain(granted.reservationId);
    expect(await run('release', granted.reservationId, '--fence', String(granted.fence))).toMatchObject({
      exitCode: 0,
    });
    expect(await json('reserve', 'src/api/users.ts', '--as', 'you')).toMatchObject({ holder: 'you' });

    expect(await json('swarm', 'pause', '--reason', 'freeze')).toEqual({ paused: 'freeze' });
    await run('task', 'add', 'held', '--run', 'true');
    expect(await statusOf(project)).toMatchObject({ paused: 'freeze', tasks: { queued: 1 } });
    expect(await json('swarm', 'resume')).toEqual({ paused: null });
    expect(await json('swarm', 'budget', '--budget-usd', '2.5')).toEqual({
      maxTokens: null,
      maxCostUsd: 2.5,
      hard: true,
    });
    expect(await json('swarm', 'budget', '--no-hard-budget')).toEqual({ maxTokens: null, maxCostUsd: 2.5 });
    expect(await run('task', 'watch', 'held')).toMatchObject({ exitCode: 0 });

    const before = await statusOf(project, ({ nodes, term }) =>
      nodes.every((node) => /leader|follower/.test(node.role) && node.term === term),
    );
    expect(before).toMatchObject({
      quorum: true,
      coordinator: expect.any(String),
      clusterId: expect.any(String),
      tasks: { queued: 0, assigned: 0, running: 0, completed: 1, failed: 0, cancelled: 0, blocked: 0 },
    });
    for (const node of before.nodes) {
      expect(node).toMatchObject({
        agent: 'raft-manager',
        voter: true,
        url: expect.stringMatching(/^ws:/),
        pid: expect.any(Number),
        host: expect.any(String),
        term: before.term,
        lag: expect.any(Number),
      });
    }
    const heir = before.nodes.find(({ role }) => role === 'follower')?.id ?? '';
    expect((await run('transfer', heir)).stdout).toMatch(
      new RegExp(`^(transferred leadership from raft-manager-\\d to ${heir}|${heir} is already the coordinator)$`, 'm'),
    );
    expect(await json('transfer', heir)).toMatchObject({ coordinator: heir });
    expect(await run('transfer', 'absent')).toMatchObject({ exitCode: 2 });

    const { stdout } = await run('log', '--json');
    const entries = stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(entries.map(({ index }) => index)).toEqual(entries.map((_, at) => at + 1));
    // The first election may have taken more than one term.
    expect(entries[0]).toEqual({ index: 1, term: expect.any(Number), kind: 'noop', at: null, command: null });
    expect(entries.some(({ command }) => command?.kind === 'pause')).toBe(true);
    expect(await json('down')).toEqual({ down: true, folder: expect.stringMatching(/swarm$/), runs: [] });
  });
});
