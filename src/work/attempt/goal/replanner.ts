/** Builds the question for the planner of a running run, and reads its answer. */

import { MAX_DEPENDENCIES, MAX_NOTE_CHARS, MAX_PATTERN_CHARS, MAX_TASK_FILES } from '#base/limits/tasks.ts';
import { oneLine, shortened } from '#base/values/text.ts';
import { isObject } from '#consensus/tasks/commands/shape.ts';
import type { ProposedTask } from '#consensus/tasks/goal/goal.ts';
import { proposalErrors } from '#consensus/tasks/goal/proposal.ts';
import { normalisePattern } from '#consensus/tasks/machine/glob.ts';
import { bareId } from '#consensus/tasks/task/task-id.ts';
import { withAcceptance } from '#definitions/task-file/read-task.ts';
import type { RuntimeVersions } from '#prompts/passages.ts';
import { REPAIR_FORMAT, REPAIR_RULES, repairMessage } from '#prompts/repair.ts';
import type { ExecutionResult } from '../../executors/port.ts';
import { objectSchema } from '../../executors/results/agent-result.ts';
import { type AgentOffer, assignmentErrors } from './agent-offer.ts';
import { type AnsweredTask, findAnswer, readAnswer, tasksSchema } from './planner-answer.ts';
import type { RoleQuestion, RoleSetting } from './port.ts';

const SUMMARY = 'For the user, in a few sentences: the cause, and your remedy or what they must decide.';

export function replanQuestion(setting: RoleSetting, offer: AgentOffer, runtimes: RuntimeVersions = {}): RoleQuestion {
  const properties = { summary: { type: 'string', description: SUMMARY }, tasks: tasksSchema(offer.names) };
  return {
    rules: REPAIR_RULES,
    schema: objectSchema(properties, ['tasks']),
    textFormat: REPAIR_FORMAT,
    message: repairMessage({ ...setting, tasks: setting.tasks(), agents: offer.listed, runtimes }),
    read: (answer) => read(answer, setting, offer),
  };
}

function read(
  answer: ExecutionResult,
  { record: planner, tasks }: RoleSetting,
  offer: AgentOffer,
): ReturnType<RoleQuestion['read']> {
  const found = answer.structured === undefined ? findAnswer(answer.output, 'tasks') : { value: answer.structured };
  if ('error' in found) return { errors: [found.error] };
  // A program that also writes whole plans may repeat their other keys, which have no effect.
  const { summary: said, tasks: items } = isObject(found.value) ? found.value : {};
  const isEmpty = Array.isArray(items) && items.length === 0;
  const parsed = isEmpty ? { tasks: [] } : readAnswer({ output: '', structured: { tasks: items } });
  if ('errors' in parsed) return parsed;
  const proposed = parsed.tasks.map(toProposed);
  const known = tasks();
  const currentAgent = (id: string) => known.find((task) => bareId(task.id) === id)?.spec.agentName;
  const errors = [
    ...proposalErrors(proposed, { planner, tasks: known }),
    ...proposed.flatMap(limitErrors),
    ...assignmentErrors(parsed.tasks, offer, currentAgent),
  ];
  if (errors.length > 0) return { errors };
  const summary =
    typeof said === 'string' ? shortened(said.replaceAll(/\p{Cs}/gu, '\uFFFD').trim(), MAX_NOTE_CHARS) : '';
  const lines = proposed.map(
    ({ agentName, id, title }) => `- ${id}: ${title}${agentName ? ` (agent ${agentName})` : ''}`,
  );
  const output = [summary, '', ...lines].join('\n').trim();
  return { kind: 'completed', output, result: { status: 'done', summary, proposed } };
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

function limitErrors({ dependsOn, files = [], id }: ProposedTask): readonly string[] {
  return [
    ...(dependsOn.length > MAX_DEPENDENCIES ? [`task ${id} has more than ${MAX_DEPENDENCIES} dependencies`] : []),
    ...(files.length > MAX_TASK_FILES ? [`task ${id} has more than ${MAX_TASK_FILES} files; use globs`] : []),
  ];
}
