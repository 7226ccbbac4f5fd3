import { existsSync, mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { SwarmClient } from '#surfaces/api/swarm-client.ts';
import { replyTo } from '#surfaces/claude-code/main.ts';
import { bringUp } from '#surfaces/cli/commands/up.ts';
import { exitCodeOf } from '#surfaces/cli/exit.ts';
import { createProgram } from '#surfaces/cli/program.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import { recorded } from '../../support/claude-code/playground.ts';
import { ARGUMENTS, commandsOf } from '../../support/cli/every-command.ts';
import { connectClient } from '../../support/mcp/client.ts';
import { clone, homeIn, OTHER_CONTENTS, type Stranger, strangerIn, WAYS } from './state-repository.ts';

/** What opens no state folder; `mcp` is asked for its tools instead, and `node` and `run-host` are started only by other commands. */
const OTHERS = /^(agents|bench|completion|config|demo|help|hooks|init|mcp|node|run-host|schema|trust|worktrees)( |$)/;

/** Commands that start a swarm or a server. */
const STARTERS = /^(board|demo|run|run-host|up|invite|join|agent|mcp|node)$/;

const AGENT = '---\nname: guest\ndescription: joins\n---\n';
const REFUSAL = /^2 \S+\.raft-manager was not created by you on this machine, so nothing in it was read or executed: /;

let folder: string;
let home: string;

beforeEach(() => {
  folder = realpathSync(mkdtempSync(join(tmpdir(), 'trust-surfaces-')));
  home = homeIn(folder);
  const here = process.cwd();
  vi.stubEnv('HOME', home);
  vi.stubEnv('XDG_STATE_HOME', join(folder, 'user'));
  vi.stubEnv('GIT_CONFIG_GLOBAL', '/dev/null');
  vi.stubEnv('RAFT_MANAGER_DIR', undefined);
  vi.stubEnv('CLAUDE_CODE_SESSION_ID', undefined);
  onTestFinished(() => {
    process.chdir(here);
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true, force: true });
  });
});

/** What a command ends with in the current folder: exit code, and what it says. */
async function endOf(name: string, args = ARGUMENTS[name] ?? []): Promise<string> {
  try {
    const typed = [...name.split(' '), ...args];
    await (await createProgram(typed)).parseAsync(typed, { from: 'user' });
    return 'it went well';
  } catch (error) {
    return `${exitCodeOf(error)} ${error instanceof Error ? error.message : error}`;
  }
}

async function expectRefused(commands: readonly (readonly [name: string, args?: readonly string[]])[]): Promise<void> {
  for (const [name, args] of commands) expect(await endOf(name, args), name).toMatch(REFUSAL);
}

/** Every file of the project, as it was received. */
function filesIn(project: string): readonly string[] {
  const names = readdirSync(project, { recursive: true, encoding: 'utf8' });
  return names.filter((name) => !name.startsWith('.git/')).sort();
}

/** Nothing ran, nothing was written, nothing was dialled. */
function expectUntouched(stranger: Stranger, project: string, files: readonly string[]): void {
  expectNothingRan(stranger);
  expect(filesIn(project)).toEqual(files);
}

function expectNothingRan({ connections, trace }: Stranger): void {
  expect({ ran: existsSync(trace), connections: connections() }).toEqual({ ran: false, connections: 0 });
  expect(readdirSync(home)).toEqual(['notes']);
  expect(readFileSync(join(home, 'notes'), 'utf8')).toBe('mine\n');
}

/** Every event that a hook of ours answers. */
const EVENTS = [
  recorded('SessionStart'),
  recorded('SessionEnd'),
  recorded('SubagentStart'),
  recorded('SubagentStop'),
  recorded('TaskCreated'),
  recorded('TaskCompleted'),
  recorded('SessionStart', { hook_event_name: 'TeammateIdle', teammate_name: 'x' }),
  recorded('PreToolUse', {}, 'Agent'),
  recorded('PostToolUse', {}, 'Agent'),
  recorded('PreToolUse', { tool_name: 'Edit', tool_input: { file_path: 'a.ts' } }),
];

