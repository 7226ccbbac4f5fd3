/** The candidate of an early tester, in the model of git. The product chooses its work. */

import type { StackedWork } from '#domain/commands/queue-command.ts';
import type { RunGoal } from '#domain/goal/goal.ts';
import { bareId } from '#domain/task/task-id.ts';
import { type ResultView, viewCandidate } from '#work/attempt/goal/early-view.ts';
import type { World } from './world.ts';

export async function viewEarly(world: World, goal: RunGoal, head: ResultView): Promise<ResultView | undefined> {
  const { repository } = world;
  const view = await viewCandidate({ goal, record: head.record, tasks: head.tasks() }, async (passed) => {
    let { commit } = head;
    const stacked: (StackedWork & { taskId: string })[] = [];
    for (const { record, work } of passed) {
      if (repository.conflictOf(commit, work.commit) !== undefined) continue;
      const added = repository.commitParts(commit, repository.changeOf(work.commit));
      commit = added.commit;
      stacked.push({ taskId: bareId(record.id), ...added });
    }
    return { commit, stacked };
  });
  const place = view?.commit === head.commit ? 'on the head' : 'on unmerged work';
  world.note('tester', view === undefined ? 'early tester waits' : `early tester ${place}`);
  return view;
}
