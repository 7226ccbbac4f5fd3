import { isDeepStrictEqual } from 'node:util';
import { SwarmError } from '../../protocol/errors.ts';
import { EDITED, type Entry, type Merge, mergeEntries, takeOutEntries, YOURS } from './entries.ts';
import { JsonDocument } from './json-document.ts';
import {
  ABOUT,
  fingerprintOf,
  MANIFEST_PATH,
  type Manifest,
  type MergedWriting,
  parseManifest,
  printManifest,
  type Writing,
} from './manifest.ts';

/**
 * What is to be in a repository; paths are relative to its top. Nothing else is ever written or taken out: the manifest
 * comes with the repository, and may say anything.
 */
export interface Wish {
  readonly version: string;
  /** Files that are ours as a whole, by path. */
  readonly files: ReadonlyMap<string, OwnFile>;
  /** Entries in files of other people, by path. */
  readonly entries: ReadonlyMap<string, OwnEntries>;
}

export interface OwnFile {
  readonly text: string;
  /** Fingerprints of what any release has written there. */
  readonly released: readonly string[];
}

interface OwnEntries extends Pick<Merge, 'wanted' | 'isLike'> {
  /** Whether some release writes this entry. */
  isWritten(entry: Entry): boolean;
}

/** The text of a file; undefined when there is none. */
type Texts = (path: string) => string | undefined;

/** One file before and after; undefined: it is not there. */
export interface Change {
  readonly path: string;
  readonly before: string | undefined;
  readonly after: string | undefined;
}

export interface Plan {
  readonly changes: readonly Change[];
  /** The change to the manifest, which is applied with the others. */
  readonly note: Change | undefined;
  /** What is left as it is, and why. */
  readonly kept: readonly { readonly path: string; readonly why: string }[];
}

const FOREIGN = 'lists files or entries that "init" never writes; they were left unchanged';

/** What each file becomes, and what is noted of it. */
interface Outcome {
  readonly after: string | undefined;
  readonly writing: Writing | undefined;
  readonly kept: readonly string[];
}

/**
 * Decides what to write so that the repository is as wished, and nothing of what people have written is lost.
 *
 * @throws SwarmError BAD_INPUT for invalid JSON; DATA_DAMAGED for a corrupt manifest.
 */
export function planInit(wish: Wish, texts: Texts, { force }: { readonly force: boolean }): Plan {
  const noted = manifestIn(texts);
  const writings: Record<string, Writing> = { ...noted?.files };
  const changes: Change[] = [];
  const kept: { path: string; why: string }[] = [];
  const settle = (path: string, before: string | undefined, outcome: Outcome): void => {
    if (outcome.writing !== undefined) writings[path] = outcome.writing;
    if (outcome.after !== before) changes.push({ path, before, after: outcome.after });
    kept.push(...outcome.kept.map((why) => ({ path, why })));
  };
  const writtenTo = (path: string, before: string | undefined): Writing | undefined => {
    const written = writingOf(path, noted, wish);
    const isSure = noted?.complete === true || fingerprintIn(before) === written?.fingerprint;
    return isSure ? written : undefined;
  };
  for (const [path, { text }] of wish.files) {
    const before = texts(path);
    settle(path, before, placeWhole({ text, before, written: writtenTo(path, before), force }));
  }
  for (const [path, entries] of wish.entries) {
    const before = texts(path);
    const written = writtenTo(path, before);
    const ours = written?.kind === 'merged' ? written : undefined;
    settle(path, before, placeMerged({ path, ...entries, before, written: ours, force }));
  }
  // Where nothing is written there is nothing to note, but that an interrupted run is complete now.
  if (changes.length === 0 && noted?.complete !== false) return { changes, kept, note: undefined };
  const { version } = wish;
  const after = printManifest({ about: ABOUT, format: 1, version, complete: true, files: writings });
  return { changes, kept, note: { path: MANIFEST_PATH, before: texts(MANIFEST_PATH), after } };
}

/**
 * Decides how to take out what `planInit` has put in, and nothing that the user has written.
 *
 * `mayPutBack`: whether a text that `init --force` replaced may stand in that file again. Such a text is known from the
 * manifest alone, and may name commands.
 *
 * @throws SwarmError BAD_INPUT when one may not; DATA_DAMAGED for a corrupt manifest.
 */
export function planUndo(wish: Wish, texts: Texts, mayPutBack: (path: string, text: string) => boolean): Plan {
  const noted = manifestIn(texts);
  const kept: { path: string; why: string }[] = [];
  const changes = [...wish.files.keys(), ...wish.entries.keys()].flatMap((path): Change[] => {
    const writing = writingOf(path, noted, wish);
    const before = writing === undefined ? undefined : texts(path);
    if (writing === undefined || before === undefined) return [];
    const { after, replaced, kept: why = [] } = takenBack(path, before, writing);
    if (replaced !== undefined && !mayPutBack(path, replaced)) refuseToPutBack(path);
    kept.push(...why.map((reason) => ({ path, why: reason })));
    return after === before ? [] : [{ path, before, after }];
  });
  const claims = Object.entries(noted?.files ?? {});
  if (claims.some(([path, claim]) => !isDeepStrictEqual(writingOf(path, noted, wish), claim))) {
    kept.push({ path: MANIFEST_PATH, why: FOREIGN });
  }
  const before = texts(MANIFEST_PATH);
  const note = before === undefined ? undefined : { path: MANIFEST_PATH, before, after: undefined };
  return { changes, kept, note };
}

