/** The host of a run with a goal, and its user. The host keeps no state, and tries to land whatever the log lets it. */
import { MAX_GOAL_ROUNDS } from '#base/limits/tasks.ts';
import { dueCheck } from '#consensus/tasks/goal/status.ts';
import { hasEnded } from '#consensus/tasks/run/run.ts';
import { waitsForPerson } from '#consensus/tasks/task/decision.ts';
import { bareId, unusedId } from '#consensus/tasks/task/task-id.ts';
import { toJson } from '#consensus/tasks/task/task-json.ts';
import { Violation } from '../violation.ts';
import { countUnmet } from './goal.ts';
import { MAIN_VERIFY, QUEUE } from './plan.ts';
import type { SharedLog } from './shared-log.ts';
import type { World } from './world.ts';

export class GoalHost {
  readonly #world: World;
  readonly #log: SharedLog;
  readonly #resume: () => void;
  /** The result that the user has accepted. */
  #accepted: string | undefined;

  constructor(world: World, log: SharedLog, resume: () => void) {
    this.#world = world;
    this.#log = log;
    this.#resume = resume;
  }

  /** Takes one step, and schedules the next until the run has ended. */
  step(): void {
    const { chance, note, plan, time } = this.#world;
    const run = this.#log.machine.runs.get(QUEUE);
    if (run === undefined || hasEnded(run.phase)) return;
    this.#checkRounds();
    const held = { runId: QUEUE, fence: run.fence };
    if (time.now < plan.faultsUntil && chance.happens(plan.faultRate)) {
      note('host', 'host replaced');
      this.#resume();
    } else if (run.phase === 'stopped') this.#review();
    else if (run.phase === 'landing') this.#land(held);
    else if (!this.#log.execute({ kind: 'close-run', ...held }).ok) this.#startCheck();
    time.schedule({ at: time.now + chance.integer(100, 2_000), owner: undefined, run: () => this.step() });
  }

  get #tasks() {
    return [...this.#log.machine.tasks.values()];
  }

  get #goal() {
    return this.#log.machine.describeRuns(QUEUE)[0]?.goal;
  }

  #startCheck(): void {
    const due = dueCheck(this.#goal, this.#tasks.map(toJson));
    if (due?.kind === 'repeat') this.#log.execute({ kind: 'retry', taskId: due.taskId });
    if (due?.kind !== 'add') return;
    const id = `${QUEUE}/${unusedId('check', this.#tasks)}`;
    const { batch } = this.#world.plan;
    const worktree = { run: QUEUE, base: this.#world.repository.base, verify: MAIN_VERIFY, ...(batch && { batch }) };
    this.#log.execute({
      kind: 'submit',
      key: id,
      tasks: [{ id, prompt: 'check', role: { name: 'tester' }, worktree }],
    });
  }

  #review(): void {
    const { chance, note } = this.#world;
    const waiting = this.#tasks.map(toJson).filter((task) => waitsForPerson(task, 'run'));
    for (const { id: taskId, role } of waiting) {
      const choice = role === 'tester' ? chance.pick(['accept', 'answer', 'drop']) : 'drop';
      note('user', `${choice} ${role ?? 'task'}`);
      if (choice === 'drop') this.#log.execute({ kind: 'cancel', taskId });
      else if (choice === 'answer') this.#log.execute({ kind: 'retry', taskId, answer: { by: 'user', text: 'again' } });
      else if (this.#log.execute({ kind: 'approve', taskId, by: 'user' }).ok) this.#accepted = this.#log.ledger.head;
    }
    this.#resume();
  }

  #land(held: object): void {
    const log = this.#log;
    const { head } = log.ledger;
    if (log.machine.queues.has(QUEUE)) {
      if (!log.execute({ kind: 'take-queue', queue: QUEUE, holder: 'host' }).ok) return;
      const holder = { queue: QUEUE, fence: log.machine.appliedIndex };
      const { ok } = log.execute({ kind: 'decide-landing', ...holder, into: 'main', to: head });
      if (ok && countUnmet(this.#world, head) > 0 && this.#accepted !== head) {
        throw new Violation('An open goal does not land', `${head} lands with unmet criteria`);
      }
      if (!ok && this.#tasks.findLast(({ spec }) => spec.role?.name === 'tester')?.phase.state !== 'cancelled') {
        throw new Violation('Liveness', `the run ends without landing, and its goal is ${this.#goal?.status}`);
      }
      this.#world.note('host', ok ? `landed ${this.#goal?.status}` : 'not landed');
      log.execute({ kind: 'release-queue', ...holder });
    }
    log.execute({ kind: 'finish-run', ...held });
  }

  #checkRounds(): void {
    const checks = this.#tasks.filter(({ spec }) => spec.role?.name === 'tester');
    const subjects = this.#tasks.flatMap(({ spec }) => spec.role?.subject ?? []);
    const others = subjects.filter((subject) => !checks.some(({ id }) => bareId(id) === subject));
    const rounds = subjects.length - others.length;
    const answers = checks.flatMap(({ notes }) => notes).filter(({ isAnswer }) => isAnswer).length;
    if (rounds > MAX_GOAL_ROUNDS + answers || new Set(others).size < others.length) {
      throw new Violation('Replanning ends', `the planner was called for ${subjects}`);
    }
    if (rounds >= MAX_GOAL_ROUNDS) this.#world.note('host', 'last round');
    if (others.length > 0) this.#world.note('host', 'task replanned');
    if (this.#tasks.some(({ losses, spec }) => spec.role && losses > 0)) this.#world.note('host', 'role lost');
  }
}
