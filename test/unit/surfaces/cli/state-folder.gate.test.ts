import { existsSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { swarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { exitCodeOf } from '#surfaces/cli/exit.ts';
import { createProgram } from '#surfaces/cli/program.ts';
import { publishEndpoint } from '#swarm/data-dir/endpoints.ts';
import { createSwarmFolder, updateToken } from '#swarm/data-dir/roster.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import { ARGUMENTS, commandsOf } from '../../../support/cli/every-command.ts';

/** They use no state folder, or take it from the process that starts them. */
const OTHERS = /^(agents|bench|completion|config|demo|help|hooks|init|mcp|node|run-host|schema|trust|worktrees)( |$)/;

const AGENT = '---\nname: guest\ndescription: joins\n---\n';

/** A folder with a file and a link to itself, as the current folder. */
function enterFolder(): void {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'state-folder-')));
  const here = process.cwd();
  process.chdir(folder);
  writeFileSync('agent.md', AGENT);
  writeFileSync('tasks.yaml', 'tasks: [{ id: a, run: "true" }]\n');
  symlinkSync('loop', 'loop');
  vi.stubEnv('HOME', folder);
  vi.stubEnv('XDG_STATE_HOME', join(folder, 'user'));
  onTestFinished(() => {
    process.chdir(here);
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });
}

async function endOf(name: string): Promise<string> {
  const args = [...name.split(' '), ...(ARGUMENTS[name] ?? [])];
  try {
    await (await createProgram(args)).parseAsync(args, { from: 'user' });
    return 'no error';
  } catch (error) {
    return `${exitCodeOf(error)} ${error instanceof Error ? error.message : error}`;
  }
}

/** A swarm in the current folder whose processes were killed: the addresses that they published lead nowhere. */
function leaveSwarmBehind(): void {
  const { standing } = openProject({ dir: 'state' });
  const folder = createSwarmFolder(standing, {
    format: 1,
    name: 'test',
    clusterId: 'cluster',
    createdAt: new Date().toISOString(),
    workspace: process.cwd(),
    executor: 'command',
    requireHooks: false,
    leaseMs: 300_000,
    nodes: [{ id: 'x', agent: 'x', agentFile: '/x.md', voter: true, port: 0, rank: 2, standing: 'eligible' }],
  });
  // Port 1 is reserved, so nothing listens there.
  const endpoint = { url: 'ws://127.0.0.1:1', pid: process.pid, host: 'here', life: 'x', startedAt: 1 };
  publishEndpoint(folder, 'x' as NodeId, endpoint);
}

/** They start a swarm, show one that is down, or need none. */
const WITHOUT_A_SWARM =
  /^(plan|run|land|stop|runs \w+|up|invite|join|agent|restore|recover|status|cost|board|task (logs|diff|follow-up|revert|answer|grant|drop)|doctor|guard|review \w+|security init)$/;

test('every command that needs a running swarm says at once that none is up, and how to start it', async () => {
  enterFolder();
  vi.stubEnv('RAFT_MANAGER_DIR', 'state');
  leaveSwarmBehind();
  const names = commandsOf(await createProgram()).filter((name) => !OTHERS.test(name) && !WITHOUT_A_SWARM.test(name));
  const ends = await Promise.all(names.map(async (name) => [name, await endOf(name)] as const));
  const refusal =
    /^3 no swarm is running in \S+\/state\/swarm($|; start it with "raft-manager up"($|\. To import without a swarm, ))/;
  expect(ends.filter(([, end]) => !refusal.test(end))).toEqual([]);
});

test.each([
  { code: 'ENOTDIR', dir: 'tasks.yaml/state' },
  { code: 'ELOOP', dir: 'loop/state' },
  { code: 'ENAMETOOLONG', dir: 'x'.repeat(300) },
])('every command refuses a state folder that gives $code', async ({ code, dir }) => {
  enterFolder();
  vi.stubEnv('RAFT_MANAGER_DIR', dir);
  const names = commandsOf(await createProgram()).filter((name) => !OTHERS.test(name));
  const refusal = new RegExp(`^2 cannot write to the state directory .*: ${code}: .*\\. Specify another with --dir$`);
  const ends = await Promise.all(names.map(async (name) => [name, await endOf(name)] as const));
  expect(ends.filter(([, end]) => !refusal.test(end))).toEqual([]);
});

test('a disk on which chmod changes nothing is refused before it has the token', () => {
  enterFolder();
  const folder = swarmFolder(realpathSync('.'));
  expect(() => updateToken(folder, 'secret', () => 0o100_777)).toThrow(
    /does not support permissions.*in WSL: from \/mnt\/c to/,
  );
  expect(existsSync(folder.token)).toBe(false);
});
