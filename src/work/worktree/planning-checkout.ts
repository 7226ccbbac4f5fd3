/** A disposable checkout in which a planner reads the project. */
import { randomBytes } from 'node:crypto';
import { endMarked, type Mark, processStart } from '#base/shell/processes.ts';
import { holderOf } from '#consensus/storage/folder-lock.ts';
import type { RunPlace, Worktree } from '../git/place.ts';
import { copyLocalInstructions, findLocalInstructions } from './checkout/local-instructions.ts';
import { recordMiseTrust } from './checkout/mise-trust.ts';
import { cleanWorktrees } from './cleanup/clean-up.ts';
import { runsWithLeftovers } from './cleanup/inventory.ts';
import { removeWorktreeFolder } from './cleanup/remove-worktree.ts';
import { makeClean } from './open/clean-checkout.ts';
import { openCheckout } from './open/merge-checkout.ts';
import { MERGE_FOLDER } from './open/worktree.ts';
import { findKeptCheckout, recordFolder } from './record/record.ts';
import { ifStoreFails, removeSetupStores, TRIALS } from './setup/store-directory.ts';
import { recycleCheckout } from './spares/create.ts';
import { removeSpares } from './spares/pool.ts';

/** Matches `plan-PID-RANDOM+`, which takes the place of a run's name. No run has such a name, as no id ends with `+`. */
const PLANNING = /^plan-(\d+)-[0-9a-f]+\+$/;

/** The `WorktreeRecord.keptFor` of a checkout whose planner was interrupted. */
export const PLANNING_OWNER = 'plan';

interface Request extends Pick<RunPlace, 'repository' | 'root'> {
  readonly commit: string;
  readonly signal: AbortSignal;
  /** Called for a checkout that cannot be removed. */
  warn(text: string): void;
}

/**
 * Calls `use` with a checkout of `commit` that has the files of a task's new worktree, and removes it afterwards. That of
 * an interrupted planner stays, and is used by the next call, because a client's session is tied to its directory.
 */
export async function withPlanningCheckout<T>(request: Request, use: (checkout: Worktree) => Promise<T>): Promise<T> {
  const { commit, signal } = request;
  const run = (await idlePlaces(request)).find(({ isKept }) => isKept)?.run;
  return withDisposablePlace({ ...request, run }, async (place) => {
    const checkout = await inTurn(() => openCheckout(place, { owner: PLANNING_OWNER, signal }));
    try {
      if (run !== undefined) {
        // The planner of a killed caller may still be working in the session that is about to continue.
        await endMarked(planningMark(place));
        await makeClean(checkout, commit, { signal });
      }
      const local = await findLocalInstructions(checkout.place.repository, signal);
      await Promise.all([copyLocalInstructions(checkout, local), recordMiseTrust(checkout, signal)]);
      return await use(checkout);
    } finally {
      checkout.release();
    }
  });
}

/**
 * Calls `use` with a place for checkouts that belong to no run, and removes them afterwards, together with the checkouts
 * and planners that killed callers have left. `run` names an existing place to use.
 */
export async function withDisposablePlace<T>(
  request: Request & { readonly run?: string | undefined },
  use: (place: RunPlace) => Promise<T>,
): Promise<T> {
  const { commit, repository, root } = request;
  const run = request.run ?? `plan-${process.pid}-${randomBytes(4).toString('hex')}+`;
  try {
    return await use({ repository, root, run, head: commit });
  } finally {
    await inTurn(() => removeCheckouts(run, request));
  }
}

/** Turns the checkout of a trial into a spare, which the next trial or the run takes. `discardTrials` removes it. */
export async function leaveTrialCheckout(place: RunPlace): Promise<void> {
  const checkout = await openCheckout(place).catch(ifStoreFails);
  if (checkout === undefined) return;
  const left = { ...checkout, place: { ...place, run: TRIALS } };
  const recycle = (trash: string) => recycleCheckout(left, trash, { limit: 1 });
  await removeWorktreeFolder(place.repository, checkout.record, undefined, recycle)
    .catch(ifStoreFails)
    .finally(checkout.release);
}

/** Removes the checkout and the output of `setup` that trials have left, unless a run uses them. */
export async function discardTrials(repository: string): Promise<void> {
  await removeSpares({ repository, run: TRIALS });
  await removeSetupStores(repository, (run) => run === TRIALS);
}

let latest: Promise<unknown> = Promise.resolve();

/**
 * Runs `change` after all earlier ones have ended. A cancelled planner's checkout may still be being removed when the
 * next one is created in the same parent directory.
 */
function inTurn<T>(change: () => Promise<T>): Promise<T> {
  const result = latest.then(change, change);
  latest = result;
  return result;
}

/** The places whose planning checkout no process holds. `isKept`: a planner can continue there. */
async function idlePlaces({ repository, root }: Request): Promise<readonly { run: string; isKept: boolean }[]> {
  const places = (await runsWithLeftovers(repository)).map((run) => ({ repository, root, run }));
  const idle = places.filter(
    (one) => PLANNING.test(one.run) && holderOf(recordFolder(one, MERGE_FOLDER)) === undefined,
  );
  return Promise.all(
    idle.map(async (one) => ({ ...one, isKept: (await findKeptCheckout(one, PLANNING_OWNER)) !== undefined })),
  );
}

async function removeCheckouts(run: string, request: Request): Promise<void> {
  const { repository, warn } = request;
  for (const { isKept, run: name } of await idlePlaces(request)) {
    if (isAbandoned(name)) await endMarked(planningMark({ run: name }));
    else if (name !== run) continue;
    if (isKept) continue;
    const { kept } = await cleanWorktrees(repository, { run: name, force: true });
    for (const { path, reason } of name === run ? kept : []) warn(`${path} was not removed: ${reason}`);
  }
}

/** The variable that tags the processes of the planner in a checkout. */
export function planningMark({ run }: Pick<RunPlace, 'run'>): Mark {
  return { RAFT_PLAN_ID: run };
}

function isAbandoned(run: string): boolean {
  const pid = PLANNING.exec(run)?.[1];
  return pid !== undefined && processStart(Number(pid)) === undefined;
}
