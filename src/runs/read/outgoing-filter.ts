import { ifSwarmError } from '#base/errors/errors.ts';
import { type FilterSource, openFilter } from '#work/checks/held/filter.ts';
import type { Handover } from '#work/checks/held/known-secrets.ts';
import { findRepository } from '#work/worktree/checkout/check.ts';
import type { RunContext } from '../record/context.ts';
import type { RunStore } from './run-store.ts';

/** The filter for what leaves this machine about a run. `run` is its store, or its tasks where the log may be unavailable. */
export function outgoingFilter(
  { cwd, environment }: Pick<RunContext, 'cwd' | 'environment'>,
  run: Pick<RunStore, 'spec' | 'tasks'> | Handover['tasks'],
  repository: string | undefined,
): FilterSource {
  return async () => {
    const specs = 'spec' in run ? await Promise.all((await run.tasks()).map(({ id }) => run.spec(id))) : run;
    const checkout = repository ?? (await findRepository(cwd).catch(ifSwarmError)) ?? cwd;
    return openFilter(checkout, { environment, tasks: specs.filter((spec) => spec !== null) });
  };
}
