import { cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pack } from 'msgpackr';
import { eventually, placeIn, settled, taskOf, withSwarm } from './driver.ts';
import { createRepository } from './git-repository.ts';
import { killPlanner } from './planning.ts';
import { placeOfRun } from './project-runs.ts';
import type { Release } from './release.ts';

export interface CrashedSwarmFacts {
  /** Names of the instances. */
  readonly quarantined: string;
  readonly repairing: string;
  /** An index that the log of the repairing instance had reached before it was corrupted. */
  readonly reached: number;
}

const AGENT = `---
name: helper
description: Helps
hooks:
  pre: echo ready
---
Help.
`;
const NAMES = ['helper-1', 'helper-2', 'helper-3'];
/** Kind of the request that controls a node: docs/internals/wire.md. */
const CONTROL = 4;

/**
 * The files that a swarm does not have after a clean stop. `live` is a copy of the state folder while three instances and
 * an MCP server are up. In `state` one instance is quarantined, so that another cannot finish the repair of its log.
 * `repository` has the checkout of a killed planner.
 */
export async function recordCrashedSwarm(release: Release, folder: string): Promise<CrashedSwarmFacts> {
  const place = placeIn(folder);
  const state = join(folder, 'state');
  const ofNode = (name: string, file: string): string => join(state, 'swarm/nodes', name, file);
  writeFileSync(join(folder, 'helper.md'), AGENT);
  await release.run(['trust', 'helper.md'], place);
  await release.run(['up', '--agent-file', 'helper.md'], place);
  const server = release.start(['mcp', '--session', 'recorded'], place);
  const reached = await withSwarm(release, state, async (swarm) => {
    await swarm.execute(taskOf('built', { run: 'echo built' }));
    await settled(swarm, ['built']);
    await eventually('the MCP server', async () => existsSync(join(state, 'sessions/recorded/host.json')));
    cpSync(state, join(folder, 'live'), { recursive: true });
    server.signal('SIGTERM');
    await server.ended;
    const { index } = await swarm.execute({ kind: 'checkpoint', full: false });
    await release.run(['verify'], place);
    await swarm.ask(CONTROL, pack({ kind: 'quarantine', index, why: 'its state differs' }));
    return index;
  });
  const quarantined = await eventually('the quarantine', async () =>
    NAMES.find((name) => existsSync(ofNode(name, 'quarantined'))),
  );
  await release.run(['down'], place);

  const repairing = NAMES.find((name) => name !== quarantined) ?? '';
  corrupt(ofNode(repairing, 'wal'));
  // It waits in vain for a coordinator.
  const starting = release.start(['up'], place);
  await eventually('the repair', async () => existsSync(ofNode(repairing, 'endpoint.json')));
  await release.run(['down'], place);
  await starting.ended;

  const project = placeOfRun(folder);
  createRepository(project.cwd, { 'README.md': 'An app.\n' });
  await killPlanner(release, { place: project, goal: 'Write a manual.' });
  await release.run(['init'], place);
  return { quarantined, repairing, reached };
}

/** Changes a bit in the middle of the oldest segment. */
function corrupt(wal: string): void {
  const [oldest = ''] = readdirSync(wal).filter((name) => name.endsWith('.wal'));
  const bytes = readFileSync(join(wal, oldest));
  bytes.writeUInt8(bytes.readUInt8(1_000) ^ 1, 1_000);
  writeFileSync(join(wal, oldest), bytes);
}
