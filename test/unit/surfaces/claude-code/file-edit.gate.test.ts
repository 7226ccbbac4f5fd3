import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import {
  openPlayground,
  type Playground,
  recorded,
  type SmallSwarm,
  startSwarm,
} from '../../../support/claude-code/playground.ts';

const OWN = 'claude-7bc84685';

function edit(path: string, tool = 'Edit') {
  const field = tool === 'NotebookEdit' ? 'notebook_path' : 'file_path';
  return recorded('PreToolUse', { tool_name: tool, tool_input: { [field]: path } });
}

async function reserve({ client }: SmallSwarm, holder: string, paths: readonly string[]): Promise<void> {
  const mode = 'exclusive';
  await client.execute({ kind: 'reserve', reservationId: `r-${holder}`, holder, paths, mode });
}

async function withReservation(holder: string, paths: readonly string[]): Promise<Playground> {
  const play = openPlayground();
  await reserve(await startSwarm(play), holder, paths);
  return play;
}

const ALLOWED = { exitCode: 0, stderr: '', said: undefined };
const DENIED = {
  exitCode: 0,
  said: { hookSpecificOutput: { hookEventName: 'PreToolUse', permissionDecision: 'deny' } },
};

describe('a file that another agent reserved', () => {
  test.each(['Edit', 'Write', 'NotebookEdit', 'MultiEdit'])('cannot be changed with %s', async (tool) => {
    const play = await withReservation('alice', ['src/**']);
    expect(await play.hook(edit(join(play.folder, 'src/deep/a.ts'), tool))).toMatchObject(DENIED);
    expect(await play.hook(edit(join(play.folder, 'test/a.ts'), tool))).toEqual(ALLOWED);
  });

  test('is refused with the holder, the paths and the end of the reservation', async () => {
    const before = Date.now();
    const play = await withReservation('alice', ['src/**']);
    const { said } = await play.hook(edit(join(play.folder, 'src/a.ts')));
    const reason = (said as { hookSpecificOutput: { permissionDecisionReason: string } }).hookSpecificOutput
      .permissionDecisionReason;
    expect(reason).toContain(
      `"src/a.ts in ${play.folder}" is reserved: {"id":"r-alice","by":"alice","mode":"exclusive","paths":["src/**"]`,
    );
    const until = Date.parse(/"until":"(\S+Z)"/.exec(reason)?.[1] ?? '');
    expect(until).toBeGreaterThanOrEqual(before + 300_000);
    expect(until).toBeLessThanOrEqual(Date.now() + 300_000);
  });

  test.each([
    { why: 'from another folder', cwd: 'src', path: './a.ts' },
    { why: 'by an indirect path', cwd: '.', path: 'test/../src/a.ts' },
  ])('$why it is the same file', async ({ cwd, path }) => {
    const play = await withReservation('alice', ['src/a.ts']);
    mkdirSync(join(play.folder, 'src'));
    const { said } = await play.hook({ ...edit(path), cwd: join(play.folder, cwd) });
    expect(said).toMatchObject(DENIED.said);
  });

  test('is recognized through a symbolic link', async () => {
    const play = await withReservation('alice', ['src/**']);
    mkdirSync(join(play.folder, 'src'));
    symlinkSync(join(play.folder, 'src'), join(play.folder, 'link'));
    expect(await play.hook(edit(join(play.folder, 'link/new.ts')))).toMatchObject(DENIED);
  });

  test('is recognized in another worktree', async () => {
    const play = await withReservation('alice', ['src/a.ts']);
    // The files that git creates for a worktree.
    const own = join(play.folder, '.git/worktrees/two');
    mkdirSync(own, { recursive: true });
    writeFileSync(join(own, 'commondir'), '../..\n');
    const worktree = join(play.folder, 'home/two');
    mkdirSync(worktree, { recursive: true });
    writeFileSync(join(worktree, '.git'), `gitdir: ${own}\n`);
    play.environment.CLAUDE_PROJECT_DIR = worktree;
    const { said } = await play.hook({ ...edit(join(worktree, 'src/a.ts')), cwd: worktree });
    expect(said).toMatchObject(DENIED.said);
  });
});

describe('a repository inside another one', () => {
  const LIBRARY = 'vendor/lib';

  test('respects reservations of the outer one, also for a session in the inner one', async () => {
    const play = await withReservation('alice', ['vendor/**']);
    mkdirSync(join(play.folder, LIBRARY, '.git'), { recursive: true });
    const file = join(play.folder, LIBRARY, 'a.ts');
    expect(await play.hook(edit(file))).toMatchObject(DENIED);
    play.environment.CLAUDE_PROJECT_DIR = join(play.folder, LIBRARY);
    expect(await play.hook(edit(file))).toMatchObject(DENIED);
  });

  test('respects its own reservations, by its own paths', async () => {
    const play = openPlayground();
    const library = join(play.folder, LIBRARY);
    mkdirSync(join(library, '.git'), { recursive: true });
    await startSwarm(play);
    const project = openProject({ environment: {}, cwd: library });
    await reserve(await startSwarm({ ...play, project }), 'alice', ['src/**']);
    expect(await play.hook(edit(join(library, 'src/a.ts')))).toMatchObject(DENIED);
    expect(await play.hook(edit(join(play.folder, 'src/a.ts')))).toEqual(ALLOWED);
  });

  test('does not wait for an outer swarm that is down', async () => {
    const play = openPlayground();
    const library = join(play.folder, LIBRARY);
    mkdirSync(join(library, '.git'), { recursive: true });
    const project = openProject({ environment: {}, cwd: library });
    await startSwarm({ ...play, project });
    play.environment.CLAUDE_PROJECT_DIR = library;
    mkdirSync(play.project.standing, { recursive: true });
    writeFileSync(join(play.project.standing, 'swarm.json'), '{"name": "old", "clusterId": "x", "nodes": []}');
    expect(await play.hook(edit(join(library, 'a.ts')))).toEqual(ALLOWED);
  });
});

test("the session's own reservations and files outside any repository can be edited", async () => {
  const play = await withReservation(OWN, ['**']);
  expect(await play.hook(edit(join(play.folder, 'src/a.ts')))).toEqual(ALLOWED);
  expect(await play.hook(edit('/somewhere/else.ts'))).toEqual(ALLOWED);
});

test("a subagent's reservation excludes the main conversation", async () => {
  const play = openPlayground();
  const swarm = await startSwarm(play);
  await play.hook(recorded('SubagentStart'));
  const [agent] = (await swarm.client.query({ kind: 'members' })).filter(({ id }) => id.includes('a520786ce790'));
  await reserve(swarm, agent?.id ?? '', ['src/**']);
  const { agent_id } = recorded('SubagentStart');
  expect(await play.hook({ ...edit(join(play.folder, 'src/a.ts')), agent_id })).toEqual(ALLOWED);
  expect(await play.hook(edit(join(play.folder, 'src/a.ts')))).toMatchObject(DENIED);
});

test('without a swarm every file can be edited, and the user is warned', async () => {
  const play = openPlayground();
  const { exitCode, said } = await play.hook(edit(join(play.folder, 'src/a.ts')));
  expect(exitCode).toBe(0);
  expect(said).toEqual({
    systemMessage: expect.stringMatching(/skipped the PreToolUse hook: no swarm is running in .*; start one with/),
  });
});
