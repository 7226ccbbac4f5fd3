import { sha256Of } from '#base/shell/digest.ts';
import { tolerate } from '#base/time/request-retry.ts';
import { isId } from '#base/values/ids.ts';
import { asData } from '#base/values/text.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import { awaitsMerge, completeEntry, findTask, findUnavailableTask } from '#runs/act/task-list-entry.ts';
import { hasPaused, listClaimants, listSubagents, noteTeammate, offerOnce } from '#swarm/data-dir/claude-session.ts';
import { changeTaskList, readTaskList, type TaskList, type TaskListEntry } from '#swarm/data-dir/claude-task-list.ts';
import { type Answer, type HookInput, NOTHING, textOf } from '../hook-format.ts';
import { allNames, briefFor, claimantIn, namesIn, READ_TIMEOUT, type Session, WRITE_TIMEOUT } from '../session.ts';
import { joinedTeam, listFolderOf, listNameOf, mirrorList, setHolders } from '../task-list.ts';
import { describeCycle, nextTaskId, updatedEntries } from '../task-update.ts';
import { endLostSubagents } from './subagent.ts';

/** Submits an entry of Claude Code's task list as a task. Repeated events submit it once. */
export async function onTaskCreated(input: HookInput, session: Session): Promise<Answer> {
  const number = textOf(input.fields, 'task_id');
  if (number === undefined) return NOTHING;
  const entry = entryOf(input, listNameOf(input, session));
  return withList(input, session, async (list) => {
    const { status, taskId = '' } = list.get(number) ?? {};
    const isDoneAgain = taskId.startsWith(entry.taskId) && (status === 'completed' || status === 'deleted');
    list.set(number, isDoneAgain ? { ...entry, taskId: nextTaskId(taskId) } : entry);
    await mirrorList(list, session, WRITE_TIMEOUT);
    return NOTHING;
  });
}

/** The fields of `TaskUpdate` that a task reflects. The others are `activeForm` and `metadata`. */
const MIRRORED_FIELDS = ['subject', 'description', 'status', 'owner', 'addBlocks', 'addBlockedBy'];

/**
 * Blocks an update that would take an entry from another agent, or that the log cannot record. Changes no task, because
 * the user's permissions or another hook may still refuse the call.
 */
export async function beforeTaskUpdate(input: HookInput, session: Session): Promise<Answer> {
  noteUpdate(input, session, 'works');
  if (!MIRRORED_FIELDS.some((field) => field in input.toolInput)) return NOTHING;
  const list = readTaskList(listFolderOf(input, session));
  return blockFor(
    describeCycle(list, updatedEntries(list, input.toolInput)) ?? (await findConflict(list, input, session)),
  );
}

/** Mirrors an update that Claude Code has made. Tells the model if another agent has taken the task since the check. */
export async function afterTaskUpdate(input: HookInput, session: Session): Promise<Answer> {
  const { toolInput, toolResponse } = input;
  noteUpdate(input, session, 'pauses');
  if (toolResponse.success !== true || !MIRRORED_FIELDS.some((field) => field in toolInput)) return NOTHING;
  const owner = listSubagents(session.folder).find(({ agentId, call }) =>
    [agentId, call?.name].includes(String(toolInput.owner)),
  );
  const holder = owner?.memberId ?? claimantIn(session, input);
  // A teammate becomes the owner of an entry by starting it.
  const update = [toolResponse.updatedFields].flat().includes('owner') ? { owner: holder, ...toolInput } : toolInput;
  return withList(input, session, async (list) => {
    const changed = updatedEntries(list, update, { holder, session: session.holder });
    if (changed.size === 0) return session.hasState ? { kind: 'warn', text: UNKNOWN_ENTRY } : NOTHING;
    const refusal = describeCycle(list, changed) ?? (await tolerate(() => findConflict(list, input, session)));
    if (refusal !== undefined) return blockFor(refusal);
    for (const [number, entry] of changed) list.set(number, entry);
    await mirrorList(list, session, WRITE_TIMEOUT);
    return blockFor(toolInput.status === 'in_progress' ? await findConflict(list, input, session, holder) : undefined);
  });
}

/** A teammate in its own process has no `SubagentStop`, so it counts as paused on an entry except while it updates that. */
function noteUpdate({ toolInput }: HookInput, session: Session, does: 'works' | 'pauses'): void {
  if (session.hasState && joinedTeam(session) !== undefined)
    noteTeammate(session.folder, String(toolInput.taskId), does);
}

const UNKNOWN_ENTRY =
  'raft-manager: this update was not mirrored, because no hook has recorded the entry in this list. If "raft-manager task list" shows a task for it that nobody should do, cancel that.';

/** Why the caller may not change the status or the owner of the entry. @throws SwarmError for any update without a swarm */
async function findConflict(
  list: TaskList,
  input: HookInput,
  session: Session,
  ...alsoOwn: readonly string[]
): Promise<string | undefined> {
  const { owner, status, taskId } = input.toolInput;
  const entry = list.get(String(taskId));
  if (entry === undefined) return undefined;
  const names = [...namesFor(entry, input, session), ...alsoOwn];
  const task = await session.withNode(WRITE_TIMEOUT, (node) => findUnavailableTask(node, entry, names));
  // `TaskCompleted` checks a completion, and a completed entry that is opened again becomes a new task.
  const takes = status === undefined ? owner !== undefined : status === 'in_progress' || status === 'pending';
  return task === undefined || !takes || entry.status === 'completed' ? undefined : refusalText('update', task);
}

