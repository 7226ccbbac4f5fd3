/** Prepares the unfinished work of an attempt for a worker that has neither its conversation nor its worktree. */

import { ifCode, messageOf } from '#base/errors/errors.ts';
import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import { machineName } from '#base/shell/machine-name.ts';
import { clip, firstItems } from '#base/values/text.ts';
import { bareId } from '#consensus/tasks/task/task-id.ts';
import { protectedListOf } from '#consensus/tasks/task/task-list.ts';
import { screenCommit } from '../../checks/held/screen.ts';
import { commitUnfinished } from '../../worktree/commit/commit.ts';
import { setCheckpoint } from '../../worktree/commit/reflog.ts';
import { ownStart } from '../../worktree/record/task-start.ts';
import { pushTask } from '../../worktree/result/remote.ts';
import { guardCommit } from '../../worktree/shared-state/guard.ts';
import type { OpenedAttempt } from '../open-attempt.ts';

const MAX_LISTED_FINDINGS = 3;

/** The note that tells an agent in a new conversation that the files may contain unfinished work. */
export const UNFINISHED_NOTE =
  'An attempt ended before this task was finished. The files may contain part of its work: check what is done, then continue.';

/**
 * Commits and pushes the work so far, if the run has a remote. Work that cannot be pushed, or has content that must be
 * held back, stays in the worktree, and a note says why. The attempt does not wait out an outage, so that the task can move.
 */
export async function pushUnfinished(attempt: OpenedAttempt): Promise<void> {
  const { lease, task } = attempt;
  const { remote } = task.worktree;
  const obstacle = remote === undefined ? undefined : await push(attempt, remote).catch(messageOf);
  if (obstacle === undefined || lease.signal.aborted) return;
  const text = `The unfinished work was not pushed, and exists only on ${machineName()}: ${obstacle}`;
  await lease.note(clip(text, MAX_NOTE_CHARS)).catch(ifCode('STALE_FENCE'));
}

/** Commits, screens and pushes the work. Returns why it stays on this machine instead, if it does. */
async function push({ host, lease, task, worktree }: OpenedAttempt, remote: string): Promise<string | undefined> {
  const { signal } = lease;
  const subject = { id: bareId(task.id), title: task.title, prompt: task.prompt ?? undefined };
  const order = {
    task: subject,
    confinement: host.confinement,
    signal,
    onCorrected: (text: string) => lease.note(text),
  };
  const committed = await guardCommit(worktree, () => commitUnfinished(worktree, order));
  if ('refused' in committed) return committed.refused;
  if (committed.commit === undefined) return undefined;
  const { base, maxFileBytes } = task.worktree;
  const { commit, findings } = await screenCommit(worktree, {
    ...{ base, maxFileBytes, signal },
    commit: committed.commit,
    start: await ownStart(worktree, committed.commit),
    approvedCommit: task.approvedCommit,
    taskList: protectedListOf({ prompt: subject.prompt, source: task.source ?? undefined }),
  });
  if (commit !== committed.commit) await setCheckpoint(worktree);
  const found = findings.map(({ kind, path = 'the commit message' }) => `${path}: ${kind}`);
  if (found.length > 0) return firstItems(found, MAX_LISTED_FINDINGS).join('; ');
  await pushTask(worktree, remote, { commit, signal });
  return undefined;
}
