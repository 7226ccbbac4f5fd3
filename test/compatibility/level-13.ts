import { MAX_SPECIFICATION_CHARS } from '#base/limits/tasks.ts';
import type { RunFence, TaskFence } from '#consensus/tasks/commands/command.ts';
import type { QueueFence } from '#consensus/tasks/commands/queue-command.ts';
import type { CriterionVerdict, RunGoal } from '#consensus/tasks/goal/goal.ts';
import { NOT_PLANNED_SOURCE } from '#consensus/tasks/goal/issue-reading.ts';
import type { AgentResult } from '#consensus/tasks/task/evidence.ts';
import type { Swarm, TaskCommand } from '#index.ts';
import { claimTask, taskOf, USAGE } from './driver.ts';
import { attemptAsHelper } from './helper-attempt.ts';
import { planIn } from './level-6.ts';

const BASE = 'a'.repeat(40);
const TREE = 'f'.repeat(40);
const RESULT = { output: 'said', hooks: [] };
const NO_PROPOSAL = { status: 'done', summary: 'Nothing helps.', proposed: [] } as const;
const FIRST = { host: 'first', helpers: 'joined' } as const;

const textOf = (item: string): string => `The wish of ${item}`;

/** The tasks that cover `item-1`, `item-2` and so on. */
type Coverage = readonly string[];

/** Proposes the commands and fields that log level 13 added: docs/internals/tasks.md. `state`: the state directory. */
export async function useLevel13(swarm: Swarm, state: string): Promise<void> {
  await landInParts(new Backlog(swarm, { state, id: 'skipping' }));
  await reachReserve(new Backlog(swarm, { state, id: 'reserving' }));

  // It is deleted, because the facts of the recording would have the whole text.
  const specification = 'Write. '.repeat(MAX_SPECIFICATION_CHARS / 6);
  const plan = { ...planIn(state), goal: { text: 'Write a lot', specification, criteria: [], assumptions: [] } };
  const { runId } = await swarm.execute({ kind: 'start-run', key: 'key-of-wordy', name: 'wordy', taken: [], plan });
  await swarm.execute({ kind: 'cancel-run', runId, reason: 'too long' });
  await swarm.execute({ kind: 'delete-run', runId });
}

/** Of five items, one lands at once, one stays unmet, one is not planned any more, and two wait for the user. */
async function landInParts(run: Backlog): Promise<void> {
  const { id: runId, swarm } = run;
  const coverage = ['manual', 'cover', 'badge', 'logo', 'logo'];
  const lost = await run.start(coverage);
  for (const task of new Set(coverage)) await run.add(task);
  for (const task of ['manual', 'cover', 'badge']) await run.merge(task);
  // One of its two items may be the cause, so the planner is asked.
  const refused = { next: 'park', code: 'COMMIT_REFUSED', reason: 'a hook refuses the commit' } as const;
  await swarm.execute({ kind: 'fail', ...(await run.claim('logo')), ...RESULT, ...refused });
  await run.answerAsPlanner(NO_PROPOSAL);
  await run.check('check', { 'item-1': 'met', 'item-2': 'unmet', 'item-3': 'met' });
  await run.answerAsPlanner(NO_PROPOSAL);
  await expectRefusal('WRONG_STATE', swarm.execute({ kind: 'close-run', ...lost }));
  await run.add('take-out', { takesOut: ['item-2'] });
  await run.merge('take-out');

  const changes = [
    { item: 'item-1', text: 'acme/app#1 was edited' },
    { item: 'item-3', text: 'acme/app#3 was closed as not planned', isNotPlanned: true },
  ] as const;
  for (const issues of [
    { changes, defaultBranch: 'main' },
    { changes, defaultBranch: 'main', error: 'GitHub is down' },
  ])
    await swarm.execute({ kind: 'report-run', ...lost, reason: '', issues });
  await run.add('take-out-2', { takesOut: ['item-3'], source: NOT_PLANNED_SOURCE });
  await run.merge('take-out-2');
  await run.check('check-2', { 'item-1': 'met' }, 'A link is broken.');
  await run.answerAsPlanner(NO_PROPOSAL);

  // A stand-in lands nothing, so the starting machine takes the closed run back.
  await swarm.execute({ kind: 'expire-run', ...lost, renewedAt: lost.fence });
  const standIn = await swarm.execute({ kind: 'take-run', ...lost, ...FIRST, host: 'second', isStandIn: true });
  await swarm.execute({ kind: 'close-run', ...standIn });
  await swarm.execute({ kind: 'close-run', ...(await swarm.execute({ kind: 'take-run', ...standIn, ...FIRST })) });
  const commit = await run.readHead();
  await run.withQueue((holder) => swarm.execute({ kind: 'decide-landing', ...holder, into: 'main', to: commit }));
  await swarm.execute({ kind: 'land-run', runId, result: { part: { into: 'main', commit }, machine: 'first' } });

  // The rest is judged without the landed item, and has its own repair of defects.
  await run.start(coverage);
  await swarm.execute({ kind: 'retry', taskId: `${runId}/logo` });
  await run.merge('logo');
  await run.check('check-3', { 'item-4': 'met', 'item-5': 'met' }, 'The logo is blurred.');
  await run.answerAsPlanner(NO_PROPOSAL);
  await swarm.execute({ kind: 'cancel-run', runId, reason: 'nobody needs the rest' });
}