/** What a manifest says of a file, as far as some release can have written it. */
function writingOf(path: string, noted: Manifest | undefined, wish: Wish): Writing | undefined {
  const claim = noted?.files[path];
  if (claim === undefined) return undefined;
  if (claim.kind === 'whole') {
    return wish.files.get(path)?.released.includes(claim.fingerprint) ? claim : undefined;
  }
  const own = wish.entries.get(path);
  if (own === undefined) return undefined;
  const roots = own.wanted.map((entry) => entry.path[0]);
  return {
    ...claim,
    entries: claim.entries.filter((entry) => own.isWritten(entry)),
    made: claim.made.filter(([root]) => roots.includes(root)),
  };
}

function refuseToPutBack(path: string): never {
  const hint = `review it with "raft-manager init --undo --force --dry-run", then run that without --dry-run`;
  throw new SwarmError(
    'BAD_INPUT',
    `cannot restore ${path}: its previous content comes only from ${MANIFEST_PATH} and may run commands; ${hint}. Nothing was written`,
  );
}

interface WholeFile {
  readonly text: string;
  readonly before: string | undefined;
  readonly written: Writing | undefined;
  readonly force: boolean;
}

function placeWhole({ text, before, written, force }: WholeFile): Outcome {
  const fingerprint = fingerprintOf(text);
  const current = fingerprintIn(before);
  if (current === fingerprint) return { after: before, writing: written, kept: [] };
  const isFree = current === undefined && written === undefined;
  const isUntouched = current !== undefined && current === written?.fingerprint;
  if (!isFree && !isUntouched && !force) {
    return { after: before, writing: written, kept: [written === undefined ? YOURS : EDITED] };
  }
  // What people wrote is kept until it is asked for again.
  const first = (isUntouched ? written?.before : before) ?? null;
  return { after: text, writing: { kind: 'whole', fingerprint, before: first }, kept: [] };
}

interface MergedFile extends Pick<Merge, 'wanted' | 'isLike' | 'force'> {
  readonly path: string;
  readonly before: string | undefined;
  readonly written: MergedWriting | undefined;
}

function placeMerged({ path, before, written, ...merge }: MergedFile): Outcome {
  const original = new JsonDocument(path, before ?? '');
  const earlier = { written: written?.entries ?? [], made: written?.made ?? [] };
  const { document, entries, kept, made } = mergeEntries(original, { ...merge, ...earlier });
  if (document === original) return { after: before, writing: written, kept };
  const writing: MergedWriting = {
    kind: 'merged',
    fingerprint: fingerprintOf(document.text),
    ...originOf(before, written),
    entries,
    made: [...earlier.made, ...made],
    isOurs: written?.isOurs ?? before === undefined,
  };
  return { after: document.text, writing, kept };
}

/** The text to go back to, as long as the user has not edited the file. */
function originOf(before: string | undefined, written: MergedWriting | undefined): { readonly before?: string | null } {
  if (written === undefined) return { before: before ?? null };
  const isUntouched = before !== undefined && fingerprintOf(before) === written.fingerprint;
  return isUntouched && written.before !== undefined ? { before: written.before } : {};
}

interface TakenBack {
  readonly after: string | undefined;
  /** The same, where it says more than that our entries are out. */
  readonly replaced?: string;
  readonly kept?: readonly string[];
}

function takenBack(path: string, text: string, writing: Writing): TakenBack {
  if (writing.kind === 'merged') return withoutEntries(path, text, writing);
  if (fingerprintOf(text) !== writing.fingerprint) {
    return { after: text, kept: ['was modified after init; not removed'] };
  }
  const { before } = writing;
  return typeof before === 'string' ? { after: before, replaced: before } : { after: undefined };
}

function withoutEntries(path: string, text: string, writing: MergedWriting): TakenBack {
  const { before, isOurs } = writing;
  const document = takeOutEntries(new JsonDocument(path, text), writing);
  const rest = document.at([]) ?? {};
  if (before !== undefined && fingerprintOf(text) === writing.fingerprint) {
    const original = new JsonDocument(`${path} before "init"`, before ?? '').at([]);
    // Then they differ in blanks and comments only.
    if (isDeepStrictEqual(original, rest)) return { after: before ?? undefined };
    if (before !== null) return { after: before, replaced: before };
  }
  return { after: isOurs && Object.keys(rest).length === 0 ? undefined : document.text };
}

function manifestIn(texts: Texts): Manifest | undefined {
  const text = texts(MANIFEST_PATH);
  return text === undefined ? undefined : parseManifest(text);
}

function fingerprintIn(text: string | undefined): string | undefined {
  return text === undefined ? undefined : fingerprintOf(text);
}
