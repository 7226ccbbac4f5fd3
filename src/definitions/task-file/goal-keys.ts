/** Declares the top-level keys that say when the goal of a run is reached, and who checks that. */

import { MAX_TASK_FILE_PROBLEMS } from '#base/limits/task-files.ts';
import {
  MAX_CRITERIA,
  MAX_DEPENDENCIES,
  MAX_ITEMS,
  MAX_LARGE_SPECIFICATION_BYTES,
  MAX_STATEMENT_CHARS,
} from '#base/limits/tasks.ts';
import { KIB } from '#base/limits/units.ts';
import { present } from '#base/values/present.ts';
import type { AgentChoice, PlannedCriterion, TaskRole, WrittenCriterion } from '#domain/goal/goal.ts';
import { hasLargeSpecification } from '#domain/goal/specification.ts';
import type { YamlEntry, YamlValue } from '../agents/yaml.ts';
import * as agentTypes from './agent-value-types.ts';
import { findItemErrors, ITEM_SCHEMA, readItem } from './item-key.ts';
import type { Keys } from './key.ts';
import { type Problem, quoted, suggestion, whileFew } from './problems.ts';
import { REVIEWER } from './reviewer-keys.ts';
import * as types from './value-types.ts';
import { checkText, entriesOf, kindName, limitedList, type Placed, readNames, reject } from './values.ts';

const STATEMENT = types.text(MAX_STATEMENT_CHARS);
const QUOTING_HINT = 'quote a sentence that contains ": "';

function readStatement(value: YamlValue, key: string, problems: Problem[]): string | undefined {
  if (value.kind !== 'scalar' || value.text.trim() === '') {
    return reject(value, `expected a sentence in \`${key}\`, got ${kindName(value)}; ${QUOTING_HINT}`, problems);
  }
  checkText(value, { key, max: MAX_STATEMENT_CHARS }, problems);
  return value.text.trim();
}

const ASSUMPTIONS: types.ValueType<readonly string[]> = {
  ...types.list('strings', MAX_CRITERIA, STATEMENT.schema),
  read: (entry, problems) =>
    Array.from(
      whileFew(problems, limitedList(entry, MAX_CRITERIA, problems)),
      (item) => readStatement(item, entry.key, problems) ?? '',
    ),
};

const MAX_ENTRIES = MAX_CRITERIA + MAX_ITEMS;

const COVERED_BY = types.list('task ids', MAX_DEPENDENCIES, types.ID.schema);

/** Reads the ids in `coveredBy`, with their positions. */
function readCoverage(item: YamlValue, problems: Problem[]): readonly Placed[] {
  const entry = item.kind === 'map' ? item.entries.get('coveredBy') : undefined;
  return entry === undefined ? [] : readNames(entry, { max: MAX_DEPENDENCIES }, problems);
}

/** Finds the ids in `coveredBy` that name no task. They are only warnings, because a user may remove a task from a plan. */
export function unknownCoverage(criteria: YamlEntry | undefined, taskIds: readonly string[]): readonly Problem[] {
  if (criteria === undefined) return [];
  const known = new Set(taskIds);
  const names = limitedList(criteria, MAX_ENTRIES, []).flatMap((item) => readCoverage(item, []));
  return names
    .filter(({ text }) => !known.has(text))
    .slice(0, MAX_TASK_FILE_PROBLEMS)
    .map(({ at, text }) => ({
      at,
      message: `ignoring ${quoted(text)} in \`coveredBy\`, because it is not a task; ${suggestion(text, taskIds)}`,
    }));
}

/** An absent id is empty. Adds any other to `ids`. */
function readCriterion(item: YamlValue, ids: Set<string>, problems: Problem[]): PlannedCriterion {
  if (item.kind !== 'map' || !(item.entries.has('id') || item.entries.has('text'))) {
    return { id: '', text: readStatement(item, 'criteria', problems) ?? '' };
  }
  entriesOf(item, { what: 'a criterion', keys: ['id', 'text', 'coveredBy', 'area', 'item'] }, problems);
  const [idEntry, textEntry] = [item.entries.get('id'), item.entries.get('text')];
  if (textEntry === undefined) reject(item, 'this criterion has no `text`; say what can be observed', problems);
  const text = (textEntry && readStatement(textEntry.value, 'text', problems)) ?? '';
  const coveredBy = readCoverage(item, problems).map((name) => name.text);
  const areaEntry = item.entries.get('area');
  const area = areaEntry && types.NAME.read(areaEntry, problems, item.entries)?.trim();
  const criterion = {
    text,
    ...(coveredBy.length > 0 && { coveredBy }),
    ...(area && { area }),
    ...present({ item: readItem(item.entries, problems) }),
  };
  if (idEntry === undefined) return { id: '', ...criterion };
  const id = types.ID.read(idEntry, problems, item.entries);
  if (id === undefined) reject(idEntry.value, `\`id\` must be a name, got ${kindName(idEntry.value)}`, problems);
  else if (ids.has(id)) reject(idEntry.value, `duplicate criterion id ${quoted(id)}; rename one of them`, problems);
  else ids.add(id);
  return { id: id ?? '', ...criterion };
}

