import { Packr } from 'msgpackr/pack';
import * as z from 'zod/mini';
import { hasCode, SwarmError } from '#base/errors/errors.ts';
import { MAX_COMMAND_BYTES } from '#base/limits/log.ts';
import type { EntryKind, SnapshotMeta } from '#base/protocol/state.ts';
import { checkFormat } from '#base/protocol/stored-format.ts';
import type { LogIndex, Millis, Term } from '#base/values/ids.ts';
import { decodeConfiguration, encodeConfiguration } from '../raft/membership.ts';
import type { EtcdGateway } from './gateway.ts';

/** The format of everything under the prefix of a swarm. */
const FORMAT = 1;
/** A snapshot is written in values of this size, as a command is: well below etcd's limit of 1.5 MiB a request. */
const MAX_PART_BYTES = MAX_COMMAND_BYTES;
/**
 * When etcd elects a leader, it answers what was under way only after seven seconds. What does no harm when it is repeated
 * is sent again earlier.
 */
const REPEAT_AFTER_MS: Millis = 2_500;
/** Keys read at a time. Most values are small, and none has more than 1 MiB. */
const PAGE = 500;
const PART_PAGE = 8;

/** Revisions have 64 bits in etcd, and arrive as text. They stay exact up to 2^53. */
export type Revision = number;

export interface KeyValue {
  readonly key: string;
  readonly value?: string;
  readonly mod_revision: string;
  readonly lease?: string;
}

interface RangeAnswer {
  readonly header: { readonly revision: string };
  readonly kvs?: readonly KeyValue[];
  readonly more?: boolean;
}

interface TxnAnswer {
  readonly header: { readonly revision: string };
  readonly succeeded?: boolean;
  readonly responses?: readonly { readonly response_range?: Partial<RangeAnswer> }[];
}

/** Several commands that were written together, which makes them one value. */
export interface LogValue {
  /** Unique for each value, whatever segment it is in. */
  readonly name: string;
  readonly revision: Revision;
  readonly records: readonly LogRecord[];
}

type LogRecord = readonly [kind: EntryKind, data: Uint8Array];

/** Where the log stands: everything up to `revision` is included, of which the last entry has `index`. */
export interface LogState extends SnapshotMeta {
  readonly revision: Revision;
}

/** What became of a value: it is in the log; its segment had ended before; or a condition of its writer failed. */
export type Appended = 'written' | 'segment-ended' | 'refused';

const snapshotSchema = z.object({
  revision: z.int(),
  index: z.int(),
  term: z.int(),
  configuration: z.string(),
  parts: z.int(),
  bytes: z.int(),
});

type StoredSnapshot = z.output<typeof snapshotSchema>;

const packr = new Packr({ useRecords: false });

export function toBase64(value: string | Uint8Array): string {
  return Buffer.from(value as string).toString('base64');
}

export function fromBase64(value = ''): Buffer {
  return Buffer.from(value, 'base64');
}

/** Fixed width, so that keys are in the order of their numbers. */
function padded(revision: Revision): string {
  return String(revision).padStart(16, '0');
}

/**
 * One swarm in etcd, under a prefix of its own:
 *
 * | key | value |
 * |---|---|
 * | `swarm` | the id that this log was given when it was made |
 * | `log/SEGMENT/NAME` | the commands of one turn of one instance |
 * | `log/segment` | its revision is the number of the present segment |
 * | `head` | empty; written with each value of the log, so that its revision is that of the last one |
 * | `snapshot`, `snapshots/SEGMENT/PART` | the latest snapshot, and the state in parts |
 * | `control/…` | see `election.ts` |
 *
 * A snapshot holds what was written before its segment began. So one request deletes everything that it replaces, and no
 * value can be written behind it: each names the segment that it belongs to.
 */
export class EtcdStore {
  readonly #gateway: EtcdGateway;
  readonly #prefix: string;
  /** Revision of the key `snapshot` when it was read or written last. */
  #snapshotRevision: Revision = 0;

  constructor(gateway: EtcdGateway, clusterId: string) {
    this.#gateway = gateway;
    this.#prefix = `raft-manager/${clusterId}/`;
  }

