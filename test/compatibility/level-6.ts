import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RunFence, RunPlan } from '#domain/commands/command.ts';
import type { QueueFence } from '#domain/commands/queue-command.ts';
import type { Swarm } from '#index.ts';
import { claimTask, taskOf, USAGE, WEEK_MS } from './driver.ts';

const BASE = 'a'.repeat(40);
const COMMIT = 'b'.repeat(40);
const MERGED = 'c'.repeat(40);
const RESTACKED = 'd'.repeat(40);
const RESULT = { output: 'said', hooks: [] };
const HOLDS = [{ kind: 'weakened', text: 'skips a test' }] as const;

/** The run that stays in the state, with its task and its merge queue. */
const RUN = 'shipped';
const TASK = `${RUN}/feature`;

/** Proposes the commands and fields that log level 6 added: docs/internals/tasks.md. `state`: the state directory. */
export async function useLevel6(swarm: Swarm, state: string): Promise<void> {
  const plan = planIn(state);
  const startRun = (name: string): Promise<RunFence> =>
    swarm.execute({ kind: 'start-run', key: `key-of-${name}`, name, taken: [], plan, maxTokens: 10 ** 6 });

  await swarm.execute({ kind: 'stop-run', ...(await startRun(RUN)) });
  const host = await startRun(RUN);
  await swarm.execute({ kind: 'pause', runId: RUN, reason: 'lunch' });
  await swarm.execute({ kind: 'configure', runId: RUN, maxCostMicros: 10 ** 6 });
  await swarm.execute({ kind: 'resume', runId: RUN });
  await submitTask(swarm);
  await grantCommand(swarm);
  await reviewAndMerge(swarm);
  await land(swarm, host);

  const { runId } = await startRun('abandoned');
  await swarm.execute(taskOf(`${runId}/unstarted`, { run: 'true', gate: 'a person' }));
  await swarm.execute({ kind: 'cancel-run', runId, reason: 'nobody needs it' });
  await swarm.execute({ kind: 'delete-run', runId });
}

/** The plan of a run whose workers are those of the swarm in the state directory `state`. */
export function planIn(state: string): RunPlan {
  const roster = JSON.parse(readFileSync(join(state, 'swarm/swarm.json'), 'utf8'));
  const settings = { format: 1, storedIn: join(state, 'runs'), besides: { given: {}, otherwise: {} }, roster };
  return { base: BASE, into: 'main', leaseMs: WEEK_MS, sharesBudget: true, settings: JSON.stringify(settings) };
}

async function submitTask(swarm: Swarm): Promise<void> {
  const checks = { verify: 'npm test', testReport: 'junit.xml', testChanges: 'allow', checkChanges: 'allow' };
  const merging = { history: 'linear', batch: 2, maxFileBytes: 1_000, review: { model: 'opus' } };
  const worktree = { run: RUN, base: BASE, directory: 'app', ...checks, ...merging };
  const context = { goal: 'Ship it', files: ['app/**'], continues: 'earlier' };
  const sandbox = { sandbox: 'auto', sandboxHosts: ['example.com'] };
  await swarm.execute(taskOf(TASK, { prompt: 'write', requires: ['worktree-work'], worktree, ...context, ...sandbox }));
}

async function grantCommand(swarm: Swarm): Promise<void> {
  const denials = { denied: ['make', 'make $X'], ungrantable: [{ command: 'make $X', cause: 'it has a variable' }] };
  const parked = { reason: 'denied', next: 'park', result: { status: 'blocked', summary: 'I need make.' } } as const;
  await swarm.execute({ kind: 'fail', ...(await claimTask(swarm, TASK)), ...RESULT, ...denials, ...parked });
  await swarm.execute({ kind: 'grant', taskId: TASK, by: 'ann', commands: ['make'], scope: 'run' });
}

