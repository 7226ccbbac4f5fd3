/** The one line of a closing message that says what was not checked. */

import { joinWithAnd, shortened } from '#base/values/text.ts';
import { approvingReview } from '../evidence-summary.ts';
import type { Fact } from '../report-facts.ts';
import { type ItemMarkup, nameWork } from './names.ts';
import type { ChosenRows, Remark } from './remarks.ts';

/** The most statements of agents that the line has, and the length of each. */
const MAX_STATEMENTS = 3;
const MAX_STATEMENT_CHARS = 200;

/**
 * The `line` has the checks of CI and the `scripts` of the project that `verify` lacks, the criteria that no one has tried, what
 * agents say that they have not run, and the steps that have failed. `minor` are the remarks that are still only counted.
 */
export function describeUnchecked(
  facts: readonly Fact[],
  { minor, rows, scripts }: ChosenRows & { readonly scripts: readonly string[] },
  markup: ItemMarkup,
): { readonly line: string | undefined; readonly minor: readonly Remark[] } {
  const known = facts.flatMap((fact) =>
    fact.kind === 'unchecked-ci' || fact.kind === 'untried-criterion' ? fact.text : [],
  );
  const commands = scripts.filter((name) => !known.some((text) => text.includes(`run ${name}"`))).map(markup.code);
  const said = [...rows, ...minor].filter(({ topic }) => topic === 'unchecked').slice(0, MAX_STATEMENTS);
  const parts = [
    ...(commands.length === 0 ? [] : [`the ${commands.length === 1 ? 'script' : 'scripts'} ${joinWithAnd(commands)}`]),
    ...[...known, ...said.map(({ text }) => shortened(text, MAX_STATEMENT_CHARS))].map((text) =>
      markup.text(toClause(text)),
    ),
    ...listSkippedSteps(facts, markup),
  ];
  const line = parts.length === 0 ? undefined : `Not checked: ${[...new Set(parts)].join('; ')}.`;
  return { line, minor: minor.filter((remark) => !said.includes(remark)) };
}

/** The work that no second agent has tried or wholly read, once for each cause. */
function listSkippedSteps(facts: readonly Fact[], markup: ItemMarkup): readonly string[] {
  const skipped = facts.flatMap((fact) => {
    if (fact.kind === 'no-second-pass')
      return { fact, clause: `which no second agent has tried (${markup.text(fact.reason ?? 'it has not finished')})` };
    // A review of only the holds has seen all that it was to judge.
    const isPartial = fact.kind === 'limited-review' && approvingReview(fact.task)?.coverage !== undefined;
    return isPartial ? { fact, clause: 'of which the reviewer may not have read all' } : [];
  });
  const steps = [...Map.groupBy(skipped, ({ clause }) => clause)].map(([clause, some]) => {
    const untitled = some.flatMap(({ fact }) =>
      fact.items.length === 0 ? markup.text(nameWork(fact.task, { items: [] })) : [],
    );
    const names = markup.items([...new Set(some.flatMap(({ fact }) => fact.items))]);
    return `the work on ${joinWithAnd([...(names ? [names] : []), ...untitled])}, ${clause}`;
  });
  return facts.some(({ kind }) => kind === 'untried')
    ? ['the finished work, which no further agent has tried', ...steps]
    : steps;
}

/** A sentence without its full stop. Only an article loses its capital, since another first word may be a name. */
function toClause(sentence: string): string {
  return sentence.replace(/\.$/, '').replace(/^(?:The|An?)(?= )/, (article) => article.toLowerCase());
}
