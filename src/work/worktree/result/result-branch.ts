import { existsSync } from 'node:fs';
import { externalError, ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { shellWord } from '#base/values/shell-word.ts';
import type { MergeDecision } from '#domain/queue/queue-record.ts';
import { bareId } from '#domain/task/task-id.ts';
import { moveForward } from '../../git/branches.ts';
import { operationOn } from '../../git/operation.ts';
import {
  type AbortOptions,
  isMergedInto,
  privatePrefix,
  type RunPlace,
  resultBranch,
  taskBranch,
} from '../../git/place.ts';
import { branchPrefix, type Ref, type RefUpdate, readRefs, updateRefs } from '../../git/refs.ts';
import { fetchObjects, hasObjects, listRemote, pushRefs, type RemoteOptions } from '../../git/remote-refs.ts';
import { type Move, moveTaskBranches } from './task-branches.ts';

// The head in the log is authoritative, and these refs follow it:
//
//   raft/RUN/result                       the branch, locally and in the remote
//   refs/raft-manager/RUN/head            keeps the head from being garbage-collected
//   refs/raft-manager/RUN/behind          exists while a checkout keeps the local branch from following
//   refs/raft-manager/RUN/staging/FENCE   a candidate; raft/RUN/staging/FENCE in the remote
//
// Errors for which `isTransient` is true leave every ref in a state from which the same call can be repeated.

export interface SharedOptions extends AbortOptions {
  readonly remote?: string | undefined;
}

export interface HeadOptions extends SharedOptions {
  readonly head: string;
  /** The head before this one, which a restack has replaced. */
  readonly previous?: string | undefined;
  /** Throws unless the caller still holds the queue. */
  confirm(): Promise<void>;
}

/** How often to try to update a ref that other processes move concurrently. */
const MAX_ATTEMPTS = 3;

/** The full names of the local refs that follow the head. */
export function refsOf({ run }: RunPlace): Readonly<Record<'result' | 'pin' | 'behind', string>> {
  const prefix = privatePrefix(run);
  return { result: `${branchPrefix(run)}result`, pin: `${prefix}head`, behind: `${prefix}behind` };
}

/**
 * The commit at which a new queue starts: the tip of the result branch, preferably in the remote, or the last head if a
 * checkout kept the branch from following it. Creates a missing branch at `base`.
 */
export async function readResultTip(
  place: RunPlace,
  { base, remote, signal }: SharedOptions & { readonly base: string },
): Promise<string> {
  const { behind, pin, result } = refsOf(place);
  return untilSettled(result, async () => {
    const pushed = remote === undefined ? undefined : await fetchResult(place, { remote, signal });
    const refs = await readRefs(place, [result, pin, behind], { signal });
    const [local, head] = [refs.get(result)?.commit, refs.get(pin)?.commit];
    const isBehind = refs.has(behind) && local !== undefined && head !== undefined;
    const tip = pushed ?? (isBehind && !(await isMergedInto(place, head, local)) ? head : local) ?? base;
    const creation = [{ ref: result, from: null, to: tip }];
    if (local === undefined && !(await updateRefs(place, creation, { signal }))) return false;
    if (remote === undefined || pushed !== undefined) return tip;
    return (await pushRefs(place, creation, { remote, signal })) && tip;
  });
}

/** Fetches the remote's result branch and returns its tip; undefined if the remote has none. Moves no ref. */
export async function fetchResult(place: RunPlace, options: RemoteOptions): Promise<string | undefined> {
  const { result } = refsOf(place);
  const tip = (await listRemote(place, result, options)).get(result);
  if (tip === undefined || (await hasObjects(place, [tip], options))) return tip;
  await fetchObjects(place, [result], options);
  if (await hasObjects(place, [tip], options)) return tip;
  throw externalError('contention', `${result} in remote ${options.remote} was replaced during the fetch`);
}

/**
 * Fetches the run's branches if one of the commits is missing. Moves no ref.
 *
 * @throws SwarmError BAD_INPUT if a commit is still missing.
 */
export async function fetchCommits(
  place: RunPlace,
  commits: readonly string[],
  { remote, signal }: SharedOptions = {},
): Promise<void> {
  const isComplete = () => hasObjects(place, commits, { remote, signal });
  if (commits.length === 0 || (await isComplete())) return;
  if (remote !== undefined) {
    const branches = [...(await listRemote(place, `${branchPrefix(place.run)}*`, { remote, signal }))];
    const likely = branches.filter(([ref, tip]) => commits.includes(tip) || ref === refsOf(place).result);
    for (const selection of [likely, branches]) {
      const refs = selection.map(([ref]) => ref);
      await fetchObjects(place, refs, { remote, signal });
      if (await isComplete()) return;
    }
  }
  const missing: string[] = [];
  for (const commit of commits) if (!(await hasObjects(place, [commit], { remote, signal }))) missing.push(commit);
  if (missing.length === 0) return;
  const where = remote === undefined ? '; workers in other clones need --remote' : ` or in remote ${remote}`;
  throw new SwarmError('BAD_INPUT', `commit ${missing.join(', ')} is not in ${place.repository}${where}`, { missing });
}

/** Keeps a candidate from being garbage-collected, and makes it available to a successor on another machine. */
export async function pinCandidate(
  place: RunPlace,
  { commit, fence, remote, signal }: SharedOptions & { readonly commit: string; readonly fence: number },
): Promise<void> {
  await updateRefs(place, [{ ref: `${privatePrefix(place.run)}staging/${fence}`, to: commit }], { signal });
  if (remote === undefined) return;
  await pushRefs(place, [{ ref: `${branchPrefix(place.run)}staging/${fence}`, to: commit }], { remote, signal });
}

/**
 * Deletes the staging refs of this and earlier holders. Call it after `followHead`, or when nothing was decided: until then
 * a staging ref may be the only ref to the head. Ignores operational errors.
 */
export async function dropStaging(
  place: RunPlace,
  { fence, remote, signal }: SharedOptions & { readonly fence: number },
): Promise<void> {
  const deletions = (refs: Iterable<string>): readonly RefUpdate[] =>
    [...refs].filter((ref) => Number(ref.split('/').at(-1)) <= fence).map((ref) => ({ ref, to: undefined }));
  await readRefs(place, [`${privatePrefix(place.run)}staging/`], { signal })
    .then((refs) => updateRefs(place, deletions(refs.keys()), { signal }))
    .catch(ifSwarmError);
  if (remote === undefined) return;
  await listRemote(place, `${branchPrefix(place.run)}staging/*`, { remote, signal })
    .then((refs) => pushRefs(place, deletions(refs.keys()), { remote, signal }))
    .catch(ifSwarmError);
}

/**
 * Points the result branch at the head, locally and in the remote. Foreign commits on it are kept on another branch. A
 * checked-out branch moves only by a fast-forward with its files, and one that is being rebased or bisected stays.
 *
 * A stale caller does no harm. A fast-forward to an earlier head loses nothing. Every other update reads the ref, calls
 * `confirm` and then swaps from the value read, so it cannot undo the update of a successor.
 *
 * @returns a notice for the user if the branch had foreign commits or could not follow.
 * @throws SwarmError transient if a ref is locked or the remote is unreachable; BAD_INPUT if the remote rejects the push;
 *   what `confirm` throws.
 */
export async function followHead(place: RunPlace, options: HeadOptions): Promise<string | undefined> {
  const { remote } = options;
  const local = await untilSettled(refsOf(place).result, () => followLocally(place, options));
  const pushed = remote === undefined ? [] : await followInRemote(place, { ...options, remote });
  return [...local, ...pushed].join(' ') || undefined;
}

/** Does the local part of `followHead`. Returns notices for the user, or false if it lost a race. */
async function followLocally(place: RunPlace, options: HeadOptions): Promise<readonly string[] | false> {
  const { head } = options;
  const { behind, pin, result } = refsOf(place);
  const refs = await readRefs(place, [result, pin, behind], options);
  const [branch, pinned] = [refs.get(result), refs.get(pin)?.commit];
  const relation = await relationOf(place, branch?.commit, options);
  const pinRelation = pinned === branch?.commit ? relation : await relationOf(place, pinned, options);
  if ([relation, pinRelation].some(needsFence)) await options.confirm();
  // The pin moves first, so that a locked branch does not hold it back.
  const pinning = pinned === head ? [] : [{ ref: pin, from: pinned ?? null, to: head }];
  if (!(await updateRefs(place, pinning, options))) return false;
  const outcome = relation === 'equal' ? [] : await moveBranch(place, branch, { ...options, relation });
  if (typeof outcome === 'string') {
    await updateRefs(place, [{ ref: behind, to: head }], options);
    return [outcome];
  }
  if (outcome !== false && refs.has(behind)) await updateRefs(place, [{ ref: behind, to: undefined }], options);
  return outcome;
}

/**
 * Moves the local result branch to the head. Returns notices if it has moved, the reason if it must stay, or false if
 * it lost a race.
 */
async function moveBranch(
  place: RunPlace,
  branch: Ref | undefined,
  { head, relation, signal }: HeadOptions & { readonly relation: Relation },
): Promise<readonly string[] | string | false> {
  if (branch?.checkout !== undefined) return (await moveCheckout(place, branch, { head, relation })) ?? [];
  const operation = await operationOn(place, refsOf(place).result);
  if (operation !== undefined) return `${notUpdatedText(place)}: ${operation}.`;
  const { notices, rescue } = rescueOf(place, relation === 'foreign' ? branch?.commit : undefined, '');
  const move = { ref: refsOf(place).result, from: branch?.commit ?? null, to: head };
  return (await updateRefs(place, [...rescue, move], { signal })) && notices;
}

function followInRemote(place: RunPlace, options: HeadOptions & RemoteOptions): Promise<readonly string[]> {
  const { result } = refsOf(place);
  return untilSettled(result, async () => {
    const tip = await fetchResult(place, options);
    const relation = await relationOf(place, tip, options);
    if (relation === 'equal') return [];
    if (needsFence(relation)) await options.confirm();
    const { notices, rescue } = rescueOf(
      place,
      relation === 'foreign' ? tip : undefined,
      ` in remote ${options.remote}`,
    );
    await updateRefs(place, rescue, options);
    await pushRefs(place, rescue, options);
    return (await pushRefs(place, [{ ref: result, from: tip ?? null, to: options.head }], options)) && notices;
  });
}

/**
 * How a ref relates to the head. `replaced` means that a restack has replaced its commit. A stale caller sees a later
 * head as `foreign`.
 */
type Relation = 'equal' | 'ancestor' | 'missing' | 'replaced' | 'foreign';

async function relationOf(
  place: RunPlace,
  tip: string | undefined,
  { head, previous }: HeadOptions,
): Promise<Relation> {
  if (tip === undefined) return 'missing';
  if (tip === head) return 'equal';
  if (await isMergedInto(place, tip, head)) return 'ancestor';
  return previous !== undefined && (await isMergedInto(place, tip, previous)) ? 'replaced' : 'foreign';
}

function needsFence(relation: Relation): boolean {
  return relation !== 'equal' && relation !== 'ancestor';
}

/** The update that keeps foreign commits, if there are any, and the notice about it. */
function rescueOf(
  { run }: RunPlace,
  foreign: string | undefined,
  where: string,
): { readonly rescue: readonly RefUpdate[]; readonly notices: readonly string[] } {
  if (foreign === undefined) return { rescue: [], notices: [] };
  const ref = `${branchPrefix(run)}foreign/${foreign.slice(0, 12)}`;
  const notice = `${resultBranch(run)}${where} had commits that did not go through the merge queue. They are now on ${ref.slice('refs/heads/'.length)} and are not part of the result.`;
  return { rescue: [{ ref, to: foreign }], notices: [notice] };
}

function notUpdatedText(place: RunPlace): string {
  return `${resultBranch(place.run)} was not updated to the result, which is ${refsOf(place).pin}`;
}

/** Fast-forwards the checked-out result branch with its files. Returns a notice if the branch must stay where it is. */
async function moveCheckout(
  place: RunPlace,
  { checkout = '', commit }: Ref,
  { head, relation }: { readonly head: string; readonly relation: Relation },
): Promise<string | undefined> {
  const branch = resultBranch(place.run);
  const intro = notUpdatedText(place);
  if (!existsSync(checkout)) {
    return `${intro}: it is checked out in ${checkout}, which does not exist. If that was deleted, run: git worktree prune`;
  }
  if (relation === 'ancestor') {
    const obstacle = await moveForward(place, branch, { from: commit, to: head });
    return obstacle && `${intro}: ${obstacle.reason}. Switch to another branch there, or run: ${obstacle.command}`;
  }
  const at = `git -C ${shellWord(checkout)}`;
  return relation === 'foreign'
    ? `${intro}: it is checked out in ${checkout} and has commits that are not part of the result. Move them to another branch: ${at} switch -c NEW-BRANCH`
    : `${intro}: it is checked out in ${checkout}, and the result was rebased. Switch to another branch there, or run: ${at} reset --keep ${head}`;
}

/** Moves the result branch to the head, and then the branches of the tasks of `decision`. Returns the notice of `followHead`. */
export async function followDecision(
  place: RunPlace,
  decision: Pick<MergeDecision, 'tasks'> | undefined,
  options: HeadOptions,
): Promise<string | undefined> {
  const notice = await followHead(place, options);
  await followTasks(place, decision?.tasks.map((move) => ({ ...move, taskId: bareId(move.taskId) })) ?? [], options);
  return notice;
}

/**
 * Points each task's branch at `to` if it points at `from`, locally and in the remote. Idempotent, and harmless when late.
 *
 * The files of the task's worktree move with the branch. If that would overwrite uncommitted files, the worktree is
 * detached at `from` instead. A branch that the user has checked out elsewhere stays as it is.
 *
 * @throws SwarmError transient if a ref is locked or the remote is unreachable; BAD_INPUT if `to` is missing.
 */
export async function followTasks(
  place: RunPlace,
  tasks: readonly Omit<Move, 'ref'>[],
  { remote, signal }: SharedOptions = {},
): Promise<void> {
  const moves = tasks
    .filter(({ from, to }) => from !== to)
    .map((task) => ({ ...task, ref: `refs/heads/${taskBranch(place.run, task.taskId)}` }));
  if (moves.length === 0) return;
  await moveTaskBranches(place, moves, { signal });
  if (remote !== undefined) await pushRefs(place, moves, { remote, signal });
}

/** Repeats a compare-and-swap, which returns false if it lost a race. */
async function untilSettled<T>(ref: string, swap: () => Promise<T | false>): Promise<T> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
    const outcome = await swap();
    if (outcome !== false) return outcome;
  }
  throw externalError('contention', `cannot update ${ref}: another process keeps moving it`);
}
