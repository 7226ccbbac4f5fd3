/** Checks what a model has written for the parts of a change: their messages, and their drafts of lines. */

import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import { pathShortener } from '#base/shell/machine-paths.ts';
import { present } from '#base/values/present.ts';
import type { PlannedPart } from '#domain/item/division.ts';
import { bareId } from '#domain/task/task-id.ts';
import { openInspector } from '../../checks/held/screen.ts';
import { Objects } from '../../git/objects.ts';
import { type ReferencedItem, withTicketReferences } from '../../worktree/commit/closing-keywords.ts';
import {
  cleanMessage,
  finalMessage,
  listReferringForms,
  partMessage,
  withRefs,
} from '../../worktree/commit/commit-message.ts';
import { openMessageHooks } from '../../worktree/commit/message-hooks.ts';
import { isStrict } from '../../worktree/isolation/confinement.ts';
import { userCommandLauncher } from '../../worktree/isolation/user-commands.ts';
import { partTrailers, taskTrailer } from '../../worktree/record/task-commits.ts';
import { guardSharedState } from '../../worktree/shared-state/guard.ts';
import type { ActiveAttempt } from '../open-attempt.ts';

/** A change with its items, and the commit after which it begins. */
interface CheckedChange {
  readonly items: readonly ReferencedItem[];
  /** The earlier commits into which its parts may be folded. */
  readonly earlier: readonly { readonly items: readonly string[] }[];
  readonly signal: AbortSignal;
  readonly start: string;
}

/** What the program adds to the message of a part. */
interface Naming {
  /** The ids of its items, whose references go into the subject. */
  readonly own: readonly string[];
  /** The ids of the items that have no commit because this one does their work. They are named in `Refs:`. */
  readonly served: readonly string[];
  /** The trailers that identify the part and its task. */
  readonly marks: string;
}

type Checked = string | { readonly rejection: string };

/**
 * Returns a function that completes the messages of parts with the references of their items and the trailers of `whole`, the
 * message of the task, and passes them through the hooks. It searches them and the drafts for secrets, and returns the reason
 * if a part is rejected.
 */
export async function openPartChecks(
  { confinement, environment, host, spec, task, worktree }: ActiveAttempt,
  { earlier, items, signal, start }: CheckedChange,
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
  const select = (ids: readonly string[] = []) => items.filter(({ id }) => ids.includes(id));
  const checkMessage = async (proposed: string, { marks, own, served }: Naming): Promise<Checked> => {
    const named = withTicketReferences(shortenPaths(proposed), items);
    let checked: Checked = '';
    for (const form of listReferringForms(partMessage(named, { items, whole }), select(own))) {
      const draft = withRefs(form, select(served));
      checked = (await runHooks?.(finalMessage(draft, marks))) ?? draft;
      if (typeof checked === 'string') break;
    }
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
      const marks = `${partTrailers(parts, at)}\n${trailer}`;
      const needers = (part.items.length > 0 && part.neededBy) || [];
      const served = needers.filter((id) => !parts.some((other) => other.items.includes(id)));
      const message = await checkMessage(part.message, { marks, own: part.items, served });
      if (typeof message !== 'string') return message.rejection;
      // The earlier commit has several items if its task was not divided.
      const own = earlier.find((one) => one.items.some((id) => part.items.includes(id)))?.items ?? part.items;
      const amended = part.amended && (await checkMessage(part.amended, { marks, own, served }));
      if (typeof amended === 'object') return amended.rejection;
      finished.push({ ...part, message, ...present({ amended }) });
    }
    return finished;
  };
  return (parts) => guardSharedState(worktree, 'command', () => finish(parts));
}
