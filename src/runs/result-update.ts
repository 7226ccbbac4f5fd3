/** Brings the result of a run up to date with its target, and moves the target. The caller holds the merge queue. */
import { invariant } from '../protocol/errors.ts';
import { advanceBranch, haveSameFiles, mergeCommand, tipOf } from '../workspace/branches.ts';
import { openCheckout } from '../workspace/merge-checkout.ts';
import { isMergedInto, resultBranch } from '../workspace/place.ts';
import { type ResultUpdate, updateResult } from '../workspace/stack.ts';
import type { HeldResult } from './held-result.ts';

/** The result and the new commits on its target do not work together. An agent can fix that. */
export type Mismatch = { readonly into: string; readonly target: string } & (
  | { readonly kind: 'conflict'; readonly files: readonly string[] }
  | { readonly kind: 'incompatible'; readonly reason: string; readonly output: string }
);

/** Why the result cannot land. `failing`: it fails `verify`, and not because of an interaction with the target. */
export type Blocker =
  | Mismatch
  | { readonly kind: 'failing' | 'obstacle'; readonly reason: string; readonly advice: string };

/** `target` is undefined if the branch does not exist. `contained`: it already has the work. */
type Update =
  | { readonly kind: 'ready'; readonly head: string; readonly target: string | undefined }
  | { readonly kind: 'contained' }
  | Blocker;

/** Rounds of updating and verifying while the target keeps moving. */
const MAX_ROUNDS = 5;

/** Makes the head contain the target and pass `verify`. Returns why that is impossible. */
export function bringUpToDate(result: HeldResult, into: string): Promise<Blocker | undefined> {
  return untilStable(result, into, async () => undefined);
}

/** Updates the result, decides the landing and moves the target. Repeatable after a crash. Returns why it did not land. */
export function landInto(result: HeldResult, into: string): Promise<Blocker | undefined> {
  return untilStable(result, into, async ({ head, target }) => {
    await result.decideLanding(into, head);
    const outcome = await advanceBranch(result.place, into, { from: target, to: head });
    if (outcome === 'moved') return undefined;
    if (outcome === 'stale') return outcome;
    const advice = `then run: raft-manager runs land ${result.place.run}`;
    return { kind: 'obstacle', reason: outcome.reason, advice: `commit or move these files, ${advice}` };
  });
}

/** Verifies and includes commits that the user has added to the result branch. Returns why that is impossible. */
export async function includeAdditions(result: HeldResult): Promise<Blocker | undefined> {
  const update = await updateOnce(result, undefined);
  return update === 'stale' || update.kind === 'ready' || update.kind === 'contained' ? undefined : update;
}

async function untilStable(
  result: HeldResult,
  into: string,
  onReady: (ready: Extract<Update, { kind: 'ready' }>) => Promise<Blocker | 'stale' | undefined>,
): Promise<Blocker | undefined> {
  for (let round = 0; round < MAX_ROUNDS; round += 1) {
    const update = await updateOnce(result, into);
    if (update === 'stale') continue;
    if (update.kind === 'contained') return undefined;
    const outcome = update.kind === 'ready' ? await onReady(update) : update;
    if (outcome !== 'stale') return outcome;
  }
  const reason = `it moved ${MAX_ROUNDS} times while the result was being verified`;
  return { kind: 'obstacle', reason, advice: `to try again: raft-manager runs land ${result.place.run}` };
}

/** `stale`: the target has moved meanwhile, and nothing was decided. */
async function updateOnce(result: HeldResult, into: string | undefined): Promise<Update | 'stale'> {
  const { place } = result;
  const { head, verified } = await result.read();
  const start = result.edit?.kind === 'added' ? result.edit.tip : head;
  const target = into === undefined ? undefined : await tipOf(place, into);
  const update = await moveOnto(result, start, target);
  if (update === 'contained') {
    if (start !== head) await result.decide({ from: head, to: start, rewritten: [], verified: false });
    return { kind: 'contained' };
  }
  if (result.edit?.kind === 'rewritten') return rewrittenByUser(result, head);
  if (update.kind === 'conflict') {
    invariant(into !== undefined && target !== undefined, 'only a target can conflict');
    return { ...update, into, target };
  }
  if (update.commit === head && verified) return { kind: 'ready', head, target };
  const isMoved = update.commit !== start;
  if (isMoved) result.say(`${into} has new commits; updating the result`);
  return accept(result, update, { head, into, isMoved, target });
}

interface Round {
  readonly head: string;
  readonly into: string | undefined;
  readonly target: string | undefined;
  /** The candidate has commits of the target that the result lacked. */
  readonly isMoved: boolean;
}

/** Verifies a candidate and makes it the head. */
async function accept(
  result: HeldResult,
  { commit, rewritten }: Extract<ResultUpdate, { kind: 'updated' }>,
  { head, into, isMoved, target }: Round,
): Promise<Update | 'stale'> {
  const verdict = await result.verify(commit);
  if (into !== undefined && (await tipOf(result.place, into)) !== target) return 'stale';
  if (verdict.kind === 'failed') {
    return blame(result, verdict, isMoved && into !== undefined && target !== undefined ? { into, target } : undefined);
  }
  const verified = verdict.kind === 'passed';
  if (commit !== head || verified) {
    await result.decide({ from: head, to: commit, rewritten, verified, flaky: verdict.flaky });
  }
  return { kind: 'ready', head: commit, target };
}

async function moveOnto(
  result: HeldResult,
  head: string,
  onto: string | undefined,
): Promise<ResultUpdate | 'contained'> {
  const { place } = result;
  if (onto !== undefined && (await isMergedInto(place, head, onto))) return 'contained';
  if (onto === undefined || (await isMergedInto(place, onto, head))) {
    return { kind: 'updated', commit: head, rewritten: [] };
  }
  const checkout = await openCheckout(place);
  try {
    const update = await updateResult(checkout, { head, onto, ...(await result.history()) });
    // The user has squashed or rebased the result onto the target.
    return update.kind === 'updated' && (await haveSameFiles(place, [update.commit, onto])) ? 'contained' : update;
  } finally {
    checkout.release();
  }
}

async function blame(
  result: HeldResult,
  { output, reason }: { readonly reason: string; readonly output: string },
  moved: Pick<Mismatch, 'into' | 'target'> | undefined,
): Promise<Blocker> {
  const { run } = result.place;
  const retry = `then run: raft-manager runs land ${run}`;
  if (moved === undefined) {
    return { kind: 'failing', reason, advice: `fix the failure on ${resultBranch(run)}, ${retry}` };
  }
  const { into, target } = moved;
  result.say(`verifying ${into} without the result`);
  const alone = await result.verify(target);
  if (alone.kind !== 'failed') return { kind: 'incompatible', reason, output, ...moved };
  const advice = `fix ${into}, ${retry}\nto merge the result without verifying it: ${await mergeCommand(result.place, into, await result.name())}`;
  return { kind: 'failing', reason: `it fails without the work of this run: ${alone.reason}`, advice };
}

/** Landing the head would undo the user's edit, and landing the branch could drop completed tasks. */
function rewrittenByUser({ place }: HeldResult, head: string): Blocker {
  const branch = resultBranch(place.run);
  return {
    kind: 'obstacle',
    reason: `${branch} was rewritten after the run ended, and no longer contains its result`,
    advice: `to take the branch as it is: git merge ${branch}\nto restore the result: git branch --force ${branch} ${head}`,
  };
}
