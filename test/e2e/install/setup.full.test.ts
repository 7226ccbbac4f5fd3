import { execFileSync, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { endOf } from '../../support/claude-code/plugin.ts';
import { allGone, type Ended, eventually, killAll, ROOT } from '../../support/process/harness.ts';
import { openIsolatedProject, serve } from './installation.ts';

/** The real launcher, setup and npm, with a one-line program and a registry on loopback that the test controls. */

const PROGRAM = "console.log(require('tiny'), process.argv[2]);";
const BUILD = `import 'tiny';
import { mkdirSync, writeFileSync } from 'node:fs';
export function writeBundles(dist) {
  for (const name of ['bin', 'board']) mkdirSync(dist + '/' + name, { recursive: true });
  for (const name of ['index.js', 'LICENSES.txt']) writeFileSync(dist + '/' + name, '');
  writeFileSync(dist + '/bin/package.json', '{ "type": "commonjs" }');
  writeFileSync(dist + '/bin/main.js', ${JSON.stringify(PROGRAM)});
}`;
const NOBODY = 65_534;

function write(path: string, text: string): void {
  fs.mkdirSync(dirname(path), { recursive: true });
  fs.writeFileSync(path, text);
}

async function openRegistry(directory: string) {
  write(join(directory, 'package/package.json'), '{ "name": "tiny", "version": "1.0.0" }');
  write(join(directory, 'package/index.js'), 'module.exports = "ran";');
  const tarball = execFileSync('tar', ['-czf', '-', '-C', directory, 'package']);
  const integrity = `sha512-${createHash('sha512').update(tarball).digest('base64')}`;
  const state = { mode: 'up' as 'up' | 'failing' | 'unreachable', requests: 0, downloads: 0, gate: Promise.resolve() };
  const url: string = await serve(async (request, response) => {
    state.requests += 1;
    await state.gate;
    if (state.mode === 'unreachable') return void request.socket.destroy();
    if (state.mode === 'failing') return void response.writeHead(500).end();
    if (request.url?.endsWith('.tgz')) {
      state.downloads += 1;
      return void response.end(tarball);
    }
    const versions = { '1.0.0': { name: 'tiny', version: '1.0.0', dist: { integrity, tarball: `${url}/tiny.tgz` } } };
    response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify({ name: 'tiny', versions }));
  });
  /** Delays all responses until the returned function is called. */
  const hold = (): (() => void) => {
    let release = (): void => undefined;
    state.gate = new Promise((resolve) => {
      release = resolve;
    });
    return release;
  };
  return { hold, integrity, state, url };
}

async function openSmallPlugin() {
  const project = openIsolatedProject();
  const registry = await openRegistry(join(project.folder, 'registry'));
  const root = join(project.folder, "the user's plugin");
  const at = (path: string): string => join(root, path);
  for (const part of ['bin', 'scripts']) fs.cpSync(join(ROOT, part), at(part), { recursive: true });
  write(at('scripts/bundle.js'), BUILD);
  const manifest = { name: 'small', type: 'module', dependencies: { tiny: '1.0.0' } };
  const packages = { '': manifest, 'node_modules/tiny': { version: '1.0.0', integrity: registry.integrity } };
  write(at('package.json'), JSON.stringify(manifest));
  write(at('package-lock.json'), JSON.stringify({ name: 'small', lockfileVersion: 3, packages }));
  // Records each start of npm.
  const wrapper = join(project.folder, 'path/npm');
  write(wrapper, `#!/bin/sh\necho "$1" >>'${project.folder}/npm-calls'\nPATH=\${PATH#*:} exec npm "$@"\n`);
  fs.chmodSync(wrapper, 0o755);
  const env = {
    PATH: `${dirname(wrapper)}:${project.env.PATH}`,
    HOME: join(project.folder, 'home'),
    npm_config_registry: registry.url,
    npm_config_fetch_retries: '0',
    npm_config_update_notifier: 'false',
  };
  const run = (args: readonly string[], options: { env?: NodeJS.ProcessEnv; uid?: number } = {}): Promise<Ended> => {
    const child = spawn(process.execPath, [at('bin/raft-manager'), ...args], { cwd: project.folder, env, ...options });
    child.stdin.end(args[0] === 'hook' ? '{ "hook_event_name": "TaskCompleted" }' : undefined);
    return endOf(child);
  };
  /** Runs the command at the end of an error message in a shell. */
  const runRemedy = (message: string): Promise<Ended> =>
    endOf(spawn('sh', ['-c', /run: (.*)$/m.exec(message)?.[1] ?? 'false'], { env }));
  return { at, env, project, registry, root, run, runRemedy };
}

type SmallPlugin = Awaited<ReturnType<typeof openSmallPlugin>>;

const RAN = { exitCode: 0, stdout: 'ran mcp\n' };

/** The warning of a hook, which must not block the session. */
function warningOf({ exitCode, stderr, stdout }: Ended): string {
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
  const { systemMessage, ...rest } = JSON.parse(stdout);
  expect(rest).toEqual({});
  return systemMessage;
}

test('concurrent first starts install once: the MCP server waits, and hooks and the guard warn', async () => {
  const { at, project, registry, run } = await openSmallPlugin();
  const release = registry.hold();
  const servers = [run(['mcp']), run(['mcp'])];
  for (const hook of await Promise.all([run(['hook']), run(['hook']), run(['hook'])])) {
    expect(warningOf(hook)).toMatch(/^raft-manager: TaskCompleted is not guarded: setup is still running/);
  }
  expect(await run(['guard', '--staged', '--json'])).toEqual({
    exitCode: 0,
    stdout: '{"checked":false,"refused":[]}\n',
    stderr: expect.stringContaining('reservations were not checked'),
  });
  await eventually('a request of npm', () => registry.state.requests > 0);
  release();
  expect(await Promise.all(servers)).toMatchObject([RAN, RAN]);
  await allGone(project);
  expect(project.read('npm-calls')).toBe('ci\n');
  expect(fs.readFileSync(at('.setup/setup.log'), 'utf8')).toContain('added 1 package');
  expect(fs.readdirSync(at('.setup'))).toEqual(['setup.log']);
  expect(await run(['hook'])).toEqual({ exitCode: 0, stdout: 'ran hook\n', stderr: '' });
});

