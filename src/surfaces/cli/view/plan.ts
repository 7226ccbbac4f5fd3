/** A plan as the user sees it before deciding to run it. Titles and prompts come from a model. */

import { plain, plainLines } from '#base/shell/plain-text.ts';
import { costText, isNothing } from '#domain/task/usage.ts';
import { visibleCommand } from '#domain/task/visible-command.ts';
import type { DetectedSetting } from '#runs/config/detect/choice.ts';
import type { GoalPlan } from '#runs/planning/goal-plan.ts';
import { hooksOf, LIMIT_KEYS, modelText, type PlannedTask } from '#runs/planning/planned-task.ts';
import { describeCiOffer } from '#runs/planning/trial-text.ts';
import { commandText } from '#views/evidence-text.ts';
import { listPlannedItems, withItemNames, withItemNamesIn } from '#views/item-names.ts';
import { describeCriteria, formatRow } from '#views/report.ts';
import { requestName } from '#views/request-name.ts';
import { type Column, pad, type TableOptions, table, width } from './table.ts';
import { wrapLines } from './wrap.ts';

/** A label and its text. */
export type Setting = readonly [label: string, text: string];

const LABEL_COLUMNS = 9;

const FLAGS = { client: '--executor', setup: '--setup', verify: '--verify' } as const;

export function settingLines(settings: readonly Setting[]): readonly string[] {
  return settings.map(([label, text]) => `${pad(label, LABEL_COLUMNS)} ${plain(text)}`);
}

/** The whole plan and then `settings`, wrapped to the terminal. Its commands come late, so that they stay near a question. */
export function planLines(plan: GoalPlan, settings: readonly Setting[], options: TableOptions): readonly string[] {
  const lines = [
    ...summaryLines(plan),
    ...taskLines(plan, options),
    '',
    ...choiceLines(plan),
    ...ownSettingLines(plan),
    ...assignmentLines(plan),
    ...settingLines(settings),
  ];
  return wrapLines(lines, options.columns);
}

/** Commands are never truncated. A choice of the user has no reason, and no line if it is to have no `setup`. */
function choiceLines(plan: GoalPlan): readonly string[] {
  const textOf = ({ reason, source, value, what }: DetectedSetting): string => {
    if (value === null) return source === undefined ? `none (${reason}); ${FLAGS[what]} sets one` : 'none';
    return source === undefined ? `${commandText(value)}  (${reason})` : commandText(value);
  };
  const shown = plan.choices.filter(
    ({ source, value, what }) => source === undefined || value !== null || what !== 'setup',
  );
  return settingLines([
    ...shown.map((choice): Setting => [choice.what, textOf(choice)]),
    ...describeCiOffer(plan).map((text): Setting => ['CI', text]),
  ]);
}

/** The title, criteria and assumptions, between empty lines. They are never truncated. */
function summaryLines({ assumptions = [], criteria = [], title }: GoalPlan): readonly string[] {
  const rows = describeCriteria(criteria).map(formatRow);
  const list = (heading: string, items: readonly string[]): readonly string[] =>
    items.length === 0 ? [] : [heading, ...items.map((text) => `  - ${plain(text)}`)];
  const lines = [
    ...(title === undefined ? [] : settingLines([['title', title]])),
    ...list(
      'items',
      rows.filter((_, at) => criteria[at]?.item),
    ),
    ...list(
      'criteria',
      rows.filter((_, at) => !criteria[at]?.item),
    ),
    ...list(
      'assumptions',
      assumptions.map((text) => withItemNames(text, listPlannedItems(criteria))),
    ),
  ];
  return lines.length === 0 ? [''] : ['', ...lines, ''];
}

type TaskColumns = readonly Column<PlannedTask & { readonly stage: number }>[];

const ID_COLUMNS: TaskColumns = [
  { title: 'STAGE', value: ({ stage }) => String(stage), align: 'right' },
  { title: 'TASK', value: ({ id }) => id },
];

const WIDE_COLUMNS: TaskColumns = [
  ...ID_COLUMNS,
  { title: 'AFTER', value: ({ dependsOn }) => dependsOn.join(' ') || '-' },
  { title: 'TITLE', value: ({ title }) => title },
];

/** The dependencies follow the title, where they can be wrapped. */
const NARROW_COLUMNS: TaskColumns = [
  ...ID_COLUMNS,
  {
    title: 'TITLE',
    value: ({ dependsOn, title }) => (dependsOn.length === 0 ? title : `${title} (after ${dependsOn.join(', ')})`),
  },
];

