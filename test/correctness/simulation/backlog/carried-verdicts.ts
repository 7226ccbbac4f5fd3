/** Carries the verdicts of an earlier report by the product's rule, and checks them against the model of git. */

import type { CriterionVerdict } from '#domain/goal/goal.ts';
import { listMergedCommits } from '#domain/item/division.ts';
import { toJson } from '#domain/task/task-json.ts';
import { decideScope } from '#work/attempt/goal/carried-verdicts.ts';
import { withEarlyReport } from '#work/attempt/goal/early-view.ts';
import type { RoleSetting } from '#work/attempt/goal/port.ts';
import { listEarlierTesters, testerShare } from '#work/attempt/goal/tester-share.ts';
import { Violation } from '../violation.ts';
import type { Backlog } from './backlog.ts';
import type { Edit } from './files.ts';

/** The verdicts that a tester of `commit` takes from its early report, or from an earlier round. */
export function carryVerdicts(backlog: Backlog, setting: RoleSetting, commit: string): readonly CriterionVerdict[] {
  const record = withEarlyReport(setting.record, setting.goal, setting.tasks());
  const share = testerShare({ ...setting, record });
  const [earlier] = share.earlier;
  if (earlier === undefined) return [];
  const { note, repository } = backlog.world;
  const [before, after] = [backlog.filesOf(earlier.commit), backlog.filesOf(commit)];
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
  const kept = [...after.edits.flatMap(pathsOf), ...[...filesByCommit.values()].flat()];
  const withdrawn = lost.flatMap(pathsOf).filter((path) => !kept.includes(path));
  const difference = { filesByCommit, paths: differing.flatMap(pathsOf), settings: [], withdrawn };
  const since = Math.min(...listEarlierTesters({ ...setting, record }).map(({ last }) => last?.fence ?? 0));
  const { carried } = decideScope({ commit, difference, share, since, tasks, untested: [] });
  const stale = carried.find(({ id }) => differing.some(({ item }) => item === id));
  if (stale !== undefined)
    backlog.world.fail(
      new Violation('What lands was judged', `${stale.id} was judged on other work than ${commit} has`),
    );
  const kind = record === setting.record ? 'verdict' : 'early verdict';
  if (carried.length > 0) note(record.id, `${kind} carried`);
  if (carried.length < share.criteria.length) note(record.id, `${kind} not carried`);
  return carried;
}

/** Each item has one source file. An edit changes its own, and those of the edits that it breaks. */
function pathsOf({ breaks = [], item, task }: Edit): readonly string[] {
  return [`src/${item ?? task}.ts`, ...breaks.flatMap(pathsOf)];
}
