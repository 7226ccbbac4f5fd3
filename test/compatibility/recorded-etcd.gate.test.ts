import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { present } from '#base/values/present.ts';
import { MemoryEtcd } from '../support/etcd/memory-etcd.ts';
import { stateInEtcd, unpackEtcdSwarm } from './recorded-etcd.ts';
import { releasesWith } from './recording.ts';

// `test/e2e/etcd/release-stories.ts` does the same with etcd itself, and starts the swarm.
test.each(releasesWith('etcd-swarm'))(
  'the etcd keys of %s lead to the recorded tasks, runs and state hash',
  async (release) => {
    const folder = mkdtempSync(join(tmpdir(), 'raft-manager-recorded-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const etcd = await new MemoryEtcd().listen();
    onTestFinished(() => etcd.leave());
    const { last, runs, tasks } = await unpackEtcdSwarm(release, { folder, url: etcd.url });
    expect(await stateInEtcd(folder, last.index)).toMatchObject({ last, tasks, ...present({ runs }) });
  },
);
