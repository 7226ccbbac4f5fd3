import * as z from 'zod';
import { orElse } from '../../protocol/errors.ts';
import { MAX_LINE_CHARS, MAX_TASKS_PER_SUBMISSION, MAX_WORK_CHARS } from '../../protocol/limits.ts';
import { type Problem, quoted } from '../../swarm/task-file/problems.ts';
import type { Priority } from '../../tasks/command.ts';
import { clip } from '../../tasks/text.ts';
import { PARTS } from './checklist-items.ts';
import { type Item, idFrom, type LeftOut, nothing, type Reading } from './source.ts';

/**
 * An issue in an export of beads, as far as tasks need it. `internal/types/types.go` of github.com/steveyegge/beads
 * has all fields.
 */
const issueSchema = z.object({
  id: z.string().min(1),
  title: z.string().min(1),
  description: z.string().default(''),
  design: z.string().default(''),
  acceptance_criteria: z.string().default(''),
  notes: z.string().default(''),
  status: z.string().default('open'),
  /** 0 is the highest, 4 the lowest. */
  priority: z.int().min(0).max(4).default(2),
  issue_type: z.string().default('task'),
  pinned: z.boolean().default(false),
  is_template: z.boolean().default(false),
  ephemeral: z.boolean().default(false),
  defer_until: z.string().nullish(),
  dependencies: z
    .array(z.object({ issue_id: z.string().optional(), depends_on_id: z.string(), type: z.string().default('blocks') }))
    .nullish(),
});

type Issue = z.infer<typeof issueSchema>;

const PRIORITIES: readonly Priority[] = ['critical', 'high', 'medium', 'low', 'low'];

/** Types that are no work, and which `bd ready` does not show either. */
const NO_WORK: ReadonlySet<string> = new Set([
  'message',
  'event',
  'gate',
  'molecule',
  'merge-request',
  'slot',
  'agent',
  'role',
  'rig',
  'convoy',
]);

const BEADS = 'beads';

/** Reads what `bd export` writes: a JSON object a line. `now`: wall clock in ms. */
export function itemsOfBeads(text: string, now: number): Reading & { readonly problems: readonly Problem[] } {
  const problems: Problem[] = [];
  const issues = new Map([...readLines(text, problems)].map((issue) => [issue.id, issue]));
  if (issues.size === 0 && problems.length === 0) {
    problems.push({ at: 0, message: 'no issues found; create the file with `bd export -o FILE`' });
  }
  const isDone = ({ status, pinned }: Issue): boolean => ['closed', 'pinned'].includes(status) || pinned;
  const open = [...issues.values()].filter((issue) => !isDone(issue) && !isNoWork(issue));
  if (open.length > MAX_TASKS_PER_SUBMISSION) {
    const message = `${open.length} open issues exceed the limit of ${MAX_TASKS_PER_SUBMISSION}; export fewer issues`;
    return { ...nothing(BEADS), problems: [{ at: 0, message }] };
  }
  const graph = new Graph(issues);
  const leftOut = open.flatMap((issue): LeftOut[] => {
    const why = whyNotNow(issue, now) ?? graph.obstacleOf(issue);
    return why === undefined ? [] : [{ key: issue.id, ...why }];
  });
  const kept = new Set(leftOut.map(({ key }) => key));
  // Tasks of one priority are done in the order of their submission, which keeps 3 before 4.
  const items = open.filter(({ id }) => !kept.has(id)).sort((a, b) => a.priority - b.priority);
  return {
    ...nothing(BEADS),
    items: items.map((issue) => itemOf(issue, graph)),
    leftOut,
    done: new Set([...issues.values()].filter(isDone).map(({ id }) => id)),
    problems,
  };
}

function* readLines(text: string, problems: Problem[]): Generator<Issue> {
  const lines = new Map<string, number>();
  let number = 0;
  if (text.trimStart().startsWith('[')) {
    problems.push({ at: 0, message: `expected one JSON object per line, got a JSON array; ${AGAIN}` });
    return;
  }
  for (const { 0: line, index: at } of text.matchAll(/[^\r\n]*(?:\r\n?|\n|$)/g)) {
    number += 1;
    if (line.trim() === '') continue;
    const issue = readLine(line, at, problems);
    if (issue === undefined) continue;
    const earlier = lines.get(issue.id);
    lines.set(issue.id, number);
    if (earlier === undefined) yield issue;
    else
      problems.push({
        at,
        message: `duplicate issue ${quoted(issue.id)}, first seen on line ${earlier}; export the issues again`,
      });
  }
}

const AGAIN = 'regenerate the file with `bd export -o FILE`';

