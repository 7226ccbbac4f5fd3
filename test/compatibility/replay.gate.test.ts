import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { stateOf } from '#base/state/state-layout.ts';
import { present } from '#base/values/present.ts';
import type { BusySwarmFacts } from './busy-swarm.ts';
import type { HashFact } from './driver.ts';
import type { ProjectRunsFacts } from './project-runs.ts';
import { RELEASES, releasesWith, unpack } from './recording.ts';
import type { RefusedSessionsFacts } from './refused-sessions.ts';
import { replay } from './replay.ts';

const hashesAt = (hashes: ReadonlyMap<number, string>, facts: readonly HashFact[]): readonly HashFact[] =>
  facts.map(({ index }) => ({ index, stateHash: hashes.get(index) ?? 'no command' }));

test('every recording is in the list of releases', () => {
  expect(readdirSync(join(import.meta.dirname, 'recordings')).sort()).toEqual(RELEASES.toSorted());
});

describe.each(RELEASES)('the logs written by release %s', (release) => {
  const folder = mkdtempSync(join(tmpdir(), 'raft-manager-recorded-'));
  afterAll(() => rmSync(folder, { recursive: true }));
  const facts = unpack<BusySwarmFacts>(release, 'busy-swarm', folder);

  test('contain every kind of command, and lead to the recorded states', async () => {
    const { hashes, kinds } = await replay(join(folder, 'whole-log'));
    expect([...kinds].sort()).toEqual(facts.commandKinds);
    expect(hashesAt(hashes, facts.hashes)).toEqual(facts.hashes);
  });

  test.each(['builder-1', 'builder-2', 'builder-3'])(
    'lead %s from its snapshot to the recorded final state',
    async (name) => {
      const { hashes, machine } = await replay(join(folder, 'state/swarm/nodes', name, 'wal'));
      expect(hashesAt(hashes, [facts.last])).toEqual([facts.last]);
      expect({ runs: machine.describeRuns() }).toMatchObject(present({ runs: facts.runs }));
    },
  );

  // A new log level may answer such commands differently, but not in existing logs.
  test('lead to the recorded state after refused and late commands of sessions', async () => {
    const { last } = unpack<RefusedSessionsFacts>(release, 'refused-sessions', folder);
    const { hashes } = await replay(join(folder, 'refused-sessions'));
    expect(hashesAt(hashes, [last])).toEqual([last]);
  });
});

test.each(releasesWith('project-runs'))('the log of the runs of %s leads to the recorded state', async (release) => {
  const folder = mkdtempSync(join(tmpdir(), 'raft-manager-recorded-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const { last } = unpack<ProjectRunsFacts>(release, 'project-runs', folder);
  // The learner has no snapshot, so all entries are applied.
  const { hashes } = await replay(join(stateOf(join(folder, 'repository')), 'swarm/nodes/coder-2/wal'));
  expect(hashesAt(hashes, [last])).toEqual([last]);
});
