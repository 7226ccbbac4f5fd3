import { dirname, resolve } from 'node:path';
import { hasCode } from '#base/errors/errors.ts';
import { realPathOf } from '#base/shell/files.ts';
import { mayMean } from '#domain/machine/glob.ts';
import { type OtherProject, pathFrom, surroundingsOf } from '#swarm/data-dir/discovery.ts';
import { swarmsOf } from '#swarm/data-dir/state-folder.ts';
import { denialReason } from '../context-text.ts';
import { type Answer, type HookInput, NOTHING, textOf } from '../hook-format.ts';
import { withNode } from '../node-link.ts';
import { briefFor, namesIn, READ_TIMEOUT, type Session } from '../session.ts';

/** Denies an edit if another agent has reserved the file in any enclosing repository. */
export async function onFileEdit(input: HookInput, session: Session): Promise<Answer> {
  const target = textOf(input.toolInput, 'file_path') ?? textOf(input.toolInput, 'notebook_path');
  if (target === undefined) return NOTHING;
  const file = realPathOf(resolve(input.cwd, target));
  const { ownTops: tops, others } = surroundingsOf(dirname(file), session.project);
  const answers = await Promise.allSettled([
    denialIn({ project: session.project, tops }, file, namesIn(session, input)),
    // Member ids are valid in their own swarm only; the session's name is the same in all.
    ...others.map((other) => denialIn(other, file, [session.holder]).catch(ifNotRunning)),
  ]);
  for (const answer of answers) {
    if (answer.status === 'fulfilled' && answer.value !== undefined) return { kind: 'deny', reason: answer.value };
  }
  for (const answer of answers) if (answer.status === 'rejected') throw answer.reason;
  return NOTHING;
}

/** The reason to deny the edit; undefined if the edit is allowed. */
async function denialIn(
  { project, tops }: OtherProject,
  file: string,
  names: readonly string[],
): Promise<string | undefined> {
  if (tops.length === 0) return undefined;
  const { reservations } = await withNode(swarmsOf(project), READ_TIMEOUT, (node) => briefFor(node, []));
  for (const top of tops) {
    const path = pathFrom(top, file);
    const conflict = reservations.find(
      ({ holder, paths }) => !names.includes(holder) && paths.some((pattern) => mayMean(pattern, path)),
    );
    if (conflict !== undefined) return denialReason(`${path} in ${top}`, conflict);
  }
  return undefined;
}

/** A swarm that is not running has no reservations. */
function ifNotRunning(error: unknown): undefined {
  if (!hasCode(error, 'NOT_RUNNING')) throw error;
}
