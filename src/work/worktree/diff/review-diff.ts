/** The change that a reviewer judges: its identity, and its text within a size limit. */

import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { ifCode } from '#base/errors/errors.ts';
import { inTemporaryFolder, makeTemporaryFolder, rm, writeFile } from '#base/shell/files.ts';
import { withEscapes } from '#prompts/blocks.ts';
import type { DiffExcerpt } from '#prompts/reviewer.ts';
import { gitAt, type RunPlace } from '../../git/place.ts';
import { isLockFile } from '../conflicts/lock-tools.ts';
import { DiffParts } from './diff-parts.ts';

type Repository = Pick<RunPlace, 'repository'>;

/** The difference between two commits. */
export interface Range {
  readonly start: string;
  readonly commit: string;
}

const FILE_HEADER = 'diff --git ';

/**
 * The SHA-256 of a change, without line numbers and context, so that a clean restack keeps it. Unlike `git patch-id`, it
 * depends on whitespace and on the content of binary files.
 */
export async function diffId(place: Repository, range: Range): Promise<string> {
  return inTemporaryFolder(async (folder) => {
    const file = join(folder, 'diff');
    await writeDiff(place, range, { file, flags: ['--unified=0', '--full-index'] });
    const hash = createHash('sha256');
    let blobs = '';
    for await (const line of linesWithEndings(file, 'latin1')) {
      if (line.startsWith('index ')) blobs = line;
      else if (line.startsWith('Binary files ')) hash.update(blobs);
      else if (line.startsWith('@@ ')) hash.update('@@\n');
      else if (!line.startsWith('similarity index ')) hash.update(line, 'latin1');
    }
    return hash.digest('hex');
  });
}

/**
 * Whether two changes with the same `diffId` differ only by what others changed in between. The id alone does not tell
 * them apart if the same lines were put in another place of a file. False if git no longer has the earlier commits.
 */
export async function isRestackOf(place: Repository, earlier: Range, later: Range): Promise<boolean> {
  if (earlier.start === later.start && earlier.commit === later.commit) return true;
  const between = (key: keyof Range) =>
    diffId(place, { start: earlier[key], commit: later[key] }).catch(ifCode('BAD_INPUT'));
  const [ofStarts, ofCommits] = await Promise.all([between('start'), between('commit')]);
  return ofStarts !== undefined && ofStarts === ofCommits;
}

interface ExcerptOptions {
  readonly maxChars: number;
  /** The path prefix of the numbered files that hold the rest of the diff. */
  readonly prefix: string;
}

const MAX_NAMED_FILES = 100;

/**
 * Writes the whole diff to `file`, and returns as much of it as fits into `maxChars`. One file may take half of that, so
 * that a generated file does not displace the code. The rest is written in parts.
 */
export async function readDiff(
  place: Repository,
  range: Range,
  { file, maxChars, paths, prefix }: ExcerptOptions & Pick<DiffOptions, 'file' | 'paths'>,
): Promise<DiffExcerpt> {
  await writeDiff(place, range, { file, flags: [], paths });
  const [files, omitted]: [string[], string[]] = [[], []];
  const parts = new DiffParts(prefix);
  let room = maxChars;
  // The diff of the current file so far; empty once it has turned out not to fit.
  let section = '';
  for await (const line of linesWithLockFilesLast(file)) {
    if (line.startsWith(FILE_HEADER)) {
      files.push(section);
      room -= section.length;
      section = withEscapes(line);
    } else if (section === '') await parts.add(withEscapes(line));
    else section += withEscapes(line);
    if (section.length <= Math.min(room, maxChars / 2)) continue;
    const [header = '', ...rest] = section.split(/(?<=\n)/);
    await parts.add(header);
    if (omitted.length < MAX_NAMED_FILES) omitted.push(`part ${parts.count}: ${header.trimEnd()}`);
    for (const held of rest) await parts.add(held);
    section = '';
  }
  await parts.flush();
  return { files: [...files, section].filter(Boolean), omitted, parts: { prefix, count: parts.count } };
}

/**
 * How a change differs from an earlier version of it, as `readDiff` returns it. If the start has moved, it has only the files
 * that either version changes. Undefined if git no longer has the earlier commits.
 */
export async function readRevision(
  place: Repository,
  { earlier, later, ...excerpt }: Record<'earlier' | 'later', Range> & ExcerptOptions,
): Promise<DiffExcerpt | undefined> {
  const pathsIn = async ({ commit, start }: Range): Promise<string[]> =>
    (await gitAt(place, ['diff-tree', '-r', '-z', '--name-only', start, commit, '--'])).stdout.split('\0').slice(0, -1);
  const folder = await makeTemporaryFolder();
  try {
    const own = earlier.start === later.start ? undefined : [...(await pathsIn(earlier)), ...(await pathsIn(later))];
    const options = { ...excerpt, file: join(folder, 'diff'), paths: own };
    return await readDiff(place, { start: earlier.commit, commit: later.commit }, options);
  } catch (error) {
    return ifCode('BAD_INPUT')(error);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

async function* linesWithLockFilesLast(file: string): AsyncGenerator<string> {
  for (const wantsLockFiles of [false, true]) {
    let isWanted = false;
    for await (const line of linesWithEndings(file, 'utf8')) {
      if (line.startsWith(FILE_HEADER)) isWanted = isLockFile(line.replace(/"?\n$/, '')) === wantsLockFiles;
      if (isWanted) yield line;
    }
  }
}

/** The most paths that are passed to git as a filter, which keeps the command line short. */
const MAX_PATHS = 500;

interface DiffOptions {
  readonly file: string;
  readonly flags: readonly string[];
  /** The only paths to compare. All files are compared if this is absent, or has more than `MAX_PATHS`. */
  readonly paths?: readonly string[] | undefined;
}

/**
 * Writes the diff of a range to `file`. Git runs in the user's checkout, so that a `.gitattributes` of the task cannot
 * hide a file as binary.
 */
async function writeDiff(
  place: Repository,
  { commit, start }: Range,
  { file, flags, paths }: DiffOptions,
): Promise<void> {
  if (paths?.length === 0) return writeFile(file, '');
  const args = ['diff-tree', '-r', '-p', '--find-renames', '--ignore-submodules=none', ...flags, `--output=${file}`];
  const pathspecs = paths === undefined || paths.length > MAX_PATHS ? [] : paths.map((path) => `:(top,literal)${path}`);
  await gitAt(place, [...args, start, commit, '--', ...pathspecs], { settings: ['core.quotePath=false'] });
}

/** Lines with their endings. Only a line feed ends a line, as in git. */
async function* linesWithEndings(file: string, encoding: 'latin1' | 'utf8'): AsyncGenerator<string> {
  let rest = '';
  for await (const chunk of createReadStream(file, { encoding })) {
    const parts = (chunk as string).split('\n');
    const last = parts.pop() ?? '';
    for (const part of parts) {
      yield `${rest}${part}\n`;
      rest = '';
    }
    rest += last;
  }
  if (rest !== '') yield rest;
}
