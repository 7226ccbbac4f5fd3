/** Finds the pull requests of a result that are still open. */

import { ifSwarmError } from '#base/errors/errors.ts';
import type { ItemPull } from '#domain/item/pulls.ts';
import { pullRequestOf, type RunJson } from '#domain/run/run.ts';
import { ownPullsIn } from '#integrations/forges.ts';
import { isMergeRequest } from '#views/request-name.ts';
import { Catalog } from '../read/catalog.ts';
import type { ReadContext } from '../record/context.ts';
import type { RunSettings } from '../record/settings.ts';

/** A pull request that a run has opened. Only that of single items has `branch` and `items`. */
export interface RecordedPull extends Partial<Pick<ItemPull, 'branch' | 'items'>> {
  readonly url: string;
  readonly isOpen: boolean;
}

/**
 * The pull requests of `run` and of the runs that `worktrees` continues. GitHub is asked which are open. Where it cannot
 * tell, one counts as open unless the log knows otherwise.
 */
export async function readRecordedPulls(
  context: ReadContext,
  worktrees: NonNullable<RunSettings['worktrees']>,
  run?: RunJson,
): Promise<readonly RecordedPull[]> {
  const all = worktrees.continues?.length ? await new Catalog(context, 'reachable').runs() : [];
  const continued = all.flatMap((entry) => (worktrees.continues?.includes(entry.run.id) ? entry.run : []));
  const pulls = new Map<string, RecordedPull>();
  for (const pull of [...continued.toReversed(), ...(run ? [run] : [])].flatMap(listLoggedPulls))
    pulls.set(pull.url, { ...pulls.get(pull.url), ...pull });
  const logged = [...pulls.values()];
  if (logged.every(({ url }) => isMergeRequest(url))) return logged;
  const open = await ownPullsIn(worktrees)
    .then((forge) => forge.listOwn())
    .catch(ifSwarmError);
  return logged.map((pull) => ({ ...pull, isOpen: open?.some(({ url }) => url === pull.url) ?? pull.isOpen }));
}

function listLoggedPulls(run: RunJson): readonly RecordedPull[] {
  const { follow, pulls } = run;
  if (pulls !== undefined)
    return pulls.flatMap(({ branch, isWithdrawn, items, url }) =>
      url ? { branch, items, url, isOpen: !isWithdrawn } : [],
    );
  const own = pullRequestOf(run) ?? follow?.url;
  return own === undefined ? [] : [{ url: own, isOpen: follow?.state !== 'merged' && follow?.state !== 'closed' }];
}
