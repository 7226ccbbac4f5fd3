import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { trustFolder } from '#base/state/user-folder.ts';
import { MAIN, openProject, type Project, ROOT } from '../../support/process/harness.ts';

/** A repository whose shells find `raft-manager`. */
function openRepository(more: NodeJS.ProcessEnv = {}): Project & {
  git(...args: readonly string[]): { readonly code: number; readonly said: string };
} {
  const project = openProject(more);
  const bin = join(project.state, '..', 'bin');
  mkdirSync(bin, { recursive: true });
  writeFileSync(join(bin, 'raft-manager'), `#!/bin/sh\nexec ${process.execPath} ${MAIN} "$@"\n`, {
    mode: 0o755,
  });
  const env = {
    ...process.env,
    PATH: `${bin}:${process.env.PATH}`,
    RAFT_MANAGER_DIR: project.state,
    GIT_CONFIG_GLOBAL: '/dev/null',
  };
  const git = (...args: readonly string[]) => {
    try {
      const identity = ['-c', 'user.name=a', '-c', 'user.email=a@example.com'];
      const said = execFileSync('git', [...identity, ...args], {
        cwd: project.folder,
        env,
        encoding: 'utf8',
        stdio: 'pipe',
      });
      return { code: 0, said };
    } catch (error) {
      const { status, stderr } = error as { status: number; stderr: string };
      return { code: status, said: stderr };
    }
  };
  git('init', '--quiet');
  return { ...project, git };
}

test('init makes a repository ready, again changes nothing, and undo leaves no trace', async () => {
  const { git, run, write, read, folder } = openRepository();
  write('settings.txt', '{ "model": "opus" } // mine\n');
  mkdirSync(join(folder, '.claude'));
  writeFileSync(join(folder, '.claude/settings.json'), read('settings.txt'));
  git('add', '-A');
  git('commit', '-m', 'before');

  const dry = await run(['init', '--dry-run', '--pre-commit']);
  expect(dry).toMatchObject({ exitCode: 0, stderr: '' });
  expect(dry.stdout).toMatch(/^--- \/dev\/null\n\+\+\+ b\/\.claude\/agents\/crdt-synchronizer\.md\n@@ -0,0 \+1,/);
  expect(git('status', '--porcelain', '--untracked-files=all').said).toBe('');

  mkdirSync(join(folder, 'deep/below'), { recursive: true });
  const first = await run(['init', '--pre-commit'], { cwd: join(folder, 'deep/below') });
  expect(first).toMatchObject({ exitCode: 0, stderr: '' });
  expect(first.stdout).toMatch(/changed {2}\.claude\/settings\.json\n.*created {2}\.git\/hooks\/pre-commit/s);
  expect(first.stdout).toContain('Next: restart Claude Code in this directory');
  expect(await run(['agents', 'lint', '.claude/agents'])).toMatchObject({ exitCode: 0 });
  expect(await run(['init', '--pre-commit'])).toMatchObject({ exitCode: 0, stdout: 'nothing to change\n' });
  expect(JSON.parse((await run(['init', '--json'])).stdout)).toMatchObject({
    dryRun: false,
    changes: [],
    kept: [],
  });

  expect(await run(['init', '--undo'])).toMatchObject({ exitCode: 0, stderr: '' });
  rmSync(join(folder, 'deep'), { recursive: true });
  expect(git('status', '--porcelain', '--untracked-files=all').said).toBe('');
  expect(existsSync(join(folder, '.git/hooks/pre-commit'))).toBe(false);
  expect(await run(['init', '--undo'])).toMatchObject({ exitCode: 0, stdout: 'nothing to change\n' });
});

