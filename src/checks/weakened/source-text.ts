/** Separates code from comments and string literals, so that patterns do not match what a file only mentions. */

/**
 * `c`: `//` and block comments. `script`: also template and regular expression literals. `go` and `rust`: also their raw
 * strings. `hash`: `#` comments and triple quotes.
 */
export type Syntax = 'c' | 'script' | 'go' | 'rust' | 'hash';

export interface SourceText {
  /** The source with comments and the contents of strings replaced by spaces. Offsets and lines are preserved. */
  readonly code: string;
  readonly comments: readonly { readonly offset: number; readonly text: string }[];
}

// An unterminated token extends to the end of its line or file, which keeps the scan linear.
const SLASHES = String.raw`(?<comment>//.*|/\*[^]*?(?:\*/|$))`;
const TRIPLE = String.raw`"""(?:\\[^]|[^\\])*?(?:"""|\\?$)|'''(?:\\[^]|[^\\])*?(?:'''|\\?$)`;
const QUOTES = String.raw`"(?:\\[^]|[^"\\\n])*"?|'(?:\\[^]|[^'\\\n])*'?`;
const REGULAR_EXPRESSION = String.raw`/(?<=(?:[(,=:[!&|?{;]|=>|\breturn)\s{0,40}/)(?:\\.|\[(?:\\.|[^\]\\\n])*\]?|[^/\\\n[])+/?`;

const TOKENS: Readonly<Record<Syntax, string>> = {
  c: `${SLASHES}|${TRIPLE}|${QUOTES}`,
  script: `${SLASHES}|${QUOTES}|${REGULAR_EXPRESSION}|[\`{}]`,
  go: `${SLASHES}|${QUOTES}|\`[^\`]*\`?`,
  rust: String.raw`${SLASHES}|\bb?r(?<hashes>#*)"[^]*?(?:"\k<hashes>|$)|"(?:\\[^]|[^"\\])*"?|'(?:\\.|[^'\\])'`,
  hash: `(?<comment>#.*)|${TRIPLE}|${QUOTES}`,
};

/** The rest of a template literal, up to its end or its next substitution. */
const TEMPLATE = /(?:\\[\s\S]|\$(?!\{)|[^`\\$])*(`|\$\{)?/y;

/** Scans in linear time. Here-documents and text in JSX count as code. */
export function scan(source: string, syntax: Syntax): SourceText {
  const tokens = new RegExp(TOKENS[syntax], 'g');
  const comments: { offset: number; text: string }[] = [];
  const parts: string[] = [];
  const braces: ('block' | 'substitution')[] = [];
  const takeTemplate = (): string => {
    TEMPLATE.lastIndex = tokens.lastIndex;
    const [rest = '', end] = TEMPLATE.exec(source) ?? [];
    if (end === '${') braces.push('substitution');
    tokens.lastIndex += rest.length;
    return emptied(`\`${rest}`, '`');
  };
  let from = 0;
  for (let match = tokens.exec(source); match !== null; match = tokens.exec(source)) {
    const { 0: token, index } = match;
    if (token === '{') braces.push('block');
    if (token === '{' || (token === '}' && braces.pop() !== 'substitution')) continue;
    parts.push(source.slice(from, index));
    if (match.groups?.comment !== undefined) {
      comments.push({ offset: index, text: token });
      parts.push(blank(token));
    } else if (syntax === 'script' && (token === '`' || token === '}')) {
      parts.push(takeTemplate());
    } else {
      parts.push(emptied(token, '"'));
    }
    from = tokens.lastIndex;
  }
  return { code: [...parts, source.slice(from)].join(''), comments };
}

function blank(text: string): string {
  return text.replace(/[^\n]+/g, (line) => ' '.repeat(line.length));
}

function emptied(literal: string, quote: string): string {
  return literal.length < 2 ? quote : `${quote}${blank(literal.slice(1, -1))}${quote}`;
}

/** Whether the header of a file says that a program wrote it. */
export function isGenerated(source: string): boolean {
  return /@generated\b|\bdo not (?:edit|modify)\b|\bauto-?generated\b|\b(?:automatically|code|file (?:was|is)) generated\b|\bgenerated (?:by|from|with)\b/i.test(
    source.slice(0, 1000),
  );
}

/** Whether a file is third-party code, build output, documentation or test data. */
export function isForeign(path: string): boolean {
  return /(?:^|\/)(?:node_modules|vendor|third[_-]party|dist|docs?|_*fixtures?_*|testdata|_*generated_*)\/|\.(?:min|gen|generated|pb)\.\w+$|_pb2(?:_grpc)?\.pyi?$/.test(
    path,
  );
}
