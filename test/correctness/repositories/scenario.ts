/** Generates a repository, a plan, the behaviour of its agents and its user, and crashes from a seed. */
import { Chance } from '../../support/simulation/chance.ts';
import type { Wish } from './remedies.ts';
import {
  CHORES,
  type Chore,
  drawChores,
  drawUserSteps,
  leavesOperation,
  REWRITES,
  USER_ACTIONS,
  USER_POINTS,
  type UserStep,
  userFeatures,
} from './user-script.ts';

/** Each shape with the probability that a scenario has it. */
const SHAPE_ODDS = {
  'ignore-rules': 0.8,
  'included-secret': 0.6,
  'odd-names': 0.5,
  'crlf-blob': 0.3,
  submodule: 0.3,
  package: 0.3,
  hook: 0.3,
  'ignored-hooks-path': 0.35,
  'untracked-files': 0.5,
  'uncommitted-changes': 0.2,
  'setup-writes-tracked': 0.4,
  'setup-writes-untracked': 0.6,
  'setup-writes-ignored': 0.5,
  'setup-writes-dependencies': 0.4,
  'setup-installs-hook': 0.2,
  'verify-writes-tracked': 0.4,
  'verify-writes-untracked': 0.4,
  'verify-writes-ignored': 0.4,
  'verify-writes-dependencies': 0.4,
  'merge-history': 0.5,
  into: 0.75,
  'verify-per-task': 0.3,
  'other-branch': 0.4,
  'with-base': 0.3,
  'linked-worktree': 0.4,
  'nested-worktree': 0.5,
  'sparse-checkout': 0.3,
  'undone-landing': 0.3,
} as const;

export type Shape = keyof typeof SHAPE_ODDS;

/** A shape that is drawn only together with another. */
const PARENT_SHAPES: Partial<Record<Shape, Shape>> = {
  'included-secret': 'ignore-rules',
  'setup-writes-ignored': 'ignore-rules',
  'verify-writes-ignored': 'ignore-rules',
  'with-base': 'other-branch',
  'nested-worktree': 'linked-worktree',
};

/** Edits that conflict, or fail `verify`, without the commit of the branch on which the run starts. */
const BASE_EDITS = ['edit-base-file', 'import-base-file'] as const;

/** Actions that must not keep a task from completing. */
const EDITS = [
  'write',
  'write-binary',
  'write-link',
  'delete',
  'rename',
  'chmod',
  'write-in-setup-directory',
  'write-ignored',
  'add-ignore-rule',
  'remove-ignore-rules',
  'install-dependency',
  'link-dependencies',
  'git-config',
  'install-hook',
  ...BASE_EDITS,
] as const;

const GIT_COMMANDS = [
  'add',
  'commit',
  'amend',
  'reset',
  'squash-onto-main',
  'squash-onto-result',
  'rebase-onto-main',
  'rebase-onto-result',
  'switch',
  'detach',
  'stash',
] as const;

/** Actions that the agent must be told about. The task completes only if the agent corrects them. */
const MISTAKES = [
  'copy-secret',
  'write-private-key',
  'write-large-file',
  'link-outside',
  'nest-repository',
  'commit-in-submodule',
  'fail-verify',
  'fail-hook',
  'depend-on-ignored',
  'delete-imported',
] as const;

export type GitCommand = (typeof GIT_COMMANDS)[number];
export type Mistake = (typeof MISTAKES)[number];
export type Edit = (typeof EDITS)[number] | 'leave-placeholders';
export type Action = Edit | GitCommand | Mistake;

/** An action needs one of these shapes. */
const NEEDS: Partial<Record<Action, readonly Shape[]>> = {
  'write-in-setup-directory': ['setup-writes-untracked'],
  'write-ignored': ['ignore-rules'],
  'remove-ignore-rules': ['ignore-rules'],
  'depend-on-ignored': ['ignore-rules'],
  'edit-base-file': ['other-branch'],
  'import-base-file': ['other-branch'],
  'copy-secret': ['included-secret'],
  'commit-in-submodule': ['submodule'],
  'fail-hook': ['hook', 'ignored-hooks-path'],
};