/** The work is approved, withdrawn, rejected by the queue, and finally merged. */
async function reviewAndMerge(swarm: Swarm): Promise<void> {
  const lease = await claimTask(swarm, TASK);
  await swarm.execute({ kind: 'start-queue', queue: RUN, head: BASE, task: lease });
  await swarm.execute({ kind: 'report-phase', ...lease, phase: 'setup', waitsFor: 'a lock' });
  await swarm.execute({ kind: 'comment', taskId: TASK, by: 'ann', text: 'Stop that.', interrupt: true });
  const attempt = { ...lease, commentsUpTo: (await swarm.query({ kind: 'overview' })).appliedIndex };
  await swarm.execute({ kind: 'record-delivery', ...attempt });

  const change = { start: BASE, commit: COMMIT };
  const diff = 'e'.repeat(64);
  const verdict = {
    verdict: 'approve',
    summary: 'Fine.',
    comments: [{ file: 'a.js', line: 1, text: 'Why?' }],
  } as const;
  const review = { ...change, ...verdict, diff, agent: 'reviewer', executor: 'claude-code', holds: HOLDS };
  await swarm.execute({ kind: 'start-review', ...attempt, commit: COMMIT, output: 'said', usage: USAGE });
  await swarm.execute({ kind: 'record-review', ...lease, call: 'first', usage: USAGE, review });

  const checks = { holds: HOLDS, earlierTests: { outcome: 'failed', files: ['a.test.js'], failing: ['a'] } } as const;
  const diffstat = { files: 1, insertions: 2, deletions: 3 };
  const work = { branch: `raft/${RUN}/task/feature`, commit: COMMIT, merged: false, verified: false, checks, diffstat };
  const requested = { ...change, reviewed: diff, tests: 'may-rename', obsoleteTests: 1 } as const;
  const enqueue = () => swarm.execute({ kind: 'enqueue', ...attempt, ...RESULT, work, requested });
  await enqueue();
  await swarm.execute({ kind: 'withdraw', ...lease });

  const holder = await takeQueue(swarm);
  const request = await enqueue();
  const base = { commit: BASE, failure: 'exit code 1' };
  await swarm.execute({ kind: 'report-queue', ...holder, verifying: [TASK], base, output: 'testing' });
  const rejection = { code: 'VERIFY_FAILED', reason: 'fails', output: 'not ok', head: BASE, isBaseRed: true } as const;
  await swarm.execute({ kind: 'reject-merge', ...holder, ...request, rejection });

  const tests = { passed: 2, failed: 0, skipped: 1 };
  const verification = { verified: true, tree: 'f'.repeat(40), tests, parentTests: tests, flaky: 'it failed' };
  const merge = { from: BASE, to: MERGED, tasks: [{ ...(await enqueue()), commit: MERGED }], rewritten: [] };
  await swarm.execute({ kind: 'decide-merge', ...holder, ...merge, ...verification });
  await swarm.execute({ kind: 'record-merge', ...holder, head: MERGED });
  await swarm.execute({ kind: 'release-queue', ...holder });
  const archived = { location: '/archive', files: 1, bytes: 9, paths: ['notes.log'] };
  const mergedWork = { ...work, commit: MERGED, merged: true, verified: true, archived };
  await swarm.execute({ kind: 'complete', ...attempt, ...RESULT, work: mergedWork });
}

/** The result is restacked on a target that has moved, and the lease of its queue expires. */
async function land(swarm: Swarm, host: RunFence): Promise<void> {
  await swarm.execute({ kind: 'close-run', ...host });
  const holder = await takeQueue(swarm);
  const rewrite = { from: MERGED, to: RESTACKED };
  await swarm.execute({ kind: 'decide-merge', ...holder, ...rewrite, tasks: [], rewritten: [rewrite], verified: true });
  await swarm.execute({ kind: 'record-merge', ...holder, head: RESTACKED });
  await swarm.execute({ kind: 'decide-landing', ...holder, into: 'main', to: RESTACKED });
  await swarm.execute({ kind: 'expire-queue', ...holder, renewedAt: holder.fence });
  await swarm.execute({ kind: 'land-run', runId: RUN, result: { into: 'main' } });
  await swarm.execute({ kind: 'finish-run', ...host });
}

async function takeQueue(swarm: Swarm): Promise<QueueFence> {
  const { fence, queue } = await swarm.execute({ kind: 'take-queue', queue: RUN, holder: 'writer' });
  return { fence, queue };
}