test('init installs the skills, and undo lists what remains with commands that remove it', async () => {
  const { env, folder, git, read, run, state } = openRepository();
  git('commit', '--allow-empty', '-m', 'base');
  await run(['init', '--yes']);
  expect(read('.claude/skills/swarm-run/SKILL.md')).toBe(readFileSync(join(ROOT, 'skills/swarm-run/SKILL.md'), 'utf8'));
  git('branch', 'raft/r1/result');
  mkdirSync(join(folder, '.git/raft-manager/archive'), { recursive: true });
  expect(await run(['up', '--agents', '1'])).toMatchObject({ exitCode: 0 });

  const { stdout } = await run(['init', '--undo']);
  expect(existsSync(join(folder, '.claude'))).toBe(false);
  expect(stdout).toContain('  the running swarm\n    raft-manager down\n');
  expect(JSON.parse((await run(['init', '--undo', '--json'])).stdout).remains).toMatchObject([
    { kind: 'swarm', remove: 'raft-manager down' },
    { kind: 'branches', what: expect.stringContaining('r1'), remove: 'raft-manager worktrees clean' },
    { kind: 'state', remove: `rm -r ${state}` },
    { kind: 'state', remove: `rm -r ${folder}/.git/raft-manager` },
    { kind: 'trust', remove: `rm -r ${trustFolder(env)}` },
  ]);
  await run(['down']);
});

test('init skips skills behind a symbolic link, and installs the rest', async () => {
  const { folder, run } = openRepository();
  for (const name of ['.claude', 'shared']) mkdirSync(join(folder, name));
  symlinkSync('../shared', join(folder, '.claude/skills'));
  expect(await run(['init'])).toMatchObject({
    exitCode: 0,
    stdout: expect.stringMatching(/created {2}\.mcp\.json.*kept +\.claude\/skills\/swarm-run\/SKILL\.md: is behind/s),
  });
  expect(await run(['init', '--undo'])).toMatchObject({ exitCode: 0 });
  expect([readdirSync(join(folder, '.claude')), readdirSync(join(folder, 'shared'))]).toEqual([['skills'], []]);
});

test('git refuses to commit what another one has reserved, and lets all through without a swarm', async () => {
  const { git, run, write } = openRepository();
  await run(['init', '--pre-commit']);
  expect(await run(['up', '--agents', '1'])).toMatchObject({ exitCode: 0 });
  const reserved = await run(['reserve', 'a*.txt', '--as', 'reviewer', '--json']);
  const { reservationId, fence } = JSON.parse(reserved.stdout);
  write('a1.txt', 'x');
  git('add', 'a1.txt');
  const refused = git('commit', '-m', 'x');
  expect(refused.code).toBe(1);
  expect(refused.said).toMatch(/a1\.txt is reserved by reviewer \(r-\w+, exclusive: a\*\.txt\) until \d{4}-/);
  const json = JSON.parse((await run(['guard', 'a1.txt', 'b.txt', '--json'])).stdout);
  expect(json).toMatchObject({ checked: true, refused: [{ path: 'a1.txt', holder: 'reviewer' }] });
  expect(await run(['guard', 'a1.txt', '--as', 'reviewer'])).toMatchObject({ exitCode: 0, stderr: '' });

  await run(['release', reservationId, '--fence', String(fence)]);
  expect(git('commit', '-m', 'x')).toMatchObject({ code: 0 });

  await run(['down']);
  write('a2.txt', 'x');
  git('add', 'a2.txt');
  expect(git('commit', '-m', 'y')).toMatchObject({ code: 0 });
  expect(await run(['guard', '--staged', '--timeout', '100ms'])).toMatchObject({
    exitCode: 0,
    stderr: expect.stringMatching(/^raft-manager: reservations were not checked: /),
  });
});

test('the guard is added to the shared hook from a linked worktree', async () => {
  const { folder, git, run } = openRepository();
  git('commit', '--allow-empty', '-m', 'x');
  git('worktree', 'add', '--quiet', 'linked');
  expect(await run(['init', '--pre-commit'], { cwd: join(folder, 'linked') })).toMatchObject({ exitCode: 0 });
  expect(readFileSync(join(folder, '.git/hooks/pre-commit'), 'utf8')).toContain('guard --staged');
});

test('a clone in a repository is held to what is reserved around it, and its own swarm is asked, too', async () => {
  const { folder, run } = openRepository({ RAFT_MANAGER_DIR: undefined });
  const library = join(folder, 'vendor/lib');
  execFileSync('git', ['init', '--quiet', library]);
  expect(await run(['up', '--agents', '1'])).toMatchObject({ exitCode: 0 });
  await run(['reserve', 'vendor/**', '--as', 'reviewer']);
  const { exitCode, stderr, stdout } = await run(['guard', 'a.txt', '--json'], { cwd: library });
  expect({ exitCode, json: JSON.parse(stdout) }).toMatchObject({
    exitCode: 1,
    json: { checked: false, refused: [{ path: 'a.txt', holder: 'reviewer' }] },
  });
  expect(stderr).toMatch(/reservations were not checked: no swarm is running in \S+vendor\/lib/);
  expect(await run(['guard', 'a.txt', '--as', 'reviewer'], { cwd: library })).toMatchObject({ exitCode: 0 });
});

