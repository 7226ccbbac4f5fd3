import { randomUUID } from 'node:crypto';
import { closeSync, constants, fstatSync, lstatSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { hasCode, ifCode, ifSystemError, isCode, orElse } from '#base/errors/errors.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { mkdirSync, openSync, renameSync, rm, rmSync, writeFileSync } from '#base/shell/files.ts';
import { processStart } from '#base/shell/processes.ts';
import { lockFolder } from '#consensus/storage/folder-lock.ts';
import { realPathOf, table } from '../settings-files.ts';
import { type CopiedLogin, privateDirectory } from './access.ts';

const SYNC_MS = 200;
const LOCK_POLL_MS = 10;
/** The lifetime of the lock on a login's copies. A process that is paused for longer loses the lock. */
const LOCK_TTL_MS = 10_000;
const MAX_LOGIN_BYTES = 1024 * 1024;

/** The paths, links and variables with which a confined client reaches the copy of its login. */
export interface CopyAccess {
  readonly writable: readonly string[];
  readonly readOnly?: readonly string[];
  /** The targets of symbolic links to create in the sandbox, by path. */
  readonly links?: Readonly<Record<string, string>>;
  readonly environment?: Readonly<Record<string, string>>;
}

/**
 * A copy of a login file that a confined client may replace. A file that is mounted into a sandbox cannot be replaced
 * by renaming, and a refresh token can be used only once, so a client that fails to save it logs the user out. Changes
 * are copied in both directions until `close`. A shared copy lasts until the last process has closed it.
 */
export class LoginCopy {
  readonly path: string;
  readonly #login: CopiedLogin;
  readonly #original: string;
  /** The directory that contains the copies of this login. It is locked while they change. */
  readonly #root: string;
  readonly #directory: string;
  /** This object's own directory. It contains a private copy, or shows other processes that a shared copy is in use. */
  readonly #ownDirectory: string;
  /** The file with the last text on which the original and the copy agreed. No sandbox sees it. */
  readonly #agreedFile: string;
  #timer: NodeJS.Timeout | undefined;

  /**
   * Creates or joins a copy of `login` below `parent`, which must be hidden in all sandboxes. Copies that ended
   * processes have left there are removed.
   */
  static async open(login: CopiedLogin, parent: string): Promise<LoginCopy> {
    const root = await privateDirectory(join(parent, `login-${sha256Of(realPathOf(login.path)).slice(0, 16)}`));
    await removeAbandoned(parent);
    const copy = new LoginCopy(login, realPathOf(root));
    await copy.#withLock(() => copy.#create());
    copy.#timer = setInterval(() => copy.#poll(), SYNC_MS).unref();
    return copy;
  }

  private constructor(login: CopiedLogin, root: string) {
    this.#login = login;
    this.#original = realPathOf(login.path);
    this.#root = root;
    this.#ownDirectory = join(root, `${process.pid}-${randomUUID()}`);
    this.#directory = login.shared === undefined ? this.#ownDirectory : join(root, 'shared');
    this.path = join(this.#directory, basename(login.path));
    this.#agreedFile = agreedFileOf(this.#directory);
  }

  get access(): CopyAccess {
    const { path, shared } = this.#login;
    const writable = [this.#directory];
    if (shared === undefined) return { writable, links: { [path]: this.path } };
    const readOnly = shared.readOnly.map((name) => join(this.#directory, name));
    return { writable, readOnly, environment: { [shared.variable]: this.#directory } };
  }

  /** Saves the last change, and removes what no other client uses. Call this after the client has exited. */
  async close(): Promise<void> {
    clearInterval(this.#timer);
    this.#timer = undefined;
    await this.#withLock(() => this.#saveAndRemove());
  }

  async #create(): Promise<void> {
    // A process that was killed may have left the only valid token.
    await this.#saveAndRemove();
    for (const path of [this.#ownDirectory, this.#directory, ...(this.access.readOnly ?? [])]) {
      mkdirSync(path, { recursive: true, mode: 0o700 });
    }
    // Another client may have damaged the copy.
    if (readLogin(this.path) === undefined) rmSync(this.#agreedFile, { force: true });
    this.#sync();
  }

  async #saveAndRemove(): Promise<void> {
    if (this.#update()?.targets.includes(this.#original)) this.#sync();
    await removeCopy(this.#ownDirectory);
    await removeAbandoned(this.#root);
    if (!readdirSync(this.#root).some((name) => ownerOf(name) > 0)) await removeCopy(this.#directory);
  }

  /** Synchronizes the files, taking the lock only if one has changed. Errors are ignored; `close` reports one that persists. */
  #poll(): void {
    if (this.#update() === undefined) return;
    this.#withLock(() => {
      if (this.#timer !== undefined) this.#sync();
    }).catch(ifSystemError);
  }

  #sync(): void {
    const update = this.#update();
    if (update === undefined) return;
    if (update.targets.includes(this.#original)) saveOriginal(this.#original, update.text);
    if (update.targets.includes(this.path)) {
      // Removing a directory could follow a link that a running client puts into it.
      if (entryAt(this.path)?.isDirectory()) renameSync(this.path, `${this.path}.${randomUUID()}`);
      replace(this.path, update.text);
    }
    replace(this.#agreedFile, update.text);
  }

  /**
   * The files that are out of date, and the text to write to them; undefined if there is nothing to write. A change of
   * the copy counts only if the user has not logged in or out meanwhile.
   */
  #update(): { readonly targets: readonly string[]; readonly text: string } | undefined {
    const [agreed, original, copy] = [this.#agreedFile, this.#original, this.path].map(readLogin);
    if (original === undefined) return undefined;
    if (original !== agreed || entryAt(this.path)?.isFile() === false) {
      const text = this.#login.shared && agreed && copy && mergedAccounts({ agreed, copy, original });
      return text ? { targets: [this.#original, this.path], text } : { targets: [this.path], text: original };
    }
    if (copy === undefined || copy === agreed) return undefined;
    const isAccepted = this.#login.accepts?.(accountsOf(agreed), accountsOf(copy)) ?? true;
    return isAccepted ? { targets: [this.#original], text: copy } : undefined;
  }

  async #withLock(work: () => void | Promise<void>): Promise<void> {
    for (; ; await delay(LOCK_POLL_MS)) {
      const unlock = orElse(() => lockFolder(this.#root, LOCK_TTL_MS), ifCode('DATA_LOCKED'));
      if (unlock === undefined) continue;
      try {
        return await work();
      } finally {
        unlock();
      }
    }
  }
}

const accountsOf = (text: string) => table.parse(parseJson(text));

/** `original` with the accounts that changed only in `copy`; undefined if there are none. */
function mergedAccounts(texts: Record<'agreed' | 'copy' | 'original', string>): string | undefined {
  const [agreed, original] = [accountsOf(texts.agreed), accountsOf(texts.original)];
  const changed = Object.entries(accountsOf(texts.copy)).filter(
    ([name, account]) => !isDeepStrictEqual(account, agreed[name]) && isDeepStrictEqual(original[name], agreed[name]),
  );
  return changed.length === 0 ? undefined : JSON.stringify({ ...original, ...Object.fromEntries(changed) });
}

const entryAt = (path: string) => orElse(() => lstatSync(path), ifSystemError);

const agreedFileOf = (directory: string): string => `${directory}.agreed`;

/** The pid at the start of a file name; NaN if it has none. */
const ownerOf = (name: string): number => Number.parseInt(name, 10);

async function removeCopy(directory: string): Promise<void> {
  for (const path of [agreedFileOf(directory), directory]) await rm(path, { recursive: true, force: true });
}

async function removeAbandoned(parent: string): Promise<void> {
  for (const name of readdirSync(parent)) {
    if (ownerOf(name) > 0 && processStart(ownerOf(name)) === undefined) await removeCopy(join(parent, name));
  }
}

/**
 * Reads a login file. Returns undefined unless `path` is a regular file with a JSON object, because the confined
 * process may have put anything there.
 */
function readLogin(path: string): string | undefined {
  const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
  return orElse(
    () => {
      const file = openSync(path, flags);
      try {
        const found = fstatSync(file);
        const text = found.isFile() && found.size <= MAX_LOGIN_BYTES ? readFileSync(file, 'utf8') : '';
        return Object.keys(accountsOf(text)).length > 0 ? text : undefined;
      } finally {
        closeSync(file);
      }
    },
    (error) => (hasCode(error, 'BAD_INPUT') ? undefined : ifSystemError(error)),
  );
}

/**
 * Replaces the user's login file, atomically if possible. A file that is mounted into a container, or is in a read-only
 * directory, can only be written in place.
 */
function saveOriginal(path: string, text: string): void {
  try {
    replace(path, text);
  } catch (error) {
    if (!isCode(error, 'EBUSY', 'EACCES', 'EROFS')) throw error;
    writeFileSync(path, text);
  }
}

function replace(path: string, text: string): void {
  const temporary = `${path}.${randomUUID()}`;
  try {
    writeFileSync(temporary, text, { flag: 'wx', mode: 0o600 });
    renameSync(temporary, path);
  } finally {
    if (entryAt(temporary)?.isFile()) rmSync(temporary);
  }
}
