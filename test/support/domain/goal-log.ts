import type { TaskFence } from '#domain/commands/command.ts';
import { dueCheck } from '#domain/goal/due-steps.ts';
import { leaseOf } from '#domain/task/task.ts';
import { unusedId } from '#domain/task/task-id.ts';
import { toJson } from '#domain/task/task-json.ts';
import { BASE, MergeLog } from './merge-log.ts';
import { PLAN } from './run-log.ts';

const CRITERIA = ['c1', 'c2', 'c3', 'c4', 'c5'].map((id) => ({ id, text: `${id} holds` }));

/** A `MergeLog` whose run has five criteria, a tester, a planner and a worker. */
export class GoalLog extends MergeLog {
  hosted = this.host;

  constructor(goal: object = {}, more: object = {}) {
    super();
    this.ok({ kind: 'raise-level', level: 7 });
    this.resume(goal, more);
  }

  /** Raises the level as an upgrade does, after which the worker and the holder of the queue start again. */
  upgrade(level: number): void {
    this.ok({ kind: 'raise-level', level });
    this.addWorker('worker', 10);
    this.holder = this.take('holder');
  }

  resume(changes: object = {}, more: object = {}): void {
    const goal = JSON.parse(
      JSON.stringify({ criteria: CRITERIA, assumptions: [], tester: {}, planner: {}, ...changes }),
    );
    this.hosted = this.start('r', { plan: { ...PLAN, base: BASE, goal }, ...more });
    this.holder = this.take('holder');
    if (!this.machine.instances.has('worker')) this.addWorker('worker', 10);
  }

  override held(name: string): TaskFence {
    const taskId = `r/${name}`;
    this.at += 120_000;
    this.ok({ kind: 'assign', assignments: [{ taskId, instanceId: 'worker' }] });
    const fence = leaseOf(this.task(taskId))?.fence;
    if (fence === undefined) throw new Error(`${name} is not ready`);
    return { taskId, fence };
  }

  get goal() {
    return this.run('r').goal;
  }

  get due() {
    return dueCheck(this.run('r'), [...this.machine.tasks.values()].map(toJson), this.machine.level);
  }

  /** The state of each task, by bare id. */
  get states() {
    return Object.fromEntries([...this.machine.tasks.values()].map(({ id, phase }) => [id.slice(2), phase.state]));
  }

  /** Merges a task, which is added if it is new. */
  work(name: string, more = {}): void {
    if (!this.machine.tasks.has(`r/${name}`)) this.add(name, {}, more);
    this.enqueue(name);
    this.merge(name);
    this.ok({ kind: 'complete', ...this.held(name) });
  }

  addCheck(worktree = {}): string {
    const id = unusedId('check', [...this.machine.tasks.values()]);
    this.add(id, worktree, { role: { name: 'tester' } });
    return id;
  }

  /** The result of a tester for whom the first `count` criteria have `status`. */
  verdicts(count: number, status = 'unmet') {
    const criteria = CRITERIA.map((one, at) => ({
      ...one,
      status: at < count ? status : 'met',
      evidence: `ran ${one.id}`,
    }));
    const check = { commit: this.view.head, tree: BASE, criteria, uncovered: [], resolvedConcerns: [] };
    return { status: 'done', summary: '', check };
  }

  check(unmet: number, name = this.addCheck(), status = 'unmet'): void {
    const result = this.verdicts(unmet, status);
    if (unmet === 0) this.ok({ kind: 'complete', ...this.held(name), result });
    else this.stop(name, { code: 'GOAL_UNMET', result });
  }

  /** A check that meets every criterion, and has reproduced a defect. */
  findDefect(name = this.addCheck()): void {
    this.ok({ kind: 'raise-level', level: 8 });
    const { check, ...result } = this.verdicts(0);
    const defects = [{ summary: 'No default.', evidence: 'ran it without a name' }];
    this.ok({ kind: 'complete', ...this.held(name), result: { ...result, check: { ...check, defects } } });
  }

  /** Parks a task as blocked, unless `more` says otherwise. */
  stop(name: string, more = {}) {
    return this.apply({ kind: 'fail', ...this.held(name), next: 'park', code: 'BLOCKED', reason: 'stuck', ...more });
  }

  /** The answer of the latest planner. */
  propose(...tasks: readonly (string | object)[]): void {
    const name = Object.keys(this.states).findLast((id) => id.startsWith('replan')) ?? '';
    const defaults = { title: 'Fix', prompt: 'new work', dependsOn: [] };
    const proposed = tasks.map((task) => ({ ...defaults, ...(typeof task === 'string' ? { id: task } : task) }));
    this.ok({ kind: 'complete', ...this.held(name), result: { status: 'done', summary: 'thought', proposed } });
  }

  /** The phase that the run enters, or the error code. */
  close() {
    const code = this.code({ kind: 'close-run', ...this.hosted });
    return code === 'ok' ? this.machine.runs.get('r')?.phase : code;
  }

  land(): string {
    return this.code({ kind: 'decide-landing', ...this.take('holder'), into: 'main', to: this.view.head });
  }
}
