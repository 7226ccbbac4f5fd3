/** The checks that the items of every source pass in every mode of an import, before anything is changed. */

import { MAX_IMPORT_DEPENDENCIES } from '#base/limits/imports.ts';
import { MAX_DEPENDENCIES, MAX_LINE_CHARS, MAX_TASKS_PER_SUBMISSION, MAX_WORK_CHARS } from '#base/limits/tasks.ts';
import { quoted } from '#definitions/task-file/problems.ts';
import { type Cycle, type Graph, reportedCycles } from '#domain/task/cycles.ts';
import { excessMessage, type Item, type LocatedProblem, type ParsedSource, problemsError, sourceOf } from './source.ts';

/**
 * Checks that `items`, which belong to `parsed`, can become tasks.
 *
 * @throws SwarmError BAD_INPUT with the lines of the invalid items in the source file.
 */
export function checkItems({ file, origin }: ParsedSource, items: readonly Item[]): void {
  const at = ({ line }: Partial<Item>, message: string): LocatedProblem =>
    line === undefined ? { message } : { line, column: 1, message };
  const excess = excessMessage(items, 'items', 'import them in parts');
  if (excess !== undefined) throw problemsError(file ?? origin, [at(items[MAX_TASKS_PER_SUBMISSION] ?? {}, excess)]);
  const byKey = new Map(items.map((item) => [item.key, item]));
  const graph = new Map(items.map((item) => [item, item.after.flatMap((key) => byKey.get(key) ?? [])]));
  const problems = [
    ...items.flatMap((item) => itemErrors(item, origin).map((error) => at(item, `${quoted(item.key)} ${error}`))),
    ...densityErrors(graph).map(([item, message]) => at(item, message)),
    ...reportedCycles(graph).map((cycle) => at(cycle[0], cycleError(cycle))),
  ];
  if (problems.length > 0) throw problemsError(file ?? origin, problems);
}

function itemErrors({ key, prompt, title }: Item, origin: string): readonly string[] {
  const errors: string[] = [];
  if (prompt.length > MAX_WORK_CHARS) {
    const remedy = 'move the text to a file and reference it';
    errors.push(`has ${prompt.length} characters, more than the limit of ${MAX_WORK_CHARS}; ${remedy}`);
  }
  if (sourceOf(origin, key).length > MAX_LINE_CHARS) {
    errors.push(
      `and the name of its source exceed the limit of ${MAX_LINE_CHARS} characters; shorten the id or the path`,
    );
  }
  if (title.trim() === '') errors.push('has no title; add one');
  if (`${key}${title}${prompt}`.includes('\0')) errors.push('contains a NUL character; remove it');
  return errors;
}

function densityErrors(graph: Graph<Item>): readonly (readonly [Item, string])[] {
  const remedy = 'add an intermediate item that depends on them';
  const densest = [...graph].sort(([, a], [, b]) => b.length - a.length);
  const errors = densest
    .filter(([, { length }]) => length > MAX_DEPENDENCIES)
    .map(([item]) => {
      const message = `${quoted(item.key)} has more than ${MAX_DEPENDENCIES} dependencies`;
      return [item, `${message}; ${remedy}`] as const;
    });
  const total = densest.reduce((sum, [, { length }]) => sum + length, 0);
  const [first] = densest;
  if (errors.length > 0 || first === undefined || total <= MAX_IMPORT_DEPENDENCIES) return errors;
  const [worst, { length: most }] = first;
  const excess = `the items have ${total} dependencies in total, more than the limit of ${MAX_IMPORT_DEPENDENCIES}`;
  return [[worst, `${excess}; ${quoted(worst.key)} has ${most}, so ${remedy}`]];
}

const MAX_CYCLE_ITEMS = 12;

function cycleError(cycle: Cycle<Item>): string {
  const names = cycle.map(({ key, line }, at) => (at === 0 || line === undefined ? key : `${key} (line ${line})`));
  const hidden = names.length - MAX_CYCLE_ITEMS;
  if (hidden > 1) names.splice(MAX_CYCLE_ITEMS / 2, hidden, `… ${hidden} more …`);
  return `dependency cycle: ${[...names, cycle[0].key].join(' → ')}; each item waits for the next, so remove a dependency or reorder the items`;
}
