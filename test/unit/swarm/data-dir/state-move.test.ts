import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, linkSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { swarmFolder } from '#base/state/state-layout.ts';
import { lockFolder } from '#consensus/storage/folder-lock.ts';
import { fromStored, type Roster, toStored } from '#swarm/data-dir/roster.ts';
import { openProject, ownershipOf, placeOf, prepareStateFolder } from '#swarm/data-dir/state-folder.ts';
import { takeOverProject } from '#swarm/hosting/take-over.ts';
import { stateSecrets } from '#work/sandbox/policy.ts';
import { TestRepository, write } from '../../../support/worktree/repository.ts';

/** A repository whose state is where release 0.11.0 has left it. */
function formerProject() {
  const { top } = new TestRepository('shop');
  vi.stubEnv('RAFT_MANAGER_TRUST_DIR', join(dirname(top), 'trust'));
  onTestFinished(() => void vi.unstubAllEnvs());
  const [former, inGit] = [join(top, '.raft-manager'), join(top, '.git/.raft-manager')];
  prepareStateFolder(former);
  write(former, { 'costs/one': 'kept', 'swarm/supervisor/saved': '' });
  const where = { cwd: top, environment: {} };
  const start = async (): Promise<readonly string[]> => {
    const warnings: string[] = [];
    await takeOverProject({ ...where, warn: (text) => warnings.push(text) });
    return warnings;
  };
  return { former, inGit, saved: join(top, '.git/raft-manager/saved/.raft-manager'), start, top, where };
}

type Former = ReturnType<typeof formerProject>;

/** Links the files as the supervisor of release 0.11.0 did. */
function save({ former, saved }: Former): void {
  for (const name of ['mark.json', 'costs/one', 'swarm/supervisor/saved']) {
    mkdirSync(dirname(join(saved, name)), { recursive: true });
    linkSync(join(former, name), join(saved, name));
  }
}

test.each<{ why: string; before?(project: Former): void }>([
  { why: 'it is unused' },
  { why: 'a killed swarm has left its links', before: save },
  { why: 'a move was interrupted after the rename', before: ({ former, inGit }) => renameSync(former, inGit) },
  {
    why: 'only its links are left',
    before(project) {
      save(project);
      rmSync(project.former, { recursive: true });
    },
  },
])('the state ends in the git directory, whole and trusted: $why', async ({ before }) => {
  const project = formerProject();
  const { former, inGit, saved, start, where } = project;
  before?.(project);
  expect(openProject(where).state).toBe(inGit);
  expect(await start()).toEqual([]);
  expect(ownershipOf(placeOf(where))).toEqual({ kind: 'own' });
  expect(readFileSync(join(inGit, 'costs/one'), 'utf8')).toBe('kept');
  expect([former, saved].filter(existsSync)).toEqual([]);
});

test.each([
  { why: 'a supervisor', locked: '.raft-manager/swarm/supervisor' },
  { why: 'the host of a run', locked: '.raft-manager/runs/1/host' },
  { why: 'a planner', locked: '.git/raft-manager/worktrees/plan-1/merge' },
])('the state stays while $why uses it, and for a process that has opened it meanwhile', async ({ locked }) => {
  const { former, inGit, start, top, where } = formerProject();
  mkdirSync(join(top, locked), { recursive: true });
  const unlock = lockFolder(join(top, locked));
  expect(await start()).toEqual([expect.stringContaining('is in use')]);
  unlock();
  expect(openProject(where).state).toBe(former);
  // This is what the exit of the process does.
  rmSync(join(top, '.git/raft-manager/state-move/users'), { recursive: true });
  expect(openProject(where).state).toBe(inGit);
});

test('--dir does not move the state, and follows it once it has moved', () => {
  const named = formerProject();
  expect(openProject({ ...named.where, dir: '.raft-manager' }).state).toBe(named.former);
  const { inGit, where } = formerProject();
  openProject(where);
  expect(openProject({ ...where, dir: '.raft-manager' }).state).toBe(inGit);
});

test.each<{ why: string; bring(project: Former): void }>([
  { why: 'git tracks it', bring: ({ top }) => execFileSync('git', ['add', '-f', '.raft-manager'], { cwd: top }) },
  {
    why: 'another user has signed it',
    bring: ({ former }) => writeFileSync(join(former, 'mark.json'), '{"writtenAt": "2020-01-01"}'),
  },
])('a directory that is not trusted is not moved: $why', ({ bring }) => {
  const project = formerProject();
  bring(project);
  expect(() => openProject(project.where)).toThrow(expect.objectContaining({ code: 'DATA_FOREIGN' }));
  expect(existsSync(project.inGit)).toBe(false);
});

test('links that an archive has brought are not restored', () => {
  const project = formerProject();
  save(project);
  rmSync(project.former, { recursive: true });
  writeFileSync(join(project.saved, 'mark.json'), '{}');
  expect(existsSync(openProject(project.where).state)).toBe(false);
});

test('a copy of the repository is still known as one after the state of the original has moved', () => {
  const { inGit, top, where } = formerProject();
  cpSync(top, `${top}-copy`, { recursive: true });
  openProject(where);
  expect(ownershipOf(placeOf({ ...where, cwd: `${top}-copy` }))).toEqual({ kind: 'copied', of: inGit });
});

test('a second state that an earlier release creates is named, left alone and hidden from agents', async () => {
  const { former, inGit, start, where } = formerProject();
  openProject(where);
  prepareStateFolder(former);
  expect(await start()).toEqual([expect.stringContaining(`${former} is not used`)]);
  expect(openProject(where).state).toBe(inGit);
  expect(openProject({ ...where, dir: former }).state).toBe(former);
  expect(stateSecrets(join(inGit, 'swarm'))).toEqual(expect.arrayContaining([former, inGit]));
});

test('the paths of a roster are stored alike in both places', () => {
  const rosterIn = (state: string) =>
    ({ workspace: '/shop/web', beside: `${state}/swarm`, nodes: [{ agentFile: '/shop/a.md' }] }) as unknown as Roster;
  const [former, inGit] = ['/shop/.raft-manager', '/shop/.git/.raft-manager'];
  const stored = toStored(swarmFolder(`${former}/runs/1`), rosterIn(former));
  expect(toStored(swarmFolder(`${inGit}/runs/1`), rosterIn(inGit))).toEqual(stored);
  expect(fromStored(swarmFolder(`${inGit}/runs/1`), stored)).toEqual(rosterIn(inGit));
});
