import { isDeepStrictEqual } from 'node:util';
import { SwarmError } from '#base/errors/errors.ts';
import { EDITED, type Entry, type Merge, mergeEntries, NOT_OWNED, removeEntries } from './entries.ts';
import { JsonDocument } from './json-document.ts';
import {
  ABOUT,
  type FileRecord,
  fingerprintOf,
  MANIFEST_PATH,
  type Manifest,
  type MergedFileRecord,
  parseManifest,
  printManifest,
} from './manifest.ts';

/**
 * The desired contents of a repository, with paths relative to its root. Nothing else is ever written or removed,
 * because the manifest comes with the repository and is untrusted.
 */
export interface DesiredState {
  readonly version: string;
  /** The files that `init` owns entirely, by path. */
  readonly files: ReadonlyMap<string, OwnFile>;
  /** The entries that `init` adds to files of the user, by path. */
  readonly entries: ReadonlyMap<string, OwnEntries>;
}

export interface OwnFile {
  readonly text: string;
  /** The fingerprints of all released versions of the file. */
  readonly released: readonly string[];
}

interface OwnEntries extends Pick<Merge, 'wanted' | 'isSimilar'> {
  /** Whether some release writes this entry. */
  isWritten(entry: Entry): boolean;
}

/** Returns the text of a file, or undefined if it does not exist. */
type ReadText = (path: string) => string | undefined;

/** The text of a file before and after a change; undefined if the file does not exist. */
export interface Change {
  readonly path: string;
  readonly before: string | undefined;
  readonly after: string | undefined;
}

export interface Plan {
  readonly changes: readonly Change[];
  /** The change to the manifest, which is applied with the others. */
  readonly manifestChange: Change | undefined;
  /** The files and entries that are left unchanged, with the reason. */
  readonly kept: readonly { readonly path: string; readonly why: string }[];
}

const FOREIGN = 'lists files or entries that "init" never writes; they were left unchanged';

/** The new text of a file and its manifest record. */
interface Outcome {
  readonly after: string | undefined;
  readonly record: FileRecord | undefined;
  readonly kept: readonly string[];
}

/**
 * Plans the changes that bring the repository to the desired state without losing anything that users wrote.
 *
 * @throws SwarmError BAD_INPUT for invalid JSON; DATA_DAMAGED for a corrupt manifest.
 */
export function planInit(desired: DesiredState, readText: ReadText, { force }: { readonly force: boolean }): Plan {
  const manifest = manifestIn(readText);
  const records: Record<string, FileRecord> = { ...manifest?.files };
  const changes: Change[] = [];
  const kept: { path: string; why: string }[] = [];
  const addOutcome = (path: string, before: string | undefined, outcome: Outcome): void => {
    if (outcome.record !== undefined) records[path] = outcome.record;
    if (outcome.after !== before) changes.push({ path, before, after: outcome.after });
    kept.push(...outcome.kept.map((why) => ({ path, why })));
  };
  const recordOf = (path: string, before: string | undefined): FileRecord | undefined => {
    const written = trustedRecordOf(path, manifest, desired);
    const isReliable = manifest?.complete === true || fingerprintIn(before) === written?.fingerprint;
    return isReliable ? written : undefined;
  };
  for (const [path, { text }] of desired.files) {
    const before = readText(path);
    addOutcome(path, before, planWholeFile({ text, before, written: recordOf(path, before), force }));
  }
  for (const [path, entries] of desired.entries) {
    const before = readText(path);
    const written = recordOf(path, before);
    const ours = written?.kind === 'merged' ? written : undefined;
    addOutcome(path, before, planMergedFile({ path, ...entries, before, written: ours, force }));
  }
  // Without changes, the manifest is rewritten only to mark an interrupted run as complete.
  if (changes.length === 0 && manifest?.complete !== false) return { changes, kept, manifestChange: undefined };
  const { version } = desired;
  const after = printManifest({ about: ABOUT, format: 1, version, complete: true, files: records });
  return { changes, kept, manifestChange: { path: MANIFEST_PATH, before: readText(MANIFEST_PATH), after } };
}

/**
 * Plans the removal of what `planInit` added, preserving everything that the user wrote.
 *
 * `mayRestore` decides whether a text that `init --force` replaced may be restored. Such a text comes only from the
 * manifest, and may contain commands.
 *
 * @throws SwarmError BAD_INPUT when `mayRestore` returns false; DATA_DAMAGED for a corrupt manifest.
 */
export function planUndo(
  desired: DesiredState,
  readText: ReadText,
  mayRestore: (path: string, text: string) => boolean,
): Plan {
  const manifest = manifestIn(readText);
  const kept: { path: string; why: string }[] = [];
  const changes = [...desired.files.keys(), ...desired.entries.keys()].flatMap((path): Change[] => {
    const record = trustedRecordOf(path, manifest, desired);
    const before = record === undefined ? undefined : readText(path);
    if (record === undefined || before === undefined) return [];
    const { after, replaced, kept: why = [] } = revertFile(path, before, record);
    if (replaced !== undefined && !mayRestore(path, replaced)) rejectRestore(path);
    kept.push(...why.map((reason) => ({ path, why: reason })));
    return after === before ? [] : [{ path, before, after }];
  });
  const claims = Object.entries(manifest?.files ?? {});
  if (claims.some(([path, claim]) => !isDeepStrictEqual(trustedRecordOf(path, manifest, desired), claim))) {
    kept.push({ path: MANIFEST_PATH, why: FOREIGN });
  }
  const before = readText(MANIFEST_PATH);
  const manifestChange = before === undefined ? undefined : { path: MANIFEST_PATH, before, after: undefined };
  return { changes, kept, manifestChange };
}