/** The coders stop before the limit. The tester and the removal use the reserve, and the planner gets none of it. */
async function reachReserve(run: Backlog): Promise<void> {
  const { id: runId, swarm } = run;
  const coverage = ['manual', 'cover', 'logo'];
  const host = await run.start(coverage, { maxTokens: 1_200, hardBudget: true });
  for (const task of coverage) await run.add(task);
  for (const task of ['manual', 'cover']) await run.merge(task);
  const lease = await run.claim('logo');
  await swarm.execute({ kind: 'report-usage', ...lease, usage: USAGE });
  await swarm.execute({ kind: 'release', ...lease, reason: 'stopped' });
  await expectRefusal('BUDGET_EXHAUSTED', run.claim('logo'));
  await run.check('check', { 'item-1': 'met', 'item-2': 'unmet' });
  await run.add('take-out', { takesOut: ['item-2'] });
  await run.merge('take-out');
  await run.check('check-2', { 'item-1': 'met' });
  await swarm.execute({ kind: 'close-run', ...host });
  // A higher limit lifts the reserve, and more usage sets another.
  await run.start(coverage, { maxTokens: 12_000 });
  await run.merge('logo');
  await run.add('extra');
  const usage = { ...USAGE, inputTokens: 9_000 };
  await swarm.execute({ kind: 'release', ...(await run.claim('extra')), reason: 'stopped', usage });
  await swarm.execute({ kind: 'cancel-run', runId, reason: 'too expensive' });
}

async function expectRefusal(code: string, outcome: Promise<unknown>): Promise<void> {
  const error = await outcome.then(
    () => new Error(`the command was accepted instead of refused with ${code}`),
    (refusal) => (refusal.code === code ? undefined : refusal),
  );
  if (error !== undefined) throw error;
}

/** A shared run with `unfinished: skip`. Takes the parts of its host, its agents and its merge queue. */
class Backlog {
  readonly swarm: Swarm;
  readonly id: string;
  readonly #state: string;

  constructor(swarm: Swarm, { id, state }: Record<'id' | 'state', string>) {
    this.swarm = swarm;
    this.id = id;
    this.#state = state;
  }

