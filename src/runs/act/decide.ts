/** Applies a user's decision to a task, wherever its run is. */

import { SwarmError } from '#base/errors/errors.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import type { TaskVersion } from '#domain/commands/command.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import { hasEnded } from '#domain/run/run.ts';
import { type Choice, choicesOf, commandFor, type Decision, waitsForPerson } from '#domain/task/decision.ts';
import { whyUngrantable } from '#domain/task/denial.ts';
import type { TaskDetail, TaskJson } from '#domain/task/task.ts';
import { whyOutdated } from '#domain/task/version.ts';
import { visibleCommand } from '#domain/task/visible-command.ts';
import type { UserDecisions } from '../host/start.ts';
import { sendDecisions } from '../host/start.ts';
import type { FoundTask } from '../project/project.ts';
import type { Run } from '../project/run.ts';
import { checkAnswer, checkApproval, checkOutsideTask } from '../record/own-work.ts';
import { changeTask } from './change-task.ts';

export interface DecideResult {
  /** The task after the decision, with its full id. */
  readonly task: TaskDetail;
  /** Whether the run had stopped and was resumed for the decision. */
  readonly resumed: boolean;
}

/**
 * Decides on a task that is parked or has failed. `by` names the user. A stopped run is resumed, and its other tasks stay as
 * they are.
 *
 * @throws SwarmError STALE_VERSION; WRONG_STATE if the decision does not apply; NOT_RUNNING for a task without a run whose
 *   swarm is down; the errors of resuming a run.
 */
export async function decideTask(
  { id, run, task }: Omit<FoundTask, 'shown'>,
  decision: Decision,
  by: string,
): Promise<DecideResult> {
  checkMayDecide(task, decision.choice, run.context.environment);
  await checkVersion({ run, task }, decision);
  if (run.record !== undefined && hasEnded(run.record.state)) {
    throw new SwarmError('WRONG_STATE', `cannot ${decision.choice} ${task.id}: its run is ${run.record.state}`);
  }
  checkChoice(task, decision.choice);
  checkDecision(task, decision, by);
  const resumed = await applyReview(run, { by, decisions: new Map([[id, decision]]) });
  return { task: (await run.log.task(task.id)) ?? task, resumed };
}

/**
 * Sends decisions to a run, and returns whether the run was resumed. The new host of a stopped run sends them, so a run
 * that cannot resume stays unchanged.
 */
async function applyReview(run: Run, review: UserDecisions): Promise<boolean> {
  if (run.isStopped && (await run.resume(review))) return true;
  const { stopped } = await run.apply((client) => sendDecisions(client, review), { resume: 'always' });
  return stopped?.resumed === true;
}

/**
 * Applies a decision with `decideTask` if the task needs review, and otherwise as a command with `changeTask`, which
 * cancels or retries the task.
 */
export async function decideOrChangeTask(found: FoundTask, decision: Decision, by: string): Promise<void> {
  const command = commandFor(found.id, decision, by);
  if (waitsForPerson(found.task, 'run')) await decideTask(found, decision, by);
  else await changeTask(found, command.kind === 'cancel' ? { ...command, reason: `cancelled by ${by}` } : command);
}

/**
 * Checks the version of a decision before anything is started for it. The log checks it again.
 *
 * @throws SwarmError STALE_VERSION if the task has changed since the user saw it.
 */
export async function checkVersion(
  { run, task }: Pick<FoundTask, 'run' | 'task'>,
  { version }: TaskVersion,
): Promise<void> {
  const refusal = version === undefined ? undefined : whyOutdated(version, task, await run.tasks());
  if (refusal !== undefined) throw new SwarmError(refusal.code, refusal.message);
}

/**
 * Checks that the calling process may make this choice.
 *
 * @throws SwarmError OWN_WORK if the caller is a task that would accept its own work, answer for the user or extend its
 *   permissions.
 */
export function checkMayDecide(task: TaskJson, choice: Choice, environment: Environment): void {
  if (choice === 'approve') checkApproval(task, environment);
  if (choice === 'answer') checkAnswer(task, environment);
  if (choice === 'grant') checkOutsideTask(environment);
}

/** Checks a decision before its run is resumed for it. @throws SwarmError WRONG_STATE with the cause; BAD_INPUT. */
export function checkDecision(task: TaskJson, decision: Decision, by: string): void {
  checkGrant(task, decision);
  parseCommand(commandFor(task.id, decision, by));
}

function checkGrant(task: TaskJson, decision: Decision): void {
  if (decision.choice !== 'grant') return;
  if (decision.scope === 'run' && task.runId == null) {
    throw new SwarmError('WRONG_STATE', `${task.id} belongs to no run; grant the command for the task`);
  }
  for (const command of decision.commands) {
    const cause = whyUngrantable(task, command);
    if (cause !== undefined) throw cannotGrant(task, command, cause);
  }
}

function cannotGrant({ id }: TaskJson, command: string, cause: string): SwarmError {
  return new SwarmError('WRONG_STATE', `cannot grant ${visibleCommand(command)} to ${id}: ${cause}`);
}

/**
 * Checks that the task needs review and offers `choice`.
 *
 * @throws SwarmError WRONG_STATE with the choices that apply.
 */
export function checkChoice(task: TaskJson, choice: Choice): void {
  if (!waitsForPerson(task, 'run')) {
    throw new SwarmError('WRONG_STATE', `cannot ${choice} ${task.id}: it is ${task.state} and does not need review`);
  }
  const choices = choicesOf(task);
  if (choices.includes(choice)) return;
  const latest = task.ungrantable?.at(-1);
  if (choice === 'grant' && latest !== undefined) throw cannotGrant(task, latest.command, latest.cause);
  throw new SwarmError(
    'WRONG_STATE',
    `cannot ${choice} ${task.id} in its current state; options: ${choices.join(', ')}`,
  );
}
