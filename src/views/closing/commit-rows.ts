/** The rows of a closing message that come from the commits themselves: breaking changes, and changed expectations of tests. */

import { clip, counted, joinWithAnd, listText, measureCommonEnds, shortened } from '#base/values/text.ts';
import { listMergedCommits } from '#domain/item/division.ts';
import type { ItemJson } from '#domain/item/item.ts';
import { hasState } from '#domain/item/item-state.ts';
import type { EarlierTests } from '#domain/task/evidence.ts';
import type { Fact, Report } from '../report-facts.ts';
import type { CommitFacts, GitFacts, TestChange } from './git-facts.ts';
import type { ItemMarkup } from './names.ts';

/** A commit whose changes are still in the result. */
export interface ShownCommit extends CommitFacts {
  readonly id: string;
  readonly items: readonly ItemJson[];
}

/** The most changes of a commit that are all shown, the number of examples if it has more, and the most characters of each side. */
const MAX_CHANGES = 4;
const EXAMPLES = 2;
const MAX_LINE_CHARS = 80;
/** The characters of a longer line that are shown before its first difference. */
const LEAD_CHARS = 40;
const MAX_BREAKING_CHARS = 400;

const OUTCOMES: Readonly<Record<Exclude<EarlierTests['outcome'], 'passed'>, string>> = {
  failed: 'Tests that would now fail were changed',
  waived: 'Tests were changed, and their earlier versions were not run',
  deferred: 'Tests were changed, and their earlier versions have not run yet',
  reviewed: 'Tests were changed, and a reviewer has accepted that',
};

/** The commits of `git` that are not undone. One has no `testChanges` if its earlier tests still pass, and none was weakened. */
export function listShownCommits({ facts, items: all, tasks, work }: Report, git: GitFacts): readonly ShownCommit[] {
  const authors = new Set(tasks.flatMap(listMergedCommits));
  const kept = new Set(work.flatMap(listMergedCommits));
  return [...git.commits].flatMap(([id, commit]) => {
    const items = all.flatMap(({ item }) => (item.commits?.some((one) => one.commit === id) ? item : []));
    const isUndone =
      items.length === 0
        ? authors.has(id) && !kept.has(id)
        : items.every((item) => hasState(item, 'reverted', 'taken-out'));
    const outcomes = work.flatMap(
      (task) => (listMergedCommits(task).includes(id) && task.evidence?.earlierTests?.outcome) || [],
    );
    const isHarmless =
      outcomes.length > 0 &&
      outcomes.every((one) => one === 'passed') &&
      !facts.some((fact) => fact.kind === 'weakened' && isAboutCommit(fact, id));
    return isUndone ? [] : { ...commit, id, items, ...(isHarmless && { testChanges: [] }) };
  });
}

/** Whether a fact is about the task that has made the commit `id`. */
function isAboutCommit(fact: Fact, id: string): boolean {
  return 'task' in fact && fact.task !== undefined && listMergedCommits(fact.task).includes(id);
}

/** A text about a commit, with the ids of its items. */
type CommitRow = Readonly<{ items: readonly string[]; text: string }>;

/** The only rows that call a change breaking, so that the notes for the release agree with the marks of the commits. */
export function listBreakingRows(commits: readonly ShownCommit[], markup: ItemMarkup): readonly CommitRow[] {
  return commits.flatMap((commit) =>
    commit.breaking.map((text) => ({
      items: commit.items.map(({ id }) => id),
      text: `${nameCommit(commit, markup)} (breaking): ${markup.text(shortened(text, MAX_BREAKING_CHARS))}`,
    })),
  );
}

/**
 * One row for each commit and test file, or one with examples for a commit with many changes. Its `text` begins with the file, and its
 * `name` is that of the commit's items.
 */
export function listExpectations(
  commits: readonly ShownCommit[],
  markup: ItemMarkup,
): readonly (CommitRow & { readonly name: string })[] {
  return commits.flatMap((commit) => {
    const { items, testChanges: all } = commit;
    const shown = all.length > MAX_CHANGES ? chooseExamples(all) : all;
    const others = all.filter((change) => !shown.includes(change));
    const files = counted(new Set(others.map(({ file }) => file)).size, 'file');
    const rest = others.length === 0 ? '' : `; and ${others.length} more, in ${files}`;
    return [...Map.groupBy(shown, ({ file }) => file)].map(([file, changes]) => ({
      items: items.map(({ id }) => id),
      name: nameCommit(commit, markup),
      text: `${markup.code(file)}: ${describeChanges(changes, markup)}${rest}.`,
    }));
  });
}

