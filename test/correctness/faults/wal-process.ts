import { writeSync } from 'node:fs';
import type { SnapshotMeta } from '#base/protocol/state.ts';
import { logIndex } from '#base/values/ids.ts';
import { openWal } from '#consensus/storage/wal.ts';
import { type OpenWalFile, openWalFile } from '#consensus/storage/wal-file.ts';
import { instanceExitCode } from '#swarm/server/exit-codes.ts';
import { entry, OWNER, snapshotAt } from '../../support/storage/log-writes.ts';
import { pieces } from '../../support/storage/snapshots.ts';

/** Writes until the disk fails or `count` is reached, and prints what is durable. */
const [folder = '', count = '0', syncs = ''] = process.argv.slice(2);

/** `apart`: each group is synced by a call of its own, as on other systems than Linux. */
const openFile: OpenWalFile = async (path) => {
  const { overwrite, ...file } = await openWalFile(path);
  return syncs === 'apart' || overwrite === undefined ? file : { ...file, overwrite };
};

const say = (line: string): void => {
  writeSync(1, `${line}\n`);
};
const end = (error: unknown): never => {
  say(`ended ${error instanceof Error ? error.message : String(error)}`);
  process.exit(instanceExitCode(error));
};

const SNAPSHOT_EVERY = 20;

try {
  const storage = await openWal({ folder, ...OWNER, openFile, maxSegmentBytes: 8_000, space: { intervalMs: 1 } });
  let last = storage.recovered.entries.at(-1)?.index ?? storage.recovered.base.index;
  let sequence = 0;
  const next = (): void => {
    last = logIndex(last + 1);
    sequence += 1;
    const rest = { hardState: undefined, restartAt: undefined, truncateFrom: undefined };
    storage.write({ sequence, ...rest, entries: [entry(last, 1, 300)] });
  };
  const snapshot = (meta: SnapshotMeta): void => {
    storage.snapshots.save(meta, pieces(2)[Symbol.iterator](), (outcome) => {
      if (!outcome.ok) return say(`snapshot ${outcome.error.code}`);
      storage.compact(meta.index);
      say(`snapshot ${meta.index}`);
    });
  };
  say('ready');
  storage.start({
    onDurable() {
      say(`durable ${last}`);
      if (sequence === Number(count)) process.exit(0);
      if (last % SNAPSHOT_EVERY === 0) snapshot(snapshotAt(last));
      next();
    },
    onFailed: end,
  });
  next();
} catch (error) {
  end(error);
}
