/** The first step of a night: a delivery that was refused is tried again, so that no further work is paid for in vain. */

import { SwarmError } from '#base/errors/errors.ts';
import { stopsNights } from '#domain/run/run-result.ts';
import { resultTip } from '#work/git/place.ts';
import { landEndedRun } from '../act/land-ended.ts';
import { Project } from '../project/project.ts';
import type { NamedRun } from '../project/run.ts';
import { readOrigins } from '../read/later-reverts.ts';
import type { RunContext } from '../record/context.ts';
import { worktreesOf } from '../record/settings.ts';
import type { Night } from './earlier-pulls.ts';

/**
 * Delivers the finished runs of this clone whose pull requests were refused. Any other failure is only a warning.
 *
 * @throws SwarmError WRONG_STATE if one is refused again; UNAVAILABLE for an outage.
 */
export async function repeatRefusedDeliveries(context: RunContext, night: Night): Promise<void> {
  const { onEvent, signal } = night;
  const say = (line: string): void => onEvent({ type: 'verify-output', text: `${line}\n` });
  for (const run of await listRefusedRuns(context)) {
    const { id } = run.record;
    const { comment, prePush } = (await night.planRun()).settings.worktrees ?? {};
    // The refusal may be that of `land --pr`, for a run that was started without a pull request.
    const pr = worktreesOf(context.project, run.record)?.pullRequest === undefined || undefined;
    say(`the delivery of run ${id} was refused; trying it again`);
    try {
      for (const line of (await landEndedRun(run, { comment, onEvent, pr, prePush, signal })).lines) say(line);
    } catch (error) {
      if (!(error instanceof SwarmError)) throw error;
      const { record } = await new Project(context).run(id);
      if (stopsNights(record.result?.refusal)) throw stoppedError(id, error);
      onEvent({ type: 'warning', text: error.message });
    }
  }
}

/** The finished runs that were refused, and still have their result. A later run that continues one delivers its work. */
async function listRefusedRuns(context: RunContext): Promise<readonly NamedRun[]> {
  const runs = await new Project(context).runs();
  const refused: NamedRun[] = [];
  for (const run of runs) {
    const { id, result, state } = run.record;
    if (state !== 'finished' || !stopsNights(result?.refusal)) continue;
    if (runs.some(({ record }) => readOrigins(record).worktrees?.continues?.includes(id))) continue;
    const place = worktreesOf(context.project, run.record);
    if (place !== undefined && (await resultTip(place)) !== undefined) refused.push(run);
  }
  return refused;
}

function stoppedError(id: string, cause: SwarmError): SwarmError {
  const lines = [
    cause.message,
    `to continue without that work: raft-manager runs delete ${id}`,
    'no new work was started, because it could not be delivered either',
  ];
  return new SwarmError(cause.code, lines.join('\n'));
}
