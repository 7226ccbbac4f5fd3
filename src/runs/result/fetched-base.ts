/** Fetches the target of a pull request before a model is called, and chooses the commit from which the work starts. */

import { dirname, relative } from 'node:path';
import { reworded, SwarmError } from '#base/errors/errors.ts';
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
import { commitOf, gitAt, isAncestor, type RunPlace } from '#work/git/place.ts';
import { readRemoteBranch } from '#work/git/remote-refs.ts';
import { readCheckout } from '#work/worktree/result/later-base.ts';
import { fetchBaseCommit } from './landing-base.ts';

type Repository = Pick<RunPlace, 'repository'>;

/** Where a pull request will be opened. Without `base`, the target is the default branch. */
type Destination = Omit<PullRequestPlan, 'base'> & { readonly base: string | undefined };

const MAX_NAMED_FILES = 5;

/**
 * The present tip of the target. If the remote does not answer, warns and returns that of the last fetch.
 *
 * @throws SwarmError of the fetch if there is neither. A local branch is no substitute, because it may have unpushed commits.
 */
export async function fetchTarget(
  place: Repository,
  destination: Destination,
  { signal, warn }: { readonly signal?: AbortSignal; warn(text: string): void },
): Promise<PullTarget> {
  const remote = await baseRemoteFor(place, destination);
  try {
    const tip = await readRemoteBranch(place, destination.base, { remote: remote.source, signal });
    if (tip !== undefined) {
      const fetched = await fetchBaseCommit(
        place,
        { ...destination, base: tip.branch },
        { commit: tip.commit, signal },
      );
      return { ...fetched, pullFrom: [remote.source, tip.branch] };
    }
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    signal?.throwIfAborted();
    const last = await findLastFetched(place, remote, destination.base);
    const failure = `cannot fetch from ${remote.name}`;
    if (last === undefined) {
      const remedy = 'Repeat the command when the remote is reachable';
      throw reworded(error, `${failure}, and no earlier fetch has the target: ${error.message}\n${remedy}`);
    }
    warn(`${failure}, so the work starts from the last fetch, which may be outdated: ${error.message}`);
    return last;
  }
  const missing = destination.base === undefined ? 'default branch' : `branch ${destination.base}`;
  throw new SwarmError('BAD_INPUT', `${remote.name} has no ${missing}; push it, or name another target with --into`);
}

/** Where the work for a pull request starts. */
interface StartChoice {
  /** A commit of the target. Absent if the work starts from the checkout. */
  readonly base?: string;
  /** The lines that tell the user about the choice. The first names the commit. */
  readonly notes: readonly string[];
}

interface StartRequest {
  /** The commit that a planner has read. It is taken instead of the tip while the target has it. */
  readonly planned?: string | undefined;
  /** Start from the checkout if it has commits that the target lacks. */
  readonly withBase?: boolean | undefined;
}

/**
 * Chooses a commit of `target`, whichever branch is checked out. That is its tip, unless settings or hooks would apply there that
 * the user has not pulled. It changes no branch and no file.
 *
 * @throws SwarmError if git fails; BAD_INPUT if the user has pulled no commit from which the work could start.
 */
export async function chooseStart(
  place: Repository,
  target: PullTarget,
  { planned, withBase }: StartRequest = {},
): Promise<StartChoice> {
  const checkout = await readCheckout(place);
  if (checkout === undefined) return { notes: [] };
  const { branch = 'HEAD', commit: head } = checkout;
  const countBetween = async (from: string, to: string): Promise<number> =>
    Number((await gitAt(place, ['rev-list', '--count', to, `^${from}`, '--'])).stdout);
  const own = await countBetween(target.commit, head);
  const pull = `git pull ${own === 0 ? '--ff-only' : '--rebase --autostash'} ${target.pullFrom.map(shellWord).join(' ')}`;
  const describe = async (name: string, commit: string): Promise<string> => {
    const behind = await countBetween(commit, target.commit);
    const lag = behind === 0 ? '' : `, ${counted(behind, 'commit')} behind the tip of ${target.name}`;
    return `starting from ${name} at ${commit.slice(0, 12)}${lag}`;
  };
  if (withBase && own > 0) return { notes: [await describe(branch, head)] };
  const wanted = planned !== undefined && (await isAncestor(place, planned, target.commit)) ? planned : target.commit;
  const pulled = await findPulledCommit(place, { ...target, commit: wanted });
  const changed = (await new Objects(place, undefined).changes(pulled ?? head, wanted)).map(({ path }) => path);
  const active = await listActiveFiles(place, changed);
  const hasChanged = (paths: readonly string[]) => `${target.name} has changed ${listText(paths, MAX_NAMED_FILES)}`;
  const unseen = `${hasChanged(active)}, which would apply before you have seen it. To start from its tip, run: ${pull}`;
  const base = active.length === 0 ? wanted : pulled;
  if (base === undefined) throw new SwarmError('BAD_INPUT', unseen);
  const omitted =
    own === 0 ? '' : `, without ${counted(own, 'commit')} of ${branch} (to publish them too: --with-base)`;
  const line = `${await describe(target.name, base)}${omitted}`;
  if (active.length > 0) return { base, notes: [line, unseen] };
  if (base !== pulled) await recordFetchedTarget(place, { ...target, checkout: pulled ?? head });
  const ignored = changed.filter((path) => path === PROJECT_FILE_NAME || (isGuard(path) && !TEXTS.test(path)));
  const unused = `${hasChanged(ignored)}, but settings, agents and hooks come from your checkout. To use the new ones, run: ${pull}`;
  return { base, notes: ignored.length === 0 ? [line] : [line, unused] };
}

/** The latest commit of `target` that the checkout or the local branch of the same name has. Undefined if they share none. */
export async function findPulledCommit(place: Repository, target: PullTarget): Promise<string | undefined> {
  const local = await commitOf(place, `refs/heads/${target.pullFrom[1]}`);
  const shared = await gitAt(place, ['merge-base', target.commit, 'HEAD', local ?? 'HEAD'], { exitCodes: [1] });
  return shared.stdout.trim() || undefined;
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
