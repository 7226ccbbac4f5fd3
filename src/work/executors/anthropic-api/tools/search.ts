import { stat } from 'node:fs/promises';
import { isAbsolute, relative } from 'node:path';
import { createContext, Script } from 'node:vm';
import * as z from 'zod';
import { ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { asPath, clip } from '#base/values/text.ts';
import { matchesPath } from '#base/values/wildcard.ts';
import { authorizeRead, type FileAccess, readText } from '../../permissions/file-access.ts';
import { ifMissing, ifUnreadable, type Workspace, type WorkspacePath, walkFiles } from '../../permissions/workspace.ts';
import { type AgentTool, defineTool } from './tool.ts';

const MAX_FILES = 100;

export function globTool(access: FileAccess): AgentTool {
  return defineTool({
    name: 'Glob',
    description:
      'Finds workspace files that match a glob pattern such as src/**/*.ts. Returns up to 100 paths, most recently modified first. Skips .git and node_modules unless path points into them.',
    input: z.object({
      pattern: z.string().min(1).max(1_000),
      path: z.string().optional().describe('directory to search (default: the workspace)'),
    }),
    async run({ pattern, path = '.' }, { signal }) {
      const from = await searchRoot(access, 'Glob', path);
      const { files, isComplete } = await walkFiles(access.workspace, from, signal);
      const glob = relativePattern(pattern, access.workspace, from);
      const found = files.filter(
        ({ relativePath, real }) =>
          access.permissions.allowsPath('Glob', relativePath) && matchesPath(glob, relative(from.real, real)),
      );
      const sorted = await sortByMtime(found);
      const shown = sorted.slice(0, MAX_FILES).map((target) => asPath(access.workspace.nameOf(target)));
      if (shown.length === 0) return 'no files found';
      const remaining = sorted.length - shown.length;
      const more = remaining > 0 ? [`[${remaining} more files omitted]`] : [];
      return [...shown, ...more, ...(isComplete ? [] : [INCOMPLETE])].join('\n');
    },
  });
}

const INCOMPLETE = '[search incomplete: too many files; set path to a subdirectory]';

/**
 * Resolves the path at which a search starts. An agent that is limited to some paths may start in any directory,
 * because permissions are checked for each file.
 */
function searchRoot(access: FileAccess, tool: string, path: string): Promise<WorkspacePath> {
  const hasPathPatterns = access.permissions.grantOf(tool).kind === 'some';
  return hasPathPatterns ? access.workspace.resolveForRead(path) : authorizeRead(access, tool, path);
}

/** Strips the search root or the workspace root from an absolute pattern. */
function relativePattern(pattern: string, { root }: Workspace, from: WorkspacePath): string {
  if (!isAbsolute(pattern)) return pattern;
  const prefix = [from.real, root].find((directory) => pattern.startsWith(`${directory}/`));
  return prefix === undefined ? pattern : pattern.slice(prefix.length + 1);
}

async function sortByMtime(files: readonly WorkspacePath[]): Promise<readonly WorkspacePath[]> {
  const dated = await Promise.all(
    files.map(async (target) => ({ target, at: (await stat(target.real).catch(ifMissing))?.mtimeMs ?? 0 })),
  );
  return dated
    .sort((a, b) => b.at - a.at || (a.target.relativePath < b.target.relativePath ? -1 : 1))
    .map(({ target }) => target);
}

const DEFAULT_LINES = 250;
const MAX_LINE_CHARS = 500;
/** Maximum size of a file to search. Larger files are treated as data. */
const MAX_FILE_BYTES = 2 * 1024 * 1024;
/** Maximum number of matches in one file. */
const MAX_MATCHES = 10_000;
/** Maximum duration of a search. */
const SEARCH_TIMEOUT_MS = 20_000;

const EXTENSIONS: Readonly<Record<string, readonly string[]>> = {
  js: ['js', 'mjs', 'cjs', 'jsx'],
  ts: ['ts', 'mts', 'cts', 'tsx'],
  py: ['py', 'pyi'],
  rust: ['rs'],
  ruby: ['rb'],
  c: ['c', 'h'],
  cpp: ['cc', 'cpp', 'cxx', 'h', 'hh', 'hpp'],
  md: ['md', 'markdown'],
  yaml: ['yaml', 'yml'],
  sh: ['sh', 'bash', 'zsh'],
};

const input = z.object({
  pattern: z.string().min(1).max(2_000).describe('regular expression in JavaScript syntax'),
  path: z.string().optional().describe('file or directory to search (default: the workspace)'),
  glob: z
    .string()
    .max(1_000)
    .optional()
    .describe('search only files that match this glob, such as *.ts or src/**/*.md'),
  type: z.string().max(40).optional().describe('search only files of this type, such as ts or py'),
  output_mode: z.enum(['content', 'files_with_matches', 'count']).optional(),
  '-i': z.boolean().optional().describe('ignore case'),
  '-n': z.boolean().optional().describe('show line numbers (default: true)'),
  '-A': z.int().min(0).max(100).optional().describe('number of lines to show after each match'),
  '-B': z.int().min(0).max(100).optional().describe('number of lines to show before each match'),
  '-C': z.int().min(0).max(100).optional().describe('number of lines to show before and after each match'),
  multiline: z.boolean().optional().describe('allow matches to span lines'),
  head_limit: z.int().min(0).optional().describe('maximum number of output lines (default: 250)'),
  offset: z.int().min(0).optional().describe('number of output lines to skip'),
});

type Input = z.output<typeof input>;

export function grepTool(access: FileAccess): AgentTool {
  return defineTool({
    name: 'Grep',
    description:
      'Searches text files in the workspace for a regular expression. output_mode is files_with_matches (default), content or count. Skips .git and node_modules unless path points into them.',
    input,
    async run(query, { signal }) {
      const from = await searchRoot(access, 'Grep', query.path ?? '.');
      const { files, isComplete } = await walkFiles(access.workspace, from, signal);
      const candidates = files.flatMap((target) => {
        const name = access.workspace.nameOf(target);
        const isWanted = [name, target.relativePath].some((path) => matchesFilters(path, query));
        return isWanted && access.permissions.allowsPath('Grep', target.relativePath)
          ? { ...target, relativePath: name }
          : [];
      });
      const { lines, warnings } = await searchAll(candidates, query, signal);
      if (lines.length === 0) return ['no matches found', ...warnings].join('\n');
      return [...page(lines, query), ...warnings, ...(isComplete ? [] : [INCOMPLETE])].join('\n');
    },
  });
}

function matchesFilters(path: string, { glob, type }: Input): boolean {
  // A pattern without a directory matches files at any depth.
  const matchesGlob = glob === undefined || matchesPath(glob.includes('/') ? glob : `**/${glob}`, path);
  if (!matchesGlob || type === undefined) return matchesGlob;
  return (EXTENSIONS[type] ?? [type]).some((extension) => path.endsWith(`.${extension}`));
}

async function searchAll(files: readonly WorkspacePath[], query: Input, signal: AbortSignal) {
  const { pattern, multiline = false } = query;
  const mode = multiline ? 'text' : 'lines';
  const search = new LineSearch(pattern, { ignoreCase: query['-i'] ?? false, mode });
  const deadline = performance.now() + SEARCH_TIMEOUT_MS;
  const lines: string[] = [];
  const slow: string[] = [];
  for (const [index, target] of files.entries()) {
    signal.throwIfAborted();
    if (performance.now() > deadline) {
      return {
        lines,
        warnings: [`[search timed out after ${index} of ${files.length} files; set path to a subdirectory]`],
      };
    }
    const text = await textOf(target);
    const found = text === undefined ? [] : search.find(text, MAX_MATCHES);
    if (found === undefined) slow.push(asPath(target.relativePath));
    else if (found.length > 0 && text !== undefined) lines.push(...excerpt(target, { text, found }, query));
  }
  const warning = `[the pattern timed out on ${slow.slice(0, 5).join(', ')}; use a simpler pattern]`;
  return { lines, warnings: slow.length === 0 ? [] : [warning] };
}

/** Reads a file to search. Returns undefined if it is not text, too large, deleted or unreadable; the search skips it. */
async function textOf(target: WorkspacePath): Promise<string | undefined> {
  return (await readText(target, MAX_FILE_BYTES).catch(ifSwarmError).catch(ifUnreadable))?.text;
}

interface Matches {
  readonly text: string;
  readonly found: readonly LineRange[];
}

function excerpt(target: WorkspacePath, { text, found }: Matches, query: Input): readonly string[] {
  const relativePath = asPath(target.relativePath);
  switch (query.output_mode ?? 'files_with_matches') {
    case 'files_with_matches':
      return [relativePath];
    case 'count':
      return [`${relativePath}:${found.length}`];
    case 'content':
      return content(relativePath, { text, found }, query);
  }
}

/** Formats lines as grep does: `path:12:` for matches and `path-13-` for context lines. */
function content(path: string, { text, found }: Matches, query: Input): readonly string[] {
  const before = query['-B'] ?? query['-C'] ?? 0;
  const after = query['-A'] ?? query['-C'] ?? 0;
  const lines = text.split(/\r?\n/);
  const hits = new Set(found.flatMap(({ from, to }) => range(from, to)));
  const visible = new Set(
    found.flatMap(({ from, to }) => range(Math.max(0, from - before), Math.min(lines.length - 1, to + after))),
  );
  return [...visible]
    .sort((a, b) => a - b)
    .map((line) => {
      const mark = hits.has(line) ? ':' : '-';
      const prefix = query['-n'] === false ? `${path}${mark}` : `${path}${mark}${line + 1}${mark}`;
      return `${prefix}${clip(lines[line] ?? '', MAX_LINE_CHARS)}`;
    });
}

function range(from: number, to: number): readonly number[] {
  return Array.from({ length: to - from + 1 }, (_, at) => from + at);
}

function page(lines: readonly string[], { head_limit, offset = 0 }: Input): readonly string[] {
  const limit = head_limit === undefined || head_limit === 0 ? DEFAULT_LINES : head_limit;
  const some = lines.slice(offset, offset + limit);
  const remaining = lines.length - offset - some.length;
  return remaining > 0 ? [...some, `[${remaining} more lines; continue with offset ${offset + some.length}]`] : some;
}

/** Maximum time that searching one file may block this process, which also takes part in elections. */
const MAX_STALL_MS = 200;

/** Line numbers of a match, counted from 0; `to` is inclusive. */
interface LineRange {
  readonly from: number;
  readonly to: number;
}

/** Searches for a model-supplied regular expression, with a timeout because some take exponential time. */
class LineSearch {
  readonly #expression: RegExp;
  readonly #mode: 'lines' | 'text';
  readonly #context = createContext({ work: undefined as (() => void) | undefined });
  readonly #script = new Script('work()');

  /** @throws SwarmError BAD_INPUT if `pattern` is not a valid regular expression. */
  constructor(pattern: string, options: { readonly ignoreCase: boolean; readonly mode: 'lines' | 'text' }) {
    // `(?i)` is common elsewhere, but JavaScript does not support it.
    const inline = /^\(\?i\)/.test(pattern);
    const flags = `${options.mode === 'text' ? 'gms' : ''}${options.ignoreCase || inline ? 'i' : ''}`;
    this.#mode = options.mode;
    this.#expression = compile(inline ? pattern.slice(4) : pattern, flags);
  }

  /** Returns the lines of at most `limit` matches in `text`; undefined if the search times out. */
  find(text: string, limit: number): readonly LineRange[] | undefined {
    const found: LineRange[] = [];
    const search = this.#mode === 'lines' ? searchLines : searchText;
    const isDone = this.#runWithTimeout(() => search(this.#expression, text, { found, limit }));
    return isDone ? found : undefined;
  }

  #runWithTimeout(work: () => void): boolean {
    this.#context.work = work;
    try {
      this.#script.runInContext(this.#context, { timeout: MAX_STALL_MS });
      return true;
    } catch (error) {
      // The error belongs to another realm, so `instanceof` does not recognise it.
      if ((error as NodeJS.ErrnoException | null)?.code === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return false;
      throw error;
    }
  }
}

interface Collected {
  readonly found: LineRange[];
  readonly limit: number;
}

function searchLines(expression: RegExp, text: string, { found, limit }: Collected): void {
  const lines = text.split(/\r?\n/);
  for (let line = 0; line < lines.length && found.length < limit; line++) {
    if (expression.test(lines[line] ?? '')) found.push({ from: line, to: line });
  }
}

function searchText(expression: RegExp, text: string, { found, limit }: Collected): void {
  let line = 0;
  let counted = 0;
  const lineAt = (index: number): number => {
    for (let end = text.indexOf('\n', counted); end >= 0 && end < index; end = text.indexOf('\n', counted)) {
      line += 1;
      counted = end + 1;
    }
    return line;
  };
  for (const { 0: match, index } of text.matchAll(expression)) {
    const from = lineAt(index);
    found.push({ from, to: lineAt(index + Math.max(0, match.length - 1)) });
    if (found.length >= limit) return;
  }
}

function compile(pattern: string, flags: string): RegExp {
  try {
    return new RegExp(pattern, flags);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new SwarmError('BAD_INPUT', `${error.message}; use JavaScript regular expression syntax`);
  }
}
