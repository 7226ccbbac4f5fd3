/** What an agent is told about the plan around its task. */
import { present } from '../../protocol/present.ts';
import { withoutMiddle } from '../../protocol/text.ts';
import type { PlanContext } from '../task/planned.ts';
import { isPrompt, type TaskRecord } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';

/** Further dependencies are left out. */
const MAX_SUMMARIES = 50;

/** In UTF-16 code units: of one summary, and of all together. */
const MAX_SUMMARY_CHARS = 4_000;
const MAX_TOTAL_CHARS = 24_000;

/** Empty for a shell command. The output of a dependency that is a shell command is not passed on. */
export function planContextOf({ spec }: TaskRecord, tasks: ReadonlyMap<string, TaskRecord>): PlanContext {
  if (spec.prompt === undefined) return {};
  const completed = spec.dependsOn
    .flatMap((id) => tasks.get(id) ?? [])
    .filter(({ phase }) => phase.state === 'completed')
    .slice(0, MAX_SUMMARIES);
  const limit = Math.min(MAX_SUMMARY_CHARS, Math.floor(MAX_TOTAL_CHARS / completed.length));
  const dependencies = completed.map(({ id, last, spec: theirs }) => {
    const summary = last?.result?.summary || (isPrompt(theirs) ? last?.output : undefined) || '';
    return { id: bareId(id), title: theirs.title, summary: withoutMiddle(summary.trim(), limit) };
  });
  return present({ goal: spec.goal, dependencies: dependencies.length === 0 ? undefined : dependencies });
}
