/** Checks what a model has written for the parts of a change: their messages, and their drafts of lines. */

import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import { pathShortener } from '#base/shell/machine-paths.ts';
import { present } from '#base/values/present.ts';
import type { PlannedPart } from '#consensus/tasks/task/division.ts';
import type { TaskItem } from '#consensus/tasks/task/planned.ts';
import { bareId } from '#consensus/tasks/task/task-id.ts';
import { openInspector } from '../../checks/held/screen.ts';
import { Objects } from '../../git/objects.ts';
import { cleanMessage, finalMessage, partMessage } from '../../worktree/commit/commit-message.ts';
import { openMessageHooks } from '../../worktree/commit/message-hooks.ts';
import { isStrict } from '../../worktree/isolation/confinement.ts';
import { userCommandLauncher } from '../../worktree/isolation/user-commands.ts';
import { partTrailer, taskTrailer } from '../../worktree/record/task-commits.ts';
import { guardSharedState } from '../../worktree/shared-state/guard.ts';
import type { ActiveAttempt } from '../open-attempt.ts';

/** A change with its items, and the commit after which it begins. */
interface CheckedChange {
  readonly items: readonly TaskItem[];
  readonly signal: AbortSignal;
  readonly start: string;
}

type Checked = string | { readonly rejection: string };

/**
 * Returns a function that completes the messages of parts with the trailers of `whole`, the message of the task, and passes
 * them through the hooks. It searches them and the drafts for secrets, and returns the reason if a part is rejected.
 */
export async function openPartChecks(
  { confinement, environment, host, spec, task, worktree }: ActiveAttempt,
  { items, signal, start }: CheckedChange,
  whole: string,
): Promise<(parts: readonly PlannedPart[]) => Promise<readonly PlannedPart[] | string>> {
  const launch = userCommandLauncher(worktree, confinement);
  // As for a commit, the hooks of a strict task do not run.
  const runHooks = isStrict(confinement)
    ? undefined
    : await openMessageHooks(worktree, { environment, launch, signal });
  const inspector = await openInspector(worktree, new Objects(worktree.place, signal), {
    base: spec.base,
    handover: { environment: host.environment, tasks: [task] },
    known: [start],
    signal,
    start,
  });
  const shortenPaths = pathShortener(worktree.place.repository, host.environment.HOME);
  const trailer = taskTrailer(worktree.place.run, bareId(task.id));
  const checkMessage = async (proposed: string, part: PlannedPart & { readonly marks: string }): Promise<Checked> => {
    const draft = partMessage(shortenPaths(proposed), {
      whole,
      items: items.filter(({ id }) => part.items.includes(id)),
    });
    const checked = (await runHooks?.(finalMessage(draft, part.marks))) ?? draft;
    if (typeof checked !== 'string') return checked;
    const message = cleanMessage(checked);
    const [secret] = await inspector.message(message);
    if (secret !== undefined) return { rejection: `a message contains ${secret.kind}` };
    return message === '' || message.length > MAX_NOTE_CHARS
      ? { rejection: 'a message is empty or too long' }
      : message;
  };
  const finish = async (parts: readonly PlannedPart[]): Promise<readonly PlannedPart[] | string> => {
    const [secret] = await inspector.message(
      parts.flatMap(({ drafts = [] }) => drafts.map(({ text }) => text)).join('\n'),
    );
    if (secret !== undefined) return `a draft contains ${secret.kind}`;
    const finished: PlannedPart[] = [];
    for (const [at, part] of parts.entries()) {
      // The merge queue writes these lines again, where no hook runs.
      const marked = {
        ...part,
        marks: `${partTrailer({ number: at + 1, count: parts.length }, part.items)}\n${trailer}`,
      };
      const message = await checkMessage(part.message, marked);
      if (typeof message !== 'string') return message.rejection;
      const amended = part.amended && (await checkMessage(part.amended, marked));
      if (typeof amended === 'object') return amended.rejection;
      finished.push({ ...part, message, ...present({ amended }) });
    }
    return finished;
  };
  return (parts) => guardSharedState(worktree, 'command', () => finish(parts));
}
