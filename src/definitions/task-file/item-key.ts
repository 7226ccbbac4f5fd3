/** Declares the key `item` of a criterion. */

import { MAX_CRITERIA, MAX_ITEMS, MAX_STATEMENT_CHARS } from '#base/limits/tasks.ts';
import { parseIssueSource } from '#base/values/issue-source.ts';
import { present } from '#base/values/present.ts';
import { quoted } from '#base/values/words.ts';
import type { PlannedCriterion } from '#domain/goal/goal.ts';
import type { ItemOutcome, PlannedItem } from '#domain/item/item.ts';
import type { YamlEntries, YamlValue } from '../agents/yaml.ts';
import type { Problem } from './problems.ts';
import * as types from './value-types.ts';
import { entriesOf, reject } from './values.ts';

const OUTCOME = {
  is: types.choice(['no-change', 'duplicate', 'open']),
  of: types.ID,
  reason: types.text(MAX_STATEMENT_CHARS),
};

function mapSchema(properties: object, required: readonly string[] = []): types.JsonSchema {
  return { type: 'object', required, additionalProperties: false, properties };
}

export const ITEM_SCHEMA: types.JsonSchema = {
  anyOf: [
    types.BOOLEAN.schema,
    mapSchema({
      source: types.LINE.schema,
      outcome: mapSchema({ is: OUTCOME.is.schema, of: OUTCOME.of.schema, reason: OUTCOME.reason.schema }, ['is']),
    }),
  ],
};

function readKey<Value>(
  type: types.ValueType<Value>,
  key: string,
  entries: YamlEntries,
  problems: Problem[],
): Value | undefined {
  const entry = entries.get(key);
  return entry && type.read(entry, problems, entries);
}

function readOutcome(value: YamlValue, problems: Problem[]): ItemOutcome | undefined {
  const entries = entriesOf(value, { what: '`outcome`', keys: Object.keys(OUTCOME) }, problems);
  if (entries === undefined) return undefined;
  const is = readKey(OUTCOME.is, 'is', entries, problems);
  const of = readKey(OUTCOME.of, 'of', entries, problems);
  const reason = readKey(OUTCOME.reason, 'reason', entries, problems)?.trim();
  const needed = { duplicate: 'of', open: 'reason', 'no-change': 'is' }[is ?? 'no-change'];
  if (!entries.has(needed)) return reject(value, `this \`outcome\` has no \`${needed}\`; add it`, problems);
  return is && { is, ...present({ of, reason }) };
}

/** Reads `item` from the entries of a criterion. Undefined if the criterion is no item. */
export function readItem(criterion: YamlEntries, problems: Problem[]): PlannedItem | undefined {
  const value = criterion.get('item')?.value;
  if (value === undefined) return undefined;
  if (value.kind !== 'map') {
    const isItem = readKey(types.BOOLEAN, 'item', criterion, []);
    if (isItem === undefined)
      reject(value, '`item` must be `true`, `false`, or a map with `source` or `outcome`', problems);
    return isItem ? {} : undefined;
  }
  entriesOf(value, { what: '`item`', keys: ['source', 'outcome'] }, problems);
  const source = readKey(types.LINE, 'source', value.entries, problems);
  if (source !== undefined && parseIssueSource(source) === undefined)
    reject(value, `expected a GitHub issue such as "acme/app#12" in \`source\`, got ${quoted(source)}`, problems);
  const outcome = value.entries.get('outcome');
  return present({ source, outcome: outcome && readOutcome(outcome.value, problems) });
}

/** What is wrong with the number of a goal's criteria, or with the references between its items. */
export function findItemErrors(criteria: readonly PlannedCriterion[]): readonly string[] {
  const ids = criteria.flatMap(({ id, item }) => (item === undefined ? [] : id));
  const unknown = criteria.flatMap(({ id, item }) => {
    const of = item?.outcome?.of;
    if (of === undefined || (of !== id && ids.includes(of))) return [];
    return `the outcome of ${id} names ${quoted(of)}, which is no other item; correct it, or remove the outcome`;
  });
  return [
    ...(ids.length > MAX_ITEMS
      ? [`\`criteria\` has ${ids.length} items, and the limit is ${MAX_ITEMS}; run one part at a time`]
      : []),
    ...(criteria.length - ids.length > MAX_CRITERIA
      ? [
          `\`criteria\` has ${criteria.length - ids.length} entries without \`item\`, and the limit is ${MAX_CRITERIA}; combine some of them`,
        ]
      : []),
    ...unknown,
  ];
}
