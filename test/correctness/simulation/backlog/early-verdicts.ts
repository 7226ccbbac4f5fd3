/** Carries the verdicts of an early tester by the product's rule, and checks them against the model of git. */

import type { CriterionVerdict } from '#consensus/tasks/goal/goal.ts';
import { listMergedCommits } from '#consensus/tasks/task/division.ts';
import { toJson } from '#consensus/tasks/task/task-json.ts';
import { decideScope } from '#work/attempt/goal/carried-verdicts.ts';
import { withEarlyReport } from '#work/attempt/goal/early-view.ts';
import type { RoleSetting } from '#work/attempt/goal/port.ts';
import { testerShare } from '#work/attempt/goal/tester-share.ts';
import { Violation } from '../violation.ts';
import type { Backlog } from './backlog.ts';
import type { Edit } from './files.ts';

/** The verdicts that a tester of `commit` takes from its early report. */
export function carryEarlyVerdicts(
  backlog: Backlog,
  setting: RoleSetting,
  commit: string,
): readonly CriterionVerdict[] {
  const record = withEarlyReport(setting.record, setting.goal, setting.tasks());
  const { earlyCheck: early } = record;
  if (record === setting.record || early === undefined) return [];
  const { note, repository } = backlog.world;
  const [before, after] = [backlog.filesOf(early.commit), backlog.filesOf(commit)];
  const lost = before.edits.filter((edit) => !after.edits.includes(edit));
  const differing = [...lost, ...after.edits.filter((edit) => !before.edits.includes(edit))];
  const tasks = setting.tasks().map(toJson);
  const filesByCommit = new Map(
    tasks
      .flatMap((task) => (task.merged ? listMergedCommits(task) : []))
      .map((merged) => {
        const { edits = [], isDivided } = repository.changeOf(merged);
        return [merged, (isDivided ? edits.slice(-1) : edits).flatMap(pathsOf)];
      }),
  );
  const restored = lost.flatMap(pathsOf).filter((path) => !after.edits.flatMap(pathsOf).includes(path));
  const difference = { filesByCommit, paths: differing.flatMap(pathsOf), restored, settings: [] };
  const share = testerShare({ ...setting, record });
  const { carried } = decideScope({ commit, difference, share, since: early.fence, tasks, untested: [] });
  const stale = carried.find(({ id }) => differing.some(({ item }) => item === id));
  if (stale !== undefined)
    backlog.world.fail(
      new Violation('What lands was judged', `${stale.id} was judged on other work than ${commit} has`),
    );
  if (carried.length > 0) note(record.id, 'early verdict carried');
  if (carried.length < share.criteria.length) note(record.id, 'early verdict not carried');
  return carried;
}

/** Each item has one source file. An edit changes its own, and those of the edits that it breaks. */
function pathsOf({ breaks = [], item, task }: Edit): readonly string[] {
  return [`src/${item ?? task}.ts`, ...breaks.flatMap(pathsOf)];
}
