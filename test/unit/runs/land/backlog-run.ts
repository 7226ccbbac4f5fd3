/** A `MergedRun` with `unfinished: skip`, whose task `a` is merged while `b` waits for an approval. Real workers do both. */
import { dueCheck } from '#domain/goal/due-steps.ts';
import { narrowGoal } from '#domain/goal/scope.ts';
import { commandFor } from '#domain/task/decision.ts';
import { PROMPT_WORK, WORKTREE_WORK } from '#domain/task/task.ts';
import type { Landing } from '#runs/land/landing-outcome.ts';
import { write } from '../../../support/worktree/repository.ts';
import { type HostOptions, type MergedRun, mergedRun, type Plan } from './merged-run.ts';

type Files = Readonly<Record<string, string>>;

export interface BacklogPlan extends Pick<Plan, 'before' | 'into' | 'worktree'> {
  /** What the tasks write, besides a file with their name. */
  readonly files?: Readonly<Record<string, Files>>;
  /** The `verify` of single tasks. */
  readonly verify?: Files;
  /** Default: only `b`. */
  readonly waiting?: readonly string[];
}

export async function backlogRun({ files, verify, waiting = ['b'], ...plan }: BacklogPlan = {}): Promise<BacklogRun> {
  const ids = ['a', ...waiting];
  const criteria = ids.map((id, at) => ({
    id: `item-${id}`,
    text: id,
    coveredBy: [id],
    item: { source: `acme/app#${at + 1}` },
  }));
  const goal = { criteria, assumptions: [], tester: {}, unfinished: 'skip' } as const;
  const run = await mergedRun({ ...plan, goal, tasks: {}, worktree: { ...plan.worktree, maxFileBytes: 50 } });
  for (const id of ids) {
    const held = id === 'a' ? {} : { [`${id}.large`]: id.repeat(100) };
    await run.work({ id, prompt: id, worktree: run.worktree({ verify: verify?.[id] }) }, ({ cwd }) => {
      write(cwd, { [`${id}.txt`]: `${id}\n`, ...held, ...files?.[id] });
      return 'DONE';
    });
  }
  return new BacklogRun(run);
}

export class BacklogRun {
  readonly run: MergedRun;
  /** The items that each tester has judged. */
  readonly judged: string[] = [];

  constructor(run: MergedRun) {
    this.run = run;
  }

  /** Hosts the run until it stops. Its tester finds every item done. */
  host(options: HostOptions = {}): Promise<Landing> {
    return this.run.host({ beforeClose: () => this.#judge(), ...options });
  }

  /** Resumes the run as a host does, applies the user's decision on a task, and hosts the run. */
  async resume(choice?: 'approve' | 'drop', id = 'b', options: HostOptions = {}): Promise<Landing> {
    const { run } = this;
    run.resume();
    await (await run.lander()).recover();
    if (choice !== undefined) await run.swarm.execute(commandFor(`r1/${id}`, { choice }, 'user'));
    await run.swarm.settled();
    await (await run.lander()).readTarget(new AbortController().signal);
    return this.host(options);
  }

  /** The states of the items, in their order. */
  async outcomes(): Promise<string | undefined> {
    return (await this.run.store.run()).goal?.items?.map(({ state }) => state).join(' ');
  }

  /** The files of the tasks and of the user in `ref`. */
  files(ref = 'main'): string {
    return this.run
      .files(ref)
      .filter((path) => path !== 'base.txt' && !path.endsWith('.large'))
      .join(' ');
  }

  async #judge(): Promise<void> {
    const { store, swarm } = this.run;
    const [record, tasks] = [await store.run(), await store.tasks()];
    if (dueCheck(record, tasks) === undefined) return;
    const { criteria: due } = narrowGoal(record.plannedGoal, tasks);
    const taskId = `r1/check-${this.judged.push(due.map(({ id }) => id).join(' '))}`;
    swarm.log.submit({ id: taskId, prompt: 'Check', role: { name: 'tester' }, worktree: this.run.worktree() });
    swarm.log.register('tester', { runKey: 'r1', capabilities: [PROMPT_WORK, WORKTREE_WORK] });
    const { assigned } = swarm.log.ok({ kind: 'assign', assignments: [{ taskId, instanceId: 'tester' }] });
    const criteria = due.map(({ id, text }) => ({ id, text, status: 'met', evidence: 'ran', outcome: { is: 'done' } }));
    const commit = record.queue.head;
    const check = { commit, tree: commit, criteria, uncovered: [], resolvedConcerns: [] };
    const result = { status: 'done', summary: '', check };
    swarm.log.ok({ kind: 'complete', taskId, fence: assigned[0]?.fence, result });
    swarm.log.ok({ kind: 'unregister', instanceId: 'tester', life: 'first', cause: 'stopped' });
  }
}