const CRITERIA: types.ValueType<readonly PlannedCriterion[], readonly WrittenCriterion[]> = {
  ...types.list('strings, or maps with `id`, `text`, `coveredBy`, `area` and `item`', MAX_ENTRIES, {
    anyOf: [
      STATEMENT.schema,
      {
        type: 'object',
        required: ['text'],
        additionalProperties: false,
        properties: {
          id: types.ID.schema,
          text: STATEMENT.schema,
          coveredBy: COVERED_BY.schema,
          area: types.NAME.schema,
          item: ITEM_SCHEMA,
        },
      },
    ],
  }),
  read(entry, problems) {
    const ids = new Set<string>();
    const items = whileFew(problems, limitedList(entry, MAX_ENTRIES, problems));
    const unusedId = (id: string): string => (ids.has(id) ? unusedId(`${id}_`) : id);
    const criteria = Array.from(items, (item) => readCriterion(item, ids, problems));
    const named = criteria.map((one, index) => ({ ...one, id: one.id || unusedId(`c${index + 1}`) }));
    for (const message of findItemErrors(named)) problems.push({ at: entry.keyAt, message });
    return named;
  },
  write: (criteria) => criteria,
};

/** The keys of `tester` or `planner` if it is a map. */
export function roleKeys(role: TaskRole['name']): Keys {
  return {
    agent: { ...REVIEWER.agent, default: REVIEWER.agent.default.replace('reviewer', role) },
    executor: {
      type: agentTypes.executorOf(role),
      default: "the worker's",
      description: `The executor of the ${role}.`,
    },
    model: { ...REVIEWER.model, description: `The model of the ${role}.` },
  };
}

const LONG_TEXT = types.text(MAX_LARGE_SPECIFICATION_BYTES);

/** A text that fits into one command of the log, in any script. */
const SPECIFICATION: typeof LONG_TEXT = {
  ...LONG_TEXT,
  read(entry, problems, entries) {
    const specification = LONG_TEXT.read(entry, problems, entries);
    const bytes = hasLargeSpecification({ specification }) ? Buffer.byteLength(specification ?? '') : 0;
    if (bytes <= MAX_LARGE_SPECIFICATION_BYTES) return specification;
    const message = `\`${entry.key}\` has more than ${MAX_LARGE_SPECIFICATION_BYTES / KIB} KiB; split it into several runs`;
    return reject(entry.value, message, problems);
  },
};

export const GOAL = {
  title: { type: types.LINE, description: 'A short name for the run in reports. Tasks do not inherit it.' },
  specification: {
    type: SPECIFICATION,
    description:
      'The requirements in full. Every agent receives them with the `goal`, but of GitHub issues only its own. A part that was not built counts as an unmet criterion.',
    page: 'reference/goal.md#specifications',
    aliases: ['spec'],
    isFreeText: true,
  },
  criteria: {
    type: CRITERIA,
    description: `What a user can do once the goal is reached, each in up to ${MAX_STATEMENT_CHARS} characters. The default ids are \`c1\`, \`c2\` and so on. A criterion goes to the tasks in its \`coveredBy\`, or else to all. Each \`area\` has its own tester. Up to ${MAX_ITEMS} are each an \`item\` of a backlog, and up to ${MAX_CRITERIA} are not.`,
    page: 'reference/goal.md#the-goal-check',
    aliases: ['acceptance', 'acceptanceCriteria', 'successCriteria'],
    isFreeText: true,
  },
  assumptions: {
    type: ASSUMPTIONS,
    description: 'What the plan takes for granted where the goal is ambiguous. The report lists them.',
    isFreeText: true,
  },
  tester: {
    type: agentTypes.agentSwitch<AgentChoice>('tester', roleKeys('tester')),
    default: '`true` if there are `criteria`',
    description: 'Whether an agent checks the `criteria` before the result lands. That requires tasks in worktrees.',
    flag: ['--tester', 'have a tester agent check the criteria of the plan, even if a file turns that off'],
    negatedFlag: ['--no-tester', 'do not check the criteria of the plan'],
    surfaces: ['api', 'plan'],
    forms: { plan: { kind: 'boolean' } },
  },
  planner: {
    type: agentTypes.agentSwitch<AgentChoice>('planner', roleKeys('planner')),
    default: '`true` if there are `criteria`',
    description: 'Whether an agent revises the plan after unmet `criteria` or a failed task, before you are asked.',
  },
  unfinished: {
    type: types.choice(['wait', 'skip']),
    default: '`wait`',
    description:
      'What an unfinished item of a backlog does to the others. With `wait`, none lands. With `skip`, the finished ones land, and one that stays unmet is taken out.',
    page: 'reference/unfinished.md',
  },
} satisfies Keys;