describe('nothing is written, and the message says why, where', () => {
  test.each([
    {
      why: 'a file is no JSON',
      prepare: ({ write }: Project) => write('.mcp.json', '{\n  "mcpServers": }\n'),
      args: [],
      says: /^raft-manager: \.mcp\.json:2:17: invalid JSON: value expected\. Nothing was written/,
    },
    {
      why: 'a link leads out of the repository',
      prepare: ({ folder }: Project) => symlinkSync(tmpdir(), join(folder, '.claude')),
      args: [],
      says: /\.claude is a symbolic link to .*; refusing to follow it, because links in a repository/,
    },
    {
      why: '.claude is a file',
      prepare: ({ write }: Project) => write('.claude', 'x'),
      args: [],
      says: /ENOTDIR: not a directory, .*\.claude\//,
    },
    {
      why: 'the hook is a program',
      prepare: ({ write }: Project) => write('.git/hooks/pre-commit', '#!/usr/bin/env node\n'),
      args: ['--pre-commit'],
      says: /pre-commit is not a shell script; call "raft-manager guard --staged" from it/,
    },
  ])('$why', async ({ prepare, args, says }) => {
    const repository = openRepository();
    mkdirSync(repository.state, { recursive: true });
    prepare(repository);
    const before = repository.git('status', '--porcelain', '--untracked-files=all').said;
    const ended = await repository.run(['init', ...args]);
    expect(ended).toMatchObject({ stdout: '', stderr: expect.stringMatching(says) });
    expect(ended.exitCode).not.toBe(0);
    expect(repository.git('status', '--porcelain', '--untracked-files=all').said).toBe(before);
  });

  test('there is no repository, and a guard is asked for', async () => {
    const project = openProject();
    const ended = await project.run(['init', '--pre-commit']);
    expect(ended).toMatchObject({ exitCode: 2, stderr: expect.stringMatching(/is not a git repository/) });
    expect(existsSync(join(project.folder, '.mcp.json'))).toBe(false);
    expect(await project.run(['init'])).toMatchObject({ exitCode: 0 });
    expect(JSON.parse(readFileSync(join(project.folder, '.mcp.json'), 'utf8'))).toHaveProperty('mcpServers');
  });
});

test('init of an install in the project writes commands that run from there, and names what Claude Code ignores', () => {
  const { folder } = openRepository();
  const bin = join(folder, 'node_modules/.bin');
  mkdirSync(bin, { recursive: true });
  symlinkSync(MAIN, join(bin, 'raft-manager'));
  mkdirSync(join(folder, '.claude'));
  writeFileSync(join(folder, '.claude/settings.json'), '{\n  "model": "opus", // mine\n}\n');
  const said = execFileSync(process.execPath, [join(bin, 'raft-manager'), 'init'], { cwd: folder, encoding: 'utf8' });
  expect(said).toMatch(/^warning {2}\.claude\/settings\.json:2:20: Claude Code ignores the whole file/m);
  expect(said).not.toContain('cannot run');
  const settings = readFileSync(join(folder, '.claude/settings.json'), 'utf8');
  expect(settings).toContain('"\\"$CLAUDE_PROJECT_DIR\\"/node_modules/.bin/raft-manager hook"');
  const servers = JSON.parse(readFileSync(join(folder, '.mcp.json'), 'utf8'));
  expect(servers.mcpServers['raft-manager'].command).toMatch(/:-\.}\/node_modules\/\.bin\/raft-manager$/);
});

test('init names a command that Claude Code will not find', async () => {
  const { run } = openRepository({ PATH: `${dirname(process.execPath)}:/usr/bin:/bin` });
  const { exitCode, stdout } = await run(['init', '--json']);
  expect({ exitCode, warnings: JSON.parse(stdout).warnings }).toEqual({
    exitCode: 0,
    warnings: [expect.stringMatching(/^Claude Code cannot run `raft-manager hook` \(.*not found\)/)],
  });
});
