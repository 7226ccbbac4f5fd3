import { SwarmError } from '#base/errors/errors.ts';
import type { NamedRun } from '../project/run.ts';
import { archiveLog } from '../read/archive-log.ts';
import { logStore, type RunStore, storeOf } from '../read/run-store.ts';

/** Calls `use` with the log or the archive of an ended run, whose lock the caller holds. @throws as `Run.connect` */
export async function withStore<T>(run: NamedRun, use: (store: RunStore) => Promise<T>): Promise<T> {
  if (run.kind !== 'archive') return run.connect((client) => use(logStore(client, run.record.id)));
  const archive = archiveLog(run.folder);
  if (archive === undefined) throw new SwarmError('UNKNOWN_RUN', `the run in ${run.folder.root} was deleted`);
  return use(storeOf(archive, run.record.id));
}
