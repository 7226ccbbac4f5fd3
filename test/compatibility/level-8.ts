import type { RunFence, TaskFence } from '#domain/commands/command.ts';
import type { AgentResult } from '#domain/task/evidence.ts';
import type { Swarm, TaskCommand } from '#index.ts';
import { claimTask, taskOf } from './driver.ts';
import { attemptAsHelper } from './helper-attempt.ts';
import { planIn } from './level-6.ts';

const BASE = 'a'.repeat(40);
const COMMIT = 'b'.repeat(40);
const TREE = 'f'.repeat(40);
const RESULT = { output: 'said', hooks: [] };
const CRITERION = { id: 'c1', text: 'The manual is right.' };

/** The run that stays in the state: a stand-in has finished it, after an abandoned repair of a defect. */
const RUN = 'inherited';
const WORKTREE = { run: RUN, base: BASE, verify: 'npm test' };

/** Proposes the commands and fields that log level 8 added: docs/internals/tasks.md. `state`: the state directory. */
export async function useLevel8(swarm: Swarm, state: string): Promise<void> {
  const lost = await startRun(swarm, state);
  await swarm.execute({ kind: 'start-queue', queue: RUN, head: BASE });
  const advice = taskOf(`${RUN}/advice`, { prompt: 'advise', agentName: 'scribe', worktree: WORKTREE });
  await swarm.execute(advice);
  for (const task of advice.tasks) await swarm.execute({ kind: 'revise', task: { ...task, agentName: 'editor' } });
  const unfit = { next: 'retry', code: 'UNFIT_FOR_RUN', reason: 'it has no compiler', isDeclined: true } as const;
  await onMachine(swarm, { machine: 'unfit', task: 'advice' }, (lease) => [
    { kind: 'progress', ...lease, text: 'cc: not found', source: 'check' },
    { kind: 'progress', ...lease, text: 'cc: not found', source: 'failure' },
    { kind: 'fail', ...lease, ...RESULT, ...unfit },
  ]);

  await swarm.execute({ kind: 'expire-run', ...lost, renewedAt: lost.fence });
  const host = await swarm.execute({ kind: 'take-run', ...lost, host: 'second', helpers: 'joined', isStandIn: true });
  await onMachine(swarm, { machine: 'second', task: 'advice' }, (lease) => [unchanged(lease)]);
  await reviseApprovedWork(swarm);
  await abandonRepair(swarm);
  await swarm.execute({ kind: 'close-run', ...host });
  await swarm.execute({ kind: 'finish-run', ...host });
}

function startRun(swarm: Swarm, state: string): Promise<RunFence> {
  const goal = { text: 'Explain it', criteria: [CRITERION], assumptions: [], tester: {}, planner: {} };
  const plan = { ...planIn(state), goal, sharing: { host: 'first', helpers: 'joined' } } as const;
  return swarm.execute({ kind: 'start-run', key: `key-of-${RUN}`, name: RUN, taken: [], plan });
}

/** A new prompt withdraws the approval of `manual`. The base fails its `verify` on one machine, and passes on another. */
async function reviseApprovedWork(swarm: Swarm): Promise<void> {
  const taskId = `${RUN}/manual`;
  const manual = taskOf(taskId, { prompt: 'write', worktree: WORKTREE });
  await swarm.execute(manual);
  const work = { branch: `raft/${RUN}/task/manual`, commit: COMMIT, merged: false, verified: false };
  const parked = { next: 'park', reason: 'held back', work } as const;
  await swarm.execute({ kind: 'fail', ...(await claimTask(swarm, taskId)), ...RESULT, ...parked });
  await swarm.execute({ kind: 'approve', taskId, by: 'ann' });
  for (const task of manual.tasks) await swarm.execute({ kind: 'revise', task: { ...task, prompt: 'write less' } });

  const outcomes = { third: { failure: 'not ok' }, second: {} };
  for (const [machine, outcome] of Object.entries(outcomes)) {
    await onMachine(swarm, { machine, task: 'manual' }, (lease) => {
      const holder = { queue: RUN, fence: lease.fence + 1 };
      return [
        { kind: 'take-queue', queue: RUN, holder: machine, isLastResort: true },
        { kind: 'report-queue', ...holder, base: { commit: BASE, taskId, ...outcome } },
        // The log takes the queue from a machine on which the base fails.
        ...('failure' in outcome
          ? [{ kind: 'release', ...lease, reason: 'the base fails here' } as const]
          : [{ kind: 'release-queue', ...holder } as const, unchanged(lease)]),
      ];
    });
  }
}

/** The check meets its criterion and has a defect. The planner gives that to a named agent, which fails. */
async function abandonRepair(swarm: Swarm): Promise<void> {
  const answer = (task: string, result: AgentResult): Promise<void> =>
    onMachine(swarm, { machine: 'second', task }, (lease) => [{ kind: 'complete', ...lease, ...RESULT, result }]);
  await swarm.execute(taskOf(`${RUN}/check`, { prompt: 'check', worktree: WORKTREE, role: { name: 'tester' } }));
  const check = {
    commit: BASE,
    tree: TREE,
    criteria: [{ ...CRITERION, status: 'met', evidence: 'read it' }],
    uncovered: [],
    resolvedConcerns: [],
    defects: [{ summary: 'A link is broken.', evidence: 'followed it', concerns: ['k1'] }],
    confirmedConcerns: [['k2', 'k3']],
  } as const;
  await answer('check', { status: 'done', summary: 'Checked.', check });
  const proposed = [{ id: 'link', title: 'Link', prompt: 'Repair it.', dependsOn: [], agentName: 'editor' }];
  await answer('replan', { status: 'done', summary: 'It needs a link.', proposed });
  await onMachine(swarm, { machine: 'second', task: 'link' }, (lease) => [
    { kind: 'fail', ...lease, ...RESULT, next: 'park', reason: 'the page is gone' },
  ]);
}

/** Completes a task that has changed no file. */
export function unchanged(lease: TaskFence): TaskCommand {
  const work = { branch: `raft/${lease.taskId.replace('/', '/task/')}`, merged: true, verified: true };
  return { kind: 'complete', ...lease, ...RESULT, work };
}

/** One attempt at `task` by an instance that has the name of its machine. */
function onMachine(
  swarm: Swarm,
  { machine, task }: Record<'machine' | 'task', string>,
  attempt: (lease: TaskFence) => readonly TaskCommand[],
): Promise<void> {
  const helper = { taskId: `${RUN}/${task}`, instanceId: machine, machine, executor: 'codex', clone: '/srv/app' };
  return attemptAsHelper(swarm, helper, attempt);
}
