import { createHash, randomUUID } from 'node:crypto';
import { type ErrorCode, SwarmError } from '../../protocol/errors.ts';
import { isId } from '../../protocol/ids.ts';
import { MAX_LINE_CHARS, MAX_WORK_CHARS } from '../../protocol/limits.ts';
import { hasPaused, offerOnce } from '../../swarm/data-dir/claude-session.ts';
import type { SubmitCommand } from '../../tasks/command.ts';
import type { TaskJson } from '../../tasks/task.ts';
import { asData } from '../../tasks/text.ts';
import { type Answer, type HookInput, NOTHING, teamOf, textOf } from '../hook-format.ts';
import type { NodeLink } from '../node-link.ts';
import { briefFor, namesIn, READ_TIMEOUT, type Session, WRITE_TIMEOUT } from '../session.ts';
import { releaseLost } from './subagent.ts';

/** Submits an entry of Claude Code's task list as a task. Repeated events submit it once. */
export async function onTaskCreated(input: HookInput, session: Session): Promise<Answer> {
  const entry = entryOf(input, session.environment);
  if (entry === undefined) return NOTHING;
  await session.withNode(WRITE_TIMEOUT, async (node) => node.propose(submissionOf(await taskOf(node, entry))));
  return NOTHING;
}

/**
 * Completes the task of an entry of Claude Code's task list. Blocks if another agent completed it or works on it.
 * Also blocks without a quorum, because a completion could not be undone.
 *
 * Claude Code also sends this event for each task in progress when a teammate ends its turn. The teammate may continue
 * it later.
 */
export async function onTaskCompleted(input: HookInput, session: Session): Promise<Answer> {
  const entry = entryOf(input, session.environment);
  if (entry === undefined) return NOTHING;
  if (input.agentId !== undefined && hasPaused(session.folder, input.agentId)) return NOTHING;
  const names = namesIn(session, input);
  return session.withNode(WRITE_TIMEOUT, async (node) => {
    const task = await taskOf(node, entry);
    return task.awaitsMerge ? blockUnverified(task) : complete(node, task, names);
  });
}

/** Claude Code ends a hook after seconds and then lets the event pass, so `verify` cannot run here. */
function blockUnverified({ id }: ListedTask): Answer {
  return block(
    `${id} runs in a worktree, and is completed only after its changes are verified and merged. Claim it with the task_next tool if you have not, do the work in its worktree, and complete it with task_update first`,
  );
}

/** Errors of a claim that need a look at the task. */
const LOOK_WHY: ReadonlySet<ErrorCode> = new Set(['NOT_CLAIMABLE', 'UNKNOWN_TASK', 'STALE_FENCE']);

async function complete(node: NodeLink, task: ListedTask, names: readonly string[]): Promise<Answer> {
  try {
    // The request id depends on the task, so that a repeated event gets the same fence.
    await finish(node, task, await claim(node, task, { names, requestId: `complete-${task.id}` }));
    return NOTHING;
  } catch (error) {
    if (!(error instanceof SwarmError) || !LOOK_WHY.has(error.code)) throw error;
  }
  const record = await node.ask({ kind: 'task', id: task.id });
  return record === null ? completeUnknown(node, task, names) : completeAsItIs(node, record, { task, names });
}

/** The swarm was down when the entry was created. */
async function completeUnknown(node: NodeLink, task: ListedTask, names: readonly string[]): Promise<Answer> {
  await node.propose(submissionOf(task));
  await finish(node, task, await claim(node, task, { names, requestId: randomUUID() }));
  return NOTHING;
}

async function completeAsItIs(
  node: NodeLink,
  { id, agent, fence, state, reason }: TaskJson,
  { task, names }: { readonly task: ListedTask; readonly names: readonly string[] },
): Promise<Answer> {
  const isOurs = agent !== null && names.includes(agent);
  switch (state) {
    case 'completed':
      return isOurs
        ? NOTHING
        : block(`${id} was already completed by ${agent}; discard your work on it and delete it from your task list`);
    case 'assigned':
    case 'running':
      if (!isOurs || fence === null)
        return block(`cannot complete ${id}: it is claimed by ${agent} with fence ${fence}`);
      await finish(node, task, fence);
      return NOTHING;
    case 'queued':
      await finish(node, task, await claim(node, task, { names, requestId: randomUUID() }));
      return NOTHING;
    default:
      return block(`cannot complete ${id}: it is ${state}${reason === '' ? '' : ` (${asData(reason)})`}`);
  }
}

