/** What has really happened to a backlog: what its agents have found, and what its user has decided. */

import type { Millis } from '#base/values/ids.ts';
import type { CriterionVerdict } from '#domain/goal/goal.ts';
import type { TaskRecord } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { Clone } from '../hosts/clone.ts';
import type { World } from '../merge-queue/world.ts';
import { Violation } from '../violation.ts';
import { Files } from './files.ts';
import type { BacklogPlan } from './plan.ts';

export class Backlog {
  readonly world: World;
  readonly plan: BacklogPlan;
  readonly clone: Clone;
  /** The bare ids of the tasks that have met an obstacle, and of those whose obstacle the user has removed. */
  readonly obstructed = new Set<string>();
  readonly cleared = new Set<string>();
  /** The criteria that an agent has ever rightly found not to be met, or that the user has wanted to revert. */
  readonly failed = new Set<string>();
  /** The items that the user has given up, each with the full id of the task that was dropped, or that reverts it. */
  readonly renounced = new Map<string, { readonly by: string; readonly once: 'cancelled' | 'completed' }>();
  /** The results that the user has accepted although their check has not passed. */
  readonly accepted: string[] = [];
  /** Faults and decisions occur until then. */
  stormUntil: Millis = 0;
  /** Whether the user has committed to the target since a host last looked for new commits. */
  hasLateCommit = false;
  /** By commit, the criteria that testers have found met in it. */
  readonly #met = new Map<string, Set<string>>();

  constructor(world: World, plan: BacklogPlan) {
    this.world = world;
    this.plan = plan;
    this.clone = new Clone(world.repository);
  }

  get isStormy(): boolean {
    return this.world.time.now < this.stormUntil;
  }

  filesOf(commit: string): Files {
    return new Files(this.world.repository, this.plan.items, commit);
  }

  /** Whether the target has any work on the item. */
  hasLanded(id: string): boolean {
    return this.filesOf(this.clone.target).editsOf(id).length > 0;
  }

  /** Undefined if no tester has seen `commit`. */
  metIn(commit: string): ReadonlySet<string> | undefined {
    return this.#met.get(commit);
  }

  onVerdicts(tester: TaskRecord, commit: string, verdicts: readonly CriterionVerdict[]): void {
    const met = this.#met.get(commit) ?? new Set();
    for (const { id, status } of verdicts) (status === 'met' ? met : this.failed).add(id);
    this.#met.set(commit, met);
    this.obstructed.delete(bareId(tester.id));
  }

  /** A planner that has read `tasks` is told to repair the items `ids`. */
  onReplanned(ids: readonly string[], tasks: readonly TaskRecord[]): void {
    for (const id of ids) {
      const { by, once } = this.renounced.get(id) ?? {};
      if (tasks.some((task) => task.id === by && task.phase.state === once))
        this.world.fail(new Violation('A decision holds', `${id} goes to the planner, although ${by} is ${once}`));
    }
  }
}
