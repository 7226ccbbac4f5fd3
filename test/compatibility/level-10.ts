import type { RunFence, TaskFence } from '#domain/commands/command.ts';
import type { GoalCheck } from '#domain/goal/goal.ts';
import type { Swarm, TaskCommand } from '#index.ts';
import { claimTask, taskOf, USAGE } from './driver.ts';
import { attemptAsHelper } from './helper-attempt.ts';
import { planIn } from './level-6.ts';

const BASE = 'a'.repeat(40);
const COMMIT = 'b'.repeat(40);
const MERGED = 'c'.repeat(40);
const TREE = 'f'.repeat(40);
const RESULT = { output: 'said', hooks: [] };
const PARKED = { kind: 'fail', ...RESULT, next: 'park', reason: 'stopped' } as const;
/** The criterion of each area. */
const CRITERIA = { text: { id: 'c1', text: 'The manual is right.' }, links: { id: 'c2', text: 'Its links work.' } };

/** The run that stays in the state. It was cancelled after two testers had checked it. */
const RUN = 'divided';
const TASK = `${RUN}/manual`;
const WORKTREE = { run: RUN, base: BASE, verify: 'npm test' };
const WORK = { branch: `raft/${RUN}/task/manual`, commit: COMMIT, merged: false, verified: false };

/** Proposes the commands and fields that log level 10 added: docs/internals/tasks.md. `state`: the state directory. */
export async function useLevel10(swarm: Swarm, state: string): Promise<void> {
  const hostFence = await startRun(swarm, state);
  await swarm.execute({ kind: 'start-queue', queue: RUN, head: BASE });
  await swarm.execute({ kind: 'pause', runId: RUN, reason: 'lunch', hostFence });
  await swarm.execute({ kind: 'resume', runId: RUN, hostFence });
  const manual = taskOf(TASK, { prompt: 'draft', worktree: { ...WORKTREE, review: { when: 'findings' } } });
  await swarm.execute({ ...manual, hostFence });
  for (const task of manual.tasks)
    await swarm.execute({ kind: 'revise', task: { ...task, prompt: 'write' }, hostFence });
  await decideOnVersions(swarm, hostFence);
  await overruleReviewer(swarm);
  await merge(swarm, hostFence);
  await checkAreas(swarm);
  await swarm.execute({ kind: 'cancel-run', runId: RUN, reason: 'nobody needs an index' });
  await swarm.execute({ kind: 'land-run', runId: RUN, result: { into: 'main' }, hostFence });
}

function startRun(swarm: Swarm, state: string): Promise<RunFence> {
  const criteria = Object.entries(CRITERIA).map(([area, criterion]) => ({ ...criterion, area }));
  const request = { text: 'Explain it', specification: 'Explain it in a manual with an index.' };
  const goal = { ...request, criteria, assumptions: [], tester: {}, planner: {} };
  const plan = { ...planIn(state), goal, sharing: { host: 'first', helpers: 'joined' } } as const;
  return swarm.execute({ kind: 'start-run', key: `key-of-${RUN}`, name: RUN, taken: [], plan });
}

/** The task stops for two causes, and gets a note of each kind. */
async function decideOnVersions(swarm: Swarm, hostFence: RunFence): Promise<void> {
  const lease = await claimTask(swarm, TASK);
  await swarm.execute({ kind: 'note', ...lease, text: 'Half is written.' });
  await swarm.execute({ kind: 'note', ...lease, text: 'I need make.', isStop: true });
  const result = { status: 'blocked', summary: 'Written. I need make.', answer: 'I need make.' } as const;
  const denial = { kind: 'denied', problem: 'make was denied', remedy: 'grant it' } as const;
  await swarm.execute({ ...PARKED, ...lease, result, denied: ['make'], cause: denial });
  await swarm.execute({ kind: 'grant', ...(await shownTask(swarm)), by: 'ann', commands: ['make'], scope: 'run' });

  const budget = { kind: 'unenforced-budget', problem: 'no price', limit: { kind: 'cost', runId: RUN } } as const;
  await swarm.execute({ ...PARKED, ...(await claimTask(swarm, TASK)), cause: budget });
  await swarm.execute({ kind: 'cancel', ...(await shownTask(swarm)), reason: 'too costly' });
  await swarm.execute({ kind: 'retry', ...(await shownTask(swarm)), answer: { by: 'ann', text: 'Go on.' }, hostFence });
}