/** The manifest's record of a file, restricted to what some release could have written. */
function trustedRecordOf(path: string, manifest: Manifest | undefined, desired: DesiredState): FileRecord | undefined {
  const claim = manifest?.files[path];
  if (claim === undefined) return undefined;
  if (claim.kind === 'whole') {
    return desired.files.get(path)?.released.includes(claim.fingerprint) ? claim : undefined;
  }
  const own = desired.entries.get(path);
  if (own === undefined) return undefined;
  const roots = own.wanted.map((entry) => entry.path[0]);
  return {
    ...claim,
    entries: claim.entries.filter((entry) => own.isWritten(entry)),
    made: claim.made.filter(([root]) => roots.includes(root)),
  };
}

function rejectRestore(path: string): never {
  const hint = `review it with "raft-manager init --undo --force --dry-run", then run that without --dry-run`;
  throw new SwarmError(
    'BAD_INPUT',
    `cannot restore ${path}: its previous content comes only from ${MANIFEST_PATH} and may run commands; ${hint}. Nothing was written`,
  );
}

interface WholeFile {
  readonly text: string;
  readonly before: string | undefined;
  readonly written: FileRecord | undefined;
  readonly force: boolean;
}

function planWholeFile({ text, before, written, force }: WholeFile): Outcome {
  const fingerprint = fingerprintOf(text);
  const current = fingerprintIn(before);
  if (current === fingerprint) return { after: before, record: written, kept: [] };
  const isFree = current === undefined && written === undefined;
  const isUnmodified = current !== undefined && current === written?.fingerprint;
  if (!isFree && !isUnmodified && !force) {
    return { after: before, record: written, kept: [written === undefined ? NOT_OWNED : EDITED] };
  }
  // The user's original text is kept in the manifest, so that undo can restore it.
  const original = (isUnmodified ? written?.before : before) ?? null;
  return { after: text, record: { kind: 'whole', fingerprint, before: original }, kept: [] };
}

interface MergedFile extends Pick<Merge, 'wanted' | 'isSimilar' | 'force'> {
  readonly path: string;
  readonly before: string | undefined;
  readonly written: MergedFileRecord | undefined;
}

function planMergedFile({ path, before, written, ...merge }: MergedFile): Outcome {
  const original = new JsonDocument(path, before ?? '');
  const earlier = { written: written?.entries ?? [], made: written?.made ?? [] };
  const { document, entries, kept, made } = mergeEntries(original, { ...merge, ...earlier });
  if (document === original) return { after: before, record: written, kept };
  const record: MergedFileRecord = {
    kind: 'merged',
    fingerprint: fingerprintOf(document.text),
    ...originalTextOf(before, written),
    entries,
    made: [...earlier.made, ...made],
    isOurs: written?.isOurs ?? before === undefined,
  };
  return { after: document.text, record, kept };
}

/** The text that undo restores; absent once the user has edited the file. */
function originalTextOf(
  before: string | undefined,
  written: MergedFileRecord | undefined,
): { readonly before?: string | null } {
  if (written === undefined) return { before: before ?? null };
  const isUnmodified = before !== undefined && fingerprintOf(before) === written.fingerprint;
  return isUnmodified && written.before !== undefined ? { before: written.before } : {};
}

interface Reverted {
  readonly after: string | undefined;
  /** Equals `after` if that text is restored from the manifest, and not derived by removing entries. */
  readonly replaced?: string;
  readonly kept?: readonly string[];
}

function revertFile(path: string, text: string, record: FileRecord): Reverted {
  if (record.kind === 'merged') return withoutEntries(path, text, record);
  if (fingerprintOf(text) !== record.fingerprint) {
    return { after: text, kept: ['was modified after init; not removed'] };
  }
  const { before } = record;
  return typeof before === 'string' ? { after: before, replaced: before } : { after: undefined };
}

function withoutEntries(path: string, text: string, record: MergedFileRecord): Reverted {
  const { before, isOurs } = record;
  const document = removeEntries(new JsonDocument(path, text), record);
  const rest = document.at([]) ?? {};
  if (before !== undefined && fingerprintOf(text) === record.fingerprint) {
    const original = new JsonDocument(`${path} before "init"`, before ?? '').at([]);
    // The original differs from the remainder only in whitespace and comments, so it is safe to restore.
    if (isDeepStrictEqual(original, rest)) return { after: before ?? undefined };
    if (before !== null) return { after: before, replaced: before };
  }
  return { after: isOurs && Object.keys(rest).length === 0 ? undefined : document.text };
}

function manifestIn(readText: ReadText): Manifest | undefined {
  const text = readText(MANIFEST_PATH);
  return text === undefined ? undefined : parseManifest(text);
}

function fingerprintIn(text: string | undefined): string | undefined {
  return text === undefined ? undefined : fingerprintOf(text);
}
