/** Checks the ids and dependencies of a plan. */
import { reportedCycles } from '#domain/task/cycles.ts';
import { firstUse, type Positions, type Problem, quoted, suggestion, whileFew } from './problems.ts';
import type { PlacedTask } from './read-task.ts';
import { reject } from './values.ts';

type Tasks = ReadonlyMap<string, PlacedTask>;

/** Adds duplicate ids, unknown dependencies and cycles to `problems`. */
export function checkGraph(
  tasks: readonly PlacedTask[],
  { known, place }: Pick<Positions, 'place'> & { readonly known: readonly string[] | 'any' },
  problems: Problem[],
): void {
  const first = new Map<string, PlacedTask>();
  for (const task of whileFew(problems, tasks)) {
    if (task.spec.id === '') continue;
    const earlier = first.get(task.spec.id);
    if (earlier === undefined) first.set(task.spec.id, task);
    else {
      const used = firstUse(place(earlier.at).line);
      reject(task, `duplicate id ${quoted(task.spec.id)}, ${used}; give each task a unique id`, problems);
    }
  }
  if (known !== 'any') findUnknown(first, new Set(known), problems);
  findCycles(first, problems);
}

function findUnknown(tasks: Tasks, known: ReadonlySet<string>, problems: Problem[]): void {
  for (const { dependsOn, spec } of whileFew(problems, tasks.values())) {
    const unknown = dependsOn.filter(({ text }) => !tasks.has(text) && !known.has(text));
    for (const { at, text } of whileFew(problems, unknown)) {
      const others = [...tasks.keys(), ...known].filter((other) => other !== spec.id);
      const message = `task ${quoted(spec.id)} depends on ${quoted(text)}, which does not exist; ${suggestion(text, others)}`;
      problems.push({ at, message });
    }
  }
}

function findCycles(tasks: Tasks, problems: Problem[]): void {
  const graph = new Map([...tasks].map(([id, { dependsOn }]) => [id, dependsOn.map(({ text }) => text)]));
  for (const cycle of reportedCycles(graph)) {
    const message = `dependency cycle: ${cycleText([...cycle, cycle[0]])}; remove one of the dependencies`;
    problems.push({ at: tasks.get(cycle[0])?.at ?? 0, message });
  }
}

const MAX_TOLD_IDS = 30;

function cycleText(ids: readonly string[]): string {
  const left = ids.length - MAX_TOLD_IDS;
  if (left <= 0) return ids.join(' → ');
  return `${ids.slice(0, MAX_TOLD_IDS - 1).join(' → ')} → … ${left} more … → ${ids.at(-1)}`;
}
