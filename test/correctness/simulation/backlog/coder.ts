/** A model of the coders of a backlog. They learn what to do from their prompt and from the files. */

import { present } from '#base/values/present.ts';
import { LANDING_SOURCE } from '#domain/goal/goal.ts';
import type { ItemClaim } from '#domain/item/item.ts';
import { listRevertedCommits } from '#domain/task/reverts.ts';
import type { TaskRecord } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { TARGET_TEST } from '../merge-queue/plan.ts';
import type { Agents } from '../merge-queue/world.ts';
import type { Backlog } from './backlog.ts';
import type { Edit, Files } from './files.ts';
import type { Item, Obstacle } from './plan.ts';

/** What a round would do, unless an obstacle stops it. */
interface Work {
  readonly edits: readonly Edit[];
  readonly claims?: readonly ItemClaim[];
  readonly obstacle?: Obstacle | undefined;
}

interface Round {
  readonly backlog: Backlog;
  readonly files: Files;
  readonly record: TaskRecord;
  readonly task: string;
}

export function code(backlog: Backlog, record: TaskRecord, start: string): ReturnType<Agents['code']> {
  const { chance } = backlog.world;
  const task = bareId(record.id);
  const { claims = [], edits, obstacle: planned } = workOf({ backlog, files: backlog.filesOf(start), record, task });
  const obstacle = backlog.cleared.has(task) ? undefined : planned;
  if (obstacle !== undefined) backlog.obstructed.add(task);
  if (obstacle === 'question' || obstacle === 'blocked') return { result: { status: obstacle, summary: 'stuck' } };
  const isDivisible = edits.length > 1 && edits.every(({ item }) => item !== undefined);
  const effect = {
    edits,
    ...present({ file: edits[0]?.item }),
    ...(isDivisible && chance.happens(backlog.plan.divisionRate) && { isDivided: true as const }),
    ...(obstacle === 'approval' && { weakens: true as const }),
    ...(obstacle === 'verify' && { breaks: `test-${task}` }),
    ...(record.spec.source === LANDING_SOURCE && { fixes: TARGET_TEST }),
  };
  return { effect, result: { status: 'done', summary: '', ...(claims.length > 0 && { items: claims }) } };
}

/** A prompt is a verb and the ids of items, and may end in `without ITEM`. */
export function readPrompt({ items }: Backlog['plan'], prompt = '') {
  const [order = '', without] = prompt.split(' without ');
  const named = items.filter(({ id }) => order.includes(id));
  const verb = order.match(/^[a-z]+/)?.[0];
  return { verb, items: named.filter(({ id }) => id !== without), without };
}

function workOf(round: Round): Work {
  const { backlog, files, record, task } = round;
  const { prompt, worktree } = record.spec;
  if (worktree?.takesOut !== undefined) return takeOut(round, worktree.takesOut);
  if (worktree?.reverts !== undefined) return { edits: [{ task, undoes: listReverted(round) }] };
  if (record.spec.source === LANDING_SOURCE) return { edits: [] };
  const { items, verb, without } = readPrompt(backlog.plan, prompt);
  if (verb === 'cure') return cureDefects(round);
  if (verb === 'document') return { edits: [{ task, cures: files.causing('docs') }] };
  const edits = items.map((item) => editOf(round, item, verb));
  const wrong = edits.filter(({ shares }) => shares?.length === 0);
  // Without a tester, only the claims can keep a wrong item from landing.
  const admitted = backlog.world.chance.some(wrong, backlog.plan.hasTester ? 0.3 : 1);
  const is = backlog.world.chance.pick(['partial', 'open'] as const);
  const claims: ItemClaim[] = [
    ...admitted.map(({ item = '' }) => ({ id: item, is: 'partial' as const })),
    ...(without === undefined
      ? []
      : [{ id: without, is: files.editsOf(without).length > 0 ? ('partial' as const) : is }]),
  ];
  const obstacles = items.flatMap(
    (item) => ((verb === 'build' || verb === 'repair' || verb === 'answer') && item.obstacles[verb]) || [],
  );
  return { edits, claims, obstacle: obstacles[0] };
}

function editOf(
  { files, task }: Round,
  { id: item, needs, rightAfter, sideEffect, tasks }: Item,
  verb: string | undefined,
): Edit {
  if (verb === 'answer') return { task, item, shares: tasks, isAnswer: true };
  if (verb === 'repair')
    return { task, item, shares: rightAfter === 'user' ? [] : tasks, buildsOn: files.editsOf(item) };
  const isRight = rightAfter === 'build' || rightAfter === 'untestable';
  return { task, item, shares: isRight ? [task] : [], ...present({ causes: sideEffect, needs: needs?.item }) };
}

/** The edits of the commits that a task reverts. */
function listReverted({ backlog, record }: Round): readonly Edit[] {
  const commits = record.spec.worktree === undefined ? [] : listRevertedCommits(record.spec.worktree);
  return commits.flatMap((commit) => {
    const { edits = [], isDivided } = backlog.world.repository.changeOf(commit);
    return isDivided ? edits.slice(-1) : edits;
  });
}

/** Git reverts whole commits, whatever they have. A coder removes the items, and those that are entangled with them. */
function takeOut(round: Round, ids: readonly string[]): Work {
  const { backlog, files, record, task } = round;
  const { items } = backlog.plan;
  const [obstacle] = items.flatMap(({ id, obstacles }) => (ids.includes(id) && obstacles.removal) || []);
  const entangled = items.filter(
    ({ id, needs }) =>
      needs?.isEntangled &&
      ids.includes(needs.item) &&
      !ids.includes(id) &&
      files.editsOf(id).length > 0 &&
      !backlog.hasLanded(id),
  );
  for (const { id } of items.filter((item) => ids.includes(item.id) && ids.includes(item.needs?.item ?? ''))) {
    backlog.world.note(task, 'item goes with one that it needs');
    backlog.failed.add(id);
  }
  const isRevert = record.spec.worktree?.reverts !== undefined;
  const isClean = isRevert && obstacle === undefined && entangled.length === 0;
  backlog.world.note(task, isClean ? 'clean revert' : isRevert ? 'revert conflicts' : 'removal from a shared commit');
  if (isClean) return { edits: [{ task, undoes: listReverted(round) }] };
  if (entangled.length > 0) backlog.world.note(task, 'item goes with another');
  for (const { id } of entangled) backlog.failed.add(id);
  const undoes = [...ids, ...entangled.map(({ id }) => id)].flatMap((id) => files.editsOf(id));
  const claims = entangled.map(({ id, needs }) => ({ id, is: 'partial' as const, ...present({ of: needs?.item }) }));
  return { edits: [{ task, undoes }], claims, obstacle };
}

function cureDefects({ backlog, files, task }: Round): Work {
  const { cure, items } = backlog.plan;
  const victim = items.find((item) => files.statusOf(item) === 'met' && !backlog.hasLanded(item.id));
  const breaks = cure === 'breaks' && victim !== undefined ? files.editsOf(victim.id) : [];
  return {
    edits: [{ task, cures: files.causing('defect'), breaks }],
    obstacle: cure === 'waits' ? 'question' : undefined,
  };
}
