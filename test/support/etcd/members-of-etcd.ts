import { configuration, type SnapshotMeta } from '#base/protocol/state.ts';
import type { Clock } from '#base/time/clock.ts';
import { type ClusterId, clusterId, type NodeId } from '#base/values/ids.ts';
import { EtcdNode } from '#consensus/etcd/node.ts';
import { openEtcdLog } from '#consensus/etcd/open.ts';
import type { ReplicatedLog } from '#consensus/node/replicated-log.ts';
import { BOOTSTRAP, FOUNDERS, type LogUnderTest, type MemberParts } from '../node/log-contract.ts';

type NodeSettings = Partial<ConstructorParameters<typeof EtcdNode<string>>[0]>;

/** A clock on which every wait ends at once. */
function hastyClock(): Clock {
  let now = 0;
  return {
    now: () => now,
    defer: setImmediate,
    setTimer(at, callback) {
      now = at;
      const timer = setImmediate(callback);
      return () => clearImmediate(timer);
    },
  };
}

/** Members of one log in etcd. */
export class EtcdSwarm implements LogUnderTest {
  readonly #urls: readonly string[];
  readonly #settings: NodeSettings;
  #clusterId: ClusterId;
  #origins = new Map<NodeId, string>();
  readonly #end: () => Promise<void>;
  #starts = 0;

  constructor(urls: readonly string[], end: () => Promise<void>, settings: NodeSettings = {}) {
    this.#urls = urls;
    this.#end = end;
    this.#settings = settings;
    this.#clusterId = clusterId(`test-${process.hrtime.bigint()}`);
  }

  /** The same swarm, for members that are started in another way or look for it at another place. */
  with(settings: NodeSettings, urls = this.#urls): EtcdSwarm {
    const other = new EtcdSwarm(urls, this.#end, { ...this.#settings, ...settings });
    [other.#clusterId, other.#origins] = [this.#clusterId, this.#origins];
    return other;
  }

  async start({ id, listener, machine }: MemberParts): Promise<ReplicatedLog<string>> {
    this.#starts += 1;
    const isFounder = FOUNDERS.includes(id);
    const opened = await openEtcdLog({
      access: { urls: this.#urls },
      clusterId: this.#clusterId,
      machine,
      isFounder,
      member: { id, level: this.#settings.level ?? 1, clock: hastyClock() },
      bootstrap: isFounder ? BOOTSTRAP : configuration([]),
      origin: this.#origins.get(id),
    });
    this.#origins.set(id, opened.origin);
    return new EtcdNode<string>({
      ...opened,
      id,
      clusterId: this.#clusterId,
      machine,
      listener,
      life: `life${this.#starts}`,
      level: 1,
      rank: 0,
      standing: 'eligible',
      copies: memoryCopies(),
      ...this.#settings,
    });
  }

  dispose(): Promise<void> {
    return this.#end();
  }
}

function memoryCopies(): ConstructorParameters<typeof EtcdNode>[0]['copies'] {
  let latest: SnapshotMeta | undefined;
  return {
    get latest() {
      return latest;
    },
    latestBytes: 0,
    save(meta, _pieces, done) {
      latest = meta;
      setImmediate(() => done({ ok: true, value: undefined }));
    },
  };
}
