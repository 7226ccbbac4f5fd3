import type { TaskFence } from '#domain/commands/command.ts';
import type { QueueFence } from '#domain/commands/queue-command.ts';
import type { FindingReport } from '#domain/findings/finding.ts';
import type { AgentResult } from '#domain/task/evidence.ts';
import type { Swarm } from '#index.ts';
import { claimTask, taskOf, USAGE } from './driver.ts';
import { attemptAsHelper } from './helper-attempt.ts';
import { planIn } from './level-6.ts';
import { unchanged } from './level-8.ts';

const BASE = 'a'.repeat(40);
const COMMIT = 'b'.repeat(40);
const REPAIRED = 'c'.repeat(40);
const CORRECTED = 'd'.repeat(40);
const TREE = 'f'.repeat(40);
const RESULT = { output: 'said', hooks: [] };
const CRITERION = { id: 'c1', text: 'The manual is right.' };
const WRITTEN = { status: 'done', summary: 'Written.', concerns: ['It is long.', 'It is dry.'] } as const;

/** The run that stays in the state. It was cancelled after a repair had been corrected and then removed. */
const RUN = 'searched';
const WORKTREE = { run: RUN, base: BASE, verify: 'npm test' };
const WITH_PASS = { ...WORKTREE, secondPass: true, review: {} };

/** Proposes the commands and fields that log level 11 added: docs/internals/tasks.md. `state`: the state directory. */
export async function useLevel11(swarm: Swarm, state: string): Promise<void> {
  const goal = { text: 'Explain it', criteria: [CRITERION], assumptions: [], tester: {}, planner: {} };
  const plan = { ...planIn(state), goal, sharing: { host: 'first', helpers: 'joined' } } as const;
  await swarm.execute({ kind: 'start-run', key: `key-of-${RUN}`, name: RUN, taken: [], plan });
  await swarm.execute({ kind: 'start-queue', queue: RUN, head: BASE });
  await keepConversation(swarm);
  await abandonPass(swarm);
  await passAndReview(swarm);
  await correctRepair(swarm);
  await swarm.execute({ kind: 'cancel-run', runId: RUN, reason: 'nobody needs a manual' });
}

/** The conversation of `preface` outlives a failure, new settings and a cancellation. A later report lowers its usage. */
async function keepConversation(swarm: Swarm): Promise<void> {
  const taskId = `${RUN}/preface`;
  const preface = taskOf(taskId, { prompt: 'write', worktree: WORKTREE });
  await swarm.execute(preface);
  const lease = await claimTask(swarm, taskId);
  await swarm.execute({ kind: 'progress', ...lease, text: 'ready', source: 'pre' });
  await swarm.execute({ kind: 'report-usage', ...lease, usage: { ...USAGE, costMicros: 5_000, partialCalls: 1 } });
  await swarm.execute({ kind: 'report-usage', ...lease, usage: USAGE, workedMs: 3_600_000 });
  await swarm.execute({ kind: 'save-turn', ...lease, turn: 1, usage: USAGE, state: Buffer.from('so far') });
  await swarm.execute({ kind: 'fail', ...lease, ...RESULT, next: 'final', reason: 'out of time' });
  await swarm.execute({ kind: 'retry', taskId });
  for (const task of preface.tasks) await swarm.execute({ kind: 'revise', task: { ...task, timeoutMs: 60_000 } });
  await swarm.execute({ kind: 'cancel', taskId, reason: 'nobody needs it' });
}

async function beginPass(swarm: Swarm, task: string): Promise<TaskFence> {
  await swarm.execute(taskOf(`${RUN}/${task}`, { prompt: 'write', worktree: WITH_PASS }));
  const lease = await claimTask(swarm, `${RUN}/${task}`);
  const author = { start: BASE, result: WRITTEN, commentsUpTo: lease.fence };
  await swarm.execute({ kind: 'save-turn', ...lease, turn: 1, usage: USAGE, state: Buffer.from('the author') });
  await swarm.execute({ kind: 'record-pass', ...lease, pass: { state: 'due', authorCommit: COMMIT }, author });
  return lease;
}

async function abandonPass(swarm: Swarm): Promise<void> {
  const lease = await beginPass(swarm, 'index');
  const due = { state: 'due', authorCommit: COMMIT, hasRunCommand: true } as const;
  await swarm.execute({ kind: 'record-pass', ...lease, pass: due });
  await swarm.execute({ kind: 'record-pass', ...lease, pass: { state: 'not-done', reason: 'its context was full' } });
  await swarm.execute(unchanged(lease));
}

