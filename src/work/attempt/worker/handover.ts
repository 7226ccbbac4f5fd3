/** Prepares the unfinished work of an attempt for a worker that has neither its conversation nor its worktree. */

import { ifCode, ifSwarmError, messageOf, orElse } from '#base/errors/errors.ts';
import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { machineName } from '#base/shell/machine-name.ts';
import { clip, firstItems } from '#base/values/text.ts';
import type { RunRecord } from '#domain/run/run-record.ts';
import { bareId } from '#domain/task/task-id.ts';
import { protectedListOf } from '#domain/task/task-list.ts';
import { screenCommit } from '../../checks/held/screen.ts';
import { hasGitHook } from '../../git/git-hooks.ts';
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

/** The run's setting `pushUnfinished`. A run of an earlier release has none: it hands work over, but takes no snapshots. */
export function pushUnfinishedSetting(run: RunRecord | undefined): boolean | undefined {
  const settings = run && orElse(() => parseJson(run.plan.settings, `the settings of run ${run.id}`), ifSwarmError);
  return (settings as { readonly pushUnfinished?: boolean } | null | undefined)?.pushUnfinished;
}

/**
 * Commits and pushes the work so far, if the run has a remote. Work that cannot be pushed, or has content that must be
 * held back, stays in the worktree, and a note says why. The attempt does not wait out an outage, so that the task can move.
 */
export async function pushUnfinished(attempt: OpenedAttempt, run: RunRecord | undefined): Promise<void> {
  const { lease, task, worktree } = attempt;
  const { remote } = task.worktree;
  if (remote === undefined) return;
  // The default run has no settings, so its tasks get the default of a new run.
  const isScanned = run === undefined && (await hasGitHook('pre-commit', worktree.place.repository));
  const setting = isScanned ? false : pushUnfinishedSetting(run);
  const whyOff = isScanned ? 'the pre-commit hook has not seen it' : '`pushUnfinished` is false';
  const obstacle = setting === false ? whyOff : await push(attempt, remote).catch(messageOf);
  if (obstacle === undefined || lease.signal.aborted) return;
  const work = setting ? 'Unfinished work that the latest snapshot lacks' : 'The unfinished work';
  const text = `${work} was not pushed, and exists only on ${machineName()}: ${obstacle}`;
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
    handover: { environment: host.environment, tasks: [task] },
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