/** The tasks in order. Those of one stage can run concurrently. Nothing is truncated. */
function taskLines(
  { stages, tasks }: GoalPlan,
  { columns = Number.POSITIVE_INFINITY, ...style }: TableOptions,
): readonly string[] {
  const byId = new Map(tasks.map((task) => [task.id, task]));
  const rows = stages.flatMap((ids, at) =>
    ids.flatMap((id) => byId.get(id) ?? []).map((task) => ({ ...task, stage: at + 1 })),
  );
  const wide = table(rows, WIDE_COLUMNS, style);
  return wide.every((line) => width(line) <= columns) ? wide : table(rows, NARROW_COLUMNS, style);
}

/** The commands and limits that single tasks have in addition to those of the file, or instead. */
function ownSettingLines({ choices, tasks }: GoalPlan): readonly string[] {
  return settingLines(
    tasks.flatMap((task) =>
      (['setup', 'run', 'verify', ...LIMIT_KEYS] as const).flatMap((key): Setting[] => {
        const command = task[key];
        const isOwn = command !== undefined && !choices.some(({ value, what }) => what === key && value === command);
        return isOwn ? [[key, `${commandText(command)}  (only task ${task.id})`]] : [];
      }),
    ),
  );
}

/** The agents that tasks name, each with its model and the first line of its hooks. `detailLines` has the whole scripts. */
export function assignmentLines({ tasks }: GoalPlan): readonly string[] {
  const keyOf = ({ assignment }: PlannedTask): string => JSON.stringify(assignment ?? null);
  return [...new Set(tasks.map(keyOf))].flatMap((key) => {
    const group = tasks.filter((task) => keyOf(task) === key);
    const { agent, assignment } = group[0] ?? {};
    if (assignment === undefined) return [];
    const hooks = hooksOf(assignment).map(([phase, script]): Setting => {
      const [first = '', ...rest] = script.trim().split(/\r?\n/);
      return ['', `${phase} hook: ${visibleCommand(first)}${rest.length === 0 ? '' : `  (${rest.length + 1} lines)`}`];
    });
    if (assignment.hookEvents !== undefined) hooks.push(['', `Claude Code hooks: ${assignment.hookEvents.join(', ')}`]);
    const facts = `${modelText(assignment)}, ${hooks.length === 0 ? 'no hooks, ' : ''}from ${assignment.file}`;
    return settingLines([['agent', `${agent} for ${group.map(({ id }) => id).join(', ')}  (${facts})`], ...hooks]);
  });
}

/** `text` names the roles that do not have their packaged file, if there are any. */
export function roleSettings({ text }: { readonly text: string | undefined }): readonly Setting[] {
  return text === undefined ? [] : [['roles', text]];
}

export function targetSetting(
  { into, pr }: Pick<GoalPlan, 'into' | 'pr'>,
  plan?: { readonly forge?: string; readonly prPerItem?: boolean },
): Setting {
  if (pr)
    return [
      'into',
      `a ${requestName(plan)}${plan?.prPerItem ? ' of each issue' : ''} for ${into ?? 'the default branch'}`,
    ];
  return ['into', into ?? 'none; the result stays on its branch until "raft-manager land"'];
}

export function usageSettings({ usage }: Pick<GoalPlan, 'usage'>): readonly Setting[] {
  return usage === undefined || isNothing(usage) ? [] : [['planning', costText(usage)]];
}

/** The file of a plan, with the cost of planning. */
export function fileSetting({ usage }: Pick<GoalPlan, 'usage'>, file: string): Setting {
  const fate = `${file}, which you need not commit, and can delete when the run has finished`;
  if (usage === undefined || isNothing(usage)) return ['file', fate];
  return ['file', `${fate}; planning cost ${usage.costMicros === 0 ? 'unknown' : costText(usage)}`];
}

/** What each agent will be told. Every line of a text is indented, so that it cannot pass for one of ours. */
export function detailLines(plan: GoalPlan): readonly string[] {
  const { goal, tasks } = withItemNamesIn(plan, listPlannedItems(plan.criteria));
  const indented = (text: string): readonly string[] => plainLines(text).map((line) => `    ${line}`.trimEnd());
  const sections = tasks.flatMap(({ acceptance, agent, assignment, files, id, prompt, title }) => [
    '',
    plain(`${id}: ${title}`),
    ...indented(prompt),
    ...acceptance.map((criterion) => `    - ${plain(criterion)}`),
    ...(files.length === 0 ? [] : [`    files: ${plain(files.join(' '))}`]),
    ...(agent === undefined ? [] : [`    agent: ${plain(agent)}`]),
    ...(assignment === undefined ? [] : hooksOf(assignment)).flatMap(([phase, script]) => [
      `    ${phase} hook:`,
      ...indented(script.trim()).map((line) => `  ${line}`),
    ]),
  ]);
  return ['', 'goal', ...indented(goal), ...sections, ''];
}
