/**
 * Keeps the notes of an agent with `memory: local` in the user's checkout. Claude Code has them below its own directory,
 * where a new worktree lacks them, and from where they would be committed.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { sha256Of } from '#base/shell/digest.ts';
import { appendFileSync, mkdirSync, rmSync, writeFileSync } from '#base/shell/files.ts';
import { clientValue } from '#definitions/agents/client-keys.ts';
import { isFile } from '../../../sandbox/paths.ts';
import type { Execution } from '../../port.ts';
import { realPathOf } from '../settings-files.ts';

/**
 * The file that marks a directory as a copy, and keeps git from listing the copy if the worker is killed before
 * removing it. Its text is followed by the stamp (`stampOf`) of each note as it was copied.
 */
const MARK = { name: '.gitignore', text: '# A copy of the notes in your checkout\n*\n' };

/** An encoding that preserves every byte. */
const BYTES = 'latin1';

/**
 * Copies the agent's notes into the worktree, and returns a function that removes the copy. That function first copies
 * changed notes back, unless the task is strict. A copy that a killed worker has left is handled in the same way first.
 */
export function lendLocalMemory(
  { agent, cwd, sandbox, worktree }: Pick<Execution, 'agent' | 'cwd' | 'sandbox' | 'worktree'>,
  { name, userDirectory }: { readonly name: string; readonly userDirectory: string },
): () => void {
  const path = join('.claude', 'agent-memory-local', name);
  const [original, copy] = [join(userDirectory, path), join(realPathOf(cwd), path)];
  const isLocal = clientValue(agent, 'memory') === 'local' && worktree !== undefined && !/\/|^\./.test(name);
  if (!isLocal) return () => undefined;
  const giveBack = (stamps: string): void => {
    // The agent may have replaced the directory with a link.
    if (realPathOf(copy) !== copy) return;
    if (sandbox?.mode !== 'strict') returnNotes({ copy, original, mark: stamps });
    rmSync(copy, { recursive: true, force: true });
  };
  if (existsSync(copy)) {
    const leftover = notesIn(copy).get(MARK.name);
    // The repository itself may have the directory.
    if (!leftover?.startsWith(MARK.text)) return () => undefined;
    giveBack(leftover);
  }
  const lent = notesIn(original);
  const mark = MARK.text + [...lent].map(([file, text]) => stampOf(file, text)).join('');
  for (const [file, text] of new Map([...lent, [MARK.name, mark]])) writeNote(join(copy, file), text);
  return () => giveBack(mark);
}

function stampOf(file: string, text: string): string {
  return `# ${sha256Of(`${file}\0${text}`)}\n`;
}

/** Writes the changed notes to `original`. A note that has also changed there gets the lines of both versions. */
function returnNotes({ copy, mark, original }: Readonly<Record<'copy' | 'mark' | 'original', string>>): void {
  for (const [file, text] of notesIn(copy)) {
    if (file === MARK.name || mark.includes(stampOf(file, text))) continue;
    const path = join(original, file);
    const current = isFile(path) ? readFileSync(path, BYTES) : '';
    const next = current === '' || mark.includes(stampOf(file, current)) ? text : union(current, text);
    mkdirSync(dirname(path), { recursive: true });
    // Appending also keeps what another worker adds at this moment.
    if (next.startsWith(current)) appendFileSync(path, next.slice(current.length), BYTES);
    else writeFileSync(path, next, BYTES);
  }
}

/** `current`, followed by `changed` from the first to the last of its lines that `current` lacks. */
function union(current: string, changed: string): string {
  const known = new Set(current.split('\n'));
  const lines = changed.split('\n');
  const isNew = (line: string): boolean => line !== '' && !known.has(line);
  if (!lines.some(isNew)) return current;
  const added = lines.slice(lines.findIndex(isNew), lines.findLastIndex(isNew) + 1);
  return `${current.replace(/\n$/, '')}\n${added.join('\n')}\n`;
}

/** The contents of the regular files below `directory`, by relative path. */
function notesIn(directory: string): ReadonlyMap<string, string> {
  const entries = existsSync(directory) ? readdirSync(directory, { recursive: true, withFileTypes: true }) : [];
  const paths = entries.filter((entry) => entry.isFile()).map(({ name, parentPath }) => join(parentPath, name));
  return new Map(paths.map((path) => [relative(directory, path), readFileSync(path, BYTES)]));
}

function writeNote(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, BYTES);
}
