/** Keeps a closing message to the names that its reader knows: those of their issues and files. */

import { asData, joinWithAnd } from '#base/values/text.ts';
import { bareId } from '#domain/task/task-id.ts';
import { type NamedItems, nameItem, withItemNames } from '../item-names.ts';
import type { Markup } from '../markup.ts';
import type { Report } from '../report-facts.ts';
import type { ReportedTask } from '../report-row.ts';

/** A markup whose `text` also replaces our own names, as `withReaderNames` does. */
export interface ItemMarkup extends Markup {
  /** `#11, #12 and #13`, with references to issues if the markup has them. Any other name is text, which a forge does not link. */
  items(some: NamedItems): string;
}

type Named = Pick<Report, 'items' | 'runId' | 'tasks'>;

/** Matches the start of an absolute path, up to and with the directory of a task's worktree. */
const WORKTREE = /(?<![^\s"'`(=])\/\S*?(?:\.worktrees\/[^\s/]+|-\d{4}-\d{4}-\d{6}(?:-\d+)?)\/[^\s/]+\//g;
/** Matches `task ID` and `run ID` in a sentence, but not in a command such as `raft-manager task retry` or `--run ID`. */
const REFERENCE = /(?<![\w"`-]|raft-manager )([Tt]ask|[Rr]un) (\w(?:[\w./-]*\w)?)/g;
const GENERATED_RUN_ID = /-\d{4}-\d{4}-\d{6}(?:-\d+)?$/;

export function toItemMarkup(markup: Markup, report: Named): ItemMarkup {
  const all = report.items.map(({ item }) => item);
  return {
    ...markup,
    text: (words) => markup.text(withReaderNames(words, report)),
    items: (some) => joinWithAnd(some.map(({ id, source }) => markup.issue(source) ?? markup.text(nameItem(id, all)))),
  };
}

/**
 * `text` without the ids of items, tasks, agents and runs, and with paths that are relative to their worktree. The reasons in the
 * log have all of these, because they are written for `runs show` and for agents too. Commands stay as they are.
 */
export function withReaderNames(text: string, report: Named): string {
  const { items, runId, tasks } = report;
  const described = text.replace(WORKTREE, '').replace(REFERENCE, (whole, noun: string, id: string) => {
    if (noun.toLowerCase() === 'run')
      return id === runId ? 'this run' : GENERATED_RUN_ID.test(id) ? 'another run' : whole;
    const task = tasks.find((one) => bareId(one.id) === id);
    return task === undefined ? whole : `the work on ${nameWork(task, report)}`;
  });
  const unsigned = described.replace(/(?<![\w/-])[a-z]+-\d+(?![\w/-])/g, (name) =>
    tasks.some(({ agent, history = [] }) => [agent, ...history.map((one) => one.agent)].includes(name))
      ? 'an agent'
      : name,
  );
  return withItemNames(
    unsigned,
    items.map(({ item }) => item),
  );
}

/** The names of the items of a task, or else its title. */
export function nameWork({ id, title }: ReportedTask, { items }: Pick<Report, 'items'>): string {
  const all = items.map(({ item }) => item);
  const own = all.filter(({ tasks }) => tasks.includes(bareId(id)));
  return joinWithAnd(own.map((item) => nameItem(item.id, all))) || asData(title ?? bareId(id));
}
