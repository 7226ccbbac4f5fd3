/**
 * What a shared run promises about its target and its user. It is judged by the model of git and by what testers have really
 * seen, and never by a status that the product reports.
 */

import { MAX_LOSSES } from '#base/limits/tasks.ts';
import type { TaskRecord } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import type { HostSite, Landing } from '../hosts/host-process.ts';
import { countUnmet, wasShownToWork } from '../merge-queue/goal.ts';
import { MAIN_VERIFY, QUEUE } from '../merge-queue/plan.ts';
import type { SharedLog } from '../merge-queue/shared-log.ts';
import type { World } from '../merge-queue/world.ts';
import { Violation } from '../violation.ts';
import type { Machine } from './machine.ts';

export class Promises {
  readonly #world: World;
  readonly #log: SharedLog;
  /** The machines on which the user has started or resumed the run. */
  readonly #asked = new Set<HostSite>();
  /** Whether the target has moved since the latest check of the goal ended. */
  #hasMovedLate = false;
  /** Present once the run is cancelled. `decided` is the commit whose landing the log had decided by then. */
  #cancel: { readonly decided: string | undefined } | undefined;

  constructor(world: World, log: SharedLog) {
    this.#world = world;
    this.#log = log;
  }

  onAsked(machine: Machine): void {
    this.#asked.add(machine);
  }

  onCancelled(): void {
    this.#cancel = { decided: this.#log.machine.queues.get(QUEUE)?.landing?.to };
  }

  onCommit(): void {
    this.#hasMovedLate = true;
  }

  onChecked(): void {
    this.#hasMovedLate = false;
  }

  /** Checks that any of `machines` could do a task that is about to wait for a worker. */
  onQueued({ id, spec }: TaskRecord, machines: readonly Machine[]): void {
    const { base = this.#world.repository.base } = spec.worktree ?? {};
    const unable = machines.find(({ git }) => !git.clone.fetch(base));
    if (unable === undefined) return;
    throw new Violation('What decides is in the log', `${unable.name} cannot fetch ${base}, on which ${id} starts`);
  }

  /** Checks a move of a target. Only a user may land a cancelled run, a part of the tasks, or an unchecked result. */
  onLanding({ by, from, process: { site }, to }: Landing): void {
    const { note, plan, repository } = this.#world;
    note(site.name, `landed by ${by}`);
    if (!this.#asked.has(site) || !repository.contains(to, from)) {
      throw new Violation("The user's repository is theirs", `the target of ${site.name} moves from ${from} to ${to}`);
    }
    if (by !== 'user' && this.#cancel !== undefined && this.#cancel.decided !== to) {
      throw new Violation('A cancel is final', `${to} lands on ${site.name} after the cancel`);
    }
    const due = plan.tasks.filter(
      ({ id }) => by !== 'user' || this.#log.machine.tasks.get(`${QUEUE}/${id}`)?.phase.state === 'completed',
    );
    const merged = repository.changesOf(to).flatMap(({ taskId }) => (taskId === undefined ? [] : bareId(taskId)));
    if (new Set(merged).size < merged.length || !due.every(({ id }) => merged.includes(id))) {
      throw new Violation('Completed means merged', `${to} lands with the tasks ${merged}`);
    }
    if (!repository.hasPassed(MAIN_VERIFY, to)) {
      throw new Violation('What lands is what was verified', `${to} lands without passing ${MAIN_VERIFY}`);
    }
    if (by !== 'user' && !wasShownToWork(this.#world, to)) {
      const message = `${to} lands on ${site.name} without a check, and with ${countUnmet(this.#world, to)} unmet criteria`;
      throw new Violation('The goal was shown to work', message);
    }
  }

  /** Checks that `land` has brought the merged work to `home`, unless its target has other commits, and that the run says so. */
  checkExplicitLanding({ git: { clone }, name }: Machine): void {
    const { repository } = this.#world;
    const { head } = this.#log.ledger;
    const { error, into } = this.#log.machine.runs.get(QUEUE)?.result ?? {};
    if (head === repository.base) return;
    const hasLanded = repository.contains(clone.target, head);
    if (hasLanded ? into !== undefined : !repository.contains(head, clone.target) && (error ?? into) !== undefined)
      return;
    throw new Violation(
      'One truth',
      `after "land", ${name} ${hasLanded ? 'has' : 'lacks'} ${head}, and the run says: ${error ?? into}`,
    );
  }

  /** Checks that a run which has stopped by itself has a reason to wait for the user. */
  checkStop(waiting: readonly TaskRecord[]): void {
    const isUnmet = countUnmet(this.#world, this.#log.ledger.head) > 0;
    const isDecision = ({ losses, spec }: TaskRecord): boolean =>
      losses >= MAX_LOSSES || (spec.role?.name === 'tester' && isUnmet);
    if (waiting.length > 0 && waiting.every(isDecision)) return;
    const tasks = waiting.map(({ id, reason }) => `${id}: ${reason}`).join('; ');
    throw new Violation('A broken part costs only its share', `the run has stopped, and waits for [${tasks}]`);
  }

  /**
   * Checks a finished run once all machines are back. The result has landed on `home`, the machine of its user, unless the
   * target has a commit that came too late for a check, or that a stand-in could not see. The user is then told why.
   */
  checkMorning(home: Machine, machines: readonly Machine[]): void {
    const { note, repository } = this.#world;
    const { head } = this.#log.ledger;
    const run = this.#log.machine.runs.get(QUEUE);
    const { error, into, machine } = run?.result ?? {};
    const hasResult = ({ git }: Machine): boolean => repository.contains(git.clone.target, head);
    if (into !== undefined && !machines.some((one) => one.name === machine && hasResult(one))) {
      throw new Violation('Completed means merged', `the run has landed on ${machine}, whose target lacks ${head}`);
    }
    if (hasResult(home) && into === undefined)
      throw new Violation('One truth', `${head} has landed, but the run says: ${error}`);
    if (hasResult(home)) return;
    const isCurrent = repository.contains(head, home.git.clone.target) && wasShownToWork(this.#world, head);
    if (isCurrent || (!this.#hasMovedLate && run?.plan.sharing?.standsInFor === undefined)) {
      throw new Violation('Liveness', `nothing keeps ${head} from landing on ${home.name}, but the run says: ${error}`);
    }
    // A user who resumes a finished run on another machine lands it there.
    if ((error ?? into) === undefined)
      throw new Violation('The goal was shown to work', `nothing says why ${head} has not landed`);
    note(home.name, 'left to the user', () => error);
  }
}
