import type { RunFence, TaskFence } from '#domain/commands/command.ts';
import type { QueueFence, RequestedWork, RequestId } from '#domain/commands/queue-command.ts';
import type { CriterionVerdict } from '#domain/goal/goal.ts';
import type { FollowStatus } from '#domain/run/follow.ts';
import type { AgentResult } from '#domain/task/evidence.ts';
import type { Swarm, TaskCommand } from '#index.ts';
import { claimTask, taskOf, USAGE } from './driver.ts';
import { attemptAsHelper } from './helper-attempt.ts';
import { planIn } from './level-6.ts';

const BASE = 'a'.repeat(40);
const COMMIT = 'b'.repeat(40);
const TREE = 'f'.repeat(40);
/** The head of the queue after the merge of each task. */
const HEADS = { library: '1'.repeat(40), manual: '2'.repeat(40), connect: '3'.repeat(40) };
const RESULT = { output: 'said', hooks: [] };
const CRITERION = { id: 'c1', text: 'The library is used.' };
const PULL_REQUEST = 'https://example.com/acme/app/pull/1';

/** The run that stays in the state: it was shared, its goal is met, and its pull request was followed. */
const RUN = 'unattended';
const WORKTREE = { run: RUN, base: BASE, setup: 'npm ci', setupInputs: ['package-lock.json'], verify: 'npm test' };

/** Proposes the commands and fields that log level 7 added: docs/internals/tasks.md. `state`: the state directory. */
export async function useLevel7(swarm: Swarm, state: string): Promise<void> {
  const host = await startRun(swarm, state);
  await swarm.execute({ kind: 'expire-run', ...host, renewedAt: host.fence });
  await swarm.execute({ kind: 'renew-run', ...host });
  await swarm.execute({ kind: 'report-run', ...host, reason: 'waiting for the remote' });
  await swarm.execute({ kind: 'configure', runId: RUN, maxCostMicros: 10 ** 6, hardBudget: true });
  const worktree = { ...WORKTREE, review: { when: 'findings' } };
  await swarm.execute(taskOf(`${RUN}/library`, { prompt: 'write', stallMs: 60_000, worktree }));
  await swarm.execute(taskOf(`${RUN}/manual`, { prompt: 'write', worktree: WORKTREE }));

  const library = await claimTask(swarm, `${RUN}/library`);
  await swarm.execute({ kind: 'start-queue', queue: RUN, head: BASE });
  const { fence, queue } = await swarm.execute({ kind: 'take-queue', queue: RUN, holder: 'writer' });
  const holder = { fence, queue };
  await mergeWithRepairTurn(swarm, { holder, library });
  await reachGoal(swarm, holder);
  await swarm.execute({ kind: 'release-queue', ...holder });

  await swarm.execute({ kind: 'close-run', ...host });
  const result = { into: 'main', machine: 'first', setup: 'npm ci', pullRequest: PULL_REQUEST };
  await swarm.execute({ kind: 'land-run', runId: RUN, result });
  await swarm.execute({ kind: 'finish-run', ...host });
  await follow(swarm);
}

function startRun(swarm: Swarm, state: string): Promise<RunFence> {
  const agents = { tester: { model: 'opus' }, planner: { agent: 'architect', executor: 'claude-code' } };
  const goal = { text: 'Ship it', title: 'Ship', criteria: [CRITERION], assumptions: ['Only Linux.'], ...agents };
  const sharing = { host: 'first', helpers: 'joined' } as const;
  const plan = { ...planIn(state), goal, attachments: 'notes.md: be brief', sharing };
  const budget = { maxTokens: 10 ** 6, hardBudget: true };
  return swarm.execute({ kind: 'start-run', key: `key-of-${RUN}`, name: RUN, taken: [], plan, ...budget });
}

/** `library` is reviewed, and returned for its earlier tests and for a conflict. `manual` waits for that repair. */
async function mergeWithRepairTurn(
  swarm: Swarm,
  { holder, library }: { readonly holder: QueueFence; readonly library: TaskFence },
): Promise<void> {
  await swarm.execute({ kind: 'report-capacity', ...library, use: 'checks', usage: USAGE });
  await swarm.execute({ kind: 'report-phase', ...library, phase: 'review' });
  const reviewed = await review(swarm, library);
  for (const use of ['none', 'round'] as const) await swarm.execute({ kind: 'report-capacity', ...library, use });

  const files = ['index.js', 'a.test.js'];
  const returned = { reason: 'fails', output: 'not ok', head: BASE };
  const unchecked = await enqueue(swarm, library, { reviewed, files, addedTests: ['a.test.js'] });
  const rejection = { ...returned, code: 'VERIFY_FAILED', isUnchecked: true } as const;
  await swarm.execute({ kind: 'reject-merge', ...holder, ...unchecked, rejection });
  const conflicting = await enqueue(swarm, library, { reviewed, files });
  const conflict = { ...returned, code: 'MERGE_CONFLICT' } as const;
  await swarm.execute({ kind: 'reject-merge', ...holder, ...conflicting, rejection: conflict });

  const manual = await claimTask(swarm, `${RUN}/manual`, { as: 'editor' });
  const deferred = await enqueue(swarm, manual, { files, addedTests: ['a.test.js'] });
  const repaired = await enqueue(swarm, library, { reviewed, files });
  await swarm.execute({ kind: 'report-queue', ...holder, verifyTime: { taskId: library.taskId, durationMs: 1_500 } });
  await merge(swarm, { holder, lease: library, request: repaired, from: BASE, to: HEADS.library });
  await merge(swarm, { holder, lease: manual, request: deferred, from: HEADS.library, to: HEADS.manual });
}

