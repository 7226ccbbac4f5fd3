import type { QueueFence, StackedWork } from '#domain/commands/queue-command.ts';
import type { FindingReport } from '#domain/findings/finding.ts';
import type { CriterionVerdict } from '#domain/goal/goal.ts';
import type { ItemDivision } from '#domain/item/division.ts';
import type { AgentResult } from '#domain/task/evidence.ts';
import type { Swarm } from '#index.ts';
import { claimTask, taskOf, USAGE } from './driver.ts';
import { attemptAsHelper } from './helper-attempt.ts';
import { planIn } from './level-6.ts';

const commitOf = (digit: number): string => String(digit).repeat(40);

const BASE = 'a'.repeat(40);
const TREE = 'f'.repeat(40);
const RESULT = { output: 'said', hooks: [] };
const DIVISION: ItemDivision = {
  digest: 'e'.repeat(64),
  wholeFiles: '2',
  parts: [
    { message: 'Add the index', items: ['item-1'], lines: '1-40,77' },
    { message: 'Tidy up', items: [], lines: '41-76' },
  ],
};

/** The run that stays in the state. It was cancelled after a repair had stayed despite its damage, and an item was reverted. */
const RUN = 'itemized';
const WORKTREE = { run: RUN, base: BASE, verify: 'npm test', history: 'linear', commitPerItem: true } as const;

const QUESTION = { is: 'open', reason: 'Which file is the logo?' } as const;
const DUPLICATE = { is: 'duplicate', of: 'item-1', reason: 'It asks for the same.' } as const;
/** The criteria of each area. */
const AREAS = {
  text: [
    { id: 'item-1', text: 'An index', coveredBy: ['manual'], item: { source: 'acme/app#1' } },
    { id: 'item-2', text: 'A register', coveredBy: [], item: { outcome: DUPLICATE } },
  ],
  pictures: [
    { id: 'item-3', text: 'A logo', coveredBy: ['manual'], item: {} },
    { id: 'item-4', text: 'A cover', coveredBy: ['cover'], item: {} },
  ],
} as const;
const VERDICTS: Readonly<Record<string, Pick<CriterionVerdict, 'outcome' | 'status'>>> = {
  'item-2': { status: 'met', outcome: DUPLICATE },
  'item-3': { status: 'unmet', outcome: QUESTION },
};

/** Proposes the commands and fields that log level 12 added: docs/internals/tasks.md. `state`: the state directory. */
export async function useLevel12(swarm: Swarm, state: string): Promise<void> {
  const criteria = Object.entries(AREAS).flatMap(([area, items]) => items.map((item) => ({ ...item, area })));
  const goal = { text: 'Work through the wishes', criteria, assumptions: [], tester: {}, planner: {} };
  const plan = { ...planIn(state), goal, sharing: { host: 'first', helpers: 'joined' } } as const;
  await swarm.execute({ kind: 'start-run', key: `key-of-${RUN}`, name: RUN, taken: [], plan });
  await swarm.execute({ kind: 'start-queue', queue: RUN, head: BASE });
  await mergeInParts(swarm);
  await swarm.execute(taskOf(`${RUN}/cover`, { prompt: 'draw', worktree: WORKTREE }));
  const whyUndivided = 'a commit in between conflicts';
  await merge(swarm, 'cover', { stacked: { commit: commitOf(5), whyUndivided }, division: DIVISION });
  await keepRepair(swarm);
  await revertItem(swarm);
  await swarm.execute({ kind: 'cancel-run', runId: RUN, reason: 'nobody has a logo' });
}

/** The author and the pass of `manual` make claims about items. It is merged as two commits, which a restack replaces. */
async function mergeInParts(swarm: Swarm): Promise<void> {
  const manual = taskOf(`${RUN}/manual`, { prompt: 'draft', worktree: { ...WORKTREE, secondPass: true } });
  await swarm.execute(manual);
  for (const task of manual.tasks) await swarm.execute({ kind: 'revise', task: { ...task, prompt: 'write' } });
  const lease = await claimTask(swarm, `${RUN}/manual`);
  const [authorCommit, commentsUpTo] = [commitOf(2), lease.fence];
  const first = { status: 'done', summary: 'Begun.', items: [{ id: 'item-3', is: 'partial' }] } as const;
  const author = { start: BASE, result: first, commentsUpTo };
  await swarm.execute({ kind: 'record-pass', ...lease, pass: { state: 'due', authorCommit }, author });
  const result = { status: 'done', summary: 'Written.', items: [{ id: 'item-3', ...QUESTION }] } as const;
  const finished = { commit: authorCommit, output: 'said', commentsUpTo, result };
  const pass = { state: 'done', authorCommit, commit: authorCommit } as const;
  await swarm.execute({ kind: 'record-pass', ...lease, pass, finished, usage: USAGE });
  await swarm.execute({ kind: 'fail', ...lease, ...RESULT, result, next: 'final', reason: 'out of time' });
  await swarm.execute({ kind: 'retry', taskId: lease.taskId });

  const parts = DIVISION.parts.map(({ items }, at) => ({ commit: commitOf(at + 1), items }));
  await merge(swarm, 'manual', { stacked: { commit: commitOf(2), parts }, division: DIVISION, result });
  const rewritten = [1, 2].map((digit) => ({ from: commitOf(digit), to: commitOf(digit + 2) }));
  await withQueue(swarm, async (holder) => {
    const batch = { from: commitOf(2), to: commitOf(4), tasks: [], rewritten, verified: true };
    await swarm.execute({ kind: 'decide-merge', ...holder, ...batch });
    await swarm.execute({ kind: 'record-merge', ...holder, head: batch.to });
  });
}