/** The names whose work on an entry counts as the caller's. The lead may also take over from its team and its subagents. */
function namesFor(entry: TaskListEntry, input: HookInput, session: Session): readonly [string, ...string[]] {
  const running = allNames(session);
  const ended = listClaimants(session.folder).filter((name) => !running.includes(name));
  const leadsList = session.environment.CLAUDE_CODE_TASK_LIST_ID === undefined && joinedTeam(session) === undefined;
  const isLead = input.agentId === undefined && (leadsList || entry.session === session.holder);
  return [
    claimantIn(session, input),
    ...namesIn(session, input),
    ...ended,
    ...(isLead && entry.holder ? [entry.holder] : []),
  ];
}

/**
 * Completes the task of an entry of Claude Code's task list. Blocks if another agent completed it or works on it.
 * Also blocks without a quorum, because a completion could not be undone.
 *
 * Claude Code also sends this event for each task in progress when a teammate ends its turn. The teammate may continue
 * it later.
 */
export async function onTaskCompleted(input: HookInput, session: Session): Promise<Answer> {
  const number = textOf(input.fields, 'task_id');
  if (number === undefined || hasPaused(session.folder, input.agentId ?? number)) return NOTHING;
  const named = entryOf(input, listNameOf(input, session));
  return withList(input, session, (list) =>
    session.withNode(WRITE_TIMEOUT, async (node) => {
      const known = list.get(number);
      // The first release named the list after the session.
      const taskId =
        known?.taskId ?? (await findTask(node, entryOf(input, input.sessionId).taskId))?.id ?? named.taskId;
      const entry = { ...known, ...named, taskId };
      const refused = await completeEntry(node, entry, namesFor(entry, input, session));
      if (refused !== undefined) return blockFor(refusalText('complete', refused));
      list.set(number, {
        ...(known ?? entry),
        status: 'completed',
        holder: undefined,
        session: undefined,
        isMirrored: true,
      });
      return NOTHING;
    }),
  );
}

/** Lets `change` modify the session's list. Nothing is stored in a project that never had a swarm. */
function withList(input: HookInput, session: Session, change: (list: TaskList) => Promise<Answer>): Promise<Answer> {
  return session.hasState ? changeTaskList(listFolderOf(input, session), change) : change(new Map());
}

function blockFor(refusal: string | undefined): Answer {
  return refusal === undefined ? NOTHING : { kind: 'block', reason: `raft-manager: ${refusal}.` };
}

function refusalText(action: 'complete' | 'update', task: TaskDetail): string {
  const { agent, fence, id, reason, state } = task;
  // Claude Code ends a hook after seconds and then lets the event pass, so `verify` cannot run here.
  if (action === 'complete' && awaitsMerge(task)) {
    return `${id} runs in a worktree, and is completed only after its changes are verified and merged. Claim it with the task_next tool if you have not, do the work in its worktree, and complete it with task_update first`;
  }
  switch (state) {
    case 'completed':
      return `${id} was already completed by ${agent}; discard your work on it and delete it from your task list`;
    case 'assigned':
    case 'running':
      return `cannot ${action} ${id}: it is claimed by ${agent} with fence ${fence}; leave it to that agent`;
    default:
      return `cannot ${action} ${id}: it is ${state}${reason === '' ? '' : ` (${asData(reason)})`}; delete the entry, or ask the user to run "raft-manager task retry ${id}"`;
  }
}

/**
 * A new entry of the list with this name, from the event of its creation or completion.
 *
 * Claude Code numbers tasks from 1 in each list, and again when a session is resumed, so the id includes the list and
 * the title.
 */
function entryOf({ fields }: HookInput, list: string): TaskListEntry {
  const number = textOf(fields, 'task_id') ?? '';
  const subject = textOf(fields, 'task_subject') ?? `#${number}`;
  const description = textOf(fields, 'task_description') ?? '';
  const stem = isId(number) ? `claude-${number.slice(0, 16)}` : 'claude';
  const taskId = `${stem}-${sha256Of(`${list}\n${number}\n${subject}`).slice(0, 12)}`;
  return { taskId, subject, description, status: 'pending', hasOwner: false, blockedBy: [], isMirrored: false };
}

/**
 * Catches up on the task list and on subagents that have ended. The notice of a background subagent's end is a prompt too.
 * `Stop` is not used for this, because a project with a `Stop` hook runs its coders without structured output.
 */
export async function onPrompt(input: HookInput, session: Session): Promise<Answer> {
  await tolerate(() => setHolders(input, session, ({ holder }) => holder));
  return endLostSubagents(input, session);
}

/** Offers an idle teammate the next ready task. Each task is offered once, so that the teammate can decline. */
export async function onTeammateIdle(input: HookInput, session: Session): Promise<Answer> {
  const teammate = textOf(input.fields, 'teammate_name') ?? session.holder;
  await endLostSubagents(input, session);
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