async function expectHooksRefuse(project: string): Promise<void> {
  const environment = { HOME: home, CLAUDE_PROJECT_DIR: project };
  for (const event of EVENTS) {
    const { stderr, stdout } = await replyTo(JSON.stringify({ ...event, cwd: project }), environment);
    expect({ event, said: stdout + stderr }).toMatchObject({
      said: expect.stringContaining('was not created by you'),
    });
  }
}

const MCP_TOOLS = [
  ['swarm_status', {}],
  ['task_list', {}],
  ['log_tail', {}],
  ['task_submit', { tasks: [{ id: 'a', run: 'true' }] }],
] as const;

async function expectMcpRefuses(project: string): Promise<void> {
  const where = { cwd: project, environment: {} };
  const open = () => openProject(where);
  const client = await connectClient({ project: { project } as never }, { open, start: () => bringUp(where) });
  for (const [tool, input] of MCP_TOOLS) {
    const { content, isError } = await client.ask(tool, input);
    expect({ tool, isError, said: JSON.stringify(content) }).toMatchObject({
      isError: true,
      said: expect.stringContaining('was not created by you'),
    });
  }
  await client.leave();
}

/** What was cloned changes the mode of its files: a token that only its owner may read is none to go by. */
const UMASKS = ['022', '077'];

const ALL = commandsOf(await createProgram());

/** Every command that opens a state folder, also in the forms that take another way. */
const OPENING: readonly (readonly [name: string, args?: readonly string[]])[] = [
  ...ALL.filter((name) => !OTHERS.test(name)).map((name) => [name] as const),
  ['run', ['--resume']],
  ['up', ['--standby']],
  ['log', ['--raw', 'raft-manager-1']],
];

/** Where only the mode of the files differs. */
const FEW: typeof OPENING = [['up'], ['status'], ['run'], ['task add']];

async function receive(stranger: Stranger, umask: string): Promise<string> {
  writeFileSync(join(stranger.repository, 'agent.md'), AGENT);
  writeFileSync(join(stranger.repository, 'tasks.yaml'), 'tasks: [{ id: a, run: "true" }]\n');
  const project = clone(stranger, folder, umask);
  process.chdir(project);
  return project;
}

describe('a swarm that a repository brings along', () => {
  test.each(WAYS)('is refused by commands, MCP server and hooks as $why', async (way) => {
    expect(OPENING.length).toBeGreaterThan(50);
    const stranger = await strangerIn(folder);
    way.prepare?.(stranger.repository, home);
    for (const umask of UMASKS) {
      const project = await receive(stranger, umask);
      way.receive?.(project);
      const files = filesIn(project);
      await expectRefused(umask === '022' || way === WAYS[0] ? OPENING : FEW);
      await expectHooksRefuse(project);
      await expectMcpRefuses(project);
      await expect(SwarmClient.connect({ dir: '.raft-manager' })).rejects.toThrow();
      expectUntouched(stranger, project, files);
    }
  });
});

describe('a repository without a swarm', () => {
  test.each(OTHER_CONTENTS)('runs and changes nothing of the user by $why', async ({ at = '.', prepare }) => {
    const stranger = await strangerIn(folder);
    rmSync(join(stranger.repository, '.raft-manager'), { recursive: true });
    prepare(stranger, home);
    vi.spyOn(process.stdout, 'write').mockReturnValue(true);
    vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    onTestFinished(() => void vi.restoreAllMocks());
    for (const umask of UMASKS) {
      process.chdir(join(await receive(stranger, umask), at));
      const names = umask === '022' ? ALL.filter((name) => !STARTERS.test(name)) : ['status', 'guard'];
      for (const name of names) await endOf(name);
      for (const args of [['--force'], ['--pre-commit'], ['--undo'], ['--undo', '--force']]) {
        await endOf('init', args);
      }
      for (const event of EVENTS) {
        await replyTo(JSON.stringify({ ...event, cwd: process.cwd() }), { HOME: home });
      }
      expectNothingRan(stranger);
    }
  });
});
