/** Compares the tests that two versions of a file declare, with the tables and helpers that they use. */

import { isTestFile } from '../../worktree/files/test-files.ts';
import { type TestCase, testsIn } from '../weakened/test-cases.ts';

/** The texts of a file, each undefined if it does not exist. */
export type Versions = Readonly<Record<'before' | 'after', string | undefined>>;

/** The titles of the tests that an edit has changed, including those that it has `added`. */
interface TestEdit {
  readonly added: ReadonlySet<string>;
  readonly changed: ReadonlySet<string>;
  /** Whether it has also changed code that any test of the file may run, such as a hook. */
  readonly isShared: boolean;
}

/** A test or another statement of a file, with its annotations. `title` is set for a test. */
interface Block {
  readonly text: string;
  readonly title: string | undefined;
  /** The variable or function that it declares. */
  readonly symbol: string | undefined;
}

/** Matches a line that changes no test: an import, a comment, the start of a suite, or only brackets. */
const INERT_LINE = /^\s*(?:(?:import|from|use|package|describe|class)\b|\/[/*]|\*|#(?!\[)|\W*$)|\brequire\(/;
const ANNOTATION = /^\s*(?:@|#\[)/;
const DECLARATION = /^\s*(?:(?:async|const|let|var|function|def|func|fn|static) +)+(\w+)|^\s*(\w+) =/;

/** A test is changed if its own text is, or the declaration of a table or a helper that it names. */
export function compareTests(path: string, { after, before }: Versions): TestEdit {
  const [earlier, later] = [listDeclaredTests(path, before), listDeclaredTests(path, after)];
  const [titles, contents] = [new Set(earlier.map(({ name }) => name)), new Set(earlier.map(contentOf))];
  const changed = new Set(later.flatMap((test) => (contents.has(contentOf(test)) ? [] : test.name)));
  const added = changed.difference(titles);
  if (before === undefined || !isTestFile(path)) return { added, changed, isShared: false };
  const [old, blocks] = [new Set(listBlocks(before, earlier).map(({ text }) => text)), listBlocks(after ?? '', later)];
  let isShared = false;
  // The bodies of tests have been compared, but they lack the annotations, which may hold a table.
  const edited = blocks.filter(({ text, title }) => !old.has(text) && (title === undefined || ANNOTATION.test(text)));
  for (const block of edited) {
    const name = block.symbol && new RegExp(`\\b${block.symbol}\\b`);
    const users = name ? blocks.filter((other) => other !== block && name.test(other.text)) : [block];
    for (const { title } of users) if (title !== undefined) changed.add(title);
    isShared ||= users.length === 0 || users.some(({ title }) => title === undefined);
  }
  return { added, changed, isShared };
}

function listBlocks(source: string, tests: readonly TestCase[]): readonly Block[] {
  const [lines, titles] = [source.split('\n'), new Map(tests.map(({ line, name }) => [line - 1, name]))];
  const blocks: Block[] = [];
  let [annotations, end] = ['', 0];
  /** The title of a test that is declared by an annotation, as in Rust. */
  let title: string | undefined;
  for (const [at, line] of lines.entries()) {
    if (at < end || INERT_LINE.test(line)) continue;
    end = findEnd(lines, at);
    const text = annotations + lines.slice(at, end).join('\n').trim();
    title ??= titles.get(at);
    annotations = ANNOTATION.test(line) ? text : '';
    if (annotations !== '') continue;
    blocks.push({ text, title, symbol: title === undefined ? DECLARATION.exec(line)?.slice(1).join('') : undefined });
    title = undefined;
  }
  return blocks;
}

/** The tests of a file. A call within a test that looks like a declaration, such as of a helper `test`, is a part of that test. */
export function listDeclaredTests(path: string, source: string | undefined): readonly TestCase[] {
  const lines = source?.split('\n') ?? [];
  const tests: TestCase[] = [];
  /** The index of the first line after the latest test that is no subtest. */
  let end = 0;
  for (const test of testsIn(path, source).filter(({ kind }) => kind === 'test')) {
    const [outer, declaration] = [tests.at(-1), lines[test.line - 1]];
    const isNested = test.line <= end;
    if (outer !== undefined && isNested && !/^\s*(?:await )?t\./.test(declaration ?? '')) {
      tests[tests.length - 1] = { ...outer, body: `${outer.body} ${test.name} ${test.body}` };
      continue;
    }
    tests.push(test);
    if (!isNested) end = findEnd(lines, test.line - 1);
  }
  return tests;
}

/** The index of the first line after the statement at the index `start`, judging by indentation and closing brackets. */
function findEnd(lines: readonly string[], start: number): number {
  const indent = lines[start]?.search(/\S/) ?? 0;
  const continues = (line: string): boolean => {
    const own = line.search(/\S/);
    return own === -1 || own > indent || (own === indent && ')]}`'.includes(line.charAt(own)));
  };
  let end = start + 1;
  while (end < lines.length && continues(lines[end] ?? '')) end += 1;
  return end;
}

/** A test without the closing brackets of its suite, which move when another test is added after it. */
function contentOf({ body, name }: TestCase): string {
  let end = body.length;
  while (end > 0 && ' ;)]}'.includes(body.charAt(end - 1))) end -= 1;
  return `${name}\0${body.slice(0, end)}`;
}
