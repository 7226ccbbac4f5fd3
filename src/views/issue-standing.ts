/** What the surfaces say about where a GitHub issue stands. */

import type { IssueRecord } from '#consensus/tasks/issue/record.ts';

/** Why an issue is not ready, as a clause that follows its name. */
export function describeStanding({ attempt, state }: Exclude<IssueRecord, { state: 'ready' }>): string {
  const { landedOn, pullRequest, run } = attempt;
  if (state === 'landed') return `has landed on ${landedOn} with run ${run.id}`;
  if (state !== 'in-run') return `is done in the ${state === 'merged' ? state : 'open'} pull request ${pullRequest}`;
  const command =
    run.state === 'needs-review' ? 'review --run' : run.state === 'interrupted' ? 'runs resume' : 'runs watch';
  return `is in the unfinished run ${run.id} (to continue that: raft-manager ${command} ${run.id})`;
}
