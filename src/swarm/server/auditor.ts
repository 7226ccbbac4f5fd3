import { SwarmError } from '#base/errors/errors.ts';
import { type Configuration, haveMajority, majority, members } from '#base/protocol/state.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { Clock } from '#base/time/clock.ts';
import { every, systemClock } from '#base/time/clock.ts';
import { tolerate } from '#base/time/request-retry.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import { type ClientSurroundings, withClient } from '../client/client.ts';
import type { NodeJson } from '../client/status.ts';

/** A committed checkpoint. `full`: every member keeps its state there, to be verified. */
export interface Checkpoint {
  readonly index: number;
  readonly full: boolean;
}

/** The hashes of one member at a checkpoint. Absent fields were not reported. */
export interface HashReport {
  readonly id: string;
  /** Running hash of everything that the state machine has applied. */
  readonly stateHash?: string;
  /** SHA-256 of the whole state. */
  readonly digest?: string;
  /** SHA-256 of the last entries up to the checkpoint. */
  readonly logHash?: string;
  /** The release that encoded the state for `digest`. */
  readonly release?: string;
  /** Damage that the member found in its state. */
  readonly damage?: string;
  /** Why there is no answer. */
  readonly unreachable?: string;
}

export interface AuditorOptions {
  readonly self: NodeId;
  readonly machine: Pick<TaskMachine, 'appliedIndex' | 'instances'>;
  /** Time between two comparisons; 0: never compares. */
  readonly everyMs: Millis;
  configuration(): Configuration;
  /** Appends a checkpoint to the log and returns its index. */
  checkpoint(full: boolean): Promise<number>;
  /** Asks members for their hashes at the checkpoint. */
  collect(ids: readonly NodeId[], checkpoint: Checkpoint): Promise<readonly HashReport[]>;
  /** Orders a member to stop and keep its data. */
  quarantine(id: NodeId, order: { readonly index: number; readonly why: string }): Promise<void>;
  /** Reports to the operator. */
  onAlarm(error: SwarmError): void;
  /** Default: that of the process. */
  readonly clock?: Clock | undefined;
}

/**
 * Every tenth comparison covers the whole state, not only its running hash. So does the first one of a leader, and each
 * one until a voter that was started has taken part in it, as that has read its state from the disk.
 */
const FULL_EVERY = 10;

/**
 * Compares the state of all members at the same index while this node leads, and orders members that differ from the
 * majority to stop. A swarm that has applied nothing new is compared again only while the whole state of some voter is
 * unchecked.
 */
export class Auditor {
  readonly #options: AuditorOptions;
  #cancel: (() => void) | undefined;
  #isComparing = false;
  #rounds = 0;
  /** `life` of the instances whose whole state agreed at the last full comparison. */
  #checked: ReadonlySet<string> = new Set();
  /** Index of the last checkpoint at which all members agreed. */
  #agreedAt = 0;

  constructor(options: AuditorOptions) {
    this.#options = options;
  }

  /** Starts the periodic comparisons. Call it when this node becomes leader. */
  begin(): void {
    this.end();
    const { clock = systemClock, everyMs } = this.#options;
    this.#rounds = 0;
    if (everyMs > 0) this.#cancel = every(clock, everyMs, () => void this.#compareIfDue());
  }

