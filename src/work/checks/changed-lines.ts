/**
 * Finds what has become of each line that a patch takes from a test file. It needs no grammar: the indentation says to which
 * list a value belongs, and the most similar of the lines that are added in its place replaces a line.
 */

import { measureCommonEnds } from '#base/values/text.ts';
import type { LineChange } from '#views/closing/git-facts.ts';

interface Line {
  /** Without its indentation and its final comma or semicolon. */
  readonly text: string;
  /** The name of the list of which it is an entry. Empty if it is none. */
  readonly list: string;
  /** The number of unchanged lines before it. A line has the same as those that replace it. */
  readonly place: number;
}

/** Matches the lines that expect nothing: punctuation, comments and imports. */
const NO_EXPECTATION = /^\W*$|^(?:\/[/*]|\* |# |(?:import|from|use) )|\brequire\(['"]/;
/** Matches a line that opens a list. The group is its name. */
const LIST = /^(.*?)[\s:=]*(?:\[\]\w+)?[[({]+$/;
const MAX_LIST_CHARS = 200;
/** The part of the shorter of two lines that must be alike for one to replace the other. */
const MIN_LIKENESS = 0.5;

/** `patch` is the unified diff of one file, with enough context to reach the start of each list. */
export function findChangedLines(patch: string): readonly LineChange[] {
  const hunks = patch.split(/^@@.*\n/m).slice(1);
  const rows = hunks.flatMap((hunk) => hunk.split('\n'));
  const [old, now] = [readSide(rows, '-'), readSide(rows, '+')];
  // Git may show a moved value as unchanged, and the brackets around it as moved. So both sides are compared as a whole.
  const gained = new Set(subtract(now, old));
  return subtract(old, now).map((line): LineChange => {
    const before = line.text;
    const to = line.list && findNewList(line, gained);
    if (to) return { kind: 'moved', before, from: line.list, to };
    const after = findReplacement(line, gained);
    if (after === undefined) return { kind: 'removed', before };
    gained.delete(after);
    return { kind: 'replaced', before, after: after.text };
  });
}

/** The lines of the old (`-`) or the new (`+`) version. The unchanged ones come first. */
function readSide(rows: readonly string[], sign: '+' | '-'): readonly Line[] {
  const [kept, changed]: [Line[], Line[]] = [[], []];
  const parents: { readonly indent: number; readonly code: string }[] = [];
  let place = 0;
  for (const row of rows) {
    const [code, indent, isKept] = [row.slice(1).trim(), row.slice(1).search(/\S/), row[0] === ' '];
    if (isKept) place += 1;
    if ((!isKept && row[0] !== sign) || code === '') continue;
    while ((parents.at(-1)?.indent ?? -1) >= indent) parents.pop();
    const list = nameList(code, parents.at(-1)?.code);
    parents.push({ indent, code });
    if (!NO_EXPECTATION.test(code)) (isKept ? kept : changed).push({ text: code.replace(/[,;]$/, ''), list, place });
  }
  return [...kept, ...changed];
}

/** The name of the list that the line `parent` opens, if `code` looks like an entry. Otherwise empty. */
function nameList(code: string, parent = ''): string {
  return (/^["'`\d]|,$/.test(code) && parent.length <= MAX_LIST_CHARS && LIST.exec(parent)?.[1]) || '';
}

/** The `lines` for which `others` has no equal one in a list of the same name. Each of the others counts once. */
function subtract(lines: readonly Line[], others: readonly Line[]): readonly Line[] {
  const keyOf = ({ list, text }: Line): string => `${list}\n${text}`;
  const left = Map.groupBy(others, keyOf);
  return lines.filter((line) => left.get(keyOf(line))?.pop() === undefined);
}

/** The name of another list that has gained the entry `line`: on a line of its own, or in a list that fits one line. */
function findNewList({ list, text }: Line, gained: ReadonlySet<Line>): string | undefined {
  const names = gained.values().map((other) => {
    if (other.text === text) return other.list;
    const [, name, entries = ''] = /^([^[]*)\[(.*)\]$/.exec(other.text) ?? [];
    return `, ${entries},`.includes(`, ${text},`) ? name?.replace(/\s?[:=]\s?$/, '') : undefined;
  });
  return names.find((name) => name && name !== list);
}

function findReplacement({ place, text }: Line, gained: ReadonlySet<Line>): Line | undefined {
  const near = [...gained].filter((other) => other.place === place);
  const likeness = ({ text: other }: Line): number => {
    const { end, start } = measureCommonEnds(text, other);
    return (start + end) / Math.min(text.length, other.length);
  };
  const [best] = near.toSorted((one, other) => likeness(other) - likeness(one));
  return best && (near.length === 1 || likeness(best) >= MIN_LIKENESS) ? best : undefined;
}
