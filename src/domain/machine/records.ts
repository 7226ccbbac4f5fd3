import { MAX_AUDIT_RECORDS } from '#base/limits/security.ts';
import { MAX_ALL_RECORD_CHARS, MAX_RECORDS } from '#base/limits/tasks.ts';
import type { CommandOf, RecordWrite } from '../commands/command.ts';
import type { TaskResult } from '../commands/result.ts';
import { accept, type Change, refuse } from './change.ts';
import type { MachineState, StoredRecord } from './state.ts';

/** Writes all records or none. Their new version is the log index of the command. */
export function writeRecords(change: Change, { writes }: CommandOf<'record'>): TaskResult<'record'> {
  const { index, state } = change;
  for (const write of writes) {
    const version = versionOf(state, write);
    if (write.expect === undefined || write.expect === version) continue;
    const found = version === 0 ? 'is not there' : `is at version ${version}`;
    return refuse('STALE_VERSION', `${nameOf(write)} ${found}, and ${write.expect} was expected; read it again`);
  }
  const objection = auditObjection(state, writes);
  if (objection !== undefined) return refuse('STALE_VERSION', objection);
  const full = whyFull(state, writes);
  if (full !== undefined) return refuse('LIMIT_EXCEEDED', full);
  for (const write of writes) put(change, write);
  return accept({ version: index });
}

/** 0 if the record does not exist. */
function versionOf({ records }: MachineState, write: RecordWrite): number {
  return records.get(nameOf(write))?.version ?? 0;
}

function whyFull(state: MachineState, writes: readonly RecordWrite[]): string | undefined {
  const lengths = new Map<string, number>();
  for (const write of writes) lengths.set(nameOf(write), write.value?.length ?? -1);
  let { size } = state.records;
  let chars = state.recordChars;
  for (const [name, length] of lengths) {
    const before = state.records.get(name);
    size += (length < 0 ? 0 : 1) - (before === undefined ? 0 : 1);
    chars += Math.max(0, length) - (before?.value.length ?? 0);
  }
  if (size > Math.max(MAX_RECORDS, state.records.size)) return `${MAX_RECORDS} records are kept already`;
  if (chars <= Math.max(MAX_ALL_RECORD_CHARS, state.recordChars)) return undefined;
  return `all records together may have ${MAX_ALL_RECORD_CHARS} characters`;
}

function put({ state, index, at, hash, events }: Change, write: RecordWrite): void {
  const { namespace, key, value } = write;
  const name = nameOf(write);
  const before = state.records.get(name);
  if (before === undefined && value === undefined) return;
  state.recordChars += (value?.length ?? 0) - (before?.value.length ?? 0);
  if (value === undefined) state.records.delete(name);
  else storeRecord(state, { namespace, key, value, version: index, at });
  hash.value(name);
  hash.value(value);
  events.push({ type: 'record', namespace, key, version: value === undefined ? undefined : index });
}

/** Also used to load snapshots. */
export function storeRecord(state: MachineState, stored: StoredRecord): void {
  state.records.set(nameOf(stored), stored);
}

function nameOf({ namespace, key }: Pick<RecordWrite, 'namespace' | 'key'>): string {
  return `${namespace}/${key}`;
}

const NAMESPACE = 'audit';
/** Audit records are named by their position; other keys of the namespace hold the start and end of the log. */
const PLACE = /^[1-9]\d{0,14}$/;

/**
 * Why a write to the audit log is refused; undefined: it is allowed. Existing audit records are never changed, and
 * only the oldest are deleted, once `MAX_AUDIT_RECORDS` newer ones exist. Applies to everyone who may write records.
 */
function auditObjection(state: MachineState, writes: readonly RecordWrite[]): string | undefined {
  const written = writes.filter(({ namespace }) => namespace === NAMESPACE);
  for (const write of written) {
    const why = objectionTo(write, { state, written });
    if (why !== undefined) return why;
  }
  return undefined;
}

interface AuditWrites {
  readonly state: MachineState;
  /** All writes of the same command to this namespace. */
  readonly written: readonly RecordWrite[];
}

function objectionTo({ key, value, expect }: RecordWrite, among: AuditWrites): string | undefined {
  if (!PLACE.test(key)) {
    return expect === undefined ? `audit/${key} is written only by whoever says which version it has` : undefined;
  }
  const place = Number(key);
  if (value === undefined) return whyKept(place, among);
  return exists(place, among) ? `audit record ${key} stands, and is not changed any more` : undefined;
}

function whyKept(place: number, among: AuditWrites): string | undefined {
  const newer = place + MAX_AUDIT_RECORDS;
  const isAppended = among.written.some(({ key, value }) => key === `${newer}` && value !== undefined);
  if (!isAppended && !exists(newer, among)) return `audit record ${place} is among the latest ${MAX_AUDIT_RECORDS}`;
  const isDropped = among.written.some(({ key, value }) => key === `${place - 1}` && value === undefined);
  return isDropped || !exists(place - 1, among) ? undefined : `audit record ${place} is not the oldest`;
}

function exists(place: number, { state }: AuditWrites): boolean {
  return state.records.has(`${NAMESPACE}/${place}`);
}
