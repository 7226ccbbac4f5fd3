import { execFileSync } from 'node:child_process';
import {
  chownSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { locateProject } from '#base/state/state-layout.ts';
import { openProject, ownershipOf, prepareStateFolder } from '#swarm/data-dir/state-folder.ts';

/** A temporary folder that is a git repository, and one for what the user keeps outside of it. */
let top: string;

beforeEach(() => {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'trust-state-')));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  vi.stubEnv('RAFT_MANAGER_TRUST_DIR', join(folder, 'user'));
  vi.stubEnv('GIT_CONFIG_GLOBAL', '/dev/null');
  onTestFinished(() => void vi.unstubAllEnvs());
  top = join(folder, 'project');
  git(folder, 'init', '-q', top);
});

function git(cwd: string, ...args: readonly string[]): void {
  execFileSync('git', ['-c', 'user.name=n', '-c', 'user.email=e@invalid', ...args], { cwd });
}

const stateOf = (project: string): string => join(project, '.raft-manager');
const whose = (project: string) => ownershipOf(locateProject(undefined, {}, project));

/** As release 4b2187c leaves it: without a mark. */
function layOut(project: string, createdAt = new Date().toISOString()): void {
  for (const swarm of ['swarm', 'runs/1']) {
    mkdirSync(join(stateOf(project), swarm), { recursive: true });
    writeFileSync(join(stateOf(project), swarm, 'swarm.json'), JSON.stringify({ createdAt, nodes: [{}] }));
    writeFileSync(join(stateOf(project), swarm, 'token'), 'secret');
  }
}

/** As this release makes it. */
function make(project: string): void {
  prepareStateFolder(stateOf(project));
  layOut(project);
}

describe('a state folder that was made here', () => {
  test('is its maker’s, also after changes that git makes elsewhere', () => {
    expect(whose(top)).toEqual({ kind: 'new' });
    make(top);
    expect(whose(top)).toEqual({ kind: 'own' });
    writeFileSync(join(top, 'a'), 'a');
    git(top, 'add', '-A');
    git(top, 'commit', '-qm', 'a');
    expect(whose(top)).toEqual({ kind: 'own' });
  });

  test('is known again where it was moved to, and told from its copy', () => {
    make(top);
    const [moved, copy] = [`${top}-moved`, `${top}-copy`];
    cpSync(top, copy, { recursive: true });
    expect(whose(copy)).toEqual({ kind: 'copied', of: stateOf(top) });
    expect(() => openProject({ environment: {}, cwd: copy })).toThrow(/is a copy of .*"raft-manager up"/);
    renameSync(top, moved);
    expect(whose(moved)).toEqual({ kind: 'moved', from: stateOf(top) });
    // It cannot be told from one that was moved to another disk.
    rmSync(moved, { recursive: true });
    expect(whose(copy)).toEqual({ kind: 'moved', from: stateOf(top) });
  });

  test('is known again after it was restored from a backup', () => {
    make(top);
    cpSync(top, `${top}-backup`, { recursive: true });
    rmSync(top, { recursive: true });
    renameSync(`${top}-backup`, top);
    expect(whose(top)).toEqual({ kind: 'own' });
  });

  test('is refused once git writes into it, until a person has confirmed it', () => {
    make(top);
    git(top, 'add', '-f', join(stateOf(top), 'swarm'));
    expect(whose(top)).toEqual({ kind: 'foreign', found: expect.stringContaining('git tracks 2 of its files') });
    git(top, 'rm', '-rq', '--cached', '.raft-manager');
    expect(whose(top)).toMatchObject({ kind: 'unmarked', doubt: expect.stringContaining('git previously tracked') });
  });

  test('is judged by its age when the key of its user is gone', () => {
    make(top);
    vi.stubEnv('RAFT_MANAGER_TRUST_DIR', join(dirname(top), 'another'));
    expect(whose(top)).toEqual({ kind: 'unmarked', doubt: undefined });
    cpSync(top, `${top}-copy`, { recursive: true });
    writeFileSync(join(stateOf(`${top}-copy`), 'swarm/swarm.json'), JSON.stringify({ createdAt: '2020-01-01' }));
    expect(whose(`${top}-copy`)).toMatchObject({ kind: 'unmarked', doubt: expect.stringContaining('2020') });
  });
});

