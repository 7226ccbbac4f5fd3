/** Generates what the user does with git during a run. */
import type { Chance } from '../../support/simulation/chance.ts';
import type { Point, Shape, TaskScript } from './scenario.ts';

/** These work in a checkout with uncommitted changes. */
const SINGLE_COMMANDS = [['commit'], ['amend'], ['reset'], ['switch']] as const;

const OPERATIONS = [
  ['rebase'],
  ['stop-rebase', 'abort-rebase'],
  ['stop-rebase', 'continue-rebase'],
  ['stop-merge', 'abort-merge'],
  ['start-bisect', 'end-bisect'],
] as const;

export const USER_ACTIONS = [...new Set([...SINGLE_COMMANDS, ...OPERATIONS].flat())];
export type UserAction = (typeof USER_ACTIONS)[number];

/** These take commits away from `main`. */
export const REWRITES: readonly UserAction[] = ['amend', 'reset', 'rebase', 'continue-rebase'];

export const USER_POINTS = ['setup', 'agent', 'verify', 'landing', 'end'] as const;

export interface UserStep extends Point {
  readonly action: UserAction;
}

/** What the user does while the run is stopped. */
export const CHORES = [
  'move-repository',
  'remove-own-worktree',
  'remove-run-worktrees',
  'delete-run-branches',
  'rename-target',
] as const;

export type Chore = (typeof CHORES)[number];

/** The chores of each stop, in order. */
export function drawChores(chance: Chance, shapes: readonly Shape[]): readonly (readonly Chore[])[] {
  const isPossible = (chore: Chore): boolean => chore !== 'remove-own-worktree' || shapes.includes('linked-worktree');
  const chores = chance.some(chance.shuffle(CHORES.filter(isPossible)), 0.4);
  const atFirstStop = chores.length === 0 ? 0 : chance.integer(1, chores.length);
  return [chores.slice(0, atFirstStop), chores.slice(atFirstStop)];
}

/** Whether an operation of git is in progress after the action. */
export function leavesOperation(action: UserAction): boolean {
  return OPERATIONS.some(([first, second]) => first === action && second !== undefined);
}

/** The points belong to one task, so their order does not depend on timing. */
export function drawUserSteps(chance: Chance, shapes: readonly Shape[], task: TaskScript): readonly UserStep[] {
  const choices = [...SINGLE_COMMANDS, ...(shapes.includes('uncommitted-changes') ? [] : OPERATIONS)];
  const actions = chance.shuffle(choices).slice(0, chance.integer(0, 3)).flat();
  const points: readonly Point[] = [
    { at: 'setup', task: task.id },
    { at: 'agent', task: task.id, step: chance.integer(0, task.actions.length) },
    { at: 'verify', task: task.id },
    { at: 'landing' },
  ];
  let position = 0;
  return actions.map((action) => {
    position += chance.pick([0, 1, 1, 2]);
    return { action, ...(points[position] ?? { at: 'end' }) };
  });
}

/** What the steps test in a run that tries to land. */
export function userFeatures(steps: readonly UserStep[]): readonly string[] {
  const early = steps.filter(({ task }) => task !== undefined);
  const isStopped = (last: UserStep | undefined): boolean => last !== undefined && leavesOperation(last.action);
  const hasMoved = early.some(({ action }) => action === 'commit' || REWRITES.includes(action));
  // A landing runs `verify` only if the target has moved and is free.
  const reached = hasMoved && !isStopped(early.at(-1)) ? steps.filter(({ at }) => at !== 'end') : early;
  const ending = isStopped(reached.at(-1)) ? steps.slice(reached.length, reached.length + 1) : [];
  // Only the first action certainly changes a commit of the base.
  const first = early.slice(0, 1).map(({ action }) => `user-${action}-of-base`);
  return [
    ...first,
    ...[...reached, ...ending].flatMap(({ action, at }) => [`user-${action}`, `user-in-${at}`]),
    ...ending.map(({ action }) => `landing-before-${action}`),
  ];
}
