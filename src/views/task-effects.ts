/** Says what a follow-up or a revert will do, in the same sentences for the terminal and the board. */

import { counted } from '#base/values/text.ts';
import type { TaskDetail, TaskJson } from '#domain/task/task.ts';
import { namesText } from './evidence-text.ts';
import { type NamedItems, nameItem } from './item-names.ts';
import { requestName } from './request-name.ts';

/** What a delivery does to one pull request. `name` is what the forge calls it. */
export type PullEffect =
  | { readonly kind: 'closes' | 'pushes'; readonly url: string }
  | { readonly kind: 'opens'; readonly name: string; readonly base: string };

/** Where a new task runs and lands. */
export interface TaskDestination {
  /** The run that receives the task, or whose result a new run continues; null for the default run. */
  readonly runId: string | null;
  /**
   * How the task gets its run. `added`: it joins `runId`. `resumed`: that run has stopped, and is resumed for the task.
   * `new`: that run has ended, so a new one starts.
   */
  readonly placement: 'added' | 'resumed' | 'new';
  readonly isPaused?: true;
  /** Whether that run has a tester. A new one has it only for an answer or another try. */
  readonly hasTester: boolean;
  /** The branch on which the result lands when the run finishes; null if it stays on the result branch. */
  readonly into: string | null;
  /** The base branch of the pull requests that get the result instead; null if there are none. */
  readonly pullRequestBase: string | null;
  readonly pulls: readonly PullEffect[];
}

/** What a follow-up works on. Items are given by their ids. */
export type FollowUpSubject =
  /** An item that is open or left out, those that wait for it, and the damage that is accepted. */
  | {
      readonly kind: 'accept' | 'answer' | 'try-again';
      readonly item: string;
      readonly waiting: readonly string[];
      readonly damage: readonly string[] | undefined;
    }
  /** A done item, in the conversation of the task that has its latest commit. */
  | { readonly kind: 'item'; readonly item: string; readonly task: Pick<TaskJson, 'id'> }
  /** A task with its items. `unanswered` are those that only a follow-up of their own continues. */
  | {
      readonly kind: 'task';
      readonly task: Pick<TaskDetail, 'id' | 'state' | 'worktree'>;
      readonly items: readonly string[];
      readonly unanswered: readonly string[];
    };

/** `all` are the items of the backlog, if there is one. */
export function describeFollowUp(
  subject: FollowUpSubject,
  destination: TaskDestination,
  all: NamedItems = [],
): readonly string[] {
  const isAboutItems = subject.kind !== 'task' || subject.items.length > 0;
  const check = isAboutItems ? [`${destination.hasTester ? 'A' : 'No'} tester checks the new work.`] : [];
  return [...describeSubject(subject, all), ...check, ...describeDestination(destination)];
}

function describeSubject(subject: FollowUpSubject, all: NamedItems): readonly string[] {
  if (subject.kind === 'item')
    return [`The agent of task ${subject.task.id} continues its work on ${nameItem(subject.item, all)}.`];
  if (subject.kind === 'task') {
    const { items, task, unanswered } = subject;
    return [
      items.length > 0 && `Task ${task.id} has worked on ${names(items, all)}.`,
      unanswered.length > 0 &&
        `This is no answer or new try for ${names(unanswered, all)}; for that, follow up the issue and not its task.`,
      task.state !== 'completed' &&
        task.worktree !== null &&
        'The task was not merged, so the follow-up starts without its changes.',
    ].filter((sentence) => sentence !== false);
  }
  const { damage = [], item, kind, waiting } = subject;
  const name = nameItem(item, all);
  const work = {
    answer: `An agent does ${name} with your answer.`,
    'try-again': `An agent tries ${name} again with your hint and any earlier work.`,
    accept: `An agent brings back the work on ${name}, and does not repair this damage: ${damage.join('; ')}`,
  }[kind];
  return [work, ...(waiting.length > 0 ? [`It also does what waits for ${name}: ${names(waiting, all)}.`] : [])];
}

/** What a revert undoes, and what it leaves. */
export interface RevertScope {
  /** The number of commits. */
  readonly commits: number;
  /** The full id of the task, if a whole one is reverted. */
  readonly task?: string;
  /** The ids of the items that are reverted, including those that need or repeat another one. */
  readonly leaving: readonly string[];
  /** The ids of the done items that stay. */
  readonly staying: readonly string[];
  /** The tasks that depend on the task, or the later follow-ups of the items, with full ids. */
  readonly dependents: readonly Pick<TaskJson, 'id' | 'state'>[];
  /** Whether the run has only added to the pull request of an earlier night, whose own work on the items stays. */
  readonly isAddition?: boolean;
}

/** `all` are the items of the backlog, if there is one. */
export function describeRevert(scope: RevertScope, destination: TaskDestination, all: NamedItems): readonly string[] {
  const { commits, dependents, isAddition, leaving, staying, task } = scope;
  const items = names(leaving, all);
  const subject = task === undefined ? items : `task ${task}${items && `, and with it ${items}`}`;
  const listed = dependents.map(({ id, state }) => `${id} (${state})`).join(', ');
  const issues = all.flatMap(({ id, source }) => (source !== undefined && leaving.includes(id) ? id : []));
  const effect = isAddition ? 'It keeps the work of earlier nights on' : 'Its merge then no longer closes';
  const isInOpenPull = issues.length > 0 && destination.pulls.some(({ kind }) => kind === 'pushes');
  return [
    `This reverts ${subject} (${counted(commits, 'commit')}), through the merge queue.`,
    staying.length > 0 && `It keeps ${namesText(staying.map((id) => nameItem(id, all)))}.`,
    dependents.length > 0 &&
      (task === undefined
        ? `The work of these follow-ups stays, unless you revert each first with "raft-manager task revert": ${listed}.`
        : `These tasks depend on it and are not reverted: ${listed}.`),
    ...describeDestination(destination),
    isInOpenPull && `${effect} ${names(issues, all)}.`,
  ].filter((sentence) => sentence !== false);
}

function describeDestination({ into, isPaused, placement, pullRequestBase, pulls, runId }: TaskDestination): string[] {
  if (runId === null) return ['The new task is added to the default run.'];
  const run = {
    added: `is added to run ${runId}${isPaused ? ', and waits while that is paused' : ''}`,
    resumed: `is added to run ${runId}, which is resumed`,
    new: `starts a new run that continues the result of ${runId}`,
  }[placement];
  const delivery =
    pullRequestBase === null
      ? into && `lands on ${into}`
      : pulls.map(describePullEffect).join(', and ') || 'changes no pull request';
  const when = placement === 'new' ? 'finishes' : 'next delivers its work';
  return [
    `The new task ${run}.`,
    delivery ? `When the run ${when}, it ${delivery}.` : 'The run does not land by itself: its result waits for you.',
  ];
}

function describePullEffect(effect: PullEffect): string {
  if (effect.kind === 'opens') return `opens a ${effect.name} against ${effect.base}`;
  return `${effect.kind === 'closes' ? 'closes' : 'pushes to'} ${requestName(effect.url)} ${effect.url}`;
}

function names(ids: readonly string[], all: NamedItems): string {
  return ids.map((id) => nameItem(id, all)).join(', ');
}
