import type { RunFence, TaskFence } from '#domain/commands/command.ts';
import type { QueueFence } from '#domain/commands/queue-command.ts';
import type { CriterionVerdict, GoalCheck, RunGoal } from '#domain/goal/goal.ts';
import type { ItemDivision, MergedPart } from '#domain/item/division.ts';
import type { AgentResult } from '#domain/task/evidence.ts';
import type { Swarm, TaskCommand } from '#index.ts';
import { claimTask, taskOf } from './driver.ts';
import { attemptAsHelper } from './helper-attempt.ts';
import { planIn } from './level-6.ts';

const BASE = 'a'.repeat(40);
const TREE = 'f'.repeat(40);
export const RESULT = { output: 'said', hooks: [] };
export const NO_PROPOSAL = { status: 'done', summary: 'Nothing helps.', proposed: [] } as const;
export const FIRST = { host: 'first', helpers: 'joined' } as const;

const textOf = (item: string): string => `The wish of ${item}`;

/** The tasks that cover `item-1`, `item-2` and so on. */
type Coverage = readonly string[];

/** What a tester reports besides its verdicts. */
type Evidence = Pick<AgentResult, 'findings'> & Pick<GoalCheck, 'proofs'>;

/** A shared run with `unfinished: skip`. Takes the parts of its host, its agents and its merge queue. */
export class Backlog {
  readonly swarm: Swarm;
  readonly id: string;
  readonly #state: string;
  readonly #goal: Partial<RunGoal>;

  constructor(swarm: Swarm, { goal = {}, id, state }: Record<'id' | 'state', string> & { goal?: Partial<RunGoal> }) {
    this.swarm = swarm;
    this.id = id;
    this.#state = state;
    this.#goal = goal;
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
    const plan = { ...planIn(this.#state), goal: { ...goal, ...this.#goal }, sharing: FIRST };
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

  /** Merges a task as one commit. `part` is that commit in a division of the task's change. */
  async merge(task: string, part?: ItemDivision['parts'][number]): Promise<MergedPart> {
    const { swarm } = this;
    const [from, lease] = [await this.readHead(), await this.claim(task)];
    const commit = String(lease.fence).padStart(40, 'c');
    const work = { branch: `raft/${this.id}/task/${task}`, commit, merged: false, verified: false };
    const submitted = { ...lease, ...RESULT, commentsUpTo: lease.fence, work };
    await swarm.execute({ kind: 'start-queue', queue: this.id, head: from });
    const merged = { commit, items: part?.items ?? [], ...(part?.amended && { amended: part.amended }) };
    const division = part && { division: { digest: 'e'.repeat(64), wholeFiles: '', parts: [part] } };
    const divided = part && { parts: [merged] };
    const requested = { start: from, commit, ...division };
    const request = await swarm.execute({ kind: 'enqueue', ...submitted, requested });
    await this.withQueue(async (holder) => {
      const batch = { from, to: commit, tasks: [{ ...request, commit, ...divided }], rewritten: [], verified: true };
      await swarm.execute({ kind: 'decide-merge', ...holder, ...batch });
      await swarm.execute({ kind: 'record-merge', ...holder, head: commit });
    });
    await swarm.execute({
      kind: 'complete',
      ...submitted,
      work: { ...work, merged: true, verified: true, ...divided },
    });
    return merged;
  }

  /** Adds a tester, which reports these verdicts by the ids of the items. */
  async check(
    task: string,
    verdicts: Readonly<Record<string, 'met' | 'unmet'>>,
    defect?: string,
    more: Evidence = {},
  ): Promise<void> {
    await this.add(task, { role: { name: 'tester' } });
    const evidence = 'read it';
    const criteria = Object.entries(verdicts).map(
      ([id, status]): CriterionVerdict => ({ id, text: textOf(id), status, evidence }),
    );
    const defects = defect === undefined ? [] : [{ summary: defect, evidence }];
    const check = {
      commit: await this.readHead(),
      tree: TREE,
      criteria,
      uncovered: [],
      resolvedConcerns: [],
      defects,
      ...(more.proofs && { proofs: more.proofs }),
    };
    const findings =
      more.findings ?? defects.map((one) => ({ ...one, is: 'reproduced', kind: 'defect', severity: 'high' }) as const);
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
