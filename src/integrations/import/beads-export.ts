import * as z from 'zod';
import { MAX_BEADS_LINE_CHARS, MAX_IMPORT_ITEMS } from '#base/limits/imports.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { type Problem, quoted, whileFew } from '#definitions/task-file/problems.ts';

/** Other programs that write the format use null or the empty string for a missing value. */
function textOr(fallback: string) {
  return z
    .string()
    .nullish()
    .transform((text) => text || fallback);
}

/** The size of the id column in beads. */
const MAX_ID_CHARS = 255;

const idSchema = z.string().min(1).max(MAX_ID_CHARS);

function isTimeOrEmpty(text: string): boolean {
  return text === '' || (text.length <= MAX_LINE_CHARS && !Number.isNaN(Date.parse(text)));
}

/**
 * The fields of an exported beads issue that tasks need. For all fields, see `internal/types/types.go` in
 * github.com/steveyegge/beads.
 */
const issueSchema = z.object({
  id: idSchema,
  title: z.string().min(1),
  description: textOr(''),
  design: textOr(''),
  acceptance_criteria: textOr(''),
  notes: textOr(''),
  status: textOr('open'),
  /** 0 is the highest, 4 the lowest. */
  priority: z.int().min(0).max(4).default(2),
  issue_type: textOr('task'),
  pinned: z.boolean().nullish(),
  is_template: z.boolean().nullish(),
  ephemeral: z.boolean().nullish(),
  defer_until: textOr('').refine(isTimeOrEmpty, 'expected a time such as 2026-07-01T00:00:00Z'),
  // Checked one by one, because zod would collect an error for every element.
  dependencies: z.array(z.unknown()).nullish(),
});

const dependencySchema = z.object({
  depends_on_id: idSchema,
  type: textOr('blocks'),
  metadata: z.unknown().optional(),
});

export type Dependency = z.infer<typeof dependencySchema>;

type Fields = Omit<z.infer<typeof issueSchema>, 'dependencies'> & { readonly dependencies: readonly Dependency[] };

export type Issue = Fields & {
  readonly line: number;
  /** The offset of the line. */
  readonly at: number;
};

const REGENERATE_HINT = 'regenerate the file with `bd export -o FILE`';

/** Parses the output of `bd export`, one JSON object per line, into issues by id. Adds to `problems`. */
export function readExport(text: string, problems: Problem[]): ReadonlyMap<string, Issue> {
  const issues = new Map<string, Issue>();
  if (text.trimStart().startsWith('[')) {
    problems.push({ at: 0, message: `expected one JSON object per line, got a JSON array; ${REGENERATE_HINT}` });
    return issues;
  }
  if (/^\s*\{[ \t]*[\r\n]/.test(text)) {
    const remedy = `for a tasks.json of Task Master, use "task import task-master"; otherwise ${REGENERATE_HINT}`;
    problems.push({ at: 0, message: `expected one JSON object per line, got indented JSON; ${remedy}` });
    return issues;
  }
  let records = 0;
  for (const { at, content, line } of whileFew(problems, numberedLines(text))) {
    records += 1;
    if (records > MAX_IMPORT_ITEMS) {
      problems.push({ at, message: `file exceeds the limit of ${MAX_IMPORT_ITEMS} records; export fewer issues` });
      break;
    }
    const issue = readLine(content);
    if (issue === undefined) continue;
    if (typeof issue === 'string') {
      problems.push({ at, message: issue });
      continue;
    }
    const earlier = issues.get(issue.id);
    if (earlier === undefined) issues.set(issue.id, { ...issue, at, line });
    else {
      const message = `duplicate issue ${quoted(issue.id)}, first seen on line ${earlier.line}; export the issues again`;
      problems.push({ at, message });
    }
  }
  if (issues.size === 0 && problems.length === 0) {
    problems.push({ at: 0, message: 'no issues found; create the file with `bd export -o FILE`' });
  }
  return issues;
}

/** Yields the lines that are not blank. */
function* numberedLines(
  text: string,
): Generator<{ readonly at: number; readonly content: string; readonly line: number }> {
  let line = 1;
  let counted = 0;
  for (const { 0: content, index: at } of text.matchAll(/\S[^\r\n]*/g)) {
    for (; counted < at; counted += 1) {
      if (text[counted] === '\n' || (text[counted] === '\r' && text[counted + 1] !== '\n')) line += 1;
    }
    counted += content.length;
    yield { at, content, line };
  }
}

/** Returns an error message for an invalid line, and undefined for a record that is not an issue, such as a memory. */
function readLine(line: string): Fields | string | undefined {
  if (line.length > MAX_BEADS_LINE_CHARS) {
    return `line exceeds the limit of ${MAX_BEADS_LINE_CHARS} characters; remove this issue from the file`;
  }
  const value = parseJson(line.trimEnd());
  if (value === undefined) {
    return `${/^(<{7}|={7}|>{7})/.test(line) ? 'unresolved merge conflict' : 'invalid JSON'}; ${REGENERATE_HINT}`;
  }
  const { _type: type = 'issue', id, status } = (value ?? {}) as Readonly<Record<string, unknown>>;
  if (type !== 'issue') return undefined;
  // Releases before 0.50 kept a tombstone for each deleted issue. Only its id matters.
  const parsed = issueSchema.safeParse(status === 'tombstone' ? { id, status, title: status } : value);
  if (!parsed.success) return describe('issue', parsed.error);
  const dependencies: Dependency[] = [];
  for (const one of parsed.data.dependencies ?? []) {
    const dependency = dependencySchema.safeParse(one);
    if (!dependency.success) return describe('dependency', dependency.error);
    dependencies.push(dependency.data);
  }
  return { ...parsed.data, dependencies };
}

function describe(what: string, { issues: [first] }: z.ZodError): string {
  return `invalid ${[what, ...(first?.path ?? []), first?.message].join(': ')}; ${REGENERATE_HINT}`;
}
