/** A run with a goal: which results meet it, and the attempts of its tester and planner. */

import { present } from '#base/values/present.ts';
import { LANDING_SOURCE, type RunGoal } from '#domain/goal/goal.ts';
import { isEarlyAttempt } from '#domain/goal/round.ts';
import type { ItemOutcome } from '#domain/item/item.ts';
import type { TaskRecord } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import type { AttemptOutcome } from '#work/attempt/outcome.ts';
import { viewEarly } from './early-tester.ts';
import { MAX_AGENT_MS } from './outage-steps.ts';
import { type PlannedTask, TARGET_TEST } from './plan.ts';
import type { Host, World } from './world.ts';

export const FIX = 'goal-fix';

export const ANSWER = 'goal-answer';

/** The planner's claims about the items of a backlog. */
const CLAIMS: Readonly<Record<string, ItemOutcome>> = {
  c4: { is: 'open', reason: 'Which?' },
  c5: { is: 'duplicate', of: 'c4' },
};

/** Whether `commit` has the work on the user's answer to the open item. */
export function hasAnswer({ repository }: World, commit: string): boolean {
  return repository.changesOf(commit).some(({ taskId }) => taskId?.endsWith(ANSWER));
}

export function goalOf({ plan: { areas, hasItems } }: World): RunGoal {
  const criteria = Array.from({ length: 6 }, (_, at) => ({
    id: `c${at}`,
    text: 'holds',
    ...(areas !== undefined && { area: `part${at % areas}` }),
    ...(hasItems && { item: present({ outcome: CLAIMS[`c${at}`] }) }),
  }));
  return { criteria, assumptions: [], tester: {}, planner: {} };
}

/** Whether testers have found every criterion met in `commit` itself. */
export function wasShownToWork(world: World, commit: string): boolean {
  return goalOf(world).criteria.every(({ id }) => world.repository.hasPassed(id, commit));
}

/** Each task of the planner meets one more criterion, and each commit of the user breaks one. */
export function countUnmet({ plan, repository }: World, commit: string): number {
  const count = (prefix: string) => repository.changesOf(commit).filter(({ name }) => name.startsWith(prefix)).length;
  return Math.max(0, (plan.unmetCriteria ?? 0) + count('user-') - count(FIX));
}

/** Undefined unless the planner or a host has added the task, or `World.agents` do it. */
export function addedTask({ agents }: World, { id, spec }: TaskRecord): PlannedTask | undefined {
  if (!agents && !id.includes(FIX) && !id.endsWith(ANSWER) && spec.source !== LANDING_SOURCE) return undefined;
  const effect = spec.source === LANDING_SOURCE ? { fixes: TARGET_TEST } : {};
  return { id: bareId(id), verify: spec.worktree?.verify, dependsOn: [], effect, isStubborn: false, isLate: false };
}

interface RoleAttempt {
  readonly fence: number;
  readonly goal: RunGoal | undefined;
  readonly record: TaskRecord;
  readonly signal: AbortSignal;
  readHead(): Promise<string>;
  readTasks(): readonly TaskRecord[];
}

/** Both agents sometimes fail. The tester's worker may claim success wrongly, and the planner may propose nonsense. */
export async function roleAttempt(world: World, host: Host, attempt: RoleAttempt): Promise<AttemptOutcome> {
  const { chance } = world;
  const { name, subject = '' } = attempt.record.spec.role ?? {};
  const head = { commit: await attempt.readHead(), record: attempt.record, tasks: attempt.readTasks };
  const view = attempt.goal && isEarlyAttempt(head.record) ? await viewEarly(world, attempt.goal, head) : head;
  if (view === undefined) return { kind: 'handed-back', reason: 'its work does not stack' };
  const { commit } = view;
  const consulted = world.agents?.consult(view.record, { commit, tasks: view.tasks() });
  for (let step = 0; step < 4; step++) await host.step(MAX_AGENT_MS / 4, attempt.signal);
  attempt.signal.throwIfAborted();
  if (consulted !== undefined) return consulted;
  if (chance.happens(0.1))
    return { kind: 'failed', next: chance.pick(['retry', 'final'] as const), reason: 'no answer' };
  const done = { status: 'done', summary: '' } as const;
  if (name === 'planner') {
    const fix = `${FIX}-${attempt.fence}`;
    const other = world.plan.tasks.findLast(({ isLate }) => !isLate)?.id ?? subject;
    const ids = chance.pick([[], [fix], [fix], [fix], [fix], [fix, subject], [fix, other]]);
    const proposed = ids.map((id) => ({ id, title: id, prompt: 'work', dependsOn: id === fix ? [] : [fix] }));
    return { kind: 'completed', result: { ...done, proposed } };
  }
  const { result, ...outcome } = checkGoal(world, attempt.record, commit);
  return outcome.kind === 'failed' && chance.happens(0.1) ? { kind: 'completed', result } : { ...outcome, result };
}

/** The outcome of a tester that has tried the criteria of its area on `commit`. */
export function checkGoal(world: World, { spec: { role } }: TaskRecord, commit: string) {
  const criteria = goalOf(world).criteria.flatMap(({ area, id, item, text }, at) => {
    const outcome = item?.outcome?.is === 'open' && hasAnswer(world, commit) ? undefined : item?.outcome;
    const isUnmet = outcome === undefined ? at < countUnmet(world, commit) : outcome.is === 'open';
    const verdict = { id, text, status: isUnmet ? 'unmet' : 'met', evidence: '', ...present({ outcome }) } as const;
    return (role?.area ?? area) === area ? [verdict] : [];
  });
  const unmet = criteria.filter(({ outcome, status }) => status === 'unmet' && outcome === undefined).length;
  if ((role?.round ?? 0) > 1) world.note('tester', 'further round of areas');
  const check = { commit, tree: commit, criteria };
  const result = { status: 'done', summary: '', check } as const;
  if (unmet > 0) return { kind: 'failed', next: 'park', code: 'GOAL_UNMET', reason: `${unmet} unmet`, result } as const;
  for (const { id } of criteria) world.repository.markPassed(id, commit);
  return { kind: 'completed', result } as const;
}
