/** What an agent is told about the plan around its task. */
import { present } from '#base/values/present.ts';
import { shortened, withoutMiddle } from '#base/values/text.ts';
import { concernsOf } from '../goal/concerns.ts';
import type { PlanContext } from '../task/planned.ts';
import { isPrompt, type TaskRecord } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import { toJson } from '../task/task-json.ts';
import type { TaskMachine } from './machine.ts';

/** Further dependencies are left out. */
const MAX_SUMMARIES = 50;

/** In UTF-16 code units: of one summary, and of all together. The same again for concerns, criteria and assumptions. */
const MAX_SUMMARY_CHARS = 4_000;
const MAX_TOTAL_CHARS = 24_000;
/** Less of a text would say nothing. */
const MIN_SHARE_CHARS = 200;

/** Empty for a shell command. The output of a dependency that is a shell command is not passed on. */
export function planContextOf({ runId, spec }: TaskRecord, { runs, tasks }: TaskMachine): PlanContext {
  if (spec.prompt === undefined) return {};
  const completed = spec.dependsOn
    .flatMap((id) => tasks.get(id) ?? [])
    .filter(({ phase }) => phase.state === 'completed')
    .slice(0, MAX_SUMMARIES);
  const limit = Math.min(MAX_SUMMARY_CHARS, Math.floor(MAX_TOTAL_CHARS / completed.length));
  const dependencies = completed.map((record) => {
    const { id, last, spec: theirs } = record;
    const concerns = within(limit, concernsOf(toJson(record)).map(textOf));
    const summary = last?.result?.summary || (isPrompt(theirs) ? last?.output : undefined) || '';
    return {
      id: bareId(id),
      title: theirs.title,
      summary: withoutMiddle(summary.trim(), limit),
      ...present({ concerns }),
    };
  });
  const goal = runId === undefined ? undefined : runs.get(runId)?.plan.goal;
  return present({
    goal: spec.goal,
    criteria: within(MAX_TOTAL_CHARS, goal?.criteria.map(textOf)),
    assumptions: within(MAX_TOTAL_CHARS, goal?.assumptions),
    dependencies: dependencies.length === 0 ? undefined : dependencies,
  });
}

const textOf = ({ text }: { readonly text: string }): string => text;

/** The first texts, each with an equal share of `limit`; undefined if there are none. */
function within(limit: number, texts: readonly string[] = []): readonly string[] | undefined {
  const first = texts.slice(0, limit / MIN_SHARE_CHARS);
  return first.length === 0 ? undefined : first.map((text) => shortened(text, Math.floor(limit / first.length)));
}
