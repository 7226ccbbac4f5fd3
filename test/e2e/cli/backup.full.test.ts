import { cpSync, existsSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import type { SecurityState } from '#siblings/security-manager/status.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { eventually, json, openProject, type Project } from '../../support/process/harness.ts';
import { keepBusy } from '../../support/process/steady-work.ts';
import { bringUp, killEverything } from '../../support/process/submissions.ts';
import { allCompleted, allReplicated, standingFolder } from '../../support/process/swarm-view.ts';

const FILE = 'swarm.backup';
const ENOUGH = 20;

/** A new task is done, and all nodes hold the same. */
async function works(project: Project): Promise<void> {
  expect(await project.run(['task', 'add', 'afterwards', '--run', 'true'])).toMatchObject({
    exitCode: 0,
  });
  expect(await allCompleted(standingFolder(project))).toContain('afterwards');
  expect(await project.run(['verify', '--full'])).toMatchObject({ exitCode: 0 });
}

const namesOf = (folder: SwarmFolder): readonly NodeId[] => loadRoster(folder).nodes.map(({ id }) => id as NodeId);

describe('a backup that is made while tasks come in', () => {
  test('holds what was acknowledged before, and becomes another swarm that does the rest', async () => {
    const project = openProject();
    const folder = await bringUp(project);
    expect(await project.run(['crdt', 'note', 'the port is 8080', '--as', 'ann'])).toMatchObject({ exitCode: 0 });
    expect(await project.run(['crdt', 'inc', 'builds', '3'])).toMatchObject({ exitCode: 0 });
    const submitters = keepBusy(folder);
    await eventually('the first acknowledgements', () => submitters.acknowledged.length >= ENOUGH);
    const before = [...submitters.acknowledged];
    expect(await project.run(['backup', FILE])).toMatchObject({ exitCode: 0, stderr: '' });
    await submitters.stop();
    expect(await project.run(['backup', FILE])).toMatchObject({ exitCode: 2 });
    expect(readdirSync(project.folder).filter((name) => name.includes('draft'))).toEqual([]);

    const other = openProject();
    const file = join(project.folder, FILE);
    expect(await other.run(['restore', file, '--dry-run'])).toMatchObject({ exitCode: 0 });
    expect(existsSync(standingFolder(other).root)).toBe(false);
    expect(await other.run(['restore', file])).toMatchObject({ exitCode: 0, stderr: '' });
    expect(await other.run(['restore', file])).toMatchObject({
      exitCode: 2,
      stderr: expect.stringContaining('ALREADY_RUNNING'),
    });
    expect(loadRoster(standingFolder(other)).clusterId).not.toBe(loadRoster(folder).clusterId);
    await bringUp(other);
    expect(await allCompleted(standingFolder(other))).toEqual(expect.arrayContaining(before));
    expect((await other.run(['crdt', 'get', 'builds', '--strong'])).stdout).toBe('3\n');
    expect((await other.run(['crdt', 'blackboard'])).stdout).toContain('the port is 8080');
    await works(other);
    await project.run(['down']);
    await other.run(['down']);
  });

  test('gives members and clients of this swarm no access to the restored one, which can issue certificates', async () => {
    const project = openProject();
    await project.run(['security', 'init']);
    await bringUp(project, 1);
    for (const grant of [['client', 'ci', '--role', 'work'], ['token']])
      expect(await project.run(['security', ...grant])).toMatchObject({ exitCode: 0 });
    expect(await project.run(['backup', FILE])).toMatchObject({ exitCode: 0 });
    await project.run(['down']);

    const other = openProject();
    expect(await other.run(['restore', join(project.folder, FILE)])).toMatchObject({ exitCode: 0 });
    expect(await other.run(['security', 'init'])).toMatchObject({ exitCode: 0 });
    await bringUp(other);
    const security = await eventually('the authority to be recorded in the log', async () => {
      const state = await json<SecurityState>(other, ['security', 'status']);
      return state.certificateLifeMs !== null && state;
    });
    expect(security).toMatchObject({
      secured: true,
      hasKey: true,
      clients: [],
      authorities: [{ signs: true }],
      joinTokens: { open: 0, used: 0, expired: 0 },
    });
    await works(other);
    await other.run(['down']);
  });

  test('is refused when no instance is up, when the file is no backup, and when an agent file is missing', async () => {
    const project = openProject();
    expect(await project.run(['backup', FILE])).toMatchObject({
      exitCode: 3,
      stderr: expect.stringContaining('NOT_RUNNING'),
    });
    project.write('text', 'hello');
    expect(await project.run(['restore', 'text'])).toMatchObject({
      exitCode: 2,
      stderr: expect.stringContaining('is not a swarm backup'),
    });
    const agent = project.write('poet.md', '---\nname: poet\ndescription: writes\n---\n');
    expect(await project.run(['up', '--agents', '1', '--agent-file', agent])).toMatchObject({ exitCode: 0 });
    expect(await project.run(['backup', FILE])).toMatchObject({ exitCode: 0 });
    await project.run(['down']);
    renameSync(agent, `${agent}.moved.md`);
    const other = openProject();
    const file = join(project.folder, FILE);
    expect(await other.run(['restore', file])).toMatchObject({
      exitCode: 2,
      stderr: expect.stringContaining('--agent-file'),
    });
    expect(await other.run(['restore', file, '--agent-file', `${agent}.moved.md`])).toMatchObject({
      exitCode: 0,
    });
  });
});

describe('a swarm whose majority is lost', () => {
  test('is founded anew from what is left, and the dead are strangers to it', async () => {
    const project = openProject();
    const folder = await bringUp(project);
    const submitters = keepBusy(folder);
    await eventually('the first acknowledgements', () => submitters.acknowledged.length >= ENOUGH);
    await submitters.stop();
    const all = await allCompleted(folder);
    await allReplicated(folder);
    expect(await project.run(['recover'])).toMatchObject({
      exitCode: 2,
      stderr: expect.stringContaining('ALREADY_RUNNING'),
    });
    await killEverything(project);
    expect(await project.run(['recover'])).toMatchObject({
      exitCode: 2,
      stderr: expect.stringContaining('a majority of the voters is on this machine'),
    });
    const [first = '' as NodeId, second = '' as NodeId] = namesOf(folder);
    const dead = join(project.folder, 'dead');
    cpSync(folder.nodeFolder(first), dead, { recursive: true });
    for (const name of [first, second]) rmSync(folder.nodeFolder(name), { recursive: true });

    const look = await project.run(['recover']);
    expect(look).toMatchObject({ exitCode: 2, stderr: '' });
    expect(look.stdout).toMatch(
      /no usable data on this machine for .*\n.*log up to entry \d+ of term \d+\n\nkept: .*\nlost: /,
    );
    expect(existsSync(folder.nodeFolder(first))).toBe(false);

    expect(await project.run(['recover', '--i-understand-data-loss'])).toMatchObject({
      exitCode: 0,
      stderr: '',
    });
    expect(existsSync(join(project.state, 'before-recovery-1', 'swarm', 'swarm.json'))).toBe(true);
    await bringUp(project);
    expect(await allCompleted(folder)).toEqual(expect.arrayContaining([...all]));
    await works(project);
    expect(await project.run(['down'])).toMatchObject({ exitCode: 0 });

    rmSync(folder.nodeFolder(first), { recursive: true });
    renameSync(dead, folder.nodeFolder(first));
    expect((await project.run(['up'])).stderr).toContain('DATA_FOREIGN');
    expect(readFileSync(folder.nodeLog(first), 'utf8')).toContain('"exitCode":78');
    await project.run(['down']);
  });

  test('resumes an interrupted recovery', async () => {
    const project = openProject();
    const folder = await bringUp(project);
    await killEverything(project);
    const [first = '' as NodeId, second = '' as NodeId] = namesOf(folder);
    for (const name of [first, second]) rmSync(folder.nodeFolder(name), { recursive: true });
    expect(await project.run(['recover', '--i-understand-data-loss'])).toMatchObject({ exitCode: 0 });
    // As a crash leaves it between the last two steps.
    renameSync(folder.root, `${folder.root}.recovering`);
    expect(await project.run(['recover'])).toMatchObject({
      exitCode: 0,
      stdout: expect.stringContaining('interrupted recovery'),
    });
    await bringUp(project);
    await works(project);
    await project.run(['down']);
  });
});