test('a hook alone starts the setup, which outlives it', async () => {
  const { project, registry, run } = await openSmallPlugin();
  const release = registry.hold();
  expect(warningOf(await run(['hook']))).toContain('setup is still running');
  release();
  await allGone(project);
  expect((await run(['hook'])).stdout).toBe('ran hook\n');
});

test.each([
  { why: 'node_modules was removed', removed: ['node_modules'] },
  { why: 'a package was removed', removed: ['node_modules/tiny'] },
  { why: 'npm was interrupted', removed: ['node_modules/.package-lock.json', 'node_modules/tiny/index.js'] },
  { why: 'a package is incomplete, so the build fails', removed: ['dist', 'node_modules/tiny/index.js'] },
])('the next command repairs the plugin when $why', async ({ removed }) => {
  const { at, run } = await openSmallPlugin();
  expect(await run(['mcp'])).toMatchObject(RAN);
  for (const path of removed) fs.rmSync(at(path), { recursive: true });
  expect(await run(['mcp'])).toMatchObject(RAN);
});

test('complete packages are built without npm', async () => {
  const { at, env, run } = await openSmallPlugin();
  await run(['mcp']);
  fs.rmSync(at('dist'), { recursive: true });
  expect(await run(['mcp'], { env: { ...env, PATH: at('nowhere') } })).toEqual({ ...RAN, stderr: '' });
});

describe('a failed setup is reported with a command that repairs it', () => {
  async function expectReported({ project, registry, run, runRemedy }: SmallPlugin, failed: Ended, reason: string) {
    expect(failed).toMatchObject({
      exitCode: 1,
      stdout: '',
      stderr: expect.stringContaining(`setup failed: ${reason}`),
    });
    registry.state.mode = 'up';
    const warning = warningOf(await run(['hook']));
    expect(warning).toContain(`TaskCompleted is not guarded: setup failed: ${reason}`);
    await allGone(project);
    expect(await runRemedy(warning)).toMatchObject({ exitCode: 0, stderr: '' });
    expect(await run(['mcp'])).toEqual({ ...RAN, stderr: '' });
  }

  test.each([
    { why: 'the registry fails', mode: 'failing', reason: 'npm ci exited with code 1 (E500)' },
    { why: 'the network is down', mode: 'unreachable', reason: 'npm ci exited with code 1 (ECONNRESET)' },
  ] as const)('when $why', async ({ mode, reason }) => {
    const plugin = await openSmallPlugin();
    plugin.registry.state.mode = mode;
    await expectReported(plugin, await plugin.run(['mcp']), reason);
  });

  test('when npm is missing', async () => {
    const plugin = await openSmallPlugin();
    const failed = await plugin.run(['mcp'], { env: { ...plugin.env, PATH: plugin.at('nowhere') } });
    await expectReported(plugin, failed, 'npm was not found');
  });

  test('when the directory is read-only', async () => {
    const { project, root, run, runRemedy } = await openSmallPlugin();
    fs.chmodSync(project.folder, 0o755);
    fs.chmodSync(root, 0o555);
    onTestFinished(() => fs.chmodSync(root, 0o755));
    // Permissions do not restrict root.
    const user = process.getuid?.() === 0 ? { uid: NOBODY } : {};
    const failed = await run(['mcp'], user);
    expect(failed).toMatchObject({ exitCode: 1, stderr: expect.stringContaining(`cannot write to ${root} (EACCES)`) });
    expect(warningOf(await run(['hook'], user))).toContain(`cannot write to ${root}`);
    fs.chmodSync(root, 0o755);
    expect(await runRemedy(failed.stderr)).toMatchObject({ exitCode: 0 });
    fs.chmodSync(root, 0o555);
    expect(await run(['mcp'], user)).toEqual({ ...RAN, stderr: '' });
  });
});

test('a hook retries a failed setup only after a while', async () => {
  const { at, project, registry, run } = await openSmallPlugin();
  registry.state.mode = 'failing';
  await run(['mcp']);
  registry.state.mode = 'up';
  const hookAfterFailureAt = async (time: Date): Promise<number> => {
    fs.utimesSync(at('.setup/failure.txt'), time, time);
    await run(['hook']);
    await allGone(project);
    return registry.state.downloads;
  };
  expect(await hookAfterFailureAt(new Date())).toBe(0);
  expect(await hookAfterFailureAt(new Date(0))).toBe(1);
  expect((await run(['hook'])).stdout).toBe('ran hook\n');
});

describe('a stale lock is taken over', () => {
  test('when the setup was killed', async () => {
    const { at, project, registry, run } = await openSmallPlugin();
    const release = registry.hold();
    await run(['hook']);
    await eventually('a request of npm', () => registry.state.requests > 0);
    await killAll(project.folder);
    expect(fs.readdirSync(at('.setup'))).toContain('lock');
    release();
    expect(await run(['mcp'])).toMatchObject(RAN);
  });

  test('when its process id belongs to another program', async () => {
    const { at, run } = await openSmallPlugin();
    fs.mkdirSync(at('.setup'));
    fs.symlinkSync(String(process.pid), at('.setup/lock'));
    fs.lutimesSync(at('.setup/lock'), 0, 0);
    expect(await run(['mcp'])).toMatchObject(RAN);
  });
});
