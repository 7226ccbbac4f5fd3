import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { swarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { lockFolder } from '#consensus/storage/folder-lock.ts';
import { findSwarm, findSwarmOrJoined } from '#swarm/data-dir/discovery.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import { takeOverProject } from '#swarm/hosting/take-over.ts';

/** A state folder with a standing swarm, a run and a joined instance, none of them up. */
function stateFolder(): string {
  const state = mkdtempSync(join(tmpdir(), 'raft-manager-test-'));
  onTestFinished(() => rmSync(state, { recursive: true, force: true }));
  const roster = JSON.stringify({
    format: 1,
    name: 'test',
    clusterId: 'cluster',
    createdAt: new Date().toISOString(),
    workspace: state,
    executor: 'command',
    requireHooks: false,
    leaseMs: 300_000,
    nodes: [{ id: 'a', agent: 'a', agentFile: '/a.md', voter: true, port: 0, rank: 2, standing: 'eligible' }],
  });
  for (const place of ['swarm', 'runs/1', 'joined/b']) {
    const path = swarmFolder(join(state, place)).roster;
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, roster);
  }
  return state;
}

describe('the swarm that commands speak of', () => {
  test.each([
    { why: 'of a state folder, the standing one', named: '.', found: 'swarm' },
    { why: 'the standing one, by its name', named: 'swarm', found: 'swarm' },
    { why: 'a run, beside a standing one', named: 'runs/1', found: 'runs/1' },
    { why: 'an instance that joined another swarm', named: 'joined/b', found: 'joined/b' },
  ])('is $why', ({ named, found }) => {
    const state = stateFolder();
    const project = openProject({ environment: { RAFT_MANAGER_DIR: join(state, named) }, cwd: '/' });
    expect(findSwarm(project).root).toBe(join(state, found));
    // What is begun from there does not nest.
    expect(project).toMatchObject({ state, standing: join(state, 'swarm'), runs: join(state, 'runs') });
  });

  test('is what the command line says, whatever the environment says', () => {
    const state = stateFolder();
    const project = openProject({
      dir: state,
      environment: { RAFT_MANAGER_DIR: join(state, 'runs/1') },
      cwd: '/',
    });
    expect(findSwarm(project).root).toBe(join(state, 'swarm'));
  });

  test.each([
    { why: 'nothing is up', up: [], found: 'swarm' },
    { why: 'an instance is up that joined elsewhere', up: ['joined/b'], found: 'joined/b' },
    { why: 'the standing one is up, too', up: ['joined/b', 'swarm'], found: 'swarm' },
    { why: 'a run is up, too', up: ['joined/b', 'runs/1'], found: 'runs/1' },
  ])('is $found for a client when $why', ({ up, found }) => {
    const state = stateFolder();
    for (const place of up) {
      const wal = swarmFolder(join(state, place)).wal('a' as NodeId);
      mkdirSync(wal, { recursive: true });
      onTestFinished(lockFolder(wal));
    }
    expect(findSwarmOrJoined(openProject({ dir: state, environment: {}, cwd: '/' })).root).toBe(join(state, found));
  });

  test.each([
    { why: 'the standing swarm', place: 'swarm' },
    { why: 'the runs', place: 'runs' },
  ])('is no missing one where this user may not read $why', async ({ place }) => {
    const state = stateFolder();
    const folder = join(state, place);
    const expectAccess = (path: string): void => {
      if (path === folder) throw Object.assign(new Error('EACCES: permission denied'), { syscall: 'access' });
    };
    const where = { dir: state, environment: {}, cwd: '/', expectAccess };
    const refusal = `no permission to read ${folder}: it is owned by user ${process.getuid?.()}; run the command as`;
    expect(() => openProject(where)).toThrow(refusal);
    await expect(takeOverProject(where)).rejects.toThrow(refusal);
  });

  test('is none where nothing is', () => {
    const project = openProject({ dir: join(stateFolder(), 'nowhere'), environment: {} });
    expect(() => findSwarm(project)).toThrow(expect.objectContaining({ code: 'NOT_RUNNING' }));
  });
});