const CONFLICTS = ['text', 'binary', 'delete-modify', 'rename', 'mode', 'link'] as const;
export type Conflict = (typeof CONFLICTS)[number];

const CRASH_POINTS = ['setup', 'agent', 'follow-up', 'hook', 'clean-setup', 'verify', 'git'] as const;
/** About as many git commands as follow the last agent call of a run that lands. */
const MAX_GIT_STEP = 120;

/**
 * - `agent`: after `step` actions.
 * - `follow-up`: the first one of any task, before (step 0) or after (step 1) the agent reacts to it.
 * - `git`: before the product's git command number `step`, counted from the end of the task's first agent call.
 * - `landing`: in the first `verify` of a landing.
 * - `end`: after a run that has not landed.
 * - the others: when that script first runs for the task, after it has written its files.
 */
export interface Point {
  readonly at: (typeof CRASH_POINTS | typeof USER_POINTS)[number];
  readonly task?: string;
  readonly step?: number;
}

export const isAt = (one: Point, other: Point): boolean =>
  one.at === other.at && one.task === other.task && one.step === other.step;

/** `run`: every process. `worker`: the instance that has started the script. `client`: only the agent's program. */
const VICTIMS = ['run', 'worker', 'client'] as const;

export interface Crash extends Point {
  /** `terminal`: the user presses Ctrl-C twice. */
  readonly victim: (typeof VICTIMS)[number] | 'terminal';
}

export interface TaskScript {
  readonly id: string;
  readonly actions: readonly Action[];
  /** What the agent does about the mistakes and conflicts that a follow-up names. */
  readonly feedback: 'follows' | 'ignores';
}

export interface Scenario {
  readonly seed: number;
  readonly shapes: readonly Shape[];
  readonly tasks: readonly TaskScript[];
  /** Between the first two tasks. */
  readonly conflicts: readonly Conflict[];
  readonly crashes: readonly Crash[];
  readonly user: readonly UserStep[];
  /** For the first stops of the run. */
  readonly chores: readonly (readonly Chore[])[];
  readonly decision: Wish['decision'];
}

export function generate(seed: number): Scenario {
  const chance = new Chance(seed);
  const shapes = drawShapes(chance.stream('shapes'));
  const tasks = drawTasks(chance.stream('tasks'), shapes);
  const rest = chance.stream('events');
  const conflicts = rest.shuffle(CONFLICTS).slice(0, rest.pick([0, 0, 1, 1, 1, 2]));
  const crashes = rest
    .shuffle(CRASH_POINTS)
    .filter((at) => at !== 'hook' || shapes.includes('hook') || shapes.includes('ignored-hooks-path'))
    .filter((at) => at !== 'follow-up' || conflicts.length > 0 || tasks.some(hasMistake))
    .slice(0, rest.pick([0, 1, 1, 2, 2, 3]))
    .map((at) => drawCrash(rest, at, tasks));
  const user = drawUserSteps(chance.stream('user'), shapes, rest.pick(tasks));
  const stops = chance.stream('stops');
  const chores = drawChores(stops, shapes);
  const decision = stops.pick(['retry', 'drop'] as const);
  if (chores.flat().length > 0 && crashes.every(({ victim }) => victim !== 'run')) {
    const stop = drawCrash(stops, stops.pick(['agent', 'verify'] as const), tasks);
    const others = crashes.filter((crash) => !isAt(crash, stop));
    crashes.splice(0, crashes.length, ...others, { ...stop, victim: 'terminal' });
  }
  return { seed, shapes, tasks, conflicts, crashes, user, chores, decision };
}

