import * as z from 'zod';
import { orElse, SwarmError } from '../../protocol/errors.ts';
import type { RunWorktrees } from '../../swarm/data-dir/run-folder.ts';
import type { TaskJson } from '../../tasks/task.ts';
import { uploadLfsObjects } from '../../workspace/lfs.ts';
import { commitOf, gitAt, headRef, isMergedInto, type RunPlace, resultBranch } from '../../workspace/place.ts';
import { findRepository, ghErrorOf, type Repository } from '../import/github.ts';
import type { Tool } from '../import/tool.ts';
import { bodyOf, type Work } from './description.ts';

/** The remote and base branch of a pull request, determined when the run starts. */
export type PullRequestPlan = NonNullable<RunWorktrees['pullRequest']>;

/**
 * Finds the remote and the base branch. Changes nothing.
 *
 * @throws SwarmError BAD_INPUT if the remote, `gh`, its login or the base branch is missing.
 */
export async function planPullRequest(gh: Tool, repository: string, into?: string): Promise<PullRequestPlan> {
  const remotes = (await gitAt({ repository }, ['remote'])).stdout.split('\n').filter((name) => name !== '');
  const remote = remotes.includes('origin') ? 'origin' : remotes[0];
  if (remote === undefined) {
    throw new SwarmError(
      'BAD_INPUT',
      '--pr requires a GitHub remote; run "gh repo create" or "git remote add origin URL"',
    );
  }
  const { path } = await findGithubRepository(gh);
  if (into === undefined) return { remote, base: await defaultBranch(gh, path) };
  const args = ['ls-remote', '--exit-code', remote, `refs/heads/${into}`];
  if ((await gitAt({ repository }, args, { exitCodes: [2] })).exitCode === 0) return { remote, base: into };
  throw new SwarmError('BAD_INPUT', `--pr requires branch ${into} on ${remote}; run "git push ${remote} ${into}"`);
}

async function findGithubRepository(gh: Tool): Promise<Repository> {
  try {
    return await findRepository(gh);
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    const message = /no remote on GitHub/.test(error.message)
      ? 'no remote of this repository is on GitHub'
      : error.message;
    throw new SwarmError(error.code, `--pr: ${message}`);
  }
}

async function defaultBranch(gh: Tool, path: string): Promise<string> {
  return run(gh, ['repo', 'view', path, '--json=defaultBranchRef', '--jq=.defaultBranchRef.name']);
}

async function run(gh: Tool, args: readonly string[], input?: string): Promise<string> {
  const result = await gh(args, input);
  if (result.exitCode !== 0) throw ghErrorOf(result);
  return result.stdout.trim();
}

const openSchema = z.array(
  z.object({ number: z.int(), url: z.string(), body: z.string(), headRefName: z.string(), headRefOid: z.string() }),
);

export interface PullRequest {
  readonly url: string;
  readonly change: 'opened' | 'updated';
}

/**
 * Pushes the head of the result and opens a pull request. If the result contains the work of an open pull request, for
 * example from the same run before it was resumed, that pull request is updated instead.
 *
 * @throws SwarmError if git or `gh` fails.
 */
export async function openPullRequest(gh: Tool, { place, plan, tasks, verify }: PullRequestWork): Promise<PullRequest> {
  const { base, remote } = plan;
  const repository = await findGithubRepository(gh);
  const { path } = repository;
  const branch = resultBranch(place.run);
  // The branch may lag behind the head, or have commits that the queue has not verified.
  const commit = place.head ?? (await commitOf(place, headRef(place.run))) ?? `refs/heads/${branch}`;
  const fields = '--json=number,url,body,headRefName,headRefOid';
  const list = ['pr', 'list', `--repo=${path}`, '--state=open', `--base=${base}`, '--limit=100', fields];
  const text = await run(gh, list);
  const found =
    openSchema.safeParse(
      orElse(
        (): unknown => JSON.parse(text),
        () => undefined,
      ),
    ).data ?? [];
  let open: (typeof found)[number] | undefined;
  for (const one of found) if (open === undefined && (await isContinued(place, commit, one))) open = one;
  const head = open?.headRefName ?? branch;
  await uploadLfsObjects(place, [{ ref: `refs/heads/${head}`, to: commit }], { remote });
  const push = ['push', '--quiet', '--no-verify', remote, `${commit}:refs/heads/${head}`];
  await gitAt(place, push);
  const body = bodyOf({ tasks, verify }, path, open?.body);
  if (open !== undefined) {
    await run(gh, ['pr', 'edit', String(open.number), `--repo=${path}`, '--body-file=-'], body);
    return { url: open.url, change: 'updated' };
  }
  const target = [`--repo=${path}`, `--base=${base}`, `--head=${await headOf(place, { branch, remote, repository })}`];
  return {
    url: await run(gh, ['pr', 'create', ...target, `--title=${titleOf(tasks)}`, '--body-file=-'], body),
    change: 'opened',
  };
}

/** Whether the head of a pull request is a result branch that `commit` contains. */
async function isContinued(
  place: RunPlace,
  commit: string,
  { headRefName, headRefOid }: { readonly headRefName: string; readonly headRefOid: string },
): Promise<boolean> {
  const result = resultBranch(place.run);
  if (headRefName === result) return true;
  if (!/^raft\/.+\/result$/.test(headRefName) || (await commitOf(place, headRefOid)) === undefined) return false;
  return isMergedInto(place, headRefOid, commit);
}

/** The value of `--head`: the branch, prefixed with the owner if the remote is a fork. */
async function headOf(
  place: RunPlace,
  { branch, remote, repository }: { readonly branch: string; readonly remote: string; readonly repository: Repository },
): Promise<string> {
  const url = (await gitAt(place, ['remote', 'get-url', remote])).stdout.trim();
  const owner = url.includes(repository.host) ? /([^/:]+)\/[^/]+$/.exec(url)?.[1] : undefined;
  return owner === undefined || owner === repository.owner ? branch : `${owner}:${branch}`;
}

export interface PullRequestWork extends Work {
  readonly place: RunPlace;
  readonly plan: PullRequestPlan;
}

const MAX_TITLE_CHARS = 72;

export function titleOf(tasks: readonly TaskJson[]): string {
  const [first, ...others] = tasks.filter(({ merged }) => merged);
  const rest = others.length === 0 ? '' : `, and ${others.length} more ${others.length === 1 ? 'task' : 'tasks'}`;
  const title = (first?.title ?? 'Work').replace(/\s+/g, ' ');
  const maxLength = MAX_TITLE_CHARS - rest.length;
  return `${title.length > maxLength ? `${title.slice(0, maxLength - 1)}…` : title}${rest}`;
}
