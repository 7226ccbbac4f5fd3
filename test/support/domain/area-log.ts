import { checkRounds } from '#domain/goal/round.ts';
import type { TaskRecord } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { toJson } from '#domain/task/task-json.ts';
import { planRound } from '#runs/host/check-task.ts';
import { GoalLog } from './goal-log.ts';

const AREAS = [undefined, 'x', 'y', 'y', 'z'];
const CRITERIA = AREAS.map((area, at) => ({ id: `c${at + 1}`, text: `c${at + 1} holds`, area }));

/** A `GoalLog` with the merged task `a`, and a round for the areas `x` (criteria c1, c2), `y` (c3, c4) and `z` (c5). */
export class AreaLog extends GoalLog {
  constructor(goal: object = {}) {
    super();
    this.ok({ kind: 'raise-level', level: 10 });
    this.resume({ criteria: CRITERIA, ...goal });
    this.work('a');
    this.addRound();
  }

  /** Returns the ids of the new testers. */
  addRound(): readonly string[] {
    const tasks = [...this.machine.tasks.values()].map(toJson);
    const testers = planRound(this.task('r/a').spec, this.machine.runs.get('r')?.plan.goal, tasks);
    for (const { id, role } of testers) this.add(id, {}, { role });
    return testers.map(({ id }) => id);
  }

  /** The testers of the latest round. */
  get testers(): readonly TaskRecord[] {
    return checkRounds([...this.machine.tasks.values()]).at(-1) ?? [];
  }

  get testerStates(): readonly string[] {
    return this.testers.map(({ phase }) => phase.state);
  }

  /** The tester of `area` gives all its criteria `status`. `more` has further fields of its check. */
  report(area: string, status = 'met', more = {}): void {
    const name = bareId(this.testers.find(({ spec }) => spec.role?.area === area)?.id ?? '');
    const { check, ...rest } = this.verdicts(AREAS.length, status);
    const criteria = check.criteria.filter((_, at) => (AREAS[at] ?? 'x') === area);
    const result = { ...rest, check: { ...check, criteria, ...more } };
    if (status === 'met') this.ok({ kind: 'complete', ...this.held(name), result });
    else this.stop(name, { code: 'GOAL_UNMET', result });
  }
}