  end(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  async #compareIfDue(): Promise<void> {
    const { configuration, machine, onAlarm } = this.#options;
    const ids = members(configuration());
    if (this.#isComparing || ids.length < 2) return;
    if (machine.appliedIndex === this.#agreedAt && !this.#hasUnchecked()) return;
    this.#isComparing = true;
    try {
      await this.#compare(ids);
    } catch (error) {
      // Without a quorum or leadership there is nothing to compare. The next round tries again.
      if (!(error instanceof SwarmError))
        onAlarm(new SwarmError('NOT_READY', `consistency check failed: ${String(error)}`));
    } finally {
      this.#isComparing = false;
    }
  }

  async #compare(ids: readonly NodeId[]): Promise<void> {
    const { checkpoint, collect, configuration, onAlarm } = this.#options;
    const full = this.#rounds % FULL_EVERY === 0 || this.#hasUnchecked();
    // A process that is started from here on may read its state after the comparison.
    const lives = new Map(ids.map((id) => [id, this.#lifeOf(id)]));
    const index = await checkpoint(full);
    const reports = await collect(ids, { index, full });
    this.#rounds += 1;
    for (const { damage, id } of reports) {
      if (damage !== undefined)
        onAlarm(new SwarmError('DATA_DAMAGED', `${id} detected corruption in its state: ${damage}`));
    }
    const agreement = findDivergence(reports, configuration());
    if (agreement.kind === 'agreed') {
      this.#agreedAt = index;
      const answered = reports.filter(({ unreachable }) => unreachable === undefined);
      if (full) this.#checked = new Set(answered.flatMap(({ id }) => lives.get(id as NodeId) ?? []));
    } else if (agreement.kind === 'split') onAlarm(splitError(index, agreement));
    else await this.#quarantineAll(agreement.members, index);
  }

  /**
   * True if the whole state of some voter was not compared since its process started. Instances that are down are not
   * registered.
   */
  #hasUnchecked(): boolean {
    const lives = this.#options.configuration().voters.map((id) => this.#lifeOf(id));
    return lives.some((life) => life !== undefined && !this.#checked.has(life));
  }

  #lifeOf(id: NodeId): string | undefined {
    return this.#options.machine.instances.get(id)?.life;
  }

  /** This node comes last, as it must still give the orders to the others. */
  async #quarantineAll(divergent: readonly Divergent[], index: number): Promise<void> {
    const { onAlarm, quarantine, self } = this.#options;
    const selfLast = [...divergent].sort((a, b) => Number(a.id === self) - Number(b.id === self));
    for (const member of selfLast) {
      const { has, id, right, what } = member;
      const why = `${DIFFERENCES[what]} from the majority at index ${index}: expected ${right}, got ${has}`;
      const alarm = (message: string): void => onAlarm(new SwarmError('DIVERGED', `${id} ${message}`));
      alarm(`${why}; stopping it and quarantining it until an operator intervenes`);
      await tolerate(
        () => quarantine(id, { index, why }),
        ({ message }) => alarm(`could not be stopped: ${message}`),
      );
    }
  }
}

const DIFFERENCES: Readonly<Record<Divergent['what'], string>> = {
  stateHash: 'has a different state hash',
  digest: 'has the same state hash but a different state',
  logHash: 'has a different log',
};

function splitError(index: number, { members: byHash, what }: Extract<Agreement, { kind: 'split' }>): SwarmError {
  const found = [...byHash].map(([hash, ids]) => `${ids.join(', ')}: ${hash}`).join('; ');
  const message = `members diverge at index ${index} (${what}: ${found}) and no majority of the voters agrees, so no member was stopped. Determine the correct one with "raft-manager verify --full" and stop the others`;
  return new SwarmError('DIVERGED', message);
}

export interface Divergent {
  readonly id: NodeId;
  readonly what: 'stateHash' | 'digest' | 'logHash';
  readonly has: string;
  /** The hash of the majority. */
  readonly right: string;
}

/**
 * - `agreed`: all hashes that were reported are the same.
 * - `divergent`: these members differ from a majority of the voters.
 * - `split`: members differ, and there is no majority.
 */
export type Agreement =
  | { readonly kind: 'agreed' }
  | { readonly kind: 'divergent'; readonly members: readonly Divergent[] }
  | { readonly kind: 'split'; readonly what: Divergent['what']; readonly members: MembersByHash };

type MembersByHash = ReadonlyMap<string, readonly NodeId[]>;

/**
 * Members that differ from the others. A divergent member can be stopped without harm, because a majority of all
 * voters, of both halves in a joint configuration, agrees on another hash and stays up. Members that are down count
 * against a majority. The hash must also have a majority among all members that answered, learners included.
 */
export function findDivergence(
  reports: readonly HashReport[],
  configuration: Pick<Configuration, 'voters' | 'votersOutgoing'>,
): Agreement {
  const found = new Map<NodeId, Divergent>();
  for (const what of ['stateHash', 'digest', 'logHash'] as const) {
    const byHash = groupByHash(what, reports);
    const right = rightHash(byHash, configuration);
    if (right === undefined) return { kind: 'split', what, members: byHash };
    for (const [has, ids] of [...byHash].filter(([hash]) => hash !== right)) {
      for (const id of ids) if (!found.has(id)) found.set(id, { id, has, what, right });
    }
  }
  return found.size === 0 ? { kind: 'agreed' } : { kind: 'divergent', members: [...found.values()] };
}

function groupByHash(what: Divergent['what'], reports: readonly HashReport[]): MembersByHash {
  const byHash = new Map<string, NodeId[]>();
  for (const report of reports) {
    const hash = report[what];
    // A damaged state has no digest that counts.
    if (hash === undefined || (what === 'digest' && report.damage !== undefined)) continue;
    byHash.set(hash, [...(byHash.get(hash) ?? []), report.id as NodeId]);
  }
  return byHash;
}

/** The hash of the majority, or the only one. Undefined without a majority. */
function rightHash(byHash: MembersByHash, configuration: Parameters<typeof haveMajority>[0]): string | undefined {
  if (byHash.size < 2) return [...byHash.keys()][0] ?? '';
  const answered = [...byHash.values()].flat().length;
  const isRight = (ids: readonly NodeId[]): boolean =>
    ids.length >= majority(answered) && haveMajority(configuration, new Set(ids));
  return [...byHash].find(([, ids]) => isRight(ids))?.[0];
}

interface AskOptions extends ClientSurroundings {
  readonly folder: SwarmFolder;
  readonly version: string;
  readonly timeoutMs: number;
  /** Name of the client that asks. Default: one for this process. */
  readonly name?: string;
}

/** Time for a node that is up to answer its first query. */
const FIRST_ANSWER_MS = 3_000;

/**
 * Asks all members at once. Digests are left out while members run different releases, which may encode the same state
 * differently.
 */
export async function collectHashes(
  nodes: readonly Pick<NodeJson, 'id' | 'url'>[],
  checkpoint: Checkpoint,
  options: AskOptions,
): Promise<readonly HashReport[]> {
  const reports = await Promise.all(nodes.map((node) => hashesOf(node, checkpoint, options)));
  const releases = new Set(reports.flatMap(({ release }) => release ?? []));
  return releases.size < 2 ? reports : reports.map(({ digest: _, ...rest }) => rest);
}

async function hashesOf(
  { id, url }: Pick<NodeJson, 'id' | 'url'>,
  { index, full }: Checkpoint,
  { name = `verify-${process.pid}`, timeoutMs, ...shared }: AskOptions,
): Promise<HashReport> {
  if (url === null) return { id, unreachable: 'not running' };
  return withClient({ ...shared, name, url }, async (client): Promise<HashReport> => {
    // Answered at once, while reaching the checkpoint may take longer.
    await client.query({ kind: 'status' }, { timeoutMs: Math.min(timeoutMs, FIRST_ANSWER_MS) });
    const recorded = await client.query({ kind: 'checkpoint', index }, { timeoutMs });
    if (recorded === null) {
      return { id, unreachable: 'it restored a snapshot newer than the checkpoint; run verify again' };
    }
    const { stateHash, logHash } = recorded;
    const hashes = { id, stateHash, ...(logHash == null ? {} : { logHash }) };
    if (!full) return hashes;
    const { digest, release = 'unknown', restoredHash } = await client.inspect(index, timeoutMs);
    const whole = { ...hashes, digest, release };
    if (restoredHash === stateHash) return whole;
    return { ...whole, damage: `restoring a snapshot of its state yields a different hash, ${restoredHash}` };
  }).catch((error: unknown) => {
    if (!(error instanceof SwarmError)) throw error;
    return error.code === 'DATA_DAMAGED' ? { id, damage: error.message } : { id, unreachable: error.message };
  });
}

/**
 * Orders a member to stop and stay down.
 *
 * @throws SwarmError when it cannot be reached, or was restarted since the comparison.
 */
export async function orderQuarantine(
  { id, url }: Pick<NodeJson, 'id' | 'url'>,
  order: { readonly index: number; readonly why: string },
  { timeoutMs, ...shared }: AskOptions,
): Promise<void> {
  if (url === null) throw new SwarmError('NOT_RUNNING', `no URL is known for ${id}`);
  const options = { ...shared, name: `verify-${process.pid}`, url };
  await withClient(options, (client) => client.quarantine(order, timeoutMs));
}

/**
 * The result of `raft-manager verify` for one node.
 *
 * - `equal`, `differs`: compared with most nodes.
 * - `damaged`: its restored state has another hash, or a file cannot be read.
 * - `unreachable`: it is down, or did not reach the checkpoint in time.
 */
export interface Verdict {
  readonly id: string;
  readonly verdict: 'equal' | 'differs' | 'damaged' | 'unreachable';
  readonly stateHash: string | null;
  /** SHA-256 of the whole state. Only computed with `--full`. */
  readonly digest: string | null;
  /** SHA-256 of the last entries of the log; null where it does not reach back so far. */
  readonly logHash: string | null;
  readonly why: string;
}

/** Compares the state of all members at a checkpoint. */
export async function compareNodes(
  { nodes, ...options }: AskOptions & { readonly nodes: readonly NodeJson[] },
  checkpoint: Checkpoint,
): Promise<readonly Verdict[]> {
  const asked = nodes.filter(({ member }) => member);
  return verdictsOn(await collectHashes(asked, checkpoint, options));
}

/** Compares each report with the most frequent hashes. */
function verdictsOn(reports: readonly HashReport[]): readonly Verdict[] {
  const right = {
    stateHash: mostFrequent(reports.map(({ stateHash }) => stateHash)),
    digest: mostFrequent(reports.map(({ digest }) => digest)),
    logHash: mostFrequent(reports.map(({ logHash }) => logHash)),
  };
  const differs = (report: HashReport, what: keyof typeof right): boolean =>
    report[what] !== undefined && report[what] !== right[what];
  return reports.map((report): Verdict => {
    const { id, stateHash = null, digest = null, logHash = null, damage, unreachable } = report;
    const hashes = { id, stateHash, digest, logHash };
    if (unreachable !== undefined) return { ...hashes, verdict: 'unreachable', why: unreachable };
    if (damage !== undefined) return { ...hashes, verdict: 'damaged', why: damage };
    const isState = differs(report, 'stateHash') || differs(report, 'digest');
    if (!isState && !differs(report, 'logHash')) return { ...hashes, verdict: 'equal', why: '' };
    const what = isState ? 'state' : 'log';
    return { ...hashes, verdict: 'differs', why: `its ${what} differs from that of most nodes; replace this node` };
  });
}

/** The first one of several. */
function mostFrequent(hashes: readonly (string | undefined)[]): string | undefined {
  const count = (hash: string | undefined): number => hashes.filter((other) => other === hash).length;
  return hashes.filter((hash) => hash !== undefined).sort((left, right) => count(right) - count(left))[0];
}
