/** Builds the question for the planner of a running run, and reads its answer. */

import { MAX_DEPENDENCIES, MAX_NOTE_CHARS, MAX_PATTERN_CHARS, MAX_TASK_FILES } from '#base/limits/tasks.ts';
import { listWords, oneLine, shortened } from '#base/values/text.ts';
import { withAcceptance } from '#definitions/task-file/read-task.ts';
import { isObject } from '#domain/commands/shape.ts';
import { type FindingReport, readFindingIds } from '#domain/findings/finding.ts';
import { hasItems, type ProposedTask, type RunGoal } from '#domain/goal/goal.ts';
import { proposalErrors, subjectOf } from '#domain/goal/proposal.ts';
import { listUntriedDamage, withoutStuckItems } from '#domain/goal/referral.ts';
import { isCheck } from '#domain/goal/round.ts';
import { normalisePattern } from '#domain/machine/glob.ts';
import { bareId, unusedId } from '#domain/task/task-id.ts';
import type { RuntimeVersions } from '#prompts/passages.ts';
import { damageRepairPrompt, REPAIR_FORMAT, REPAIR_RULES, repairMessage } from '#prompts/repair.ts';
import { listPlannedItems, withItemNames } from '#views/item-names.ts';
import type { ExecutionResult } from '../../executors/port.ts';
import { objectSchema } from '../../executors/results/agent-result.ts';
import type { CompletedAttempt } from '../outcome.ts';
import { type AgentOffer, assignmentErrors } from './agent-offer.ts';
import { CONSEQUENCES_SCHEMA, readConsequences } from './consequences.ts';
import { type AnsweredTask, findAnswer, readAnswer, tasksSchema } from './planner-answer.ts';
import type { RoleQuestion, RoleSetting } from './port.ts';

const SUMMARY = 'For the user, in a few sentences: the cause, and your remedy or what they must decide.';

export function replanQuestion(setting: RoleSetting, offer: AgentOffer, runtimes: RuntimeVersions = {}): RoleQuestion {
  const summary = { type: 'string', description: SUMMARY };
  const properties = { summary, tasks: tasksSchema(offer.names), consequences: CONSEQUENCES_SCHEMA };
  return {
    rules: REPAIR_RULES,
    schema: objectSchema(properties, ['tasks']),
    textFormat: REPAIR_FORMAT,
    message: repairMessage({ ...setting, tasks: setting.tasks(), agents: offer.listed, runtimes }),
    read(answer) {
      const reading = read(answer, setting, offer);
      const repair = 'errors' in reading ? listOmittedRepairs([], setting) : [];
      return repair.length === 0 ? reading : { ...reading, fallback: toOutcome('', repair) };
    },
  };
}

function read(answer: ExecutionResult, setting: RoleSetting, offer: AgentOffer): ReturnType<RoleQuestion['read']> {
  const { record: planner, tasks } = setting;
  const found = answer.structured === undefined ? findAnswer(answer.output, 'tasks') : { value: answer.structured };
  if ('error' in found) return { errors: [found.error] };
  // A program that also writes whole plans may repeat their other keys, which have no effect.
  const { consequences, summary: said, tasks: items } = isObject(found.value) ? found.value : {};
  const isEmpty = Array.isArray(items) && items.length === 0;
  const parsed = isEmpty ? { tasks: [] } : readAnswer({ output: '', structured: { tasks: items } });
  if ('errors' in parsed) return parsed;
  const proposed = parsed.tasks.map((task) => withNamedItems(toProposed(task), setting.goal));
  const known = tasks();
  const currentAgent = (id: string) => known.find((task) => bareId(task.id) === id)?.spec.agentName;
  const noted = readConsequences(consequences, setting);
  const errors = [
    ...noted.errors,
    ...proposalErrors(proposed, { planner, tasks: known }),
    ...proposed.flatMap(limitErrors),
    ...assignmentErrors(parsed.tasks, offer, currentAgent),
  ];
  if (errors.length > 0) return { errors };
  const summary = typeof said === 'string' ? shortened(said.trim(), MAX_NOTE_CHARS) : '';
  return toOutcome(summary, [...proposed, ...listOmittedRepairs(proposed, setting)], noted.reports);
}

/**
 * The task that repairs the new damage which `proposed` leaves alone; empty if there is none. A task deals with a finding if it
 * names that finding or one of its items, or if it names no finding and no item at all.
 */
function listOmittedRepairs(proposed: readonly ProposedTask[], setting: RoleSetting): readonly ProposedTask[] {
  const [{ goal, record: planner }, tasks] = [setting, setting.tasks()];
  const check = subjectOf({ planner, tasks });
  if (check === undefined || !isCheck(check)) return [];
  const items = goal.criteria.flatMap((one) => (one.item ? one.id : []));
  const names = proposed.map((task) => [...readFindingIds(task.prompt), ...(task.items ?? [])]);
  const omitted = listUntriedDamage(check, withoutStuckItems(goal, tasks), tasks)
    .map(({ criterion, id }) => [id, ...items.filter((item) => item === criterion)])
    .filter((ids) => !names.some((named) => named.length === 0 || named.some((name) => ids.includes(name))));
  if (omitted.length === 0) return [];
  const left = [...new Set(omitted.flat())];
  const work = { title: 'Repair the known damage', prompt: damageRepairPrompt(left), dependsOn: [] };
  const own = hasItems(goal) && { items: items.filter((id) => left.includes(id)) };
  return [{ id: unusedId('repair-damage', [...tasks, ...proposed]), ...work, ...own }];
}

function toOutcome(
  summary: string,
  proposed: readonly ProposedTask[],
  findings: readonly FindingReport[] = [],
): CompletedAttempt {
  const lines = proposed.map(
    ({ agentName, id, title }) => `- ${id}: ${title}${agentName ? ` (agent ${agentName})` : ''}`,
  );
  const output = [summary, '', ...lines].join('\n').trim();
  return {
    kind: 'completed',
    output,
    result: { status: 'done', summary, proposed, ...(findings.length > 0 && { findings }) },
  };
}

/** Converts an answered task into a proposal for the log. `files` is only a hint, so invalid entries are left out. */
function toProposed({ acceptance, agent, dependsOn, files, id, prompt, title }: AnsweredTask): ProposedTask {
  const patterns = (files ?? []).flatMap((path) =>
    path.length > MAX_PATTERN_CHARS ? [] : (normalisePattern(path) ?? []),
  );
  return {
    id,
    title: oneLine(title ?? id),
    prompt: withAcceptance(prompt ?? '', acceptance ?? []),
    dependsOn: [...new Set(dependsOn)],
    ...(patterns.length > 0 && { files: patterns }),
    ...(agent && { agentName: agent }),
  };
}

/** A task of a backlog, with the items that the planner has named in it. The log goes by this list, and not by the text. */
function withNamedItems(task: ProposedTask, goal: RunGoal): ProposedTask {
  if (!hasItems(goal)) return task;
  const words = new Set(listWords(`${task.title} ${task.prompt}`));
  const all = listPlannedItems(goal.criteria);
  const items = all.flatMap(({ id }) => (words.has(id) ? id : []));
  return { ...task, title: withItemNames(task.title, all), items };
}

function limitErrors({ dependsOn, files = [], id }: ProposedTask): readonly string[] {
  return [
    ...(dependsOn.length > MAX_DEPENDENCIES ? [`task ${id} has more than ${MAX_DEPENDENCIES} dependencies`] : []),
    ...(files.length > MAX_TASK_FILES ? [`task ${id} has more than ${MAX_TASK_FILES} files; use globs`] : []),
  ];
}
