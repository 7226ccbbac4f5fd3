/** Checks every entry of the log against the model of git and its own account of the commands. */
import type { CommandOf, TaskCommand, TaskFence } from '#domain/commands/command.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import type { Hold } from '#domain/task/evidence.ts';
import { leaseOf, type TaskRecord } from '#domain/task/task.ts';
import { toJson } from '#domain/task/task-json.ts';
import { Violation } from '../violation.ts';
import { losesTests, QUEUE } from './plan.ts';
import type { Change } from './repository.ts';
import type { World } from './world.ts';

/** One round of an agent. */
interface Round extends TaskFence {
  /** Of the change that it makes. */
  readonly name: string;
  readonly commentsUpTo: number;
  readonly isPass?: boolean;
  /** Whether it has neither feedback nor a revision to continue. */
  readonly isUnprompted?: boolean;
}

export class QueueLedger {
  readonly #world: World;
  readonly #machine: () => TaskMachine;
  readonly #rounds = new Map<string, Round>();
  readonly #working = new Set<Round>();
  /** The latest commit that each task has submitted. */
  readonly #commits = new Map<string, string>();
  /** Tasks whose work no one has rejected or recalled, as they were when they submitted it. */
  readonly #submitted = new Map<string, TaskRecord>();
  /** Log indexes of the latest comment and the latest revision of each task. */
  readonly #commentedAt = new Map<string, number>();
  readonly #revisedAt = new Map<string, number>();
  /** By the name of a change that a user or a reviewer has approved, the kinds of the findings that they have seen. */
  readonly #approved = new Map<string, readonly Hold['kind'][]>();
  /** The tasks whose pass has ended, until a verdict or a user gives their agent a reason to work. */
  readonly #finished = new Set<string>();
  readonly #heads = new Set<string>();
  readonly #outdated = new Set<string>();
  #head: string;
  /** The fence of the holder, until its lease ends. */
  #fence: number | undefined;

  constructor(world: World, machine: () => TaskMachine) {
    this.#world = world;
    this.#machine = machine;
    this.#head = world.repository.base;
    this.#heads.add(this.#head);
  }

  /** According to the decisions in the log. */
  get head(): string {
    return this.#head;
  }

  /** An agent starts a round, which the returned function ends. */
  onAgent(task: TaskFence, fields: Omit<Round, keyof TaskFence>): () => void {
    const round = { ...task, ...fields };
    this.#rounds.set(round.name, round);
    if (this.#submitted.has(task.taskId) && leaseOf(this.#task(task.taskId))?.fence === task.fence) {
      this.#world.fail(
        new Violation('Submitted work is not redone', `${round.name} repeats work that nobody has returned`),
      );
    }
    if (
      this.#finished.has(task.taskId) &&
      fields.isUnprompted &&
      leaseOf(this.#task(task.taskId))?.fence === task.fence
    )
      this.#world.fail(new Violation('A second pass happens once', `${round.name} repeats finished work`));
    this.#finished.delete(task.taskId);
    return this.#useCapacity(round);
  }

  /** As `onAgent`. */
  onReviewer(task: TaskFence): () => void {
    return this.#useCapacity({ ...task, name: `review of ${task.taskId}`, commentsUpTo: 0 });
  }

