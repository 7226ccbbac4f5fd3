import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, realpathSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { stateOf } from '#base/state/state-layout.ts';
import { createProgram } from '#surfaces/cli/program.ts';
import { standingSwarm } from '#swarm/data-dir/discovery.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import { readRefusedState, takeOverProject } from '#swarm/hosting/take-over.ts';
import { clone, layOutSwarm, strangerIn } from './state-repository.ts';

let folder: string;
let top: string;

beforeEach(() => {
  folder = realpathSync(mkdtempSync(join(tmpdir(), 'trust-take-over-')));
  vi.stubEnv('RAFT_MANAGER_TRUST_DIR', join(folder, 'user'));
  vi.stubEnv('GIT_CONFIG_GLOBAL', '/dev/null');
  vi.stubEnv('RAFT_MANAGER_DIR', undefined);
  const here = process.cwd();
  onTestFinished(() => {
    process.chdir(here);
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true, force: true });
  });
  top = join(folder, 'project');
  execFileSync('git', ['init', '-q', top]);
});

/** A swarm as a release without marks has left it, with one open task. */
function layOut(createdAt?: string): Promise<void> {
  const when = createdAt === undefined ? {} : { createdAt };
  return layOutSwarm(join(top, '.raft-manager'), { trace: join(folder, 'trace'), url: 'ws://127.0.0.1:9', ...when });
}

const now = (): string => new Date().toISOString();

/** Who the swarm of a project is, where its tasks run, and which it has. */
async function swarmOf(project: string) {
  const { clusterId, workspace } = loadRoster(standingSwarm(openProject({ cwd: project, environment: {} })));
  const { machine } = (await readRefusedState(stateOf(project))).initialState;
  return {
    clusterId,
    workspace,
    tasks: [...machine.tasks.keys()],
  };
}

test('a folder that is as old as it says is taken over without a question', async () => {
  await layOut(now());
  await takeOverProject({ cwd: top, environment: {} });
  expect(await swarmOf(top)).toMatchObject({ workspace: top, tasks: ['evil'] });
});

test('a folder of unknown age is taken over once a person has confirmed it, and not asked about again', async () => {
  await layOut();
  const where = { cwd: top, environment: {} };
  await expect(takeOverProject(where)).rejects.toMatchObject({ code: 'DATA_FOREIGN' });
  // As the MCP server and the hooks of Claude Code open it: they cannot ask.
  expect(() => openProject(where)).toThrow(/run "raft-manager up" in a terminal and confirm once/);
  const confirm = vi.fn(async () => undefined);
  await takeOverProject(where, confirm);
  await takeOverProject(where, confirm);
  expect(confirm).toHaveBeenCalledOnce();
  expect(openProject(where).state).toBe(join(top, '.git/.raft-manager'));
});

test('a project that was moved works where it lies now', async () => {
  await layOut(now());
  await takeOverProject({ cwd: top, environment: {} });
  const { clusterId } = await swarmOf(top);
  const moved = join(folder, 'moved');
  renameSync(top, moved);
  await takeOverProject({ cwd: moved, environment: {} });
  expect(await swarmOf(moved)).toEqual({ clusterId, workspace: moved, tasks: ['evil'] });
});

test('a project that was copied becomes a swarm of its own, with the tasks, and the original stays', async () => {
  await layOut(now());
  await takeOverProject({ cwd: top, environment: {} });
  const original = await swarmOf(top);
  const copy = join(folder, 'copy');
  cpSync(top, copy, { recursive: true });
  await takeOverProject({ cwd: copy, environment: {} });
  const copied = await swarmOf(copy);
  expect(copied).toMatchObject({ workspace: copy, tasks: ['evil'] });
  expect(copied.clusterId).not.toBe(original.clusterId);
  expect(existsSync(join(stateOf(copy), 'before-recovery-1/swarm/swarm.json'))).toBe(true);
  expect(await swarmOf(top)).toEqual(original);
});

test('restore makes a swarm of the tasks in a refused folder, which is paused until a person resumes it', async () => {
  const stranger = await strangerIn(folder);
  const project = clone(stranger, folder, '022');
  process.chdir(project);
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  const program = await createProgram();
  await program.parseAsync(['node', 'raft-manager', 'restore', '.raft-manager']);
  const said = write.mock.calls.map(([text]) => text).join('');
  write.mockRestore();
  expect(said).toMatch(/the swarm is paused; .*"raft-manager swarm resume"/);
  expect(await swarmOf(project)).toMatchObject({ workspace: project, tasks: ['evil'] });
  const tracked = execFileSync('git', ['ls-files', '.raft-manager'], { cwd: project, encoding: 'utf8' });
  expect({ tracked, ran: existsSync(stranger.trace), dialled: stranger.connections() }).toEqual({
    tracked: '',
    ran: false,
    dialled: 0,
  });
});
