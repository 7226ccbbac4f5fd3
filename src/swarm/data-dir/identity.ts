import { existsSync, readdirSync } from 'node:fs';
import * as z from 'zod/mini';
import { SwarmError } from '#base/errors/errors.ts';
import { rmSync } from '#base/shell/files.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { isId, type NodeId } from '#base/values/ids.ts';
import { readJsonText } from './checked-json.ts';
import { readIfThere, writeWhole } from './files.ts';

const identitySchema = z.object({
  /** Its id in Raft's log: the name of the instance, or an id that the log gave it after it had lost its data. */
  memberId: z.string().check(z.refine(isId)),
  /** `started`: there has been a log. If that is missing now, the votes and entries in it are lost. */
  life: z.enum(['new', 'started']),
  /**
   * It still has to become a member: in the place of `former`, if it was a member before it lost its data. `votes`:
   * `former` was a voter, so the instance becomes one too.
   */
  admission: z.exactOptional(z.object({ former: z.nullable(z.string()), votes: z.exactOptional(z.boolean()) })),
});

type Identity = Readonly<z.output<typeof identitySchema>>;

/**
 * The identity with which an instance may start.
 *
 * - `member`: it has its data, or was never started. `admission`: the steps until it is a member.
 * - `forgotten`: its data is lost. Under its `former` id it could vote twice in a term, or lack entries that it had
 *   acknowledged (openraft 2002, dragonboat 256). It must be enrolled under a new id.
 * - `unknown`: it was never a member.
 */
export type Standing =
  | { readonly kind: 'member'; readonly memberId: NodeId; readonly admission: PendingAdmission | undefined }
  | { readonly kind: 'forgotten'; readonly former: NodeId }
  | { readonly kind: 'unknown' };

export interface PendingAdmission {
  readonly former: NodeId | undefined;
  /** `former` was a voter. Also false while that is not known. */
  readonly votes: boolean;
}

/** A member from the beginning: its id is its name. */
export function foundIdentity(folder: SwarmFolder, name: NodeId): void {
  saveIdentity(folder, name, { memberId: name, life: 'new' });
}

/** Stores an id that the log has assigned. The instance still has to become a member, and must have no log yet. */
export function adoptIdentity(
  folder: SwarmFolder,
  name: NodeId,
  { memberId, former }: { readonly memberId: NodeId; readonly former: NodeId | undefined },
): void {
  saveIdentity(folder, name, { memberId, life: 'new', admission: { former: former ?? null } });
  saveIncarnation(folder, name, memberId);
}

/** Stores that the former member was a voter, before it is removed and no member knows that any more. */
export function noteVote(folder: SwarmFolder, name: NodeId): void {
  const identity = loadIdentity(folder, name);
  if (identity?.admission === undefined || identity.admission.votes === true) return;
  saveIdentity(folder, name, { ...identity, admission: { ...identity.admission, votes: true } });
}

/** Stores that the instance has become a member. */
export function noteAdmission(folder: SwarmFolder, name: NodeId): void {
  const identity = loadIdentity(folder, name);
  if (identity?.admission === undefined) return;
  saveIdentity(folder, name, { memberId: identity.memberId, life: identity.life });
}

/** Called once the log is durable: from now on a missing log counts as lost. */
export function confirmIdentity(folder: SwarmFolder, name: NodeId, memberId: NodeId): void {
  const identity = loadIdentity(folder, name);
  if (identity?.life !== 'started') saveIdentity(folder, name, { ...identity, memberId, life: 'started' });
  if (loadIncarnation(folder, name) !== memberId) saveIncarnation(folder, name, memberId);
}

/** The identity according to the instance's folder. `isFounder`: it is in the first configuration of the swarm. */
export function standingOf(
  folder: SwarmFolder,
  name: NodeId,
  { isFounder }: { readonly isFounder: boolean },
): Standing {
  const identity = loadIdentity(folder, name);
  const hasLog = hasSegments(folder.wal(name));
  if (identity === undefined) {
    // The log is of a release that stored no identity.
    if (hasLog) return { kind: 'member', memberId: name, admission: undefined };
    const former = loadIncarnation(folder, name) ?? (isFounder ? name : undefined);
    return former === undefined ? { kind: 'unknown' } : { kind: 'forgotten', former };
  }
  const memberId = identity.memberId as NodeId;
  if (identity.life === 'started' && !hasLog) return { kind: 'forgotten', former: memberId };
  const { admission } = identity;
  return {
    kind: 'member',
    memberId,
    admission: admission && {
      former: (admission.former ?? undefined) as NodeId | undefined,
      votes: admission.votes ?? false,
    },
  };
}

