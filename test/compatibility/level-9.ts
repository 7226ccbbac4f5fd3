import type { RunFence, TaskFence } from '#domain/commands/command.ts';
import type { Swarm, TaskCommand } from '#index.ts';
import { claimTask, taskOf, USAGE } from './driver.ts';
import { attemptAsHelper, HELPER } from './helper-attempt.ts';
import { planIn } from './level-6.ts';

const BASE = 'a'.repeat(40);
const COMMIT = 'b'.repeat(40);
const MERGED = 'c'.repeat(40);
const RESULT = { output: 'said', hooks: [] };
const ACP_AGENT = { executor: 'acp: judge --acp' };

/** The run that stays in the state, with its incidents. It was cancelled before its goal was checked. */
const RUN = 'eventful';
const WORKTREE = { run: RUN, base: BASE, verify: 'npm test', review: ACP_AGENT };

/** Proposes the commands and fields that log level 9 added: docs/internals/tasks.md. `state`: the state directory. */
export async function useLevel9(swarm: Swarm, state: string): Promise<void> {
  const host = await startRun(swarm, state);
  await swarm.execute({ kind: 'start-queue', queue: RUN, head: BASE });
  for (const reason of ['waiting out an outage (network): no route', ''])
    await swarm.execute({ kind: 'report-run', ...host, reason });
  await reviseApprovedWork(swarm);
  await mergePlainRevert(swarm);
  await exhaustAccounts(swarm);
  await swarm.execute({ kind: 'cancel-run', runId: RUN, reason: 'no credit is left' });
}

function startRun(swarm: Swarm, state: string): Promise<RunFence> {
  const criteria = [{ id: 'c1', text: 'The manual is right.', coveredBy: ['manual'] }];
  const goal = { text: 'Explain it', criteria, assumptions: [], tester: ACP_AGENT };
  const plan = { ...planIn(state), goal, sharing: { host: 'first', helpers: 'joined' } } as const;
  return swarm.execute({ kind: 'start-run', key: `key-of-${RUN}`, name: RUN, taken: [], plan });
}

/** A message withdraws the approval of `manual`. The review of the revised work restates its concerns. */
async function reviseApprovedWork(swarm: Swarm): Promise<void> {
  const taskId = `${RUN}/manual`;
  const holds = [{ kind: 'weakened', text: 'skips a test' }] as const;
  const parked = { kind: 'fail', ...RESULT, next: 'park', reason: 'held back' } as const;
  await swarm.execute(taskOf(taskId, { prompt: 'write', worktree: WORKTREE }));
  const first = await claimTask(swarm, taskId);
  await swarm.execute({ ...parked, ...first, work: { ...workOf(first), checks: { holds } } });
  await swarm.execute({ kind: 'approve', taskId, by: 'ann' });

  const lease = await claimTask(swarm, taskId);
  await swarm.execute({ kind: 'comment', taskId, by: 'ann', text: 'Write less.' });
  const attempt = { ...lease, commentsUpTo: (await swarm.query({ kind: 'overview' })).appliedIndex };
  await swarm.execute({ kind: 'record-delivery', ...attempt });
  const verdict = { verdict: 'approve', summary: 'Fine.', comments: [], concerns: ['It is long.'] } as const;
  const review = {
    ...verdict,
    ...ACP_AGENT,
    start: BASE,
    commit: COMMIT,
    diff: 'e'.repeat(64),
    agent: 'reviewer',
    holds,
  };
  await swarm.execute({ kind: 'start-review', ...attempt, commit: COMMIT, output: 'said' });
  const restated = { ...review, restatesConcerns: true } as const;
  await swarm.execute({ kind: 'record-review', ...lease, call: 'first', usage: USAGE, review: restated });
  const checks = { approved: { holds, commit: COMMIT } };
  await swarm.execute({ ...parked, ...lease, work: { ...workOf(lease), checks } });
}

/** A revert with a `post` hook is merged without its reviewer, after the queue has split its batch. */
async function mergePlainRevert(swarm: Swarm): Promise<void> {
  const taskId = `${RUN}/undo`;
  await swarm.execute(taskOf(taskId, { prompt: 'revert', worktree: { ...WORKTREE, reverts: BASE } }));
  const lease = await claimTask(swarm, taskId);
  const requested = { start: BASE, commit: COMMIT, isPlainRevert: true } as const;
  const submitted = { ...lease, ...RESULT, commentsUpTo: 0, work: workOf(lease) };
  const request = await swarm.execute({ kind: 'enqueue', ...submitted, requested, hasPostHook: true });
  const { fence, queue } = await swarm.execute({ kind: 'take-queue', queue: RUN, holder: 'writer' });
  const holder = { fence, queue };
  await swarm.execute({ kind: 'report-queue', ...holder, splitReason: 'tests were lost', advice: 'set testReport' });
  const merge = { from: BASE, to: MERGED, tasks: [{ ...request, commit: MERGED }], rewritten: [], verified: true };
  await swarm.execute({ kind: 'decide-merge', ...holder, ...merge });
  await swarm.execute({ kind: 'record-merge', ...holder, head: MERGED });
  await swarm.execute({ kind: 'release-queue', ...holder });
  const work = { ...workOf(lease), commit: MERGED, merged: true, verified: true };
  await swarm.execute({ kind: 'complete', ...submitted, work });
}

/** The reviewer of `index` meets a usage limit. Then a site without credit leaves `preface` to another one. */
async function exhaustAccounts(swarm: Swarm): Promise<void> {
  const attempt = async (task: string, commands: (lease: TaskFence) => readonly TaskCommand[]): Promise<void> => {
    const taskId = `${RUN}/${task}`;
    await swarm.execute(taskOf(taskId, { prompt: 'write', worktree: WORKTREE }));
    await attemptAsHelper(swarm, { taskId, instanceId: 'poor', machine: 'second', executor: 'codex' }, commands);
  };
  const hold = { code: 'USAGE_LIMIT', until: Date.now(), reason: 'the limit is reached' } as const;
  await attempt('index', (lease) => [
    { kind: 'start-review', ...lease, commentsUpTo: 0, commit: COMMIT, output: 'said' },
    { kind: 'release', ...lease, reason: hold.reason, hold },
  ]);
  await swarm.execute({ kind: 'cancel', taskId: `${RUN}/index`, reason: 'nobody needs it' });

  const other = { instanceId: 'rich', life: 'first' };
  await attempt('preface', (lease) => [
    { kind: 'register', ...other, ...HELPER, machine: 'third' },
    { kind: 'fail', ...lease, ...RESULT, next: 'park', code: 'BILLING', reason: 'no credit', isDeclined: true },
    { kind: 'unregister', ...other, cause: 'stopped' },
  ]);
}

function workOf({ taskId }: TaskFence) {
  return { branch: `raft/${taskId.replace('/', '/task/')}`, commit: COMMIT, merged: false, verified: false };
}
