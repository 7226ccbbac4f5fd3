import { existsSync, readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import type { ClaimCommand } from '#domain/commands/command.ts';
import {
  openPlayground,
  RECORDED,
  recorded,
  type SmallSwarm,
  startSwarm,
} from '../../../support/claude-code/playground.ts';

const OWN = 'claude-7bc84685';
const START = recorded('SessionStart');
const END = recorded('SessionEnd');

async function submit({ client }: SmallSwarm, ...ids: readonly string[]): Promise<void> {
  const tasks = ids.map((id) => {
    return {
      id,
      title: `Do ${id}`,
      prompt: id,
      requires: [],
      priority: 'normal',
      dependsOn: [],
      env: {},
    } as const;
  });
  await client.execute({ kind: 'submit', key: ids.join(), tasks });
}

async function claim({ client }: SmallSwarm, who: string, taskId: string): Promise<number> {
  const command: ClaimCommand = {
    kind: 'claim',
    requestId: `${who} ${taskId}`,
    claimant: { id: who, capabilities: [] },
    taskId,
  };
  return (await client.execute(command)).fence;
}

function contextOf(said: unknown): string {
  return (said as { hookSpecificOutput: { additionalContext: string } }).hookSpecificOutput.additionalContext;
}

describe('a session that starts', () => {
  test.each([
    { why: 'an agent in a worktree is not', variables: { RAFT_MANAGER_WORK: 'w', RAFT_SLOT: '1' }, isTold: false },
    { why: 'one that shares its directory is', variables: { RAFT_MANAGER_WORK: 'w' }, isTold: true },
  ])('$why told about the swarm', async ({ isTold, variables }) => {
    const play = openPlayground();
    await startSwarm(play);
    Object.assign(play.environment, variables);
    expect((await play.hook(START)).said !== undefined).toBe(isTold);
  });

  test('receives its name, the coordinator, what it holds, and what is reserved', async () => {
    const play = openPlayground();
    const swarm = await startSwarm(play);
    await submit(swarm, 'mine', 'free');
    const fence = await claim(swarm, OWN, 'mine');
    const reserve = { kind: 'reserve', paths: ['src/**'], mode: 'exclusive' } as const;
    await swarm.client.execute({ ...reserve, reservationId: 'r1', holder: 'alice' });
    await swarm.client.execute({ ...reserve, reservationId: 'r2', holder: OWN, paths: ['docs/**'] });
    const { exitCode, said } = await play.hook(START);
    expect(exitCode).toBe(0);
    const text = contextOf(said);
    expect(text).toMatch(/^Swarm swarm: coordinator raft-manager-1, term \d+\.$/m);
    expect(text).toContain(`Your name in the swarm is ${OWN}.`);
    expect(text).toContain(`Your claimed tasks: [{"id":"mine","title":"Do mine","fence":${fence}}]`);
    expect(text).toContain('Next ready task: {"id":"free","title":"Do free"}');
    expect(text).toContain(
      'Do not edit these paths, which other agents have reserved: [{"paths":["src/**"],"by":"alice"',
    );
    expect(text).not.toContain('docs/**');
    expect(text).not.toContain('Task changes since this session was last active');
  });

  test('passes its name to its shells', async () => {
    const play = openPlayground();
    const file = play.write('home/env', '');
    play.environment.CLAUDE_ENV_FILE = file;
    await play.hook(START);
    expect(readFileSync(file, 'utf8')).toBe(`export RAFT_MANAGER_AGENT=${OWN}\n`);
  });

  test('again receives what changed since, once', async () => {
    const play = openPlayground();
    const swarm = await startSwarm(play);
    await submit(swarm, 'mine');
    await claim(swarm, OWN, 'mine');
    await play.hook(START);
    await play.hook(END);
    const fence = await claim(swarm, 'bob', 'mine');
    await swarm.client.execute({ kind: 'complete', taskId: 'mine', fence, output: '', hooks: [] });
    const resumed = await play.hook({ ...START, source: 'resume' });
    expect(contextOf(resumed.said)).toContain(
      'Task changes since this session was last active: [{"id":"mine","state":"completed","by":"bob"}]',
    );
    expect(contextOf((await play.hook(START)).said)).not.toContain('Task changes since this session was last active');
  });

  test('before its swarm receives nothing', async () => {
    expect(await openPlayground().hook(START)).toEqual({ exitCode: 0, stderr: '', said: undefined });
  });
});

describe('a session that ends', () => {
  test('releases what it and its subagents hold', async () => {
    const play = openPlayground();
    const swarm = await startSwarm(play);
    await submit(swarm, 'mine', 'its', 'others');
    await play.hook(START);
    const started = await play.hook(recorded('SubagentStart'));
    const subagent = /^You are (\S+),/.exec(contextOf(started.said))?.[1] ?? '';
    await claim(swarm, OWN, 'mine');
    await claim(swarm, subagent, 'its');
    await claim(swarm, 'bob', 'others');
    const reserve = {
      kind: 'reserve',
      reservationId: 'r',
      holder: OWN,
      paths: ['a'],
      mode: 'exclusive',
    } as const;
    await swarm.client.execute(reserve);
    expect(await play.hook(END)).toEqual({ exitCode: 0, stderr: '', said: undefined });
    const states = (await swarm.client.query({ kind: 'tasks' })).map(({ id, state }) => [id, state]);
    expect(Object.fromEntries(states)).toEqual({ mine: 'queued', its: 'queued', others: 'running' });
    expect(await swarm.client.query({ kind: 'reservations' })).toEqual([]);
    expect((await swarm.client.query({ kind: 'members' })).map(({ id }) => id)).toEqual(['raft-manager-1']);
  });

  test('succeeds without a swarm', async () => {
    expect(await openPlayground().hook(END)).toEqual({ exitCode: 0, stderr: '', said: undefined });
  });
});

describe('a subagent', () => {
  test('receives its name and the state of the swarm, and releases what it holds at its end', async () => {
    const play = openPlayground();
    const swarm = await startSwarm(play);
    await submit(swarm, 'one');
    const { exitCode, said } = await play.hook(recorded('SubagentStart'));
    expect(exitCode).toBe(0);
    const [, name = ''] = /^You are (raft-manager-a520786ce790\.\d+), /.exec(contextOf(said)) ?? [];
    expect(contextOf(said)).toContain('coordinator raft-manager-1');
    expect(contextOf(said)).toContain('Next ready task: {"id":"one"');
    await claim(swarm, name, 'one');
    expect(await play.hook(recorded('SubagentStop'))).toMatchObject({ exitCode: 0 });
    expect(await swarm.client.query({ kind: 'task', id: 'one' })).toMatchObject({
      state: 'queued',
      losses: 0,
    });
    expect(await swarm.client.query({ kind: 'members' })).toHaveLength(1);
  });

  test('that is a teammate keeps what it holds between its turns, until the session ends', async () => {
    const play = openPlayground();
    const swarm = await startSwarm(play);
    const mate = { agent_id: 'aann-4b3ac8c67dfe429d', agent_type: 'ann' };
    const spawned = { status: 'teammate_spawned', agentId: mate.agent_id };
    await submit(swarm, 'one');
    await play.hook(recorded('PostToolUse', { tool_response: spawned }, 'Agent'));
    const [, name = ''] =
      /^You are (\S+), /.exec(contextOf((await play.hook(recorded('SubagentStart', mate))).said)) ?? [];
    await claim(swarm, name, 'one');
    for (const event of ['SubagentStop', 'SubagentStart', 'SubagentStop']) await play.hook(recorded(event, mate));
    expect(await swarm.client.query({ kind: 'task', id: 'one' })).toMatchObject({ agent: name, state: 'running' });
    await play.hook(END);
    expect(await swarm.client.query({ kind: 'task', id: 'one' })).toMatchObject({ state: 'queued' });
  });

  test.each([
    { why: 'its last turn ends', event: (mate: Readonly<Record<string, string>>) => recorded('SubagentStop', mate) },
    { why: 'another one is idle', event: () => ({ ...END, hook_event_name: 'TeammateIdle', teammate_name: 'ben' }) },
  ])('that is a teammate releases what it holds once its team is without it and $why', async ({ event }) => {
    const play = openPlayground();
    const swarm = await startSwarm(play);
    const mate = { agent_id: 'aann-4b3ac8c67dfe429d', agent_type: 'ann' };
    const team = (...names: readonly string[]) =>
      play.write(
        'home/.claude/teams/session-7bc84685/config.json',
        JSON.stringify({ members: names.map((name) => ({ name })) }),
      );
    team('team-lead', 'ann');
    await play.hook(
      recorded('PostToolUse', { tool_response: { status: 'teammate_spawned', agentId: mate.agent_id } }, 'Agent'),
    );
    const { said } = await play.hook(recorded('SubagentStart', mate));
    const [, holder = ''] = /^You are (\S+), /.exec(contextOf(said)) ?? [];
    await swarm.client.execute({ kind: 'reserve', reservationId: 'r', holder, paths: ['a'], mode: 'exclusive' });
    await play.hook(recorded('SubagentStop', mate));
    expect(await swarm.client.query({ kind: 'reservations' })).toHaveLength(1);
    team('team-lead');
    await play.hook(event(mate));
    expect(await swarm.client.query({ kind: 'reservations' })).toEqual([]);
    expect(await swarm.client.query({ kind: 'members' })).toHaveLength(1);
  });

  test('leaves no files in a project without a swarm', async () => {
    const play = openPlayground();
    await play.hook(recorded('SubagentStart'));
    await play.hook(recorded('SubagentStop'));
    expect(existsSync(play.project.state)).toBe(false);
  });
});

describe('an idle teammate', () => {
  const IDLE = { ...END, hook_event_name: 'TeammateIdle', teammate_name: 'ann', team_name: 'team' };

  test('is offered the next ready task once, and so is every other teammate', async () => {
    const play = openPlayground();
    const swarm = await startSwarm(play);
    expect(await play.hook(IDLE)).toMatchObject({ exitCode: 0 });
    await submit(swarm, 'one');
    expect(await play.hook(IDLE)).toEqual({
      exitCode: 2,
      said: undefined,
      stderr: expect.stringContaining('Task one is ready and unclaimed. Submitted title: "Do one".'),
    });
    expect(await play.hook(IDLE)).toEqual({ exitCode: 0, stderr: '', said: undefined });
    expect(await play.hook({ ...IDLE, teammate_name: 'ben' })).toMatchObject({ exitCode: 2 });
    await submit(swarm, 'two');
    await claim(swarm, 'bob', 'one');
    expect(await play.hook(IDLE)).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('Task two') });
  });
});

test('every recorded event is answered in a project without a swarm', async () => {
  const play = openPlayground();
  const events = Object.values(RECORDED).flat();
  expect(events.length).toBeGreaterThan(10);
  for (const event of events) {
    const { exitCode } = await play.hook({ ...event, tool_input: { subagent_type: 'Explore' } });
    const name = event.hook_event_name;
    // A completion may be the second one, so it is blocked; everything else is allowed.
    expect([name, exitCode]).toEqual([name, name === 'TaskCompleted' ? 2 : 0]);
  }
});

test('input that is not an event is reported to the user', async () => {
  const play = openPlayground();
  expect(await play.hook({ no: 'event' })).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining('expected'),
  });
});