/** A request for changes goes to the planner, and the next one to the user, who approves the work. */
async function overruleReviewer(swarm: Swarm): Promise<void> {
  await stopAtReview(swarm, 'first');
  const proposed = [{ id: 'manual', title: 'Manual', prompt: 'Write less.', dependsOn: [] }];
  const result = { status: 'done', summary: 'It must be shorter.', proposed } as const;
  await attempt(swarm, 'replan', (lease) => ({ kind: 'complete', ...lease, ...RESULT, result }));
  await stopAtReview(swarm, 'second');
  await swarm.execute({ kind: 'approve', ...(await shownTask(swarm)), by: 'ann' });
}

async function stopAtReview(swarm: Swarm, call: string): Promise<void> {
  const lease = await claimTask(swarm, TASK);
  const comments = [{ file: 'manual.md', text: 'It is too long.' }];
  const verdict = { verdict: 'request-changes', summary: 'Not yet.', comments, concerns: ['It is dry.'] } as const;
  const change = { start: BASE, commit: COMMIT, diff: 'e'.repeat(64), holds: [] };
  const review = { ...verdict, ...change, agent: 'reviewer', executor: 'codex' };
  await swarm.execute({ kind: 'start-review', ...lease, commentsUpTo: lease.fence, commit: COMMIT, output: 'said' });
  await swarm.execute({ kind: 'record-review', ...lease, call, usage: USAGE, review });
  const checks = { holds: [{ kind: 'review', text: 'the reviewer requests changes' }] } as const;
  await swarm.execute({ ...PARKED, ...lease, code: 'NEEDS_APPROVAL', work: { ...WORK, checks } });
}

async function merge(swarm: Swarm, hostFence: RunFence): Promise<void> {
  const lease = await claimTask(swarm, TASK);
  const result = { status: 'done', summary: 'Written. Shortened.', answer: 'Shortened.' } as const;
  const submitted = { ...lease, ...RESULT, result, commentsUpTo: lease.fence, work: WORK };
  const request = await swarm.execute({ kind: 'enqueue', ...submitted, requested: { start: BASE, commit: COMMIT } });
  const { fence, queue } = await swarm.execute({ kind: 'take-queue', queue: RUN, holder: 'writer', hostFence });
  const holder = { fence, queue };
  const batch = { from: BASE, to: MERGED, tasks: [{ ...request, commit: MERGED }], rewritten: [], verified: true };
  await swarm.execute({ kind: 'decide-merge', ...holder, ...batch, hostFence });
  await swarm.execute({ kind: 'record-merge', ...holder, head: MERGED });
  await swarm.execute({ kind: 'release-queue', ...holder });
  const work = { ...WORK, commit: MERGED, merged: true, verified: true };
  await swarm.execute({ kind: 'complete', ...submitted, work });
}

/** One tester of a round rates its findings, and the other finds a part that was not built. */
async function checkAreas(swarm: Swarm): Promise<void> {
  const testerOf = (area: string) => ({
    prompt: 'check',
    worktree: WORKTREE,
    role: { name: 'tester', area, round: 1 },
  });
  const tasks = Object.keys(CRITERIA).flatMap((area) => taskOf(`${RUN}/check-${area}`, testerOf(area)).tasks);
  await swarm.execute({ kind: 'submit', key: 'key of the round', tasks });
  const rated = resultWith({
    criteria: [{ ...CRITERIA.links, status: 'met', evidence: 'followed them' }],
    defects: [{ summary: 'An anchor is missing.', evidence: 'followed it' }],
    severities: [{ finding: 'An anchor is missing.', severity: 'medium' }],
  });
  await attempt(swarm, 'check-links', (lease) => ({ kind: 'complete', ...lease, ...RESULT, result: rated }));
  const unbuilt = resultWith({
    criteria: [
      { ...CRITERIA.text, status: 'met', evidence: 'read it' },
      { id: 'unbuilt 1', text: 'an index', status: 'unmet', evidence: 'found none', isUnbuilt: true },
    ],
  });
  await attempt(swarm, 'check-text', (lease) => ({ ...PARKED, ...lease, code: 'GOAL_UNMET', result: unbuilt }));
}

function resultWith(found: Pick<GoalCheck, 'criteria' | 'defects' | 'severities'>) {
  const check = { commit: MERGED, tree: TREE, uncovered: [], resolvedConcerns: [], ...found };
  return { status: 'done', summary: 'Checked.', check } as const;
}

/** The fields with which a decision names the task as it is now. */
async function shownTask(swarm: Swarm): Promise<{ readonly taskId: string; readonly version: number }> {
  return { taskId: TASK, version: (await swarm.query({ kind: 'task', id: TASK }))?.changedIndex ?? 0 };
}

function attempt(swarm: Swarm, task: string, end: (lease: TaskFence) => TaskCommand): Promise<void> {
  const helper = { taskId: `${RUN}/${task}`, instanceId: 'adviser', machine: 'second', executor: 'codex' };
  return attemptAsHelper(swarm, helper, (lease) => [end(lease)]);
}