/** Returns the `diff` of the approving review. */
async function review(swarm: Swarm, lease: TaskFence): Promise<string> {
  const diff = 'e'.repeat(64);
  const verdict = { verdict: 'approve', summary: 'Fine.', comments: [], concerns: ['It has no caller.'] } as const;
  const given = { ...verdict, start: BASE, commit: COMMIT, diff, agent: 'reviewer', executor: 'codex', holds: [] };
  await swarm.execute({ kind: 'start-review', ...lease, commentsUpTo: 0, commit: COMMIT, output: 'said' });
  await swarm.execute({ kind: 'record-review', ...lease, call: 'first', usage: USAGE, review: given });
  return diff;
}

/** The first check finds the criterion unmet, the planner adds a task, and the second finds it met. */
async function reachGoal(swarm: Swarm, holder: QueueFence): Promise<void> {
  const check = { prompt: 'check', worktree: WORKTREE, role: { name: 'tester' } };
  await swarm.execute(taskOf(`${RUN}/check`, check));
  const unmet = {
    next: 'park',
    code: 'GOAL_UNMET',
    reason: 'unmet',
    result: verdictOn(HEADS.manual, 'unmet'),
  } as const;
  await asHelper(swarm, 'check', (lease) => ({ kind: 'fail', ...lease, ...RESULT, ...unmet }));

  const proposed = [{ id: 'connect', title: 'Connect', prompt: 'Call it.', dependsOn: [], files: ['main.js'] }];
  const result = { status: 'done', summary: 'It needs a caller.', proposed } as const;
  await asHelper(swarm, 'replan', (lease) => ({ kind: 'complete', ...lease, ...RESULT, result }));
  const connect = await claimTask(swarm, `${RUN}/connect`);
  const request = await enqueue(swarm, connect, { files: ['main.js'] });
  await merge(swarm, { holder, lease: connect, request, from: HEADS.manual, to: HEADS.connect });

  await swarm.execute(taskOf(`${RUN}/check-2`, check));
  const met = verdictOn(HEADS.connect, 'met');
  await asHelper(swarm, 'check-2', (lease) => ({ kind: 'complete', ...lease, ...RESULT, result: met }));
}

function asHelper(swarm: Swarm, name: string, end: (lease: TaskFence) => TaskCommand): Promise<void> {
  const helper = { taskId: `${RUN}/${name}`, instanceId: 'helper', machine: 'second', declined: [1] };
  return attemptAsHelper(swarm, helper, (lease) => [end(lease)]);
}

function verdictOn(commit: string, status: CriterionVerdict['status']): AgentResult {
  const criteria = [{ ...CRITERION, status, evidence: 'ran main.js' }];
  const check = { commit, tree: TREE, criteria, uncovered: ['Its speed.'], resolvedConcerns: ['k1'] };
  return { status: 'done', summary: 'Checked.', check };
}

function enqueue(swarm: Swarm, lease: TaskFence, more: Partial<RequestedWork>): Promise<RequestId> {
  const earlierTests = { outcome: 'passed', files: ['a.test.js'], failing: [], onlyAdded: true } as const;
  const work = { ...workOf(lease), checks: { earlierTests } };
  const result = { status: 'done', summary: 'Written.', concerns: ['The name is odd.'] } as const;
  const requested = { start: BASE, commit: COMMIT, ...more };
  return swarm.execute({ kind: 'enqueue', ...lease, ...RESULT, commentsUpTo: 0, result, work, requested });
}

function workOf({ taskId }: TaskFence) {
  return { branch: `raft/${taskId.replace('/', '/task/')}`, commit: COMMIT, merged: false, verified: false };
}

interface Merge extends Record<'from' | 'to', string> {
  readonly holder: QueueFence;
  readonly lease: TaskFence;
  readonly request: RequestId;
}

async function merge(swarm: Swarm, { from, holder, lease, request, to }: Merge): Promise<void> {
  const checks = { verified: true, tree: TREE, setupReused: true, passesEarlierTests: true } as const;
  const tasks = [{ ...request, commit: to }];
  await swarm.execute({ kind: 'decide-merge', ...holder, from, to, tasks, rewritten: [], ...checks });
  await swarm.execute({ kind: 'record-merge', ...holder, head: to });
  const verification = { command: WORKTREE.verify, tree: TREE, batchSize: 1, setupReused: true };
  const work = { ...workOf(lease), commit: to, merged: true, verified: true, checks: { verification } };
  await swarm.execute({ kind: 'complete', ...lease, ...RESULT, work });
}

/** `unattended-runs.ts` has the journal of a real follower. */
async function follow(swarm: Swarm): Promise<void> {
  const budget = { maxTokens: null, maxCostMicros: null, hardBudget: false };
  const empty = { bots: [], rounds: [], answers: {}, streaks: {} };
  const journal = JSON.stringify({ format: 1, pullRequestId: 'PR_1', budget, sharesBudget: false, ...empty });
  const status: FollowStatus = {
    state: 'following',
    reason: '',
    url: PULL_REQUEST,
    remote: 'origin',
    branch: `raft/${RUN}/result`,
    base: 'main',
    head: HEADS.connect,
    mergeability: 'blocked',
    checks: { counts: { failed: 1, passed: 2 }, items: [{ name: 'test', state: 'failed', url: '' }] },
    comments: { counts: { waiting: 1 }, items: [{ name: 'ann', state: 'waiting', url: `${PULL_REQUEST}#1` }] },
    repairRuns: ['repair-1'],
  };
  await swarm.execute({ kind: 'follow-run', runId: RUN, follow: { version: 1, status, journal } });
  const merged = { ...status, state: 'merged', reason: 'merged by ann' } as const;
  await swarm.execute({ kind: 'follow-run', runId: RUN, follow: { version: 2, status: merged, journal } });
}
