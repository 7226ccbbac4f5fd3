/** The first step of a night: a delivery that was refused is tried again, so that no further work is paid for in vain. */

import { SwarmError } from '#base/errors/errors.ts';
import { stopsNights } from '#domain/run/run-result.ts';
import { resultTip } from '#work/git/place.ts';
import { landEndedRun } from '../act/land-ended.ts';
import type { RunHost } from '../host/run-options.ts';
import { Project } from '../project/project.ts';
import type { RunContext } from '../record/context.ts';
import { worktreesOf } from '../record/settings.ts';

/**
 * Delivers the finished runs of this clone whose pull requests were refused. Any other failure is only a warning.
 *
 * @throws SwarmError WRONG_STATE if one is refused again; UNAVAILABLE for an outage.
 */
export async function repeatRefusedDeliveries(
  context: RunContext,
  { onEvent, signal }: Pick<RunHost, 'onEvent' | 'signal'>,
): Promise<void> {
  const project = new Project(context);
  for (const run of await project.runs()) {
    const { id, result, state } = run.record;
    const place = state === 'finished' && stopsNights(result?.refusal) && worktreesOf(context.project, run.record);
    if (!place || (await resultTip(place)) === undefined) continue;
    onEvent({ type: 'verify-output', text: `the delivery of run ${id} was refused; trying it again\n` });
    try {
      const { lines } = await landEndedRun(run, { onEvent, pr: place.pullRequest ? undefined : true, signal });
      onEvent({ type: 'verify-output', text: `${lines.join('\n')}\n` });
    } catch (error) {
      if (!(error instanceof SwarmError)) throw error;
      const latest = (await new Project(context).runs()).find(({ record }) => record.id === id);
      if (stopsNights(latest?.record.result?.refusal)) throw stoppedError(id, error);
      onEvent({ type: 'warning', text: error.message });
    }
  }
}

function stoppedError(id: string, cause: SwarmError): SwarmError {
  const lines = [
    cause.message,
    `to go on without that work: raft-manager runs delete ${id}`,
    'no new work was started, because it could not be delivered either',
  ];
  return new SwarmError(cause.code, lines.join('\n'));
}
