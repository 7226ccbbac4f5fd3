import { SwarmError } from '#base/errors/errors.ts';
import type { LinkRole } from '#consensus/transport/port.ts';
import { decodeEnvelope } from '#domain/commands/codec.ts';
import type { TaskCommand } from '#domain/commands/command.ts';
import { type Control, REQUEST } from '../client/wire.ts';
import type { Query } from '../port.ts';

/** A role includes the rights of all lower ones. */
const RANK: Readonly<Record<LinkRole, number>> = { newcomer: 0, read: 1, work: 2, operate: 3, member: 4 };

/** The least role for each kind of request. `propose`, `query`, `control` and `crdt` are checked again by their content. */
const REQUESTS: Readonly<Record<keyof typeof REQUEST, LinkRole>> = {
  propose: 'work',
  query: 'read',
  watch: 'read',
  control: 'operate',
  storeBlob: 'member',
  readBlob: 'work',
  quorum: 'operate',
  crdt: 'read',
  performance: 'read',
  ballots: 'member',
  // Newcomers ask for a certificate; the rest says who has which link, and no more than "members list" does.
  security: 'newcomer',
};

const QUERIES: Readonly<Record<Query['kind'], LinkRole>> = {
  status: 'read',
  overview: 'read',
  runs: 'read',
  tasks: 'read',
  spec: 'read',
  queue: 'read',
  task: 'read',
  reservations: 'read',
  members: 'read',
  brief: 'read',
  checkpoint: 'read',
  records: 'read',
  log: 'read',
};

const CONTROLS: Readonly<Record<Control['kind'], LinkRole>> = {
  transfer: 'operate',
  snapshot: 'operate',
  inspect: 'operate',
  'change-membership': 'operate',
  quarantine: 'member',
};

const COMMANDS: Readonly<Record<TaskCommand['kind'], LinkRole>> = {
  submit: 'work',
  claim: 'work',
  start: 'work',
  renew: 'work',
  note: 'work',
  'save-turn': 'work',
  progress: 'work',
  complete: 'work',
  fail: 'work',
  release: 'work',
  reserve: 'work',
  'release-reservation': 'work',
  'session-open': 'work',
  'report-phase': 'work',
  'report-capacity': 'work',
  'record-pass': 'work',
  'start-review': 'work',
  'record-review': 'work',
  'report-usage': 'work',
  'record-delivery': 'work',
  enqueue: 'work',
  withdraw: 'work',
  'start-queue': 'work',
  'take-queue': 'work',
  'report-queue': 'work',
  'release-queue': 'work',
  'decide-merge': 'work',
  'record-merge': 'work',
  'reject-merge': 'work',
  'decide-landing': 'operate',
  cancel: 'operate',
  retry: 'operate',
  revise: 'operate',
  prioritize: 'operate',
  comment: 'operate',
  approve: 'operate',
  grant: 'operate',
  pause: 'operate',
  resume: 'operate',
  configure: 'operate',
  checkpoint: 'operate',
  retire: 'operate',
  'start-run': 'operate',
  'close-run': 'operate',
  'stop-run': 'operate',
  'report-run': 'operate',
  'settle-checks': 'operate',
  'renew-run': 'operate',
  'take-run': 'operate',
  'finish-run': 'operate',
  'cancel-run': 'operate',
  'land-run': 'operate',
  'record-target': 'operate',
  'add-usage': 'operate',
  'record-digest': 'operate',
  'record-pulls': 'operate',
  'follow-run': 'operate',
  'delete-run': 'operate',
  // Between the processes of the swarm only.
  assign: 'member',
  expire: 'member',
  'expire-reservation': 'member',
  'expire-queue': 'member',
  'expire-run': 'member',
  'session-expire': 'member',
  register: 'member',
  unregister: 'member',
  enrol: 'member',
  announce: 'member',
  'raise-level': 'member',
  // Records hold the trusted authorities and the policies of plugins.
  record: 'member',
};

/** Requests for shared documents, by their kind. */
const DOCUMENTS: ReadonlyMap<unknown, LinkRole> = new Map<unknown, LinkRole>([
  ['get', 'read'],
  ['list', 'read'],
  ['wait', 'read'],
  ['blackboard', 'read'],
  ['mutate', 'work'],
  ['checkpoint', 'work'],
  ['note', 'work'],
  ['progress', 'work'],
  ['pull', 'member'],
  ['fetch', 'member'],
  ['push', 'member'],
]);

const NAMES = new Map(Object.entries(REQUEST).map(([name, kind]) => [kind as number, name as keyof typeof REQUEST]));

/** Kinds without a row are for members only. @throws SwarmError UNAUTHORIZED */
export function checkRequest(role: LinkRole, kind: number): void {
  const name = NAMES.get(kind);
  require(role, name === undefined ? 'member' : REQUESTS[name], 'this request');
}

/** @throws SwarmError UNAUTHORIZED */
export function checkQuery(role: LinkRole, { kind }: { readonly kind: Query['kind'] }): void {
  require(role, QUERIES[kind], `"${kind}"`);
}

/** @throws SwarmError UNAUTHORIZED */
export function checkControl(role: LinkRole, { kind }: Control): void {
  require(role, CONTROLS[kind], `"${kind}"`);
}

/** Kinds of document requests without a row are for members only. @throws SwarmError UNAUTHORIZED */
export function checkDocuments(role: LinkRole, kind: unknown): void {
  require(role, DOCUMENTS.get(kind) ?? 'member', typeof kind === 'string' ? `"${kind}"` : 'this request');
}

/** Checks a command before it is proposed. Members may propose any. @throws SwarmError UNAUTHORIZED */
export function checkCommand(role: LinkRole, bytes: Uint8Array): void {
  if (role === 'member') return;
  const envelope = decodeEnvelope(bytes);
  if (envelope === undefined) throw new SwarmError('MALFORMED', 'invalid command');
  require(role, COMMANDS[envelope.body.kind], `"${envelope.body.kind}"`);
}

function require(role: LinkRole, least: LinkRole, what: string): void {
  if (RANK[role] >= RANK[least]) return;
  const message = `${what} requires the role ${least}, but this connection has the role ${role}; ask the swarm operator to run "raft-manager security client NAME --role ${least}"`;
  throw new SwarmError('UNAUTHORIZED', message, { role, least });
}