/**
 * One change for each of the most frequent edits in the file with the most changes, which usually tests the subject of the commit.
 * Shorter lines are preferred, because they need no cut.
 */
function chooseExamples(changes: readonly TestChange[]): readonly TestChange[] {
  const group = (some: readonly TestChange[], keyOf: (change: TestChange) => string) =>
    [...Map.groupBy(some, keyOf).values()].sort((a, b) => b.length - a.length);
  const width = (change: TestChange): number => ('before' in change ? change.before.length : 0);
  const [inFile = []] = group(changes, ({ file }) => file);
  const shortestFirst = inFile.toSorted((a, b) => width(a) - width(b));
  return group(shortestFirst, editOf)
    .flatMap((some) => some.slice(0, 1))
    .slice(0, EXAMPLES);
}

/** What a change has done, without the text that has stayed the same. */
function editOf(change: TestChange): string {
  if (change.kind !== 'replaced') return change.kind;
  const { end, start } = measureCommonEnds(change.before, change.after);
  return [change.before, change.after].map((line) => line.slice(start, line.length - end)).join('\n');
}

/** Lines with the same fate share a clause. */
function describeChanges(changes: readonly TestChange[], markup: ItemMarkup): string {
  const clauses = [...Map.groupBy(changes, (change) => describeFate(change, markup))].map(([fate, some]) => {
    const lines = some.flatMap((change) =>
      change.kind === 'rewritten' ? [] : markup.code(excerptOf(change.before, 'after' in change ? change.after : '')),
    );
    return `${joinWithAnd([...new Set(lines)])} ${fate}`.trim();
  });
  return clauses.join('; ');
}

/** One row for each task that has changed tests in a way that its `commits` do not show, as in a file that has source too. */
export function listUnshownTests(
  facts: readonly Fact[],
  commits: readonly ShownCommit[],
  markup: ItemMarkup,
): readonly string[] {
  return facts.flatMap((fact) => {
    if (fact.kind !== 'changed-tests' || fact.tests.outcome === 'passed' || isShownByGit(fact, commits)) return [];
    const { failing, files, outcome } = fact.tests;
    const names = listText((failing.length > 0 ? failing : files).map(markup.code), MAX_CHANGES);
    const owners = markup.items(findOwners(failing, fact.items) ?? (fact.items.length === 1 ? fact.items : []));
    return `${owners && `${owners}: `}${OUTCOMES[outcome]}: ${names}`;
  });
}

/** Whether a fact says that a task has changed tests, and its `commits` show how. */
export function isShownByGit(fact: Fact, commits: readonly ShownCommit[]): boolean {
  return (
    fact.kind === 'changed-tests' &&
    commits.some(({ id, testChanges }) => testChanges.length > 0 && isAboutCommit(fact, id))
  );
}

/** The items whose own tests have these `names`, which may begin with those of their suites. Undefined unless each name has one. */
function findOwners(names: readonly string[], items: readonly ItemJson[]): readonly ItemJson[] | undefined {
  const owners = names.map((name) => items.filter(({ tests }) => tests?.names.some((own) => name.endsWith(own))));
  const isKnown = owners.length > 0 && owners.every(({ length }) => length > 0);
  return isKnown ? items.filter((item) => owners.flat().includes(item)) : undefined;
}

function nameCommit({ id, items }: ShownCommit, markup: ItemMarkup): string {
  return markup.items(items) || `Commit ${id.slice(0, 8)}`;
}

function describeFate(change: TestChange, { code }: ItemMarkup): string {
  switch (change.kind) {
    case 'replaced':
      return `is now ${code(excerptOf(change.after, change.before))}`;
    case 'moved':
      return `moved from ${code(excerptOf(change.from, change.to))} to ${code(excerptOf(change.to, change.from))}`;
    case 'removed':
      return 'removed';
    case 'rewritten':
      return 'too many changes to show here';
  }
}

/** `line`, or the part of a long one in which it begins to differ from the `other` version. */
function excerptOf(line: string, other: string): string {
  const isLong = Math.max(line.length, other.length) > MAX_LINE_CHARS;
  const skipped = isLong ? clip(line, Math.max(0, measureCommonEnds(line, other).start - LEAD_CHARS)).length : 0;
  // The excerpt does not begin with the end of a word, unless that is half of its lead.
  const rest = skipped === 0 ? line : `…${line.slice(skipped).replace(/^\w{1,20}\b/, '')}`;
  return shortened(rest, MAX_LINE_CHARS);
}
