import { createHash } from 'node:crypto';
import { MAX_LINE_CHARS, MAX_WORK_CHARS } from '#base/limits/tasks.ts';
import { isId } from '#base/values/ids.ts';
import { asData } from '#base/values/text.ts';
import type { TaskDetail } from '#consensus/tasks/task/task.ts';
import { awaitsMerge, completeEntry, submitEntry, type TaskListEntry } from '#runs/act/task-list-entry.ts';
import { hasPaused, offerOnce } from '#swarm/data-dir/claude-session.ts';
import { type Answer, type HookInput, NOTHING, teamOf, textOf } from '../hook-format.ts';
import { briefFor, namesIn, READ_TIMEOUT, type Session, WRITE_TIMEOUT } from '../session.ts';
import { releaseLost } from './subagent.ts';

/** Submits an entry of Claude Code's task list as a task. Repeated events submit it once. */
export async function onTaskCreated(input: HookInput, session: Session): Promise<Answer> {
  const entry = entryOf(input, session.environment);
  if (entry === undefined) return NOTHING;
  await session.withNode(WRITE_TIMEOUT, async (node) => {
    const { sessionTaskDefaults } = await import('#runs/config/project-file.ts');
    const defaults = await sessionTaskDefaults({ cwd: session.project.project, environment: session.environment });
    await submitEntry(node, { ...entry, defaults });
  });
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
  const refused = await session.withNode(WRITE_TIMEOUT, (node) => completeEntry(node, entry, names));
  return refused === undefined ? NOTHING : { kind: 'block', reason: `raft-manager: ${refusalText(refused)}.` };
}

function refusalText(task: TaskDetail): string {
  const { agent, fence, id, reason, state } = task;
  // Claude Code ends a hook after seconds and then lets the event pass, so `verify` cannot run here.
  if (awaitsMerge(task)) {
    return `${id} runs in a worktree, and is completed only after its changes are verified and merged. Claim it with the task_next tool if you have not, do the work in its worktree, and complete it with task_update first`;
  }
  switch (state) {
    case 'completed':
      return `${id} was already completed by ${agent}; discard your work on it and delete it from your task list`;
    case 'assigned':
    case 'running':
      return `cannot complete ${id}: it is claimed by ${agent} with fence ${fence}`;
    default:
      return `cannot complete ${id}: it is ${state}${reason === '' ? '' : ` (${asData(reason)})`}`;
  }
}

/**
 * The entry of the task list that an event is about; undefined if it names none.
 *
 * Claude Code numbers tasks from 1 in each list, and again when a session is resumed, so the id includes the list and
 * the title. Sessions that share a list (a team, or by configuration) share its tasks.
 */
function entryOf(input: HookInput, environment: Session['environment']): TaskListEntry | undefined {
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