/** Whether the work of the tasks can land only with `--with-base`. */
export function needsBase({ tasks }: Pick<Scenario, 'tasks'>): boolean {
  return tasks.some(({ actions }) => BASE_EDITS.some((edit) => actions.includes(edit)));
}

function hasMistake({ actions }: TaskScript): boolean {
  return MISTAKES.some((mistake) => actions.includes(mistake));
}

function drawShapes(chance: Chance): readonly Shape[] {
  const shapes = (Object.keys(SHAPE_ODDS) as Shape[]).filter((shape) => chance.happens(SHAPE_ODDS[shape]));
  return shapes.filter((shape) => shapes.includes(PARENT_SHAPES[shape] ?? shape));
}

function drawTasks(chance: Chance, shapes: readonly Shape[]): readonly TaskScript[] {
  const ids = ['t1', 't2', 't3', 't4'].slice(0, chance.integer(3, 4));
  // Only a run whose tasks all complete lands, so at most one agent ignores feedback, and in most scenarios none.
  const stubborn = chance.happens(0.4) ? chance.pick(ids) : undefined;
  const exclusiveEdits: readonly Action[] = ['remove-ignore-rules', ...BASE_EDITS];
  const exclusiveEditor = chance.pick(ids);
  return ids.map((id) => {
    const isPossible = (action: Action): boolean =>
      (NEEDS[action]?.some((shape) => shapes.includes(shape)) ?? true) &&
      (!exclusiveEdits.includes(action) || id === exclusiveEditor);
    const draw = (choices: readonly Action[], count: number) =>
      chance.shuffle(choices.filter(isPossible)).slice(0, count);
    const actions = chance.shuffle([
      ...draw(EDITS, chance.integer(1, 5)),
      ...draw(GIT_COMMANDS, chance.integer(0, 2)),
      ...draw(MISTAKES, chance.pick(id === stubborn ? [0, 1, 1] : [0, 0, 1, 1, 2])),
    ]);
    // A sandbox hides its placeholders from the agent's commands, so no command follows them.
    if (chance.happens(0.15)) actions.push('leave-placeholders');
    return { id, actions, feedback: id === stubborn ? 'ignores' : 'follows' };
  });
}

function drawCrash(chance: Chance, at: Point['at'], tasks: readonly TaskScript[]): Crash {
  // The work of other tasks may never reach a hook or the merge queue.
  const { actions, id: task } = chance.pick(tasks.filter(({ feedback }) => feedback === 'follows'));
  const victim = chance.pick(VICTIMS.filter((one) => one !== 'client' || at === 'agent' || at === 'follow-up'));
  if (at === 'follow-up') return { at, step: chance.integer(0, 1), victim };
  if (at === 'agent') return { at, task, step: chance.integer(1, actions.length), victim };
  return { at, task, ...(at === 'git' && { step: chance.integer(1, MAX_GIT_STEP) }), victim };
}

/** Everything that the fixed seeds must cover. */
export const FEATURES: readonly string[] = [
  ...Object.keys(SHAPE_ODDS),
  ...['linear-history', 'no-target', 'landing', 'leave-placeholders'],
  ...['landing-without-base', 'landing-with-base', 'landing-needs-base', 'landing-again'],
  ...['sibling-worktree', 'plain-checkout', 'failure-outside-sparse-checkout'],
  ...['landing-before-abort-rebase', 'landing-before-continue-rebase', 'user-amend-of-base', 'user-reset-of-base'],
  ...USER_ACTIONS.map((action) => `user-${action}`),
  ...USER_POINTS.map((at) => `user-in-${at}`),
  ...[...EDITS, ...GIT_COMMANDS, ...MISTAKES],
  ...CONFLICTS.map((kind) => `${kind}-conflict`),
  ...['resolved-conflict', 'ignored-conflict', 'ignored-mistake'],
  ...CRASH_POINTS.map((at) => `crash-in-${at}`),
  ...[...VICTIMS, 'terminal'].map((victim) => `crash-of-${victim}`),
  ...CHORES,
  ...['retry-of-task', 'drop-of-task'],
];

