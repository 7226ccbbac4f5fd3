/** Finds the `#[cfg(test)]` modules in a Rust source file, and restores their earlier versions. */

interface TestModule {
  readonly name: string;
  /** `start` is the offset of the module's first attribute, and `end` the offset after its `}` or `;`. */
  readonly start: number;
  readonly end: number;
  /** False for `mod tests;`, whose tests are in another file. */
  readonly isInline: boolean;
}

/**
 * Returns the source `after` with the inline test modules of `before`. Modules that only `after` has are kept.
 *
 * @returns undefined if no such module was changed or removed, or if the braces of a version are unbalanced.
 */
export function withEarlierModules(before: string, after: string): string | undefined {
  const [earlier, current] = [testModules(before), testModules(after)];
  if (earlier === undefined || current === undefined) return undefined;
  // Several modules may have one name, under different conditions.
  const texts = new Map<string, string[]>();
  for (const { end, isInline, name, start } of earlier.toReversed()) {
    const same = texts.getOrInsert(name, []);
    if (isInline) same.push(before.slice(start, end));
  }
  let restored = '';
  let from = 0;
  for (const { end, name, start } of current) {
    restored += after.slice(from, start) + (texts.get(name)?.pop() ?? after.slice(start, end));
    from = end;
  }
  restored += after.slice(from);
  for (const text of [...texts.values()].flat()) restored += `\n${text}\n`;
  return restored === after ? undefined : restored;
}

const DECLARATION = /(?:pub\s*(?:\([^()]*\)\s*)?)?mod\s+(\w+)\s*([{;])/y;
const FOR_TESTS = /^#\[\s*cfg\s*\(\s*(?:all\s*\((?:[^()]*,)?\s*)?test\b/;

/** The test modules at the top level of the file. Undefined if its braces are unbalanced. */
function testModules(source: string): readonly TestModule[] | undefined {
  const code = blankOut(source);
  const modules: TestModule[] = [];
  const next = /#\[|\{/g;
  for (let match = next.exec(code); match !== null; match = next.exec(code)) {
    const start = match.index;
    const { end: item, isForTests } = readAttributes(code, start);
    DECLARATION.lastIndex = item;
    const [, name, opener] = (isForTests && DECLARATION.exec(code)) || [];
    const last = name === undefined ? Math.max(start, item - 1) : DECLARATION.lastIndex - 1;
    const end = code[last] === '{' ? afterGroup(code, last) : last + 1;
    if (end === undefined) return undefined;
    if (name !== undefined) modules.push({ name, start, end, isInline: opener === '{' });
    next.lastIndex = end;
  }
  return modules;
}

/** Skips the attributes at `start`, if there are any, and the white space after them. */
function readAttributes(code: string, start: number): { readonly end: number; readonly isForTests: boolean } {
  let [at, isForTests] = [start, false];
  while (code.startsWith('#[', at)) {
    const end = afterGroup(code, at + 1) ?? code.length;
    isForTests ||= FOR_TESTS.test(code.slice(at, end));
    at = end;
    while (/\s/.test(code.charAt(at))) at += 1;
  }
  return { end: at, isForTests };
}

/** The offset after the bracket or brace that closes the one at `start`. */
function afterGroup(code: string, start: number): number | undefined {
  const open = code[start];
  const close = open === '[' ? ']' : '}';
  for (let at = start, depth = 0; at < code.length; at += 1) {
    if (code[at] === open) depth += 1;
    if (code[at] === close && --depth === 0) return at + 1;
  }
  return undefined;
}

/** Replaces comments and string and character literals with as many spaces. A lifetime has no closing quote. */
function blankOut(source: string): string {
  const opening = /\/\/.*|\/\*|\b[bc]?r#*"|"|'(?:\\(?:x\w\w|u\{\w{1,12}\}|.)|[^\\'])'/gu;
  let code = '';
  for (let match = opening.exec(source); match !== null; match = opening.exec(source)) {
    const end = endOfToken(source, match[0], opening.lastIndex);
    code += source.slice(code.length, match.index) + ' '.repeat(end - match.index);
    opening.lastIndex = end;
  }
  return code + source.slice(code.length);
}

/**
 * The offset after the comment or literal that starts with `opening`. `from` is the offset after `opening`. An
 * unterminated token extends to the end of the file.
 */
function endOfToken(source: string, opening: string, from: number): number {
  if (opening.startsWith('//') || opening.startsWith("'")) return from;
  if (opening !== '"' && opening !== '/*') {
    const closing = `"${opening.replace(/[^#]/g, '')}`;
    const at = source.indexOf(closing, from);
    return at === -1 ? source.length : at + closing.length;
  }
  // Block comments nest.
  const marks = opening === '"' ? /\\.|"/gs : /\/\*|\*\//g;
  marks.lastIndex = from;
  for (let depth = 1, mark = marks.exec(source); mark !== null; mark = marks.exec(source)) {
    if (mark[0] === '/*') depth += 1;
    if ((mark[0] === '*/' || mark[0] === '"') && --depth === 0) return marks.lastIndex;
  }
  return source.length;
}
