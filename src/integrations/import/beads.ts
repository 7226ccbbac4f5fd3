import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { clip, oneLine } from '#base/values/text.ts';
import { type Problem, quoted } from '#definitions/task-file/problems.ts';
import type { Priority } from '#domain/commands/command.ts';
import { type Issue, readExport } from './beads-export.ts';
import { BeadsGraph } from './beads-graph.ts';
import type { CustomStatuses } from './beads-statuses.ts';
import { SUBTASKS_NOTE } from './checklist-items.ts';
import { emptySource, excessMessage, type Item, idFrom, type ParsedSource, type Reason } from './source.ts';

const PRIORITIES: readonly Priority[] = ['critical', 'high', 'medium', 'low', 'low'];

/** The types that `bd ready` excludes, followed by those that it lists although they only record or track work. */
const NON_WORK_TYPES: ReadonlySet<string> = new Set([
  ...['merge-request', 'gate', 'molecule', 'message', 'agent', 'role', 'rig'],
  ...['milestone', 'event', 'slot', 'convoy'],
]);

const BEADS = 'beads';

/**
 * Converts the output of `bd export` to the issues that `bd ready` lists, and those that it will list once other issues
 * are closed. `now` is the wall-clock time in ms.
 */
export function itemsOfBeads(
  text: string,
  now: number,
  statuses: CustomStatuses = new Map(),
): ParsedSource & { readonly problems: readonly Problem[] } {
  const problems: Problem[] = [];
  const issues = readExport(text, problems);
  if (problems.length > 0) return { ...emptySource(BEADS), problems };
  const graph = new BeadsGraph(issues, problems);
  const open = [...issues.values()].filter(({ status }) => status !== 'closed' && status !== 'tombstone');
  const skipped = new Map<Issue, Reason>();
  for (const issue of open) {
    const reason = kindReason(issue) ?? statusReason(issue, statuses) ?? deferralReason(issue, graph, now);
    if (reason !== undefined) skipped.set(issue, reason);
  }
  const candidates = open.filter((issue) => !skipped.has(issue));
  const excess = excessMessage(candidates, 'issues', 'export fewer issues');
  if (excess !== undefined) return { ...emptySource(BEADS), problems: [{ at: 0, message: excess }] };
  const partsOf = ({ id }: Issue): readonly Issue[] => graph.childrenOf(id).filter((one) => !kindReason(one));
  for (const issue of candidates) {
    const reason = graph.add(issue, partsOf(issue));
    if (problems.length > 0) return { ...emptySource(BEADS), problems };
    if (reason !== undefined) skipped.set(issue, reason);
  }
  const dependencies = graph.dependencies();
  // Priorities 3 and 4 both map to `low`. Tasks of equal priority run in submission order, so 3 still precedes 4.
  const ready = candidates.filter((issue) => !skipped.has(issue)).sort((a, b) => a.priority - b.priority);
  return {
    ...emptySource(BEADS),
    items: ready.map((issue) => itemOf(issue, dependencies.get(issue.id) ?? [], partsOf(issue))),
    // Only the first entries are printed, so work precedes messages and the like.
    leftOut: [...skipped]
      .sort(([a], [b]) => Number(kindReason(a) !== undefined) - Number(kindReason(b) !== undefined))
      .map(([issue, reason]) => ({ key: issue.id, title: titleOf(issue), line: issue.line, ...reason })),
    done: new Set([...issues.values()].filter(({ status }) => status === 'closed').map(({ id }) => id)),
    warnings: graph.warnings,
    problems,
  };
}

/** The reason why an issue is not work, whatever its dependencies are. */
function kindReason({
  ephemeral,
  is_template: isTemplate,
  issue_type: type,
  pinned,
  status,
}: Issue): Reason | undefined {
  if (isTemplate) return { why: 'is a template' };
  if (ephemeral) return { why: 'is ephemeral' };
  if (pinned || status === 'pinned') return { why: 'is pinned' };
  if (type === 'milestone' || type === 'gate') {
    return { why: `is a ${type}, which has no work of its own; close it in beads to release what it blocks` };
  }
  return NON_WORK_TYPES.has(type) ? { why: `has type ${type}, which is not work` } : undefined;
}

function statusReason({ id, status }: Issue, statuses: CustomStatuses): Reason | undefined {
  if (status === 'open') return undefined;
  const remedy = `bd update ${shellWord(id)} --status open`;
  if (status === 'in_progress' || status === 'hooked') return { why: 'is in progress', remedy };
  if (status === 'blocked' || status === 'deferred') return { why: `has status ${status}`, remedy };
  const category = statuses.get(status);
  if (category === 'active') return undefined;
  const custom = `has the custom status ${quoted(status)}`;
  if (category === undefined) return { why: `${custom}; if that means ready, add --statuses NAME:active`, remedy };
  // In beads, such an issue still blocks others until it is closed.
  if (category === 'done') return { why: `${custom} of category done, but is not closed` };
  return { why: `${custom} of category ${category}`, remedy };
}

/** A date also defers the children of an issue, but not their descendants. */
function deferralReason(issue: Issue, graph: BeadsGraph, now: number): Reason | undefined {
  const deferred = [issue, ...graph.parentsOf(issue)].find((one) => Date.parse(one.defer_until) > now);
  if (deferred === undefined) return undefined;
  const why = `is deferred until ${deferred.defer_until}`;
  const remedy = `bd update ${shellWord(deferred.id)} --defer ""`;
  return { why: deferred === issue ? why : `is part of ${deferred.id}, which ${why}`, remedy };
}

function titleOf({ title }: Issue): string {
  return clip(oneLine(title.replaceAll('\0', '')), MAX_LINE_CHARS);
}

function itemOf(issue: Issue, after: readonly string[], parts: readonly Issue[]): Item {
  const { acceptance_criteria: criteria, description, design, id, line, notes, priority, title } = issue;
  const sections = Object.entries({ Design: design, 'Acceptance criteria': criteria, Notes: notes })
    .filter(([, text]) => text.trim() !== '')
    .map(([name, text]) => `${name}:\n${text.trim()}`);
  const awaited = new Set(after);
  const followsParts = parts.length > 0 && parts.every((part) => part.status === 'closed' || awaited.has(part.id));
  const origin = [
    `This is beads issue ${id}.`,
    ...(followsParts ? [SUBTASKS_NOTE] : []),
    'Work only on this issue, and do not update it in beads.',
  ];
  return {
    key: id,
    taskId: idFrom(id),
    title: titleOf(issue),
    // Process arguments and environment variables cannot contain NUL.
    prompt: [title, description.trim(), ...sections, origin.join(' ')]
      .filter((part) => part !== '')
      .join('\n\n')
      .replaceAll('\0', ''),
    priority: PRIORITIES[priority] ?? 'low',
    after,
    parts: parts.map((part) => part.id).filter((part) => awaited.has(part)),
    line,
  };
}
