/** Titles for the runs that a follow-up or a revert has started. They inherit their goal, which does not tell them apart. */
import { revertedSubject } from '#work/worktree/result/revert.ts';
import type { Run } from '../project/run.ts';

/** The title of a run that a follow-up or a revert has started. Null for any other run; undefined while the run has no tasks. */
export async function runTitleOf(run: Pick<Run, 'spec' | 'tasks'>): Promise<string | null | undefined> {
  const [first] = await run.tasks();
  if (first === undefined) return undefined;
  const spec = await run.spec(first.id);
  if (spec?.worktree?.reverts !== undefined) return `Revert: ${revertedSubject(first.title)}`;
  return spec?.continues === undefined ? null : `Follow-up: ${first.title}`;
}