  key(name: string): string {
    return toBase64(this.#prefix + name);
  }

  /** All keys that begin with `name`, which ends with a slash. */
  range(name: string) {
    return { key: this.key(name), range_end: this.key(`${name.slice(0, -1)}0`) };
  }

  /** The name of a key without the prefix. */
  nameOf({ key }: Pick<KeyValue, 'key'>): string {
    return fromBase64(key).toString().slice(this.#prefix.length);
  }

  txn(request: object, timeoutMs?: Millis): Promise<TxnAnswer> {
    return this.#gateway.ask<TxnAnswer>('kv/txn', request, timeoutMs);
  }

  /** The id of this log; undefined where there is none. */
  async origin(): Promise<string | undefined> {
    const [found] = await this.#get('swarm');
    if (found === undefined) return undefined;
    const { format, id } = JSON.parse(fromBase64(found.value).toString()) as { format: number; id: string };
    checkFormat(`the swarm in ${this.#gateway.place}`, format, FORMAT);
    return id;
  }

  /** Begins the log, with the state of another one if there is one. Returns its id: another founder may have been faster. */
  async found(id: string, initial: { readonly meta: SnapshotMeta; readonly pieces: Iterator<Uint8Array> } | undefined) {
    const snapshot = initial && (await this.#writeParts({ ...initial.meta, revision: 0 }, initial.pieces));
    const puts = [
      { key: this.key('swarm'), value: toBase64(JSON.stringify({ format: FORMAT, id })) },
      { key: this.key('log/segment') },
      ...(snapshot === undefined ? [] : [{ key: this.key('snapshot'), value: toBase64(JSON.stringify(snapshot)) }]),
    ];
    await this.txn({
      compare: [{ key: this.key('swarm'), target: 'CREATE', create_revision: '0' }],
      success: puts.map((request_put) => ({ request_put })),
    });
    return (await this.origin()) ?? id;
  }

  /** Revision of the last value in the log. Linearizable. */
  async head(): Promise<Revision> {
    const [head] = await this.#get('head', REPEAT_AFTER_MS);
    return Number(head?.mod_revision ?? 0);
  }

  /** The present revision of etcd, including writes of other programs. */
  async revision(): Promise<Revision> {
    return Number((await this.#gateway.ask<RangeAnswer>('kv/range', { key: this.key('head') })).header.revision);
  }

  /** One consistent look: the present revision and segment, and the snapshot if it is newer than `since`. */
  async look(
    since: Revision,
  ): Promise<{ revision: Revision; segment: Revision; snapshot: StoredSnapshot | undefined }> {
    const names = ['log/segment', 'snapshot'];
    const { header, responses = [] } = await this.txn({
      success: names.map((name) => ({ request_range: { key: this.key(name) } })),
    });
    const [segment, stored] = responses.map((one) => one.response_range?.kvs?.[0]);
    this.#snapshotRevision = Number(stored?.mod_revision ?? 0);
    const snapshot = stored && snapshotSchema.parse(JSON.parse(fromBase64(stored.value).toString()));
    return {
      revision: Number(header.revision),
      segment: Number(segment?.mod_revision ?? 0),
      snapshot: snapshot !== undefined && snapshot.revision > since ? snapshot : undefined,
    };
  }

  /** All keys that begin with `name`, and the revision at which that is so. */
  async list(name: string): Promise<{ readonly revision: Revision; readonly found: readonly KeyValue[] }> {
    const { header, kvs = [] } = await this.#gateway.ask<RangeAnswer>('kv/range', this.range(name));
    return { revision: Number(header.revision), found: kvs };
  }

  /** Reads the state of a snapshot as it was at `revision`, also if it was deleted since. */
  async readSnapshot(
    snapshot: StoredSnapshot,
    { at, onPiece }: { readonly at: Revision; onPiece(piece: Uint8Array): void },
  ): Promise<LogState> {
    let parts = 0;
    for await (const { value } of this.#all(`snapshots/${padded(snapshot.revision)}/`, { at, limit: PART_PAGE })) {
      for (const piece of packr.unpack(fromBase64(value)) as readonly Uint8Array[]) onPiece(piece);
      parts += 1;
    }
    if (parts !== snapshot.parts) {
      const message = `the snapshot of the swarm in ${this.#gateway.place} is incomplete: expected ${snapshot.parts} parts, found ${parts}`;
      throw new SwarmError('DATA_DAMAGED', message);
    }
    const { index, revision, term } = snapshot;
    const configuration = decodeConfiguration(Buffer.from(snapshot.configuration));
    return { revision, index: index as LogIndex, term: term as Term, configuration };
  }

  /** The log after `since` as it was at `revision`, in its order. */
  async readLog({ since, at }: { readonly since: Revision; readonly at: Revision }): Promise<readonly LogValue[]> {
    const found: LogValue[] = [];
    for await (const one of this.#all('log/', { at, limit: PAGE })) {
      if (Number(one.mod_revision) > since) found.push(...this.logValue(one));
    }
    return found.sort((a, b) => a.revision - b.revision);
  }

  /** Empty for `log/segment`, and for what was not written by this package. */
  logValue(found: KeyValue): readonly LogValue[] {
    const [, , name] = this.nameOf(found).split('/');
    if (name === undefined) return [];
    const records = packr.unpack(fromBase64(found.value)) as readonly LogRecord[];
    return [{ name, revision: Number(found.mod_revision), records }];
  }

  /**
   * Writes a value, once, however often it is repeated. `term`: only while the key of the coordinator has this revision.
   *
   * @throws SwarmError `OUTCOME_UNKNOWN`: to be repeated with the same arguments.
   */
  async append(
    { name, records }: Pick<LogValue, 'name' | 'records'>,
    { segment, term }: { readonly segment: Revision; readonly term?: Term },
  ): Promise<Appended> {
    const key = this.key(`log/${padded(segment)}/${name}`);
    const leads = { key: this.key('control/leader'), target: 'MOD', mod_revision: String(term) };
    const isThere = { request_range: { key, keys_only: true } };
    const request = {
      compare: [
        { key, target: 'CREATE', create_revision: '0' },
        { key: this.key('log/segment'), target: 'MOD', mod_revision: String(segment) },
        ...(term === undefined ? [] : [leads]),
      ],
      success: [
        { request_put: { key, value: toBase64(packr.pack(records)) } },
        { request_put: { key: this.key('head') } },
      ],
      failure: [isThere, { request_range: { key: this.key('log/segment'), keys_only: true } }],
    };
    let answer: TxnAnswer;
    try {
      answer = await this.txn(request, REPEAT_AFTER_MS);
    } catch (error) {
      // A full etcd may have written it all the same, as its documentation of the space quota says.
      if (!hasCode(error, 'DISK_FULL')) throw error;
      if ((await this.#gateway.ask<RangeAnswer>('kv/range', { key, keys_only: true })).kvs === undefined) throw error;
      return 'written';
    }
    const [written, current] = answer.responses?.map((one) => one.response_range?.kvs?.[0]) ?? [];
    if (answer.succeeded === true || written !== undefined) return 'written';
    return Number(current?.mod_revision) === segment ? 'refused' : 'segment-ended';
  }

  /** Ends the present segment. `by`: who will write the snapshot. */
  async beginSegment(by: string): Promise<void> {
    await this.#gateway.ask('kv/put', { key: this.key('log/segment'), value: toBase64(by) });
  }

  /** Writes a snapshot of everything before its segment, and deletes what it replaces. False if there is a newer one. */
  async saveSnapshot(state: LogState, pieces: Iterator<Uint8Array>): Promise<boolean> {
    const snapshot = await this.#writeParts(state, pieces);
    const upTo = (name: string) => ({ key: this.key(name), range_end: this.key(name + padded(state.revision)) });
    const { header, succeeded } = await this.txn({
      compare: [{ key: this.key('snapshot'), target: 'MOD', mod_revision: String(this.#snapshotRevision) }],
      success: [
        { request_put: { key: this.key('snapshot'), value: toBase64(JSON.stringify(snapshot)) } },
        { request_delete_range: upTo('log/') },
        { request_delete_range: upTo('snapshots/') },
      ],
    });
    if (succeeded === true) this.#snapshotRevision = Number(header.revision);
    else await this.look(state.revision);
    return succeeded === true;
  }

  /** Deletes all of the swarm. */
  async remove(): Promise<void> {
    const end = toBase64(`${this.#prefix.slice(0, -1)}0`);
    await this.#gateway.ask('kv/deleterange', { key: toBase64(this.#prefix), range_end: end });
  }

  /** Frees the space of what was replaced or deleted before `revision`, for all users of this etcd. */
  async compact(revision: Revision): Promise<void> {
    await this.#gateway.ask('kv/compaction', { revision: String(revision) });
  }

  async #writeParts(state: LogState, pieces: Iterator<Uint8Array>): Promise<StoredSnapshot> {
    const { configuration, index, revision, term } = state;
    let [parts, bytes, size] = [0, 0, 0];
    let part: Uint8Array[] = [];
    const write = async (): Promise<void> => {
      const key = this.key(`snapshots/${padded(revision)}/${String(parts).padStart(6, '0')}`);
      await this.#gateway.ask('kv/put', { key, value: toBase64(packr.pack(part)) });
      [parts, bytes, size, part] = [parts + 1, bytes + size, 0, []];
    };
    for (let next = pieces.next(); next.done !== true; next = pieces.next()) {
      if (size + next.value.length > MAX_PART_BYTES) await write();
      part.push(next.value);
      size += next.value.length;
    }
    await write();
    const members = Buffer.from(encodeConfiguration(configuration)).toString();
    return { revision, index, term, configuration: members, parts, bytes };
  }

  async #get(name: string, timeoutMs?: Millis): Promise<readonly KeyValue[]> {
    return (await this.#gateway.ask<RangeAnswer>('kv/range', { key: this.key(name) }, timeoutMs)).kvs ?? [];
  }

  async *#all(
    name: string,
    { at, limit }: { readonly at: Revision; readonly limit: number },
  ): AsyncGenerator<KeyValue> {
    const { key: first, range_end } = this.range(name);
    for (let key = first; ;) {
      const request = { key, range_end, limit: String(limit), revision: String(at) };
      const { kvs = [], more } = await this.#gateway.ask<RangeAnswer>('kv/range', request);
      yield* kvs;
      const last = kvs.at(-1);
      if (more !== true || last === undefined) return;
      // The first key after it.
      key = toBase64(Buffer.concat([fromBase64(last.key), Buffer.from([0])]));
    }
  }
}
