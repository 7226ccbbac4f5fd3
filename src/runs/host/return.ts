/** The steps with which the machine of a user returns to a run that a stand-in may have hosted meanwhile. */

import { messageOf } from '#base/errors/errors.ts';
import { waitOutOutage } from '#base/time/outage-wait.ts';
import { isRetriable } from '#base/time/request-retry.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import { logStore } from '../read/run-store.ts';
import { hostWaitOptions } from '../record/host-wait.ts';
import { outageLimitOf } from '../record/settings.ts';
import { withinTimeLimit } from '../record/time-limit.ts';
import type { HostLoopOptions } from './run-options.ts';
import { whyStartsPaused } from './start.ts';
import type { FoundRun, ReturnSteps } from './steps.ts';

export function returnSteps(planned: PlannedRun, options: HostLoopOptions): ReturnSteps {
  const { clock, onEvent, port, random } = options;
  // The running swarm is asked, because the files of a stopped one may be behind the other machines.
  const find = (): Promise<FoundRun> =>
    port.visit(planned.key, async ({ client, folder, runId }) => ({
      folder,
      run: await logStore(client, runId).run(),
    }));
  const signal = withinTimeLimit(options.signal, options.timeLimit);
  const wait = { ...hostWaitOptions({ onEvent, signal }), clock, limitMs: outageLimitOf(planned.settings), random };
  return {
    find,
    awaitLog: () =>
      waitOutOutage(find, wait, (error) =>
        isRetriable(error) ? { cause: 'network', detail: messageOf(error) } : undefined,
      ),
    deliver: () =>
      port.visit(planned.key, async ({ client, folder, runId }) => {
        const store = logStore(client, runId, clock);
        onEvent({ type: 'started', runId, folder });
        const delivery = await port.deliver(planned, store);
        const run = await store.run();
        const swarm = { swarm: run.key, coordinator: null, term: 0, elections: 0 };
        return { run, ...swarm, exhausted: run.budget.exhausted, ...delivery };
      }),
  };
}

/** Tells the user that this process takes its run back, and returns the plan for that. */
export function takeBack(planned: PlannedRun, { folder, run }: FoundRun, { warn }: HostLoopOptions): PlannedRun {
  warn(`connected to the swarm again; this process continues run ${run.id}`);
  const again = { ...planned, name: run.id, resumedIn: folder.root, staleFence: run.fence };
  // A resume that was cut off during its own pause is repeated. A takeover would neither apply its edits nor end the pause.
  return run.paused === whyStartsPaused(planned) ? again : { ...again, changed: [], duty: 'host' };
}