describe('a state folder without a mark', () => {
  test('is taken for what it says when it is as old as it says, and marked then', () => {
    layOut(top);
    expect(whose(top)).toEqual({ kind: 'unmarked', doubt: undefined });
    openProject({ environment: {}, cwd: top });
    expect(whose(top)).toEqual({ kind: 'own' });
  });

  test.each([
    { why: 'a clone or an archive is younger', createdAt: '2024-01-01T00:00:00Z' },
    { why: 'it states another time', createdAt: '2124-01-01T00:00:00Z' },
    { why: 'it does not say when', createdAt: '' },
  ])('takes the word of a person: $why', ({ createdAt }) => {
    layOut(top, createdAt);
    expect(whose(top)).toMatchObject({ kind: 'unmarked', doubt: expect.stringContaining('recorded creation time') });
    expect(() => openProject({ environment: {}, cwd: top })).toThrow(/was not created by you.*"raft-manager up"/);
  });

  test('with keys of unknown age takes it, too', () => {
    mkdirSync(join(stateOf(top), 'security'), { recursive: true });
    expect(whose(top)).toMatchObject({ kind: 'unmarked', doubt: expect.stringContaining('security') });
  });

  const elsewhere = (): string => join(dirname(top), 'elsewhere');
  test.each([
    { why: 'it is a link', found: 'is a symbolic link', harm: () => symlinkSync(elsewhere(), stateOf(top)) },
    {
      why: 'it holds a link to anywhere',
      found: '.gitignore is a symbolic link',
      harm: () => symlinkSync(join(elsewhere(), 'notes'), join(stateOf(top), '.gitignore')),
    },
    {
      why: 'its transcripts are a link',
      found: 'transcripts is a symbolic link',
      harm: () => symlinkSync(elsewhere(), join(stateOf(top), 'transcripts')),
    },
    {
      why: 'the token is a file of the kernel',
      found: 'token is a symbolic link',
      harm: () => symlinkSync('/proc/self/auxv', join(stateOf(top), 'swarm/token')),
    },
    {
      why: 'the token is a pipe without a writer',
      found: 'not a regular file or directory',
      harm: () => execFileSync('sh', ['-c', 'mkfifo "$1"', 'sh', join(stateOf(top), 'swarm/token')]),
    },
  ])('is refused, and nothing in it is followed: $why', ({ found, harm }) => {
    mkdirSync(elsewhere());
    writeFileSync(join(elsewhere(), 'notes'), 'mine');
    if (found !== 'is a symbolic link') layOut(top);
    rmSync(join(stateOf(top), 'swarm/token'), { force: true });
    harm();
    expect(whose(top)).toEqual({ kind: 'foreign', found: expect.stringContaining(found) });
    expect(() => openProject({ environment: {}, cwd: top })).toThrow(expect.objectContaining({ code: 'DATA_FOREIGN' }));
    expect(readFileSync(join(elsewhere(), 'notes'), 'utf8')).toBe('mine');
  });

  test('is refused when it is another user’s', () => {
    layOut(top);
    const roster = join(stateOf(top), 'swarm/swarm.json');
    // Only root can give a file away.
    if (statSync(roster).uid === 0) chownSync(roster, 65_534, 65_534);
    const { uid } = statSync(roster);
    const getuid = vi.spyOn(process, 'getuid').mockReturnValue(0);
    onTestFinished(() => getuid.mockRestore());
    expect(whose(top)).toEqual({ kind: 'foreign', found: expect.stringContaining(`uid ${uid}`) });
  });

  test('is none when nothing in it is ours, whatever git tracks there', () => {
    mkdirSync(stateOf(top));
    for (const name of ['.gitignore', '.gitkeep']) writeFileSync(join(stateOf(top), name), '');
    git(top, 'add', '-Af');
    expect(whose(top)).toEqual({ kind: 'new' });
  });
});

test('a link that a person names stands for the folder that it leads to', () => {
  const link = join(top, 'link');
  prepareStateFolder(stateOf(top));
  symlinkSync(stateOf(top), link);
  const project = openProject({ dir: link, environment: {}, cwd: top });
  expect(project.state).toBe(stateOf(top));
});

test('a state folder is not made where git would put another one', () => {
  layOut(top);
  git(top, 'add', '-Af');
  rmSync(stateOf(top), { recursive: true });
  expect(whose(top)).toEqual({ kind: 'new' });
  expect(() => prepareStateFolder(stateOf(top))).toThrow(/git rm -r --cached/);
  expect(existsSync(stateOf(top))).toBe(false);
});

test('what a client was given to reach a swarm elsewhere works wherever a person copies it to', () => {
  const access = join(top, 'access');
  mkdirSync(access);
  writeFileSync(join(access, 'swarm.json'), JSON.stringify({ createdAt: '2024-01-01', nodes: [], seeds: ['x'] }));
  expect(ownershipOf(locateProject(access, {}, top))).toEqual({ kind: 'own' });
  // In the default place, which needs no name, a repository could have brought it.
  renameSync(access, stateOf(top));
  expect(whose(top)).toMatchObject({ kind: 'unmarked', doubt: expect.any(String) });
});