  #useCapacity(round: Round): () => void {
    this.#working.add(round);
    const working = [...this.#working].filter(({ fence, taskId }) => {
      const lease = leaseOf(this.#task(taskId));
      // An instance that is stopping has no capacity in the log, and ends its agents.
      return lease?.fence === fence && this.#machine().instances.get(lease.holder)?.capacity !== 0;
    });
    const capacity = this.#world.plan.capacities.reduce((sum, one) => sum + one, 0);
    if (working.length > capacity) {
      throw new Violation('Capacity', `${working.map(({ name }) => name)} run on a capacity of ${capacity}`);
    }
    return () => this.#working.delete(round);
  }

  /** The log has accepted a command for the first time. */
  onAccepted(command: TaskCommand, events: readonly TaskEvent[]): void {
    const index = this.#machine().appliedIndex;
    this.#checkHolder(command);
    if (command.kind === 'take-queue') this.#fence = index;
    if (command.kind === 'expire-queue' || command.kind === 'release-queue') this.#fence = undefined;
    if (command.kind === 'enqueue') this.#onEnqueue(command);
    if (command.kind === 'comment' || (command.kind === 'retry' && command.answer))
      this.#commentedAt.set(command.taskId, index);
    if (command.kind === 'revise') this.#revisedAt.set(command.task.id, index);
    // A user who approves a commit after revising its task has chosen that commit.
    if (command.kind === 'approve') this.#revisedAt.delete(command.taskId);
    if (command.kind === 'decide-merge') this.#checkDecision(command);
    if (command.kind === 'reject-merge') this.#checkBlame(command);
    this.#noteApproval(command);
    this.#checkPass(command);
    const recalled = recalledBy(command);
    if (recalled !== undefined) this.#submitted.delete(recalled);
    if (events.length === 0) return;
    this.#followAbandonment();
    this.#checkTasks();
    if (command.kind === 'report-capacity') this.#checkReleased(command);
    for (const { taskId } of events.filter((event) => event.type === 'task').filter((event) => this.#isNewWork(event)))
      this.#checkReturnedFirst(taskId);
  }

  /** A holder reads the effect of each response, so it rebuilds a candidate whose work has left the queue. */
  onRefused(command: TaskCommand, message: string): void {
    if (command.kind !== 'decide-merge' || !message.includes('has left the merge queue')) return;
    if (this.#outdated.has(command.to)) throw new Violation('No busy loop', `${command.to} is proposed again`);
    this.#outdated.add(command.to);
  }

  /** Must be called after every event, because refs move outside the log. */
  checkRefs(): void {
    const { repository } = this.#world;
    if (!this.#heads.has(repository.pinnedHead)) {
      throw new Violation('What lands is what was verified', `${repository.pinnedHead} was never decided`);
    }
    if (repository.pinnedHead !== this.#head && !repository.isReachable(this.#head)) {
      throw new Violation('Completed means merged', `no ref keeps the head ${this.#head}`);
    }
  }

  #onEnqueue({ commentsUpTo, requested, taskId }: CommandOf<'enqueue'>): void {
    this.#commits.set(taskId, requested.commit);
    if (commentsUpTo >= (this.#commentedAt.get(taskId) ?? 0)) this.#submitted.set(taskId, this.#task(taskId));
  }

  #checkPass(command: TaskCommand): void {
    const isJudged = command.kind === 'enqueue' || command.kind === 'record-review' || command.kind === 'fail';
    this.#finished.delete(isJudged ? command.taskId : (recalledBy(command) ?? ''));
    if (command.kind !== 'record-pass' || command.finished === undefined) return;
    const { finished, pass, taskId } = command;
    const { name } = this.#world.repository.changeOf(finished.commit);
    if (this.#rounds.get(name)?.isPass !== (pass.state === 'done'))
      throw new Violation('A second pass happens once', `a pass that is ${pass.state} delivers ${name}`);
    if (finished.commentsUpTo >= (this.#commentedAt.get(taskId) ?? 0)) this.#finished.add(taskId);
  }

  #noteApproval(command: TaskCommand): void {
    const review = command.kind === 'record-review' && command.review?.verdict === 'approve' && command.review;
    const approval = command.kind === 'approve' ? this.#task(command.taskId).approvals?.at(-1) : review;
    if (!approval) return;
    const { name } = this.#world.repository.changeOf(approval.commit);
    this.#approved.set(name, [...(this.#approved.get(name) ?? []), ...approval.holds.map(({ kind }) => kind)]);
  }

  /** What lands is all that the agent has written, and has passed the gate. */
  #checkWork(change: Change): void {
    const { repository } = this.#world;
    const { earlierTests, isPartial, name, taskId = '', weakens } = change;
    const { draft, tip = '' } = repository.worktrees.get(taskId) ?? {};
    const latest = draft?.change ?? repository.changeOf(tip);
    if (latest !== change) throw new Violation('No work is destroyed', `${name} lands instead of ${latest.name}`);
    if (isPartial) throw new Violation('Only finished work lands', `the agent was interrupted during ${name}`);
    const { review, secondPass } = this.#task(taskId).spec.worktree ?? {};
    const isUnsearched = secondPass && this.#task(taskId).secondPass?.state !== 'done';
    const needsApproval =
      weakens || earlierTests === 'fail' || (review !== undefined && (review.when !== 'findings' || isUnsearched));
    if (needsApproval && !this.#approved.has(name)) {
      throw new Violation('What lands is what was verified', `nobody has approved ${name}`);
    }
  }

  #checkHolder(command: TaskCommand): void {
    if (!('queue' in command && 'fence' in command) || command.fence === this.#fence) return;
    throw new Violation('Only the holder decides', `"${command.kind}" has the stale fence ${command.fence}`);
  }

  #checkDecision({ tasks, to }: CommandOf<'decide-merge'>): void {
    const { repository } = this.#world;
    const [before, after] = [repository.changesOf(this.#head), repository.changesOf(to)];
    const lost = before.find((change) => !after.includes(change));
    if (lost !== undefined) throw new Violation('Completed means merged', `${lost.name} has left the result`);
    const added = after.filter((change) => change.taskId !== undefined && !before.includes(change));
    if (added.map(({ taskId }) => taskId).join() !== tasks.map(({ taskId }) => taskId).join()) {
      throw new Violation('Completed means merged', `the decision does not name ${added.map(({ name }) => name)}`);
    }
    const isAccepted = ({ name }: Change) => this.#approved.get(name)?.includes('test-loss');
    // Once someone has accepted that a command reports no tests, nothing can show a further loss.
    const silent = before.filter((change) => change.alters?.how === 'vanish' && isAccepted(change));
    checkTests(added.filter((change) => !isAccepted(change) && !silent.some(({ verify }) => verify === change.verify)));
    for (const change of added) this.#checkWork(change);
    for (const { name, taskId = '', verify } of added) {
      if (verify !== undefined && !repository.hasPassed(verify, to)) {
        throw new Violation('What lands is what was verified', `${name} landed in ${to} without passing ${verify}`);
      }
      const { commentsUpTo = 0, fence: startedAt = 0 } = this.#rounds.get(name) ?? {};
      if (commentsUpTo < (this.#commentedAt.get(taskId) ?? 0) || startedAt < (this.#revisedAt.get(taskId) ?? 0)) {
        throw new Violation('Outdated work does not land', `${name} precedes a comment or a revision`);
      }
    }
    if (tasks.length > (this.#world.plan.batch ?? tasks.length)) {
      throw new Violation('Batch limit', `${tasks.length} tasks were verified together`);
    }
    this.#head = to;
    this.#heads.add(to);
  }

  #checkBlame({ rejection: { code, isBaseRed, isUnchecked }, taskId }: CommandOf<'reject-merge'>): void {
    const hasAddedTests = this.#task(taskId).merge?.work.addedTests !== undefined;
    if (isUnchecked && !hasAddedTests) throw new Violation('No busy loop', `${taskId} returns to its gate again`);
    if (isBaseRed && hasAddedTests) throw new Violation('Blame', `${taskId} may reach standby unchecked`);
    if (isUnchecked) return;
    const { repository } = this.#world;
    const commit = this.#commits.get(taskId) ?? '';
    const change = repository.changeOf(commit);
    const base = repository.changesOf(this.#head);
    const inherited = repository.failuresOf(change.verify, base);
    const failures = repository.failuresOf(change.verify, [...base, change]);
    const isRight: Readonly<Partial<Record<typeof code, boolean>>> = {
      MERGE_CONFLICT: repository.conflictOf(this.#head, commit) !== undefined,
      VERIFY_FAILED: failures.some((test) => !inherited.includes(test)),
      TESTS_LOST: losesTests(change),
      BASE_FAILING: failures.length > 0 && failures.every((test) => inherited.includes(test)),
    };
    if (isRight[code] !== true || (isBaseRed === true && inherited.length === 0)) {
      throw new Violation('Blame', `${change.name} got ${code}; it fails [${failures}], the head [${inherited}]`);
    }
  }

  /** The head may return to an earlier one, if that loses only the work of an abandoned repair. */
  #followAbandonment(): void {
    const { repository } = this.#world;
    const { head = this.#head } = this.#machine().queues.get(QUEUE) ?? {};
    if (head === this.#head || !this.#heads.has(head)) return;
    const lost = repository.changesOf(this.#head).filter((change) => !repository.changesOf(head).includes(change));
    if (lost.every(({ taskId }) => taskId !== undefined && this.#task(taskId).abandoned)) this.#head = head;
  }

  #checkTasks(): void {
    const machine = this.#machine();
    const queue = machine.queues.get(QUEUE);
    if (queue !== undefined && queue.head !== this.#head) {
      throw new Violation('Completed means merged', `the head is ${queue.head}, but ${this.#head} was decided`);
    }
    for (const record of machine.tasks.values()) {
      if (record.spec.worktree === undefined || record.spec.role !== undefined) continue;
      this.#checkMerged(record);
      const before = this.#submitted.get(record.id) ?? record;
      // Merged work may get further attempts for its post hook. `onAgent` checks that they call no agent.
      if (record.merge?.status === 'merged' && this.#submitted.has(record.id))
        this.#submitted.set(record.id, { ...record, failures: before.failures });
      else if (
        record.attempts > before.attempts ||
        record.failures > before.failures ||
        record.losses > before.losses
      ) {
        throw new Violation('Submitted work is not redone', `${record.id} has paid an attempt for work in the queue`);
      }
    }
  }

  #checkMerged(record: TaskRecord): void {
    const { repository } = this.#world;
    const { id, phase } = record;
    const times = repository.changesOf(this.#head).filter(({ taskId }) => taskId === id).length;
    const mayBeMerged = ['completed', 'assigned', 'running', 'queued'].includes(phase.state);
    if (times > (mayBeMerged ? 1 : 0) || (phase.state === 'completed' && times === 0)) {
      throw new Violation('Completed means merged', `${id} is ${phase.state}, and ${times} times in the result`);
    }
    if (phase.state === 'completed' && !repository.contains(this.#head, toJson(record).commit ?? '')) {
      throw new Violation('Completed means merged', `the result lacks the commit that ${id} names`);
    }
  }

  #isNewWork({ from, taskId, to }: Extract<TaskEvent, { readonly type: 'task' }>): boolean {
    if (from !== 'queued' || (to !== 'assigned' && to !== 'running')) return false;
    const { merge, spec } = this.#task(taskId);
    return spec.worktree !== undefined && merge === undefined;
  }

  #checkReleased({ taskId }: TaskFence): void {
    const { capacities, faultRate } = this.#world.plan;
    if (this.#task(taskId).capacity?.isAwaited) this.#world.note('log', 'agent awaited');
    const released = this.#machine()
      .leased()
      .filter(({ capacity }) => capacity?.use === 'none');
    // An instance that is stopping lets all its attempts continue.
    if (faultRate === 0 && released.length > capacities.reduce((sum, one) => sum + one + 1, 0)) {
      throw new Violation('Capacity', `the checks of ${released.map(({ id }) => id)} run at once`);
    }
  }

  /** An attempt can only use the capacity of its own machine. */
  #checkReturnedFirst(started: string): void {
    const returned = this.#machine()
      .leased()
      .filter((record) => leaseOf(record)?.machine === leaseOf(this.#task(started))?.machine)
      .find(({ capacity, merge }) => capacity?.isAwaited || merge?.status === 'returned');
    if (returned !== undefined) throw new Violation('Rejected work goes first', `a new task passed ${returned.id}`);
  }

  #task(id: string): TaskRecord {
    const record = this.#machine().tasks.get(id);
    if (record === undefined) throw new Error(`there is no task ${id}`);
    return record;
  }
}

function checkTests(landed: readonly Change[]): void {
  const loser = landed.find(losesTests);
  if (loser !== undefined) throw new Violation('No unwaived loss lands', `${loser.name} loses ${loser.alters?.test}`);
}

/** The task whose submitted work a command takes out of the queue. */
function recalledBy(command: TaskCommand): string | undefined {
  if (command.kind === 'revise') return command.task.id;
  const isRecall = command.kind === 'reject-merge' || command.kind === 'comment' || command.kind === 'cancel';
  return isRecall ? command.taskId : undefined;
}
