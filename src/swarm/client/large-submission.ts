import { SwarmError } from '#base/errors/errors.ts';
import { MAX_COMMAND_BYTES } from '#base/limits/log.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { tolerate } from '#base/time/request-retry.ts';
import { present } from '#base/values/present.ts';
import { encodeEnvelope } from '#domain/commands/codec.ts';
import type { SubmitCommand, TaskCommand, TaskSpec } from '#domain/commands/command.ts';
import type { ResultValues } from '#domain/commands/result.ts';
import { gateOfSubmission, OUTLINE_TITLE, submissionStatus } from '#domain/task/submission-gate.ts';
import type { ExecuteOptions, Swarm } from '../port.ts';

/** Left for the numbers of the client's session. */
const MAX_BYTES = MAX_COMMAND_BYTES - 1_024;
/** Commands under way. Each may have `MAX_COMMAND_BYTES`, and the link's buffer 32 MiB. */
const AT_ONCE = 16;

function bytesOf(body: TaskCommand): number {
  return encodeEnvelope({ at: 0, body }).byteLength;
}

/** The same for the same tasks, so that a large submission that was interrupted continues when it is repeated. */
export function keyOf(tasks: readonly TaskSpec[]): string {
  return sha256Of(JSON.stringify(tasks)).slice(0, 32);
}

export function isLarge(command: TaskCommand): command is SubmitCommand {
  if (command.kind !== 'submit') return false;
  // A command never has twice the bytes of its JSON, which takes a tenth of the time to write.
  return 2 * Buffer.byteLength(JSON.stringify(command)) > MAX_BYTES && bytesOf(command) > MAX_BYTES;
}

/**
 * Submits tasks that do not fit into one command, all or none:
 *
 * 1. One submission of all tasks, the longest without their text. It is refused as a whole, or all ids are taken. Tasks
 *    that could begin have a gate.
 * 2. `revise` adds the missing texts.
 * 3. `approve` opens the gates. Only now can a task begin.
 *
 * After a crash on the way the tasks wait at their gates, and submitting again under the same key continues. If no
 * client does, the coordinator cancels them, or opens the gates if no text is missing.
 */
export async function submitLarge(
  swarm: Pick<Swarm, 'execute' | 'query'>,
  command: SubmitCommand,
  options: ExecuteOptions = {},
): Promise<ResultValues['submit']> {
  const { hostFence, key, tasks } = command;
  const gate = gateOfSubmission(key);
  const ids = new Set(tasks.map(({ id }) => id));
  const gated = tasks.map((task) => {
    const canBegin = task.gate === undefined && !task.dependsOn.some((id) => ids.has(id));
    return canBegin ? { ...task, gate } : task;
  });
  const submitted = await swarm.execute({ ...command, tasks: outlineOf(gated) }, options);
  // Under a repeated key the ids are those of the first time.
  const whole = gated.map((task, at) => ({ ...task, id: submitted.taskIds[at] ?? task.id }));
  const stored = new Map((await swarm.query({ kind: 'tasks' }, options)).map((task) => [task.id, task]));
  const outlined = whole.filter(({ id }) => stored.get(id)?.title === OUTLINE_TITLE);
  await forEach(outlined, (task) => swarm.execute({ kind: 'revise', task, ...present({ hostFence }) }, options));
  const waiting = whole.filter((task) => task.gate === gate && stored.has(task.id));
  await forEach(waiting, ({ id }) =>
    // Another client that continues this submission may have been faster, and the task has changed or is gone.
    tolerate(
      () => swarm.execute({ kind: 'approve', taskId: id, by: 'its submission' }, options),
      (error) => {
        if (error.code !== 'WRONG_STATE' && error.code !== 'UNKNOWN_TASK') throw error;
      },
    ),
  );
  // The coordinator took this client for dead, for example because its machine slept.
  const isAbandoned = (await swarm.query({ kind: 'tasks' }, options)).some(
    (task) => submissionStatus(task) === 'abandoned' && submitted.taskIds.includes(task.id),
  );
  return isAbandoned ? submitLarge(swarm, command, options) : submitted;
}

/** The tasks, with the text of the longest left out until they fit into one command. */
function outlineOf(tasks: readonly TaskSpec[]): readonly TaskSpec[] {
  const sizes = new Map(tasks.map((task) => [task, bytesOf({ kind: 'revise', task })]));
  const outline = new Map(tasks.map((task) => [task, task]));
  let bytes = [...sizes.values()].reduce((sum, size) => sum + size, 0);
  for (const [task, size] of [...sizes].sort(([, a], [, b]) => b - a)) {
    if (size > MAX_BYTES) {
      throw new SwarmError(
        'PROPOSAL_TOO_LARGE',
        `task ${task.id} is too large: ${size} bytes, the maximum is ${MAX_BYTES}`,
      );
    }
    if (bytes <= MAX_BYTES) break;
    const { files: _files, goal: _goal, prompt: _prompt, run: _run, ...rest } = task;
    const short = { ...rest, title: OUTLINE_TITLE, env: {}, envFrom: [] };
    outline.set(task, short);
    bytes += bytesOf({ kind: 'revise', task: short }) - size;
  }
  if (bytes > MAX_BYTES) {
    const message = `the submission is too large: ${bytes} bytes excluding task text, the maximum is ${MAX_BYTES}`;
    throw new SwarmError(
      'PROPOSAL_TOO_LARGE',
      `${message}. Submit fewer tasks at a time, or reduce their dependencies`,
    );
  }
  return [...outline.values()];
}

async function forEach<T>(items: readonly T[], work: (item: T) => Promise<unknown>): Promise<void> {
  const rest = items.values();
  await Promise.all(
    Array.from({ length: AT_ONCE }, async () => {
      for (const item of rest) await work(item);
    }),
  );
}
