import { isHeldBackReason } from '#base/errors/reasons.ts';
import { present } from '#base/values/present.ts';
import type { CommandOf, TaskVersion } from '../commands/command.ts';
import { type DeniedCommands, type GrantScope, grantableCommands } from './denial.ts';
import { submissionStatus } from './submission-gate.ts';
import { isFinished, type TaskJson } from './task.ts';

/** What a person can decide on a task that waits for one. */
export type Choice = 'approve' | 'grant' | 'answer' | 'retry' | 'drop';

/** A choice with its arguments, and the version of the task if a surface has shown one. */
export type Decision = ChoiceArguments & TaskVersion;

type ChoiceArguments =
  | { readonly choice: Exclude<Choice, 'answer' | 'grant'> }
  /** Allows exactly these commands, which the agent was denied, and lets it continue. */
  | { readonly choice: 'grant'; readonly commands: readonly string[]; readonly scope: GrantScope }
  /** Tells the agent something, and lets it continue. */
  | { readonly choice: 'answer'; readonly text: string };

/** The user's decisions, by task id. Tasks without a decision stay as they are. */
export type Decisions = ReadonlyMap<string, Decision>;

/**
 * True when the task needs a decision by a person. A failed task counts only in a run, which does not end without it.
 */
export function waitsForPerson(task: Pick<TaskJson, 'reason' | 'state'>, place: 'run' | 'service'): boolean {
  if (task.state === 'failed') return place === 'run';
  return task.state === 'parked' && submissionStatus(task) !== 'waiting';
}

/**
 * Whether the task's changes may contain a secret, and so must stay out of logs and messages. A log below level 6 has no
 * holds, and says so only in the reason.
 */
export function isHeldBack(task: Pick<TaskJson, 'evidence' | 'reason' | 'state'>): boolean {
  // A task that was dropped, or is being revised, still has the content.
  const holds = task.state === 'completed' ? [] : (task.evidence?.holds ?? []);
  return holds.some(({ kind }) => kind === 'content') || isHeldBackReason(task.reason);
}

/** What the log accepts for a task that waits. */
export function choicesOf(
  task: Pick<TaskJson, 'attempts' | 'commit' | 'isPrompt' | 'role' | 'runId' | 'state'> & DeniedCommands,
): readonly Choice[] {
  const { attempts, commit, isPrompt, runId, state } = task;
  const grant = state === 'cancelled' || grantableCommands(task).length === 0 ? [] : (['grant'] as const);
  if (task.role === 'tester' && state !== 'cancelled') return [...grant, 'approve', 'answer', 'retry', 'drop'];
  if (state !== 'parked') {
    const drop = state === 'failed' && runId != null ? (['drop'] as const) : [];
    return isPrompt ? [...grant, 'answer', 'retry', ...drop] : ['retry', ...drop];
  }
  // Only a gate parks a task that was never tried.
  if (attempts === 0) return ['approve', 'drop'];
  return [
    ...grant,
    ...(commit === null ? [] : (['approve'] as const)),
    ...(isPrompt ? (['answer'] as const) : []),
    ...(['retry', 'drop'] as const),
  ];
}

/** `by`: the person. */
export function commandFor(
  taskId: string,
  decision: Decision,
  by: string,
): CommandOf<'approve'> | CommandOf<'grant'> | CommandOf<'retry'> | CommandOf<'cancel'> {
  const task = { taskId, ...present({ version: decision.version }) };
  switch (decision.choice) {
    case 'approve':
      return { kind: 'approve', ...task, by };
    case 'grant':
      return { kind: 'grant', ...task, by, commands: decision.commands, scope: decision.scope };
    case 'answer':
      return { kind: 'retry', ...task, answer: { by, text: decision.text } };
    case 'retry':
      return { kind: 'retry', ...task };
    case 'drop':
      return { kind: 'cancel', ...task, reason: `dropped by ${by}` };
  }
}

/** Ids of the unfinished tasks that depend on `id`, also through others. */
export function dependentsOf(id: string, tasks: readonly TaskJson[]): readonly string[] {
  const found = new Set([id]);
  // Grows during the loop.
  for (const one of found) {
    for (const task of tasks) if (!isFinished(task.state) && task.dependsOn.includes(one)) found.add(task.id);
  }
  return [...found].slice(1);
}