function readLine(line: string, at: number, problems: Problem[]): Issue | undefined {
  const value = orElse(
    (): unknown => JSON.parse(line),
    () => undefined,
  );
  if (value === undefined) {
    const what = /^(<{7}|={7}|>{7})/.test(line) ? 'unresolved merge conflict' : 'invalid JSON';
    problems.push({ at, message: `${what}; ${AGAIN}` });
    return undefined;
  }
  const { _type: type = 'issue', status } = (value ?? {}) as Readonly<Record<string, unknown>>;
  // Memories, and what releases before 0.50 kept of deleted issues.
  if (type !== 'issue' || status === 'tombstone') return undefined;
  const parsed = issueSchema.safeParse(value);
  if (parsed.success) {
    const long = [parsed.data.description, parsed.data.design, parsed.data.acceptance_criteria, parsed.data.notes];
    if (long.join('').length < MAX_WORK_CHARS - 2 * MAX_LINE_CHARS) return parsed.data;
    problems.push({
      at,
      message: `${quoted(parsed.data.id)} exceeds the limit of ${MAX_WORK_CHARS} characters; shorten it`,
    });
    return undefined;
  }
  const [issue] = parsed.error.issues;
  problems.push({ at, message: `invalid issue: ${issue?.path.join('.')}: ${issue?.message}; ${AGAIN}` });
  return undefined;
}

function isNoWork({ ephemeral, is_template: isTemplate, issue_type: type }: Issue): boolean {
  return ephemeral || isTemplate || NO_WORK.has(type);
}

/** Why an issue is no work for now, as `bd ready` sees it. */
function whyNotNow({ defer_until: until, id, status }: Issue, now: number): Omit<LeftOut, 'key'> | undefined {
  const remedy = `bd update ${id} --status open`;
  if (status === 'in_progress' || status === 'hooked') return { why: 'is in progress', remedy };
  if (status !== 'open') return { why: `has status ${status}`, remedy };
  return Date.parse(until ?? '') > now ? { why: `is deferred until ${until}` } : undefined;
}

/** What an issue waits for, and what is a part of it. */
class Graph {
  readonly #issues: ReadonlyMap<string, Issue>;
  readonly #parts = new Map<string, string[]>();

  constructor(issues: ReadonlyMap<string, Issue>) {
    this.#issues = issues;
    for (const issue of issues.values()) {
      const { id } = issue;
      for (const parent of isNoWork(issue) ? [] : this.#targets(id, 'parent-child')) {
        const parts = this.#parts.get(parent);
        if (parts === undefined) this.#parts.set(parent, [id]);
        else parts.push(id);
      }
    }
  }

  partsOf(id: string): readonly string[] {
    return this.#parts.get(id) ?? [];
  }

  /**
   * Ids of the issues that must be closed first. A part also waits for what the issue around it waits for, as in beads. An
   * issue with parts waits for them, since beads closes it last.
   */
  blockersOf(id: string): ReadonlySet<string> {
    const own = this.#statedFor(id);
    const around = new Set([id]);
    // Grows during the loop.
    for (const inner of around) for (const parent of this.#targets(inner, 'parent-child')) around.add(parent);
    const inherited = [...around].slice(1).flatMap((parent) => this.#statedFor(parent));
    const parts = this.partsOf(id).filter((part) => !this.#statedFor(part).includes(id));
    return new Set([...own, ...inherited, ...parts].filter((blocker) => !around.has(blocker) || own.includes(blocker)));
  }

  /** A dependency that no task can express. */
  obstacleOf({ id }: Issue): Omit<LeftOut, 'key'> | undefined {
    const [failing] = this.#targets(id, 'conditional-blocks');
    if (failing !== undefined) return { why: `applies only if ${failing} fails` };
    const missing = [...this.blockersOf(id)].find((blocker) => !this.#issues.has(blocker));
    if (missing === undefined) return undefined;
    return { why: `depends on ${missing}, which is not in this export`, remedy: 'bd export --all -o FILE' };
  }

  #statedFor(id: string): readonly string[] {
    return [...this.#targets(id, 'blocks'), ...this.#targets(id, 'waits-for').flatMap((one) => this.partsOf(one))];
  }

  #targets(id: string, type: string): readonly string[] {
    const { dependencies } = this.#issues.get(id) ?? {};
    return (dependencies ?? []).filter((one) => one.type === type).map((one) => one.depends_on_id);
  }
}

function itemOf(issue: Issue, graph: Graph): Item {
  const { acceptance_criteria: criteria, description, design, id, notes, priority, title } = issue;
  const sections = Object.entries({ Design: design, 'Acceptance criteria': criteria, Notes: notes })
    .filter(([, text]) => text.trim() !== '')
    .map(([name, text]) => `${name}:\n${text.trim()}`);
  const origin = [
    `This is beads issue ${id}.`,
    ...(graph.partsOf(id).length > 0 ? [PARTS] : []),
    'Work only on this issue, and do not update it in beads.',
  ];
  return {
    key: id,
    taskId: idFrom(id),
    title: clip(title.replace(/\s+/g, ' '), MAX_LINE_CHARS),
    // No program can be given a NUL.
    prompt: [title, description.trim(), ...sections, origin.join(' ')]
      .filter((part) => part !== '')
      .join('\n\n')
      .replaceAll('\0', ''),
    priority: PRIORITIES[priority] ?? 'low',
    after: [...graph.blockersOf(id)],
  };
}
