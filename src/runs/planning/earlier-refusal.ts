/**
 * Keeps a night from planning after a refused delivery that it cannot repeat: the run is unfinished, or only our comment on
 * an issue tells of it, as in a fresh clone. A trial push shows whether pushes are accepted by now. Nothing shows that for
 * pull requests, or if the trial's own message is refused. A maintainer then says it, with any news on one of those issues.
 */

import { SwarmError } from '#base/errors/errors.ts';
import { isMessageRefused } from '#base/shell/git-errors.ts';
import { present } from '#base/values/present.ts';
import { type ProjectKeys, wantsPullRequest } from '#definitions/task-file/project-keys.ts';
import { stopsNights } from '#domain/run/run-result.ts';
import { findForge } from '#integrations/forges.ts';
import { tryPush } from '#integrations/pull-request/trial-push.ts';
import { PUSH_REMEDIES } from '#views/landing-text.ts';
import type { IssueRecords } from '../read/issue-records.ts';
import { fetchTarget } from '../result/fetched-base.ts';
import type { GoalRequest } from './goal-plan.ts';

interface Place {
  readonly repository: string;
  readonly projectKeys: ProjectKeys;
  warn(text: string): void;
}

/** @throws SwarmError WRONG_STATE if the delivery of one of these issues was refused, and that of a new plan would be too. */
export async function checkEarlierRefusal(records: IssueRecords, request: GoalRequest, place: Place): Promise<void> {
  const { projectKeys: keys, warn } = place;
  const refused = [...records].flatMap(([number, { history, state }]) => {
    const { refusal, run } = history.at(-1) ?? {};
    return stopsNights(refusal) ? { number, refusal, run, state } : [];
  });
  const [first] = refused;
  if (first === undefined || !wantsPullRequest(request, keys)) return;
  const fact = `nothing was planned, because the work on #${first.number} could not be delivered`;
  const hasNews = refused.some(({ state }) => state === 'ready');
  if (first.refusal === 'request') {
    if (hasNews) return;
    const next = first.run ? `see "raft-manager runs show ${first.run.id}"` : `comment on #${first.number}`;
    throw new SwarmError('WRONG_STATE', `${fact}: GitHub refused its pull request; once that is allowed, ${next}`);
  }
  const { into = keys.into, prePush, signal } = request;
  const forge = await findForge({ ...place, forge: keys.forge });
  const { commit } = await fetchTarget(place, { ...forge, base: into }, present({ signal, warn }));
  const trial = { parent: commit, remote: forge.remote, branchPrefix: keys.branchPrefix, signal, warn };
  const error = await tryPush(place, { ...trial, change: 'nothing', prePush });
  if (error === undefined) return;
  const isInconclusive = isMessageRefused(error.message);
  if (isInconclusive && hasNews) return;
  const remedies = isInconclusive
    ? [`a rule for messages may refuse only the trial; once the work can be pushed, comment on #${first.number}`]
    : [...PUSH_REMEDIES, 'the next night then continues by itself'];
  const refusal = `${fact}, and a trial push to ${forge.remote} was refused too: ${error.message}`;
  throw new SwarmError('WRONG_STATE', [refusal, ...remedies].join('\n'));
}
