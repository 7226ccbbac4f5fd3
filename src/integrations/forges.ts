/**
 * Selects the adapters for the forge of a repository, and puts the filter before each method that publishes text. They are
 * loaded on first use, because most runs need none.
 */

import { ifSwarmError, isBadInput, SwarmError } from '#base/errors/errors.ts';
import type { RetryOptions } from '#base/time/service-retry.ts';
import type { Millis } from '#base/values/ids.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { PROJECT_FILE_NAME } from '#definitions/task-file/project-keys.ts';
import type { IssueTry } from '#domain/item/issue-try.ts';
import type { FilterSource } from '#work/checks/held/filter.ts';
import { resultBranch } from '#work/git/place.ts';
import type { Forge } from './forge.ts';
import type { PullRequests } from './github/api.ts';
import type { CommentResult } from './github/issue-comments.ts';
import { repositoryAt } from './import/github-repository.ts';
import { type Tool, toolNamed } from './import/tool.ts';
import type { Opener, PullRequestPlan, TemplateQuestion } from './pull-request/port.ts';
import { addressesOf, pushRemoteOf } from './pull-request/remotes.ts';

export type { PastPull } from './github/past-pulls.ts';

export type ForgeName = NonNullable<PullRequestPlan['forge']>;

interface Target {
  readonly repository: string;
  /** The base branch. Default: the default branch. */
  readonly into: string | undefined;
  /** The key `forge`. Default: it is inferred from the remote. */
  readonly forge: ForgeName | undefined;
  /** The id of the run, if it has one yet. */
  readonly run?: string;
}

/**
 * Finds the forge, the remote and the base branch of a pull request, and checks that it can be opened. Changes nothing.
 *
 * @throws SwarmError BAD_INPUT
 */
export async function planPullRequest(target: Target): Promise<PullRequestPlan> {
  const { into, repository, run } = target;
  const { forge, hosts, remote } = await findForge(target);
  try {
    return await (await loadOpener({ repository, pullRequest: { forge } })).plan(into);
  } catch (error) {
    const isUnknown = target.forge === undefined && !hosts.some((host) => hasLabel(host, 'github'));
    const cause = isUnknown && isBadInput(error) ? error.details.whyUnrecognized : undefined;
    throw typeof cause === 'string' ? otherForgeError({ cause, host: hosts[0], remote, run }) : error;
  }
}

/** The remote that receives pull requests, its hosts and its forge. @throws SwarmError BAD_INPUT without a remote. */
export async function findForge({
  forge,
  repository,
}: Pick<Target, 'forge' | 'repository'>): Promise<{ forge: ForgeName; hosts: readonly string[]; remote: string }> {
  const remote = await pushRemoteOf(repository);
  const hosts = (await addressesOf({ repository }, remote)).map(({ host }) => host);
  return { forge: forge ?? (await defaultForge(hosts, toolNamed('gh', repository))), hosts, remote };
}

function otherForgeError({
  cause,
  host,
  remote,
  run,
}: Record<'cause' | 'remote', string> & Record<'host' | 'run', string | undefined>): SwarmError {
  const file =
    run === undefined
      ? 'the task file or the project file'
      : `${PROJECT_FILE_NAME}, and run "raft-manager trust ${PROJECT_FILE_NAME}"`;
  const push = `git push ${shellWord(remote)} ${run === undefined ? 'raft/RUN/result' : resultBranch(run)}`;
  const lines = [
    `--pr supports GitHub and GitLab, and ${remote}${host ? ` (${host})` : ''} is not known to be on either`,
    `if it is on GitHub, check "gh auth status${host ? ` --hostname ${host}` : ''}": ${cause}`,
    `if it is on GitLab, set \`forge: gitlab\` in ${file}`,
    `otherwise ${run === undefined ? 'run with --no-into instead of --pr and --into, ' : ''}push the result with "${push}", and open the request by hand`,
  ];
  return new SwarmError('BAD_INPUT', lines.join('\n  '));
}

/** GitLab if one of the `hosts` has the label `gitlab`, unless `gh` is logged in there. */
export async function defaultForge(hosts: readonly string[], gh: Tool): Promise<ForgeName> {
  const host = hosts.find((one) => hasLabel(one, 'gitlab'));
  if (host === undefined) return 'github';
  const status = await gh(['auth', 'status', `--hostname=${host}`]).catch(ifSwarmError);
  return status?.exitCode === 0 ? 'github' : 'gitlab';
}