export function featuresOf(scenario: Scenario): ReadonlySet<string> {
  const { conflicts, crashes, shapes, tasks, user } = scenario;
  const stubborn = tasks.find(({ feedback }) => feedback === 'ignores');
  const isRival = tasks.slice(0, 2).some((task) => task === stubborn);
  const lands = shapes.includes('into') && !shapes.includes('uncommitted-changes') && stubborn === undefined;
  const omitsBase = lands && shapes.includes('other-branch') && !shapes.includes('with-base');
  const isMainSparse = shapes.includes('sparse-checkout') && !shapes.includes('linked-worktree');
  const mayAskAgain = shapes.includes('with-base') && user.some(({ action }) => REWRITES.includes(action));
  const derived = {
    'linear-history': !shapes.includes('merge-history'),
    'no-target': !shapes.includes('into'),
    landing: lands,
    'landing-without-base': omitsBase && !needsBase(scenario),
    'landing-needs-base': omitsBase && needsBase(scenario),
    'landing-with-base': lands && shapes.includes('with-base') && !mayAskAgain,
    'landing-again': lands && shapes.includes('undone-landing'),
    'sibling-worktree': shapes.includes('linked-worktree') && !shapes.includes('nested-worktree'),
    'plain-checkout': !shapes.some((shape) => ['other-branch', 'linked-worktree', 'sparse-checkout'].includes(shape)),
    'failure-outside-sparse-checkout':
      lands && isMainSparse && tasks.some(({ actions }) => actions.includes('delete-imported')),
    'resolved-conflict': conflicts.length > 0 && !isRival,
    'ignored-conflict': conflicts.length > 0 && isRival,
    'ignored-mistake': stubborn !== undefined && hasMistake(stubborn),
  };
  return new Set([
    ...shapes,
    ...stopFeatures(scenario),
    ...(lands && !mayAskAgain && !derived['landing-needs-base'] ? userFeatures(user) : []),
    ...Object.entries(derived).flatMap(([feature, applies]) => (applies ? feature : [])),
    ...tasks.flatMap((task) => (task === stubborn ? [] : task.actions)),
    ...conflicts.map((kind) => `${kind}-conflict`),
    ...crashes.flatMap(({ at, victim }) => [`crash-in-${at}`, `crash-of-${victim}`]),
  ]);
}

/** Only the chores of the first stop are certain to happen, unless it comes during an operation of the user. */
function stopFeatures({ chores: [first = []], decision, shapes, tasks, user }: Scenario): readonly string[] {
  const isCertain = shapes.includes('into') && !user.some(({ action }) => leavesOperation(action));
  const hasFailure = tasks.some((task) => task.feedback === 'ignores' && hasMistake(task));
  return [...(isCertain ? first : []), ...(hasFailure ? [`${decision}-of-task`] : [])];
}

export function describeScenario(scenario: Scenario): string {
  const { chores, conflicts, crashes, decision, seed, shapes, tasks, user } = scenario;
  const point = ({ at, step, task = 'any task' }: Point): string =>
    `${at} of ${task}${step === undefined ? '' : `, step ${step}`}`;
  return [
    `seed ${seed}`,
    `shapes: ${shapes.join(' ')}`,
    ...tasks.map(({ actions, feedback, id }) => `${id} (${feedback} feedback): ${actions.join(' ')}`),
    ...conflicts.map((kind) => `conflict of t1 and t2: ${kind}`),
    ...crashes.map((crash) => `kill the ${crash.victim} in ${point(crash)}`),
    ...user.map((step) => `the user: ${step.action} in ${step.task === undefined ? step.at : point(step)}`),
    ...chores.map((some, at) => `the user, at stop ${at + 1}: ${some.join(' ')}`),
    `the user, for a task that fails: ${decision}`,
  ].join('\n');
}