/** The pass of `manual` answers the author's concerns and repairs a defect. Its reviewer reads a part of the holds. */
async function passAndReview(swarm: Swarm): Promise<void> {
  const lease = await beginPass(swarm, 'manual');
  const pass = { state: 'done', authorCommit: COMMIT, commit: REPAIRED, notSearched: 'the pictures' } as const;
  const finished = { commit: REPAIRED, output: 'said', commentsUpTo: lease.fence, result: WRITTEN };
  const findings = [
    { id: 'manual#1', is: 'absent' },
    { id: 'manual#2', is: 'duplicate', of: 'manual#1' },
    { is: 'repaired', kind: 'defect', severity: 'high', summary: 'A command is wrong.', evidence: 'ran it' },
  ] as const;
  await swarm.execute({ kind: 'record-pass', ...lease, pass, findings, finished, usage: USAGE });
  const review = {
    ...({ verdict: 'request-changes', summary: 'Not yet.', scope: 'holds', coverage: 'partial' } as const),
    ...{ start: BASE, commit: REPAIRED, diff: 'e'.repeat(64), agent: 'reviewer', executor: 'codex' },
    holds: [{ kind: 'weakened', text: 'skips a test' }],
    comments: [{ file: 'manual.md', text: 'Shorten it.', finding: 'manual#1' }],
    findings: [{ id: 'manual#1', is: 'suspected', isChangeRequest: true, duplicates: ['index#1'] }],
  } as const;
  await swarm.execute({ kind: 'start-review', ...lease, ...finished });
  await swarm.execute({ kind: 'record-review', ...lease, call: 'first', usage: USAGE, review });
  await swarm.execute(unchanged(lease));
}

/** The repair of a defect causes a regression. That remains after any correction, so the repair leaves the result. */
async function correctRepair(swarm: Swarm): Promise<void> {
  const found = { is: 'reproduced', severity: 'medium', evidence: 'followed it' } as const;
  await check(swarm, 'check', [{ ...found, kind: 'defect', summary: 'A link is broken.' }]);
  await repair(swarm, { planner: 'replan', task: 'link', to: REPAIRED });
  await check(swarm, 'check-2', [
    { id: 'check#1', is: 'repaired' },
    { ...found, kind: 'regression', summary: 'An anchor is gone.', isFromRepair: true },
  ]);
  // Later levels have no correction.
  if ((await swarm.query({ kind: 'overview' })).level === 11) {
    await repair(swarm, { planner: 'replan-2', task: 'anchor', to: CORRECTED });
    await check(swarm, 'check-3', [{ ...found, id: 'check-2#1' }]);
  }
  await withQueue(swarm, (holder) => swarm.execute({ kind: 'record-merge', ...holder, head: BASE }));
}

async function check(swarm: Swarm, task: string, findings: readonly FindingReport[]): Promise<void> {
  await swarm.execute(taskOf(`${RUN}/${task}`, { prompt: 'check', worktree: WORKTREE, role: { name: 'tester' } }));
  const criteria = [{ ...CRITERION, status: 'met', evidence: 'read it' }] as const;
  const defects = findings.flatMap(({ evidence = '', summary }) => (summary ? [{ summary, evidence }] : []));
  const report = { commit: await readHead(swarm), tree: TREE, criteria, uncovered: [], resolvedConcerns: [], defects };
  await answer(swarm, task, { status: 'done', summary: 'Checked.', check: report, findings });
}

/** The planner adds `task`, which is merged as the commit `to`. */
async function repair(swarm: Swarm, { planner, task, to }: Record<'planner' | 'task' | 'to', string>): Promise<void> {
  const proposed = [{ id: task, title: 'Repair', prompt: 'Repair it.', dependsOn: [] }];
  await answer(swarm, planner, { status: 'done', summary: 'It needs a repair.', proposed });
  const from = await readHead(swarm);
  const lease = await claimTask(swarm, `${RUN}/${task}`);
  const work = { branch: `raft/${RUN}/task/${task}`, commit: to, merged: false, verified: false };
  const submitted = { ...lease, ...RESULT, commentsUpTo: lease.fence, work };
  const request = await swarm.execute({ kind: 'enqueue', ...submitted, requested: { start: from, commit: to } });
  await withQueue(swarm, async (holder) => {
    const batch = { from, to, tasks: [{ ...request, commit: to }], rewritten: [], verified: true };
    await swarm.execute({ kind: 'decide-merge', ...holder, ...batch });
    await swarm.execute({ kind: 'record-merge', ...holder, head: to });
  });
  await swarm.execute({ kind: 'complete', ...submitted, work: { ...work, merged: true, verified: true } });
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