function hasLabel(host: string, label: ForgeName): boolean {
  return host.split('.').includes(label);
}

type ForgePlace = { readonly repository: string; readonly pullRequest?: Pick<PullRequestPlan, 'forge'> };
type PortOptions = RetryOptions & { readonly openFilter: FilterSource };

/** The port that opens the pull requests of `repository`. */
export async function openerFor(
  run: ForgePlace,
  { openFilter, ...retry }: PortOptions,
): Promise<Pick<Opener, 'add' | 'open'>> {
  const opener = await loadOpener(run, retry);
  return {
    async open({ baseTip, place, plan, recordedUrl, replaces, ...work }) {
      const filter = await openFilter();
      const answerTemplate = async (question: TemplateQuestion) => filter(await work.answerTemplate?.(question));
      return opener.open({ ...filter(work), answerTemplate, baseTip, place, plan, recordedUrl, replaces });
    },
    async add({ tries, work, ...push }) {
      const text = (work ?? tries) && (await openFilter())({ tries, work });
      return opener.add({ ...push, ...text });
    },
  };
}

/** The account that would be the author of a pull request, as `USER@HOST`. @throws SwarmError */
export async function forgeLoginIn(run: ForgePlace): Promise<string> {
  return (await loadOpener(run)).login();
}

async function loadOpener(run: ForgePlace, retry?: RetryOptions): Promise<Opener> {
  const { pullRequest, repository } = run;
  if (pullRequest?.forge === 'gitlab') return (await import('./gitlab/merge-request.ts')).gitLabOpener(repository);
  const { gitHubOpener } = await import('./github/pull-request.ts');
  return gitHubOpener(toolNamed('gh', repository, retry), repository);
}

/** What `prPerItem` needs of GitHub besides an `Opener`. */
export type OwnPulls = Pick<PullRequests, 'close' | 'findLatest' | 'listOwn'>;

/** The pull requests from the remote that receives them. @throws SwarmError as `runGh` */
export async function ownPullsIn(
  place: { readonly repository: string; readonly pullRequest?: PullRequestPlan },
  retry?: RetryOptions,
): Promise<OwnPulls> {
  const { pullRequest, repository } = place;
  const { findPullRequests } = await import('./github/pull-request.ts');
  const remote = pullRequest?.remote ?? (await pushRemoteOf(repository));
  return (await findPullRequests(toolNamed('gh', repository, retry), place, remote)).pulls;
}

/** The adapter that follows a pull request. `id` is that of an earlier reading. @throws SwarmError if it must be looked up. */
export async function forgeFor(
  repository: string,
  pullRequest: { readonly id: string | undefined; readonly url: string },
  { openFilter, ...retry }: PortOptions,
): Promise<Forge> {
  const { openGitHub } = await import('./github/forge.ts');
  const forge = await openGitHub(toolNamed('gh', repository, retry), pullRequest);
  return {
    host: forge.host,
    poll: (ids) => forge.poll(ids),
    read: () => forge.read(),
    canWrite: (login) => forge.canWrite(login),
    rerun: (rerunId) => forge.rerun(rerunId),
    reportOf: (check) => forge.reportOf(check),
    leaveNote: async (note) => forge.leaveNote((await openFilter())(note)),
    async reply(comment, reply) {
      const filter = await openFilter();
      // The reply may quote the comment.
      await forge.reply({ ...comment, body: filter(comment.body) }, filter(reply));
    },
  };
}

export type { CommentResult };

/** Writes the outcomes of `tries` on their issues, which are in the repository `path`. @throws SwarmError if GitHub fails. */
export async function* commentOnIssuesOf(
  path: string,
  tries: readonly IssueTry[],
  options: PortOptions & { readonly cwd: string; readonly pauseMs: Millis; readonly signal: AbortSignal },
): AsyncGenerator<CommentResult> {
  const { cwd, openFilter, pauseMs, ...retry } = options;
  const { commentOnIssues } = await import('./github/issue-comments.ts');
  const repository = repositoryAt(`https://${path.split('/').length === 2 ? 'github.com/' : ''}${path}`);
  const gh = toolNamed('gh', cwd, retry);
  yield* commentOnIssues((await openFilter())(tries), { gh, pauseMs, repository, signal: retry.signal });
}

/** The readers of the pull requests of earlier runs, which only GitHub has. */
export function loadPastPulls(): Promise<typeof import('./github/past-pulls.ts')> {
  return import('./github/past-pulls.ts');
}
