/** Gives each call of a second pass the instructions of the run instead of its author's. */

import { ifCode } from '#base/errors/errors.ts';
import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import { asPath, clip } from '#base/values/text.ts';
import type { PassBrief } from '#prompts/second-pass.ts';
import type { Execution, ExecutionResult, Executor } from '../../executors/port.ts';
import { pathsOf, readConflicts } from '../../worktree/conflicts/conflict-record.ts';
import { listSubstituted, restoreOwnFiles } from '../../worktree/files/substitutes.ts';
import { substituteInstructions } from '../../worktree/open/changed-instructions.ts';
import type { ActiveAttempt } from '../open-attempt.ts';

/**
 * Executes `call` with substituted instructions. A file stays the task's if the agent must edit it: when it has a conflict, or
 * feedback after the search names it.
 */
export async function executeWithRunInstructions(
  executor: Pick<Executor, 'execute'>,
  call: Execution & { readonly secondPass: PassBrief },
  { lease, report, spec, worktree }: ActiveAttempt,
): Promise<ExecutionResult> {
  const { followUp = '', hookWatch, secondPass } = call;
  const conflicts = (await readConflicts(worktree))?.conflicts.flatMap(pathsOf) ?? [];
  // A failed check quotes its command, whichever part of it has failed.
  const feedback = secondPass.isDone ? followUp.replaceAll(spec.verify ?? '', '') : '';
  const isExempt = (path: string): boolean => conflicts.includes(path) || feedback.includes(path);
  try {
    await substituteInstructions(worktree, { base: spec.base, isExempt });
    const substituted = [...listSubstituted(worktree).keys()].sort();
    return await executor.execute({ ...call, secondPass: { ...secondPass, substituted } });
  } finally {
    // A file that returns after the last command would otherwise count as a hook's.
    for (const path of listSubstituted(worktree).keys()) hookWatch?.onCall({ kind: 'edit', path });
    const unmerged = await restoreOwnFiles(worktree);
    const text = `The second pass's edits of these instructions conflict with the task's versions, which stay. An edited file is archived as PATH.edited: ${unmerged.map(asPath).join(', ')}`;
    if (unmerged.length > 0 && !lease.signal.aborted) {
      report(`${text}\n`);
      await lease.note(clip(text, MAX_NOTE_CHARS)).catch(ifCode('STALE_FENCE'));
    }
  }
}