/** The first repair of a `high` defect causes two regressions. Both testers rate one, and the higher rating is `medium`. */
async function keepRepair(swarm: Swarm): Promise<void> {
  const found = { is: 'reproduced', evidence: 'followed it' } as const;
  const defect = { ...found, kind: 'defect', summary: 'A link is broken.' } as const;
  await checkRound(swarm, 1, { text: [{ ...defect, severity: 'high' }], pictures: [] });
  const proposed = [{ id: 'link', title: 'Repair', prompt: 'Repair it.', dependsOn: [] }];
  await answer(swarm, 'replan', { status: 'done', summary: 'It needs a repair.', proposed });
  await merge(swarm, 'link', { stacked: { commit: commitOf(6) } });
  const damage = { ...found, kind: 'regression', severity: 'low', isFromRepair: true } as const;
  await checkRound(swarm, 2, {
    text: [
      { id: 'check-1-text#1', is: 'repaired' },
      { ...damage, summary: 'An anchor is gone.' },
      { ...damage, summary: 'A line is too long.' },
    ],
    pictures: [{ ...damage, id: 'check-2-text#1', severity: 'medium' }],
  });
}

/** One task reverts two commits of `item-1`. */
async function revertItem(swarm: Swarm): Promise<void> {
  const { submittedIndex } = (await swarm.query({ kind: 'task', id: `${RUN}/manual` })) ?? {};
  const source = `revert:${RUN}/manual@${submittedIndex}#item-1`;
  const worktree = { ...WORKTREE, reverts: commitOf(6), revertsAlso: [commitOf(3)] };
  await swarm.execute(taskOf(`${RUN}/revert-item-1`, { prompt: 'revert', source, worktree }));
  await merge(swarm, 'revert-item-1', { stacked: { commit: commitOf(7) } });
}

async function checkRound(
  swarm: Swarm,
  round: number,
  reports: Readonly<Record<keyof typeof AREAS, readonly FindingReport[]>>,
): Promise<void> {
  const areas = ['text', 'pictures'] as const;
  const testerOf = (area: string) => ({ prompt: 'check', worktree: WORKTREE, role: { name: 'tester', area, round } });
  const tasks = areas.flatMap((area) => taskOf(`${RUN}/check-${round}-${area}`, testerOf(area)).tasks);
  await swarm.execute({ kind: 'submit', key: `key of round ${round} of ${RUN}`, tasks });
  for (const area of areas) {
    const findings = reports[area];
    const criteria = AREAS[area].map(
      ({ id, text }): CriterionVerdict => ({ id, text, status: 'met', evidence: 'read it', ...VERDICTS[id] }),
    );
    const defects = findings.flatMap(({ evidence = '', summary }) => (summary ? [{ summary, evidence }] : []));
    const check = { commit: await readHead(swarm), tree: TREE, criteria, uncovered: [], resolvedConcerns: [], defects };
    await answer(swarm, `check-${round}-${area}`, { status: 'done', summary: 'Checked.', check, findings });
  }
}

interface Merge {
  readonly stacked: StackedWork;
  readonly division?: ItemDivision;
  readonly result?: AgentResult;
}

async function merge(swarm: Swarm, task: string, { division, result, stacked }: Merge): Promise<void> {
  const [from, { commit, parts }] = [await readHead(swarm), stacked];
  const lease = await claimTask(swarm, `${RUN}/${task}`);
  const work = { branch: `raft/${RUN}/task/${task}`, commit, merged: false, verified: false };
  const submitted = { ...lease, ...RESULT, ...(result && { result }), commentsUpTo: lease.fence, work };
  const requested = { start: from, commit, ...(division && { division }) };
  const request = await swarm.execute({ kind: 'enqueue', ...submitted, requested });
  await withQueue(swarm, async (holder) => {
    const batch = { from, to: commit, tasks: [{ ...request, ...stacked }], rewritten: [], verified: true };
    await swarm.execute({ kind: 'decide-merge', ...holder, ...batch });
    await swarm.execute({ kind: 'record-merge', ...holder, head: commit });
  });
  const merged = { ...work, merged: true, verified: true, ...(parts && { parts }) };
  await swarm.execute({ kind: 'complete', ...submitted, work: merged });
}

async function withQueue(swarm: Swarm, use: (holder: QueueFence) => Promise<unknown>): Promise<void> {
  const { fence, queue } = await swarm.execute({ kind: 'take-queue', queue: RUN, holder: 'writer' });
  await use({ fence, queue });
  await swarm.execute({ kind: 'release-queue', fence, queue });
}

async function readHead(swarm: Swarm): Promise<string> {
  return (await swarm.query({ kind: 'runs' })).find(({ id }) => id === RUN)?.queue?.head ?? BASE;
}

function answer(swarm: Swarm, task: string, result: AgentResult): Promise<void> {
  const helper = { taskId: `${RUN}/${task}`, instanceId: 'adviser', machine: 'second', executor: 'codex' };
  return attemptAsHelper(swarm, helper, (lease) => [{ kind: 'complete', ...lease, ...RESULT, result }]);
}
