import { afterAll, assert, expect, test } from 'vitest';
import { logIndex, type NodeId, type Term } from '#base/values/ids.ts';
import { plantSnapshot, readOfflineState, replaceLog } from '#consensus/storage/offline-log.ts';
import { openWal } from '#consensus/storage/wal.ts';
import { entry, OWNER, startWriter } from '../../../support/storage/log-writes.ts';
import { Folders } from '../../../support/storage/wal-folder.ts';

const folders = new Folders();
afterAll(() => folders.dispose());

test.each([
  { why: 'another node, which has no log', nodeId: 'other' as NodeId },
  { why: 'the node that it was read from', nodeId: OWNER.nodeId },
])('a compacted log opens with its snapshot for $why', async ({ nodeId }) => {
  const source = folders.create();
  const configuration = {
    voters: [OWNER.nodeId],
    votersOutgoing: [],
    learners: [],
    learnersNext: [],
    autoLeave: false,
  };
  const meta = { index: logIndex(7), term: 1 as Term, configuration };
  await plantSnapshot({ folder: source, ...OWNER }, meta, [new Uint8Array(3)].values());
  const writer = startWriter(await openWal({ folder: source, ...OWNER }));
  await writer.write({ entries: [entry(8, 1, 10)] });
  await writer.storage.close();
  const state = await readOfflineState(source, OWNER);
  assert(state !== undefined);

  const folder = nodeId === OWNER.nodeId ? source : folders.create();
  const hardState = { term: 2 as Term, votedFor: nodeId };
  await replaceLog(folder, { ...OWNER, nodeId }, { ...state, hardState });
  const storage = await openWal({ ...OWNER, folder, nodeId });
  expect(storage.recovered).toMatchObject({ hardState, snapshot: meta, base: { index: 7 }, entries: [{ index: 8 }] });
  await storage.close();
});
