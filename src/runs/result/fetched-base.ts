/** Fetches the target of a pull request before a model is called, and decides whether work may start from it. */

import { dirname, relative } from 'node:path';
import { ifSwarmError, messageOf } from '#base/errors/errors.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { counted, listText } from '#base/values/text.ts';
import { PROJECT_FILE_NAME } from '#definitions/task-file/project-keys.ts';
import { findLastFetched, type PullTarget } from '#integrations/pull-request/last-fetched.ts';
import type { PullRequestPlan } from '#integrations/pull-request/port.ts';
import { baseRemoteFor } from '#integrations/pull-request/remotes.ts';
import { CLIENTS } from '#work/clients/catalog.ts';
import { recordFetchedTarget } from '#work/git/fetched-targets.ts';
import { hasCommitHook, hooksDirectory } from '#work/git/git-hooks.ts';
import { Objects } from '#work/git/objects.ts';
import { gitAt, isAncestor, type RunPlace } from '#work/git/place.ts';
import { readRemoteBranch } from '#work/git/remote-refs.ts';
import { readCheckout } from '#work/worktree/result/later-base.ts';
import { fetchBaseCommit } from './landing-base.ts';

type Repository = Pick<RunPlace, 'repository'>;

/** Where a pull request will be opened. Without `base`, the target is the default branch. */
type Destination = Omit<PullRequestPlan, 'base'> & { readonly base: string | undefined };

const MAX_NAMED_FILES = 5;

/** The present tip of the target. If the remote does not answer, warns and returns that of the last fetch, if any. */
export async function fetchTarget(
  place: Repository,
  destination: Destination,
  { signal, warn }: { readonly signal?: AbortSignal; warn(text: string): void },
): Promise<PullTarget | undefined> {
  const remote = await baseRemoteFor(place, destination);
  try {
    const tip = await readRemoteBranch(place, destination.base, { remote: remote.source, signal });
    if (tip === undefined) return undefined;
    const fetched = await fetchBaseCommit(place, { ...destination, base: tip.branch }, { commit: tip.commit, signal });
    return { ...fetched, pullFrom: [remote.source, tip.branch] };
  } catch (error) {
    ifSwarmError(error);
    signal?.throwIfAborted();
    warn(`cannot fetch from ${remote.name}, so the work may start from outdated code: ${messageOf(error)}`);
    return findLastFetched(place, remote, destination.base);
  }
}

/** Where the work for a pull request starts. */
export interface StartChoice {
  /** The fetched commit. Absent if the work starts from the checkout. */
  readonly base?: string;
  /** The lines that tell the user about `base`. */
  readonly notes: readonly string[];
  /** Present if the target has commits that the work will lack. */
  readonly warning?: string;
}

/**
 * Chooses `wanted`, a commit of `target`, if the checkout is merely behind it. It changes no branch and no file.
 *
 * @throws SwarmError if git fails.
 */
export async function chooseStart(place: Repository, target: PullTarget, wanted?: string): Promise<StartChoice> {
  const checkout = await readCheckout(place);
  if (checkout === undefined) return { notes: [] };
  const { branch = 'HEAD', commit: head } = checkout;
  const countAfter = async (commit: string): Promise<number> =>
    Number((await gitAt(place, ['rev-list', '--count', target.commit, `^${commit}`, '--'])).stdout);
  const count = await countAfter(head);
  if (count === 0) return { notes: [] };
  const behind = `${branch} is ${counted(count, 'commit')} behind ${target.name}`;
  const isMerelyBehind = await isAncestor(place, head, target.commit);
  const pull = `git pull ${isMerelyBehind ? '--ff-only' : '--rebase --autostash'} ${target.pullFrom.map(shellWord).join(' ')}`;
  const stay = (reason: string): StartChoice => ({
    notes: [],
    warning: `${behind}${reason}, so the work starts from outdated code, and its pull request may conflict. To update ${branch}, run: ${pull}`,
  });
  if (!isMerelyBehind) return stay(' and has commits of its own');
  if (wanted === undefined || wanted === head) return stay('');
  if (!(await isAncestor(place, head, wanted)) || !(await isAncestor(place, wanted, target.commit))) return stay('');
  const changed = (await new Objects(place, undefined).changes(head, wanted)).map(({ path }) => path);
  const active = await listActiveFiles(place, changed);
  if (active.length > 0)
    return stay(`, whose ${listText(active, MAX_NAMED_FILES)} would apply before you have seen it`);
  await recordFetchedTarget(place, { ...target, checkout: head });
  const ignored = changed.filter((path) => path === PROJECT_FILE_NAME || (isGuard(path) && !TEXTS.test(path)));
  const notes = [
    `${behind}; starting from the fetched commit ${wanted.slice(0, 12)}, and leaving your checkout as it is`,
    ...(ignored.length === 0
      ? []
      : [
          `${target.name} has changed ${listText(ignored, MAX_NAMED_FILES)}, but settings, agents and hooks come from your checkout. To use the new ones, run: ${pull}`,
        ]),
  ];
  const later = await countAfter(wanted);
  const warning = `${target.name} has got ${counted(later, 'commit')} since the plan was made, which the work will lack`;
  return { base: wanted, notes, ...(later > 0 && { warning }) };
}

/** Matches a client's skills and commands, which every task reads from its own worktree. */
const TEXTS = /\/(?:commands|skills)\//;

/** Matches the configuration of the managers of git hooks. */
const HOOK_CONFIGURATION = /^(?:\.?lefthook[.-]|\.pre-commit-config\.)/;

function isGuard(path: string): boolean {
  return CLIENTS.some(({ guards }) => guards.some((guard) => guard.path.test(`/${path}`)));
}

/** The settings and hooks among `paths` that a client or git loads from a worktree, so that the user's cannot replace them. */
async function listActiveFiles({ repository }: Repository, paths: readonly string[]): Promise<readonly string[]> {
  const { isRelative, path: directory } = await hooksDirectory(repository);
  // The scripts of husky are in the parent of its generated directory.
  const hooks = relative(repository, directory.replace(/\/_$/, ''));
  const hasHook = await hasCommitHook(repository);
  return paths.filter(
    (path) =>
      /(?:^|\/)\.mcp\.json$/.test(path) ||
      (isGuard(path) && !/\.md$|\/hooks\//.test(path)) ||
      (isRelative && dirname(path) === hooks) ||
      (hasHook && HOOK_CONFIGURATION.test(path)),
  );
}
