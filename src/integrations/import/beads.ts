import * as z from 'zod';
import { orElse } from '../../protocol/errors.ts';
import { MAX_LINE_CHARS, MAX_TASKS_PER_SUBMISSION, MAX_WORK_CHARS } from '../../protocol/limits.ts';
import { type Problem, quoted } from '../../swarm/task-file/problems.ts';
import type { Priority } from '../../tasks/command.ts';
import { clip } from '../../tasks/text.ts';
import { SUBTASKS_NOTE } from './checklist-items.ts';
import { emptySource, type Item, idFrom, type ParsedSource, type SkippedItem } from './source.ts';

/**
 * The fields of an exported beads issue that tasks need. For all fields, see `internal/types/types.go` in
 * github.com/steveyegge/beads.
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

/** Issue types that are not work items. `bd ready` excludes them too. */
const NON_WORK_TYPES: ReadonlySet<string> = new Set([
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

/** Parses the output of `bd export`, one JSON object per line. `now` is the wall-clock time in ms. */
export function itemsOfBeads(text: string, now: number): ParsedSource & { readonly problems: readonly Problem[] } {
  const problems: Problem[] = [];
  const issues = new Map([...readLines(text, problems)].map((issue) => [issue.id, issue]));
  if (issues.size === 0 && problems.length === 0) {
    problems.push({ at: 0, message: 'no issues found; create the file with `bd export -o FILE`' });
  }
  const isDone = ({ status, pinned }: Issue): boolean => ['closed', 'pinned'].includes(status) || pinned;
  const open = [...issues.values()].filter((issue) => !isDone(issue) && !isNonWork(issue));
  if (open.length > MAX_TASKS_PER_SUBMISSION) {
    const message = `${open.length} open issues exceed the limit of ${MAX_TASKS_PER_SUBMISSION}; export fewer issues`;
    return { ...emptySource(BEADS), problems: [{ at: 0, message }] };
  }
  const graph = new DependencyGraph(issues);
  const leftOut = open.flatMap((issue): SkippedItem[] => {
    const why = notReadyReason(issue, now) ?? graph.unsupportedDependencyOf(issue);
    return why === undefined ? [] : [{ key: issue.id, ...why }];
  });
  const skippedKeys = new Set(leftOut.map(({ key }) => key));
  // Priorities 3 and 4 both map to `low`. Tasks of equal priority run in submission order, so 3 still precedes 4.
  const items = open.filter(({ id }) => !skippedKeys.has(id)).sort((a, b) => a.priority - b.priority);
  return {
    ...emptySource(BEADS),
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
    problems.push({ at: 0, message: `expected one JSON object per line, got a JSON array; ${REGENERATE_HINT}` });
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

const REGENERATE_HINT = 'regenerate the file with `bd export -o FILE`';

function readLine(line: string, at: number, problems: Problem[]): Issue | undefined {
  const value = orElse(
    (): unknown => JSON.parse(line),
    () => undefined,
  );
  if (value === undefined) {
    const what = /^(<{7}|={7}|>{7})/.test(line) ? 'unresolved merge conflict' : 'invalid JSON';
    problems.push({ at, message: `${what}; ${REGENERATE_HINT}` });
    return undefined;
  }
  const { _type: type = 'issue', status } = (value ?? {}) as Readonly<Record<string, unknown>>;
  // Skips memories, and the tombstones that releases before 0.50 kept for deleted issues.
  if (type !== 'issue' || status === 'tombstone') return undefined;
  const parsed = issueSchema.safeParse(value);
  if (parsed.success) {
    const texts = [parsed.data.description, parsed.data.design, parsed.data.acceptance_criteria, parsed.data.notes];
    if (texts.join('').length < MAX_WORK_CHARS - 2 * MAX_LINE_CHARS) return parsed.data;
    problems.push({
      at,
      message: `${quoted(parsed.data.id)} exceeds the limit of ${MAX_WORK_CHARS} characters; shorten it`,
    });
    return undefined;
  }
  const [issue] = parsed.error.issues;
  problems.push({ at, message: `invalid issue: ${issue?.path.join('.')}: ${issue?.message}; ${REGENERATE_HINT}` });
  return undefined;
}

function isNonWork({ ephemeral, is_template: isTemplate, issue_type: type }: Issue): boolean {
  return ephemeral || isTemplate || NON_WORK_TYPES.has(type);
}

/** The reason why `bd ready` would exclude an issue because of its status or deferral; undefined if there is none. */
function notReadyReason({ defer_until: until, id, status }: Issue, now: number): Omit<SkippedItem, 'key'> | undefined {
  const remedy = `bd update ${id} --status open`;
  if (status === 'in_progress' || status === 'hooked') return { why: 'is in progress', remedy };
  if (status !== 'open') return { why: `has status ${status}`, remedy };
  return Date.parse(until ?? '') > now ? { why: `is deferred until ${until}` } : undefined;
}

/** The blocking and parent-child relations between issues. */
class DependencyGraph {
  readonly #issues: ReadonlyMap<string, Issue>;
  readonly #children = new Map<string, string[]>();

  constructor(issues: ReadonlyMap<string, Issue>) {
    this.#issues = issues;
    for (const issue of issues.values()) {
      const { id } = issue;
      for (const parent of isNonWork(issue) ? [] : this.#targets(id, 'parent-child')) {
        const children = this.#children.get(parent);
        if (children === undefined) this.#children.set(parent, [id]);
        else children.push(id);
      }
    }
  }

  childrenOf(id: string): readonly string[] {
    return this.#children.get(id) ?? [];
  }

  /**
   * Ids of the issues that must be closed first. As in beads, a child inherits the blockers of its ancestors. A parent
   * depends on its children, because beads closes it last.
   */
  blockersOf(id: string): ReadonlySet<string> {
    const own = this.#explicitBlockersOf(id);
    const lineage = new Set([id]);
    // The iteration also visits the parents that it adds.
    for (const member of lineage) for (const parent of this.#targets(member, 'parent-child')) lineage.add(parent);
    const inherited = [...lineage].slice(1).flatMap((parent) => this.#explicitBlockersOf(parent));
    const children = this.childrenOf(id).filter((child) => !this.#explicitBlockersOf(child).includes(id));
    return new Set(
      [...own, ...inherited, ...children].filter((blocker) => !lineage.has(blocker) || own.includes(blocker)),
    );
  }

  /** The reason to skip an issue that has a dependency which tasks cannot express; undefined if it has none. */
  unsupportedDependencyOf({ id }: Issue): Omit<SkippedItem, 'key'> | undefined {
    const [failing] = this.#targets(id, 'conditional-blocks');
    if (failing !== undefined) return { why: `applies only if ${failing} fails` };
    const missing = [...this.blockersOf(id)].find((blocker) => !this.#issues.has(blocker));
    if (missing === undefined) return undefined;
    return { why: `depends on ${missing}, which is not in this export`, remedy: 'bd export --all -o FILE' };
  }

  #explicitBlockersOf(id: string): readonly string[] {
    return [...this.#targets(id, 'blocks'), ...this.#targets(id, 'waits-for').flatMap((one) => this.childrenOf(one))];
  }

  #targets(id: string, type: string): readonly string[] {
    const { dependencies } = this.#issues.get(id) ?? {};
    return (dependencies ?? []).filter((one) => one.type === type).map((one) => one.depends_on_id);
  }
}

function itemOf(issue: Issue, graph: DependencyGraph): Item {
  const { acceptance_criteria: criteria, description, design, id, notes, priority, title } = issue;
  const sections = Object.entries({ Design: design, 'Acceptance criteria': criteria, Notes: notes })
    .filter(([, text]) => text.trim() !== '')
    .map(([name, text]) => `${name}:\n${text.trim()}`);
  const origin = [
    `This is beads issue ${id}.`,
    ...(graph.childrenOf(id).length > 0 ? [SUBTASKS_NOTE] : []),
    'Work only on this issue, and do not update it in beads.',
  ];
  return {
    key: id,
    taskId: idFrom(id),
    title: clip(title.replace(/\s+/g, ' '), MAX_LINE_CHARS),
    // Process arguments and environment variables cannot contain NUL.
    prompt: [title, description.trim(), ...sections, origin.join(' ')]
      .filter((child) => child !== '')
      .join('\n\n')
      .replaceAll('\0', ''),
    priority: PRIORITIES[priority] ?? 'low',
    after: [...graph.blockersOf(id)],
  };
}
