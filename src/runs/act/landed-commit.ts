/** Which commit a landing has delivered, and what the log knows about the verification of exactly that commit. */

import { present } from '#base/values/present.ts';
import type { Verification } from '#domain/task/evidence.ts';
import { hasCommits, tipOf } from '#work/git/branches.ts';
import { gitAt } from '#work/git/place.ts';
import type { Project } from '../project/project.ts';
import { settingsOf } from '../record/settings.ts';

export interface LandedCommit {
  /** The commit that has landed. Null if the target has the work only in other commits, as after the user's squash. */
  readonly commit: string | null;
  /**
   * The evidence that `commit` has passed `verify`, or null if it has not. The log has no test counts for a result that
   * was updated with its target.
   */
  readonly verification:
    | ({ readonly passed: true } & Partial<Pick<Verification, 'command' | 'flaky' | 'tests'>>)
    | null;
  /** The tip of the target, if that is another commit. */
  readonly tip?: string;
}

/**
 * Reads which commit the run `name` has landed: on the branch `into`, or as a pull request if that is null.
 *
 * @throws SwarmError as `Project.run` and git do.
 */
export async function readLandedCommit(project: Project, name: string, into: string | null): Promise<LandedCommit> {
  const own = await project.run(name);
  const placeOf = ({ record }: typeof own) => settingsOf(project.context.project, record).worktrees;
  // A further run may have reconciled the result with the target, and landed it.
  const successor = (await project.runs()).find(
    (one) => into !== null && one.record.result?.into === into && placeOf(one)?.continues?.includes(own.record.id),
  );
  const { run, tasks } = await (successor ?? own).read();
  const [place, commit] = [placeOf(own), run.queue?.head];
  if (place === undefined || commit === undefined || (into !== null && !(await hasCommits(place, into, [commit])))) {
    return { commit: null, verification: null };
  }
  const tip = into === null ? commit : await tipOf(place, into);
  const landed = { commit, ...(tip !== commit && present({ tip })) };
  if (!run.queue?.verified) return { ...landed, verification: null };
  const tree = (await gitAt(place, ['rev-parse', `${commit}^{tree}`])).stdout.trim();
  const checks = tasks
    .filter(({ merged }) => merged)
    .toSorted((a, b) => (b.finishedIndex ?? 0) - (a.finishedIndex ?? 0))
    .flatMap(({ evidence }) => evidence?.verification ?? []);
  // An updated result must pass the check of the last merged task; see `verifyAll`.
  const { command = checks[0]?.command, flaky, tests } = checks.find((one) => one.tree === tree) ?? {};
  return { ...landed, verification: { passed: true, ...present({ command, flaky, tests }) } };
}
