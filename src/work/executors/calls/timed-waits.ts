/** Records how long an agent waits for its model and for its commands, so that advice on speed can name the cause. */

import type { Timeline } from '#base/state/timeline.ts';
import type { Executor, Wait } from '../port.ts';

export function withTimedWaits(
  executor: Pick<Executor, 'execute'>,
  timeline: Timeline | undefined,
): Pick<Executor, 'execute'> {
  if (timeline === undefined) return executor;
  return {
    execute(execution) {
      let current: { readonly wait: Wait; readonly end: () => void } | undefined;
      const onWait = (wait: Wait): void => {
        if (wait === current?.wait) return;
        current?.end();
        current = { wait, end: timeline(wait) };
      };
      return executor.execute({ ...execution, onWait }).finally(() => current?.end());
    },
  };
}
