/** What a run with a goal promises: its planner is called a limited number of times, and only a met or accepted result lands. */

import { MAX_GOAL_ROUNDS } from '#base/limits/tasks.ts';
import { LANDING_SOURCE } from '#domain/goal/goal.ts';
import { latestCheck } from '#domain/goal/round.ts';
import { bareId } from '#domain/task/task-id.ts';
import { Violation } from '../violation.ts';
import { countUnmet, hasAnswer, wasShownToWork } from './goal.ts';
import { QUEUE } from './plan.ts';
import type { SharedLog } from './shared-log.ts';
import type { World } from './world.ts';

export class GoalChecks {
  readonly #world: World;
  readonly #log: SharedLog;
  /** The result that the user has accepted. */
  #accepted: string | undefined;

  constructor(world: World, log: SharedLog) {
    this.#world = world;
    this.#log = log;
  }

  get #tasks() {
    return [...this.#log.machine.tasks.values()];
  }

  onAccepted(): void {
    this.#accepted = this.#log.ledger.head;
  }

  /** The host moves the target to `commit`. */
  onLanding(commit: string): void {
    this.#checkMayLand(commit);
    this.#checkItems(commit);
    this.#world.note('host', `landed ${this.#log.machine.describeRuns(QUEUE)[0]?.goal?.status}`);
  }

  /** The run is closed. The host does not ask to land an open goal, so a copy of the log is asked whether it would refuse. */
  onClosed(): void {
    const { ledger, machine } = this.#log;
    const queue = machine.queues.get(QUEUE);
    if (queue === undefined || queue.decision !== undefined) return;
    const { ok } = this.#log.tryOnCopy([
      { kind: 'take-queue', queue: QUEUE, holder: queue.lease?.holder ?? 'other' },
      { kind: 'decide-landing', queue: QUEUE, fence: machine.appliedIndex + 1, into: 'main', to: ledger.head },
    ]);
    if (ok) return this.#checkMayLand(ledger.head);
    // The user has dropped the check, or the last repair.
    const last = [latestCheck(this.#tasks), this.#tasks.findLast(({ spec }) => spec.role === undefined)];
    if (!last.some((task) => task?.phase.state === 'cancelled')) {
      throw new Violation(
        'Liveness',
        `the run ends without landing, and its goal is ${machine.describeRuns(QUEUE)[0]?.goal?.status}`,
      );
    }
    this.#world.note('host', 'not landed');
  }

  /** An item and its duplicate are open exactly if what lands lacks the answer. Only a user lands an item without a verdict. */
  #checkItems(commit: string): void {
    const { items, status } = this.#log.machine.describeRuns(QUEUE)[0]?.goal ?? {};
    if (items === undefined || status === 'accepted') return;
    const isAnswered = hasAnswer(this.#world, commit);
    const states = items.map(({ evidence, state }) => (evidence === undefined ? 'claimed' : state)).join();
    if (
      `${status}: ${states}` !==
      (isAnswered ? 'met: done,done,done,done,done,duplicate' : 'unmet: done,done,done,done,open,open')
    )
      throw new Violation(
        'One truth',
        `${commit} lands ${isAnswered ? 'with' : 'without'} the answer, as ${status}: ${states}`,
      );
    this.#world.note('host', isAnswered ? 'answer landed' : 'landed beside open items');
  }

  /** An acceptance also covers later commits of the target, but no further work. */
  #checkMayLand(commit: string): void {
    const { repository } = this.#world;
    const workIn = (one: string) =>
      repository
        .changesOf(one)
        .filter(
          ({ taskId }) => taskId !== undefined && this.#log.machine.tasks.get(taskId)?.spec.source !== LANDING_SOURCE,
        );
    const isAccepted = this.#accepted !== undefined && workIn(this.#accepted).length === workIn(commit).length;
    if (wasShownToWork(this.#world, commit) || isAccepted) return;
    throw new Violation(
      'An open goal does not land',
      `${commit} lands unchecked, with ${countUnmet(this.#world, commit)} unmet criteria`,
    );
  }

  /** The stopped task and all that its planner has written need the approval of a reviewer or a user. */
  #checkUnresolvedReviews(): void {
    for (const { id, unresolvedReview, replannedFor } of this.#tasks) {
      if (unresolvedReview === undefined || replannedFor !== 'task') continue;
      const planner = this.#tasks.find(({ spec }) => spec.role?.subject === bareId(id));
      const bound = [bareId(id), ...(planner?.last?.result?.proposed ?? []).map((task) => task.id)];
      for (const task of this.#tasks.filter((one) => bound.includes(bareId(one.id)) && one.last?.work?.merged)) {
        const isApproved = task.reviews?.some(
          ({ index, verdict }) => verdict === 'approve' && index > unresolvedReview.index,
        );
        if (!isApproved && task.approvals === undefined)
          throw new Violation(
            'What lands is what was verified',
            `${task.id} has escaped the unresolved review of ${id}`,
          );
        this.#world.note('host', task.id === id ? 'review resolved' : 'review inherited');
      }
    }
  }

  checkRounds(): void {
    this.#checkUnresolvedReviews();
    const checks = this.#tasks.filter(({ spec }) => spec.role?.name === 'tester');
    const subjects = this.#tasks.flatMap(({ spec }) => spec.role?.subject ?? []);
    const others = subjects.filter((subject) => !checks.some(({ id }) => bareId(id) === subject));
    const rounds = subjects.length - others.length;
    const answers = new Set(
      checks.flatMap(({ notes }) => notes.flatMap(({ index, isAnswer }) => (isAnswer ? index : []))),
    ).size;
    const open = checks.filter(({ phase }) => phase.state !== 'completed' && phase.state !== 'cancelled');
    if (open.length > 1 && open.some(({ phase }) => phase.state === 'parked' || phase.state === 'failed')) {
      throw new Violation('One truth', `the user is asked while these testers are open: ${open.map(({ id }) => id)}`);
    }
    if (rounds > MAX_GOAL_ROUNDS + answers || new Set(others).size < others.length) {
      throw new Violation('Replanning ends', `the planner was called for ${subjects}`);
    }
    if (rounds >= MAX_GOAL_ROUNDS) this.#world.note('host', 'last round');
    if (others.length > 0) this.#world.note('host', 'task replanned');
    if (this.#tasks.some(({ losses, spec }) => spec.role && losses > 0)) this.#world.note('host', 'role lost');
  }
}