  /** Starts or resumes the run. */
  start(coverage: Coverage, limits: { maxTokens?: number; hardBudget?: true } = {}): Promise<RunFence> {
    const criteria = coverage.map((task, at) => ({
      id: `item-${at + 1}`,
      text: textOf(`item-${at + 1}`),
      coveredBy: [task],
      item: { source: `acme/app#${at + 1}` },
    }));
    const goal: RunGoal = { text: 'Wishes', criteria, assumptions: [], tester: {}, planner: {}, unfinished: 'skip' };
    const plan = { ...planIn(this.#state), goal, sharing: FIRST };
    const { id: name } = this;
    return this.swarm.execute({ kind: 'start-run', key: `key-of-${name}`, name, taken: [], plan, ...limits });
  }

  async add(task: string, { takesOut, ...more }: { takesOut?: string[]; source?: string; role?: object } = {}) {
    const worktree = { run: this.id, base: BASE, verify: 'npm test', ...(takesOut && { takesOut }) };
    await this.swarm.execute(taskOf(`${this.id}/${task}`, { prompt: 'work', worktree, ...more }));
  }

  claim(task: string): Promise<TaskFence> {
    return claimTask(this.swarm, `${this.id}/${task}`);
  }

  async merge(task: string): Promise<void> {
    const { swarm } = this;
    const [from, lease] = [await this.readHead(), await this.claim(task)];
    const commit = String(lease.fence).padStart(40, 'c');
    const work = { branch: `raft/${this.id}/task/${task}`, commit, merged: false, verified: false };
    const submitted = { ...lease, ...RESULT, commentsUpTo: lease.fence, work };
    await swarm.execute({ kind: 'start-queue', queue: this.id, head: from });
    const request = await swarm.execute({ kind: 'enqueue', ...submitted, requested: { start: from, commit } });
    await this.withQueue(async (holder) => {
      const batch = { from, to: commit, tasks: [{ ...request, commit }], rewritten: [], verified: true };
      await swarm.execute({ kind: 'decide-merge', ...holder, ...batch });
      await swarm.execute({ kind: 'record-merge', ...holder, head: commit });
    });
    await swarm.execute({ kind: 'complete', ...submitted, work: { ...work, merged: true, verified: true } });
  }

  /** Adds a tester, which reports these verdicts by the ids of the items. */
  async check(task: string, verdicts: Readonly<Record<string, 'met' | 'unmet'>>, defect?: string): Promise<void> {
    await this.add(task, { role: { name: 'tester' } });
    const evidence = 'read it';
    const criteria = Object.entries(verdicts).map(
      ([id, status]): CriterionVerdict => ({ id, text: textOf(id), status, evidence }),
    );
    const defects = defect === undefined ? [] : [{ summary: defect, evidence }];
    const check = { commit: await this.readHead(), tree: TREE, criteria, uncovered: [], resolvedConcerns: [], defects };
    const findings = defects.map((one) => ({ ...one, is: 'reproduced', kind: 'defect', severity: 'high' }) as const);
    const said = { ...RESULT, result: { status: 'done', summary: 'Checked.', check, findings } } as const;
    await this.#attempt(`${this.id}/${task}`, (lease) =>
      criteria.every(({ status }) => status === 'met')
        ? { kind: 'complete', ...lease, ...said }
        : { kind: 'fail', ...lease, ...said, next: 'park', code: 'GOAL_UNMET', reason: 'unmet' },
    );
  }

  /** Completes the task that the log has added for the planner. */
  async answerAsPlanner(result: AgentResult): Promise<void> {
    const tasks = await this.swarm.query({ kind: 'tasks' });
    const task = tasks.find(({ role, runId, state }) => runId === this.id && role === 'planner' && state === 'queued');
    if (task === undefined) throw new Error(`no task of run ${this.id} waits for the planner`);
    await this.#attempt(task.id, (lease) => ({ kind: 'complete', ...lease, ...RESULT, result }));
  }

  async withQueue(use: (holder: QueueFence) => Promise<unknown>): Promise<void> {
    const { fence, queue } = await this.swarm.execute({ kind: 'take-queue', queue: this.id, holder: 'writer' });
    await use({ fence, queue });
    await this.swarm.execute({ kind: 'release-queue', fence, queue });
  }

  async readHead(): Promise<string> {
    return (await this.swarm.query({ kind: 'runs' })).find(({ id }) => id === this.id)?.queue?.head ?? BASE;
  }

  #attempt(taskId: string, end: (lease: TaskFence) => TaskCommand): Promise<void> {
    const helper = { taskId, instanceId: 'adviser', machine: 'second', executor: 'codex' };
    return attemptAsHelper(this.swarm, helper, (lease) => [end(lease)]);
  }
}
