/**
 * The saved state: hard links to the files of a running swarm's `.raft-manager/`, in the git directory, where
 * `git clean -x` and `git stash --all` do not reach. A link is the file itself, so it has every acknowledged write.
 */
import { existsSync, lstatSync, readdirSync, realpathSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { ifCode, ifMissing, ifSwarmError, ifSystemError, isSystemError, orElse } from '../errors/errors.ts';
import { fileIdentity } from '../shell/file-identity.ts';
import { linkSync, mkdirSync, renameSync, rmdirSync, rmSync, writeFileSync } from '../shell/files.ts';
import { gitFolderOf } from '../shell/git.ts';
import type { Millis } from '../values/ids.ts';

/** An empty file that is linked while the saved state is complete. Its link count shows whether the original was deleted. */
const SEAL = join('swarm', 'supervisor', 'saved');
/** Paths that a restore creates itself, or that no start reads. */
const UNSAVED = /\/\.raft-manager\/(starting|before-recovery-\d+)$|\.(draft|spare)$/;
const UPDATE_INTERVAL_MS: Millis = 500;
/** How long a link outlives its original. Git deletes one file at a time, and the seal may be the last. */
const DELETION_GRACE_MS: Millis = 10_000;

/** The directory of the saved state; undefined unless `state` is the `.raft-manager` at the top of a checkout. */
export function savedStatePath(state: string): string | undefined {
  if (basename(state) !== '.raft-manager') return undefined;
  // The common git directory would not do: `--dir` can give a linked worktree a state directory of its own.
  const gitFolder = orElse(() => gitFolderOf(dirname(state)), ifSystemError);
  const real = gitFolder && orElse(() => realpathSync.native(gitFolder), ifSystemError);
  return real && join(real, 'raft-manager', 'saved', basename(state));
}

/** The directory of the saved state, if that is complete and `state` was deleted rather than moved. */
export function findSavedState(state: string): string | undefined {
  const saved = savedStatePath(state);
  return saved && orElse(() => lstatSync(join(saved, SEAL)), ifSystemError)?.nlink === 1 ? saved : undefined;
}

/** Replaces the saved state by links to the present files of `state`. */
export function saveState(state: string): void {
  changeSavedState(state, (saved) => {
    discard(saved);
    rmSync(join(state, SEAL), { force: true });
    updateLinks({ from: state, to: saved }, 0);
    writeFileSync(join(state, SEAL), '', { mode: 0o600 });
    linkSync(join(state, SEAL), join(saved, SEAL));
  });
}

/** Saves `state`, and keeps the links up to date. Returns the function that ends this. */
export function startSavingState(state: string): (end: 'stopped' | 'replaced') => void {
  saveState(state);
  const timer = setInterval(() => updateSavedState(state, DELETION_GRACE_MS), UPDATE_INTERVAL_MS).unref();
  return (end) => {
    clearInterval(timer);
    if (end === 'stopped') changeSavedState(state, discard);
  };
}

/**
 * Updates the links to a file or directory, if it is in a state directory that is being saved. A writer calls this before
 * it acknowledges anything in a new file; other files are linked within half a second.
 */
export function updateSavedState(path: string, graceMs: Millis = 0): void {
  const state = /^.*\/\.raft-manager(?=\/|$)/.exec(path)?.[0];
  if (state === undefined) return;
  changeSavedState(state, (saved) => {
    const seal = fileIdentity(join(saved, SEAL));
    if (seal === undefined || seal !== fileIdentity(join(state, SEAL)) || !existsSync(path)) return;
    updateLinks({ from: path, to: join(saved, relative(state, path)) }, graceMs);
  });
}

/** The path of an original, and that of its link. */
type Mirror = Readonly<Record<'from' | 'to', string>>;

/** Makes `to` mirror `from`. Either may be missing, or be deleted meanwhile. */
function updateLinks({ from, to }: Mirror, graceMs: Millis): void {
  if (UNSAVED.test(from)) return;
  const [original, link] = [from, to].map((path) => lstatSync(path, { bigint: true, throwIfNoEntry: false }));
  if (isOldTranscript(to)) rmSync(to, { recursive: true, force: true });
  else if ((original ?? link)?.isDirectory()) updateDirectory({ from, to }, graceMs);
  else if (original?.isFile() && original.ino !== link?.ino) orElse(() => replaceLink({ from, to }), ifMissing);
  // The deletion of a file sets the change time of its other links.
  else if (original === undefined && Date.now() - Number(link?.ctimeMs) >= graceMs) rmSync(to, { force: true });
}

function updateDirectory({ from, to }: Mirror, graceMs: Millis): void {
  const [originals, links] = [from, to].map((path) => orElse(() => readdirSync(path), ifMissing));
  if (links === undefined) mkdirSync(to, { recursive: true, mode: 0o700 });
  for (const name of new Set([...(originals ?? []), ...(links ?? [])]))
    updateLinks({ from: join(from, name), to: join(to, name) }, graceMs);
  if (originals === undefined) orElse(() => rmdirSync(to), ifCode('ENOENT', 'ENOTEMPTY'));
}

function replaceLink({ from, to }: Mirror): void {
  const draft = `${to}.${process.pid}.draft`;
  mkdirSync(dirname(to), { recursive: true, mode: 0o700 });
  linkSync(from, draft);
  renameSync(draft, to);
  // The rename does nothing if another process has just linked the same file.
  rmSync(draft, { force: true });
}

/** Whether `path` is for the transcripts of an ended run, or of no run. Linking thousands of them would delay every start. */
function isOldTranscript(path: string): boolean {
  const run = path.replace(/(\/\.raft-manager)\/transcripts(\/[^/]+)$/, '$1/runs$2');
  return run !== path && !existsSync(run);
}

/** Empties the directory, the seal first. The directory stays, because running sandboxes hide it with a mount. */
function discard(saved: string): void {
  rmSync(join(saved, SEAL), { force: true });
  mkdirSync(saved, { recursive: true, mode: 0o700 });
  for (const name of readdirSync(saved)) rmSync(join(saved, name), { recursive: true, force: true });
}

/** Runs `work` on the saved state. If the file system refuses, the swarm continues, and the links are never restored. */
function changeSavedState(state: string, work: (saved: string) => void): void {
  const saved = savedStatePath(state);
  if (saved === undefined) return;
  const ifRefused = (error: unknown): undefined => (isSystemError(error) ? undefined : ifSwarmError(error));
  const unseal = (): void => orElse(() => rmSync(join(saved, SEAL), { force: true }), ifRefused);
  orElse(
    () => work(saved),
    (error) => ifRefused(error) ?? unseal(),
  );
}
