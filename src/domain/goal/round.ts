/** Groups the tasks of testers into rounds. A round is one check of the goal. */
import { leaseOf, type TaskJson, type TaskRecord } from '../task/task.ts';

/** The testers that check one result together, in order of submission. */
export type CheckRound<Task = TaskRecord> = readonly [Task, ...Task[]];

type AnyTask = TaskRecord | TaskJson;

/** Whether the task is that of a tester in a round. */
export function isCheck(task: AnyTask): boolean {
  return ('spec' in task ? task.spec.role?.name : task.role) === 'tester' && !isEarly(task);
}

/** Whether the task is that of a tester that has started before its round, and has not joined it. */
export function isEarly(task: AnyTask | undefined): boolean {
  return (task !== undefined && 'spec' in task ? task.spec.role : task)?.isEarly === true;
}

/** Whether the present or latest attempt of a tester began before its round was submitted. */
export function isEarlyAttempt(tester: TaskRecord): boolean {
  return isEarly(tester) || ((leaseOf(tester) ?? tester.last)?.fence ?? Infinity) < tester.submittedIndex;
}

/** Whether the task is one of several testers of a round. */
export function hasArea(task: TaskRecord | undefined): boolean {
  return task?.spec.role?.area !== undefined && !isEarly(task);
}

const roundNumberOf = (task: AnyTask) => ('spec' in task ? task.spec.role?.round : task.round);
const stateOf = (task: AnyTask) => ('spec' in task ? task.phase.state : task.state);

/** The rounds among the tasks of one run, oldest first. */
export function checkRounds<Task extends AnyTask>(tasks: readonly Task[]): readonly CheckRound<Task>[] {
  const rounds = new Map<number | string, CheckRound<Task>>();
  for (const tester of tasks.filter(isCheck)) {
    const key = roundNumberOf(tester) ?? tester.id;
    const earlier = rounds.get(key);
    rounds.set(key, earlier === undefined ? [tester] : [...earlier, tester]);
  }
  return [...rounds.values()];
}

/** The round to which `tester` belongs. `tasks` are those of its run. */
export function roundOf(tester: TaskRecord, tasks: readonly TaskRecord[]): CheckRound {
  return checkRounds(tasks).find((round) => round.some(({ id }) => id === tester.id)) ?? [tester];
}

/**
 * The tester whose state is that of the round: one that is not completed, or else the last to end. The planner and the user
 * decide on the round through its task.
 */
export function representativeOf<Task extends AnyTask>(round: CheckRound<Task>): Task {
  const last = round.reduce((one, other) => ((other.changedIndex ?? 0) > (one.changedIndex ?? 0) ? other : one));
  return round.find((tester) => stateOf(tester) !== 'completed') ?? last;
}

/** The representative of the latest round; undefined before the first. */
export function latestCheck<Task extends AnyTask>(tasks: readonly Task[]): Task | undefined {
  const round = checkRounds(tasks).at(-1);
  return round && representativeOf(round);
}
