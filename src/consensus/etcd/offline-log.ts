import { logIndex } from '#base/values/ids.ts';
import { type OpenOptions, openEtcdLog } from './open.ts';

/**
 * Brings `machine` to the end of a log in etcd, without becoming a member of its swarm. Writes nothing.
 *
 * @throws SwarmError as `openEtcdLog` does.
 */
export async function replayEtcdLog(
  options: Pick<OpenOptions, 'access' | 'bootstrap' | 'clusterId' | 'machine'>,
): Promise<void> {
  const { gateway, state, store } = await openEtcdLog({ ...options, origin: undefined, isFounder: false });
  try {
    const values = await store.readLog({ since: state.revision, at: await store.revision() });
    for (const [at, [kind, data]] of values.flatMap(({ records }) => records).entries()) {
      // No outcome depends on the term.
      const entry = { index: logIndex(state.index + at + 1), term: state.term, kind, data };
      if (kind === 'command') options.machine.apply(entry);
    }
  } finally {
    gateway.close();
  }
}