/** The id under which an instance of this machine is in Raft's log. */
export function memberIdOf(folder: SwarmFolder, name: NodeId): NodeId {
  return (loadIdentity(folder, name)?.memberId ?? name) as NodeId;
}

function loadIdentity(folder: SwarmFolder, name: NodeId): Identity | undefined {
  const path = folder.identity(name);
  const text = readIfThere(path);
  if (text === undefined) return undefined;
  const read = readJsonText(text, identitySchema, path);
  if (read.ok) return read.value;
  throw new SwarmError(
    'DATA_DAMAGED',
    `${path}:${read.line}:${read.column} is not a valid identity file: ${read.why}. Remove the data directory of the instance to rejoin as a new member`,
    { path },
  );
}

/** Its last member id. It is kept outside the folder of the instance, so that it survives the loss of that. */
function loadIncarnation(folder: SwarmFolder, name: NodeId): NodeId | undefined {
  const memberId = readIfThere(folder.incarnation(name))?.trim() ?? '';
  return isId(memberId) ? (memberId as NodeId) : undefined;
}

function saveIncarnation(folder: SwarmFolder, name: NodeId, memberId: NodeId): void {
  writeWhole(folder.incarnation(name), `${memberId}\n`, 0o600);
}

function saveIdentity(folder: SwarmFolder, name: NodeId, identity: Identity): void {
  writeWhole(folder.identity(name), `${JSON.stringify(identity)}\n`, 0o600);
}

function hasSegments(wal: string): boolean {
  return existsSync(wal) && readdirSync(wal).some((file) => file.endsWith('.wal'));
}

/** The instance was removed from the swarm: no supervisor starts it until `letBackIn`. */
export function noteRemoval(folder: SwarmFolder, name: NodeId): void {
  writeWhole(folder.removed(name), `${new Date().toISOString()}\n`, 0o600);
}

export function forgetRemoval(folder: SwarmFolder, name: NodeId): void {
  rmSync(folder.removed(name), { force: true });
}

export function isRemoved(folder: SwarmFolder, name: NodeId): boolean {
  return existsSync(folder.removed(name));
}

/**
 * Record of the log with the policy of automatic quarantine. Its namespace also has the certificates and tokens of the
 * security manager.
 */
export const QUARANTINE_POLICY = { namespace: 'security', key: 'quarantine-policy' } as const;

const quarantineSchema = z.object({ at: z.string(), why: z.string() });

/** Why an instance stopped itself. It stays down, with its data unchanged, until an operator has decided. */
type Quarantine = Readonly<z.output<typeof quarantineSchema>>;

export function noteQuarantine(folder: SwarmFolder, name: NodeId, why: string): void {
  const quarantine: Quarantine = { at: new Date().toISOString(), why };
  writeWhole(folder.quarantined(name), `${JSON.stringify(quarantine)}\n`, 0o600);
}

export function quarantineOf(folder: SwarmFolder, name: NodeId): Quarantine | undefined {
  const text = readIfThere(folder.quarantined(name));
  if (text === undefined) return undefined;
  const read = readJsonText(text, quarantineSchema, folder.quarantined(name));
  // The instance is in quarantine also if the file is damaged.
  return read.ok ? read.value : { at: 'unknown', why: 'reason unknown (the quarantine file is unreadable)' };
}

/** @throws SwarmError QUARANTINED when the instance must not start. */
export function checkNoQuarantine(folder: SwarmFolder, name: NodeId): void {
  const quarantine = quarantineOf(folder, name);
  if (quarantine !== undefined) throw quarantined(folder, name, quarantine.why);
}

export function quarantined(folder: SwarmFolder, name: NodeId, why: string): SwarmError {
  const message = `${name} is quarantined: ${why}. Its data is preserved; run "raft-manager doctor" for next steps`;
  return new SwarmError('QUARANTINED', message, { path: folder.quarantined(name) });
}

/** True when no supervisor may start the instance: it was removed, or is in quarantine. */
export function isLeftDown(folder: SwarmFolder, name: NodeId): boolean {
  return isRemoved(folder, name) || quarantineOf(folder, name) !== undefined;
}
