import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { renameSync, rmSync } from '#base/shell/files.ts';
import { type SwarmFolder, swarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { readIfThere, writeWhole } from './files.ts';

// Hooks read this folder for every tool call of a person's session: no schema library here.

/** A certificate and its private key, both PEM. */
export interface KeyPair {
  readonly certificate: string;
  readonly key: string;
}

/** True when the instances of this folder use TLS. */
export function isSecured(folder: SwarmFolder): boolean {
  return existsSync(bundlePath(folder));
}

/** The certificates of all trusted authorities, as PEM. */
export function readBundle(folder: SwarmFolder): string {
  return readFileSync(bundlePath(folder), 'utf8');
}

export function writeBundle(folder: SwarmFolder, pem: string): void {
  writeWhole(bundlePath(folder), pem, 0o600);
}

/**
 * The certificate of an instance; undefined while it has none. It is kept outside the folder of the instance, so that
 * an instance that lost its data can still prove its name.
 *
 * @throws SwarmError UNAUTHORIZED when other users can read the key.
 */
export function readKeyPair(folder: SwarmFolder, name: NodeId): KeyPair | undefined {
  const certificate = readIfThere(certificatePath(folder, name));
  if (certificate === undefined) return undefined;
  return { certificate, key: readPrivate(keyPath(folder, name)) };
}

export function writeKeyPair(folder: SwarmFolder, name: NodeId, { certificate, key }: KeyPair): void {
  writeWhole(keyPath(folder, name), key, 0o600);
  writeWhole(certificatePath(folder, name), certificate, 0o600);
}

/** The key of a certificate that was requested and is not signed yet; a new one from `make` if there is none. */
export function pendingKey(folder: SwarmFolder, name: NodeId, make: () => string): string {
  const path = `${keyPath(folder, name)}.next`;
  if (existsSync(path)) return readPrivate(path);
  const key = make();
  writeWhole(path, key, 0o600);
  return key;
}

/** Stores the signed certificate for the pending key. */
export function settlePendingKey(folder: SwarmFolder, name: NodeId, pair: KeyPair): void {
  writeKeyPair(folder, name, pair);
  rmSync(`${keyPath(folder, name)}.next`, { force: true });
}

/** Names of revoked members and clients. They are stored here to be refused before the log has been read, too. */
export function readRevoked(folder: SwarmFolder): ReadonlySet<string> {
  const text = readIfThere(revokedPath(folder)) ?? '';
  return new Set(text.split('\n').filter((line) => line !== ''));
}

export function writeRevoked(folder: SwarmFolder, names: Iterable<string>): void {
  writeWhole(revokedPath(folder), [...names].map((name) => `${name}\n`).join(''), 0o600);
}

/**
 * Reads a secret that only its owner may read.
 *
 * @throws SwarmError UNAUTHORIZED with the remedy, when other users can read it.
 */
export function readPrivate(path: string): string {
  const mode = statSync(path).mode & 0o077;
  if (mode === 0) return readFileSync(path, 'utf8');
  const otherwise = 'If that has no effect, as on /mnt/c in WSL, move the project to another file system';
  throw new SwarmError(
    'UNAUTHORIZED',
    `${path} is accessible by other users; run "chmod 600 ${shellWord(path)}". ${otherwise}`,
  );
}

/** @throws SwarmError UNAUTHORIZED when other users can open the folder. */
export function checkSecurityFolder(folder: SwarmFolder): void {
  const { security } = folder;
  if (!existsSync(security) || (statSync(security).mode & 0o077) === 0) return;
  throw new SwarmError(
    'UNAUTHORIZED',
    `${security} is accessible by other users; run "chmod 700 ${shellWord(security)}"`,
  );
}

/** The authority of a swarm that is not created yet is in `security/` of the state folder itself. */
export function preparedSecurity(state: string): SwarmFolder {
  return swarmFolder(state);
}

/** Moves an authority that was prepared into the new swarm. */
export function adoptPreparedSecurity(state: string, folder: SwarmFolder): void {
  const prepared = preparedSecurity(state);
  if (isSecured(prepared) && !existsSync(folder.security)) renameSync(prepared.security, folder.security);
}

/** Moves the authority of a swarm that was never started back, for the next one. */
export function giveBackSecurity(state: string, folder: SwarmFolder): void {
  const prepared = preparedSecurity(state).security;
  if (existsSync(folder.security) && !existsSync(prepared)) renameSync(folder.security, prepared);
}

/** True when the swarm in `folder`, or the one that is created there next, has an authority. */
export function hasSecurity(state: string, folder: SwarmFolder): boolean {
  return isSecured(folder) || (!existsSync(folder.roster) && isSecured(preparedSecurity(state)));
}

const bundlePath = ({ security }: SwarmFolder): string => join(security, 'ca.crt');
const revokedPath = ({ security }: SwarmFolder): string => join(security, 'revoked');
const keyPath = ({ security }: SwarmFolder, name: NodeId): string => join(security, 'nodes', name, 'node.key');
const certificatePath = ({ security }: SwarmFolder, name: NodeId): string => join(security, 'nodes', name, 'node.crt');