async function claim(
  node: NodeLink,
  { id }: ListedTask,
  { names, requestId }: { readonly names: readonly string[]; readonly requestId: string },
): Promise<number> {
  const claimant = { id: names[0] ?? 'claude', capabilities: [] };
  return (await node.propose({ kind: 'claim', requestId, claimant, taskId: id })).fence;
}

async function finish(node: NodeLink, { id }: ListedTask, fence: number): Promise<void> {
  const output = 'completed in the task list of a Claude Code session';
  await node.propose({ kind: 'complete', taskId: id, fence, output, hooks: [] });
}

function block(reason: string): Answer {
  return { kind: 'block', reason: `raft-manager: ${reason}.` };
}

interface Entry {
  readonly title: string;
  readonly prompt: string;
  /** Ids that the task may have, one for each name of the list. */
  readonly ids: readonly [string, ...string[]];
}

/** An entry of Claude Code's task list, as a task. */
interface ListedTask extends Entry {
  readonly id: string;
  /** It runs in a worktree and is not completed. */
  readonly awaitsMerge: boolean;
}

async function taskOf(node: NodeLink, entry: Entry): Promise<ListedTask> {
  const known = await Promise.all(entry.ids.map((id) => node.ask({ kind: 'task', id })));
  const task = known.find((one) => one !== null);
  return { ...entry, id: task?.id ?? entry.ids[0], awaitsMerge: task?.worktree != null && task.state !== 'completed' };
}

/**
 * The entry of the task list that an event is about; undefined if it names none.
 *
 * Claude Code numbers tasks from 1 in each list, and again when a session is resumed, so the id includes the list and
 * the title. Sessions that share a list (a team, or by configuration) share its tasks.
 */
function entryOf(input: HookInput, environment: Readonly<Record<string, string | undefined>>): Entry | undefined {
  const { sessionId, fields } = input;
  const number = textOf(fields, 'task_id');
  const subject = textOf(fields, 'task_subject');
  if (number === undefined || subject === undefined) return undefined;
  const description = textOf(fields, 'task_description');
  const prompt = description === undefined ? subject : `${subject}\n\n${description}`;
  const stem = isId(number) ? `claude-${number.slice(0, 16)}` : 'claude';
  const idIn = (list: string): string =>
    `${stem}-${createHash('sha256').update(`${list}\n${number}\n${subject}`).digest('hex').slice(0, 12)}`;
  const { CLAUDE_CODE_TASK_LIST_ID: shared } = environment;
  return {
    // The first release used the session's id.
    ids: shared === undefined ? [idIn(teamOf(input)), idIn(sessionId)] : [idIn(shared)],
    title: subject.slice(0, MAX_LINE_CHARS),
    prompt: prompt.slice(0, MAX_WORK_CHARS),
  };
}

/** The task's id is the idempotency key. */
function submissionOf({ id, title, prompt }: ListedTask): SubmitCommand {
  const task = { id, title, prompt, requires: [], priority: 'normal', dependsOn: [], env: {} } as const;
  return { kind: 'submit', key: `claude-code:${id}`, tasks: [task] };
}

/** Offers an idle teammate the next ready task. Each task is offered once, so that the teammate can decline. */
export async function onTeammateIdle(input: HookInput, session: Session): Promise<Answer> {
  const teammate = textOf(input.fields, 'teammate_name') ?? session.holder;
  await releaseLost(input, session);
  const { ready } = await session.withNode(READ_TIMEOUT, (node) => briefFor(node, namesIn(session, input)));
  if (ready === null || !offerOnce(session.folder, teammate, ready.id)) return NOTHING;
  const offer = `Task ${ready.id} is ready and unclaimed. Submitted title: ${asData(ready.title)}.`;
  const how =
    'Claim it with the task_next tool, do the work, then call task_update with the fence that task_next returned.';
  return {
    kind: 'block',
    reason: `${offer} ${how} To decline it, stop; it will not be offered to you again.`,
  };
}
