import { hasKind, ifSwarmError, reworded, SwarmError } from '#base/errors/errors.ts';
import { hasState } from '#domain/item/item-state.ts';
import { landCommand } from '#views/landing-text.ts';
import {
  commitOf,
  gitAt,
  isAncestor,
  isMergedInto,
  isRemoteNameOf,
  isResultBranch,
  type RunPlace,
  resultBranch,
  toRemoteBranch,
} from '#work/git/place.ts';
import { readRemoteBranch } from '#work/git/remote-refs.ts';
import { isGhRefusal, runGh } from '../import/gh.ts';
import { defaultBranchOf, findRepository, type Repository } from '../import/github-repository.ts';
import type { Tool } from '../import/tool.ts';
import { findTryRecord, renewTryRecord, type TryRecord } from '../issues/try-record.ts';
import { itemTitleOf } from '../pull-request/backlog-description.ts';
import { markdownIn } from '../pull-request/blocks.ts';
import { bodyOf, bodyWithin, titleOf } from '../pull-request/description.ts';
import { markGenerated, markTemplate, noteLaterCommits } from '../pull-request/later-commits.ts';
import type { Addition, Opener, PullRequest, PullRequestPlan, PullRequestWork } from '../pull-request/port.ts';
import { asRefusal, commitToPublish, publish } from '../pull-request/push.ts';
import { baseRemoteOf, HOSTED, overridingRepository, pushRemoteOf } from '../pull-request/remotes.ts';
import { type OpenPullRequest, PullRequests } from './api.ts';
import { readEarlierVersions } from './description-history.ts';

/** The length of the generated part as the model that fills in a template reads it. */
const MAX_REPORT_CHARS = 16_000;

/** The `Opener` for GitHub and Enterprise Server. */
export function gitHubOpener(gh: Tool, repository: string): Opener {
  return {
    plan: (into) => planPullRequest(gh, repository, into),
    login: () => currentLogin(gh),
    open: (work) => openPullRequest(gh, work),
    add: (addition) => addToPullRequest(gh, addition),
  };
}

/**
 * Finds the remote and the base branch. Changes nothing.
 *
 * @throws SwarmError BAD_INPUT if the remote, `gh`, its login or the base branch is missing.
 */
export async function planPullRequest(gh: Tool, repository: string, into?: string): Promise<PullRequestPlan> {
  const remote = await pushRemoteOf(repository);
  const { path } = await findGithubRepository(gh);
  if (into === undefined) return { remote, base: await defaultBranchOf(gh, path) };
  const { name, source } = await baseRemoteOf({ repository }, remote);
  // A remote that does not answer now may be back when the result is ready.
  const tip = await readRemoteBranch({ repository }, into, { remote: source }).catch((error: unknown) => {
    ifSwarmError(error);
    return 'unknown';
  });
  if (tip !== undefined) return { remote, base: into };
  const remedy =
    name === remote
      ? `run "git push ${remote} ${into}"`
      : `gh opens pull requests in ${path}, so name one of its branches, or choose another repository with "gh repo set-default"`;
  throw new SwarmError('BAD_INPUT', `--pr requires branch ${into} on ${name}; ${remedy}`);
}

async function findGithubRepository(gh: Tool): Promise<Repository> {
  try {
    return await findRepository(gh, overridingRepository());
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    const message = isGhRefusal(error, 'noRemote') ? 'no remote of this repository is on GitHub' : error.message;
    throw reworded(error, `--pr: ${message}`, { whyUnrecognized: message });
  }
}

/** The account with which `gh` would open a pull request, as `USER@HOST`. @throws SwarmError as `runGh` */
async function currentLogin(gh: Tool): Promise<string> {
  const { host } = await findRepository(gh, overridingRepository());
  return `${await runGh(gh, ['api', 'user', `--hostname=${host}`, '--jq=.login'])}@${host}`;
}

/**
 * Pushes the head of the result and opens a pull request. If the result contains the work of an open pull request, for
 * example from the same run before it was resumed, that pull request is updated instead. It can be repeated after any failure.
 *
 * @throws SwarmError if git or `gh` fails, with a message that says which step failed.
 */
export async function openPullRequest(gh: Tool, work: PullRequestWork): Promise<PullRequest> {
  const { confirm, place, plan, prePush, signal } = work;
  const { base, remote } = plan;
  const branch = work.pull?.branch ?? toRemoteBranch(resultBranch(place.run), plan);
  let step = 'open a pull request';
  try {
    const repository = await findGithubRepository(gh);
    const pulls = new PullRequests(gh, { repository, base, fork: await forkOwner(gh, { place, remote, repository }) });
    const commit = (await gitAt(place, ['rev-parse', await commitToPublish(place)])).stdout.trim();
    const open = (await pulls.find(branch)) ?? (work.pull ? undefined : await findContinued(pulls, place, commit));
    if (open !== undefined) step = `update pull request ${open.url}`;
    const head = open?.headRefName ?? branch;
    const tip = open?.headRefOid ?? commit;
    const hasRepairs = work.isFollowed === true && tip !== commit && (await isAncestor(place, commit, tip));
    const push = { commit, confirm, expected: open === undefined ? work.replaces : undefined, prePush, remote, signal };
    if (!hasRepairs) await publish(place, { ...push, ref: `refs/heads/${head}` });
    const describe = (before: string): string => markGenerated(bodyOf(work, repository.path, before), commit);
    if (open === undefined) {
      const body = describe(markTemplate(await readFilledTemplate(pulls, work, repository), commit));
      await confirm?.();
      return { url: await pulls.create({ head, title: chooseTitle(work), body }).catch(markRefusal), change: 'opened' };
    }
    step = `update the description of pull request ${open.url}, whose commits were pushed`;
    const now = { place, head: hasRepairs ? tip : commit, tip };
    await pulls.updateBody(open, (before) => noteLaterCommits(describe(before), now));
    return { url: open.url, change: 'updated' };
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    throw reworded(error, `failed to ${step}: ${error.message}`);
  }
}

function chooseTitle({ goal, pull, tasks }: PullRequestWork): string {
  return pull ? itemTitleOf(pull) : titleOf(tasks, goal);
}

/** The repository's template, with the answers of `work` if it has any. Empty if there is no template. */
async function readFilledTemplate(pulls: PullRequests, work: PullRequestWork, { path }: Repository): Promise<string> {
  const template = (await pulls.template()).replace(/\r\n?/g, '\n');
  if (template === '') return '';
  const answers = await work.answerTemplate?.({ report: bodyWithin(work, MAX_REPORT_CHARS), template });
  if (work.signal?.aborted) throw new SwarmError('STOPPED', 'interrupted');
  const items = work.goal?.items?.filter((item) => work.pull?.items.includes(item.id) ?? hasState(item, 'done')) ?? [];
  const issues = items.flatMap(({ source }) => markdownIn(path).issue(source) ?? []);
  const { fillTemplate } = await import('../pull-request/template.ts');
  return fillTemplate(template, answers ?? { answers: [], ticks: [] }, issues);
}

function markRefusal(error: unknown): never {
  throw hasKind(error, 'service') ? asRefusal(error, 'request') : error;
}

/** The pull requests whose branches are in `remote`, with any base, since a reviewer may have changed that. */
export async function findPullRequests(
  gh: Tool,
  place: Pick<RunPlace, 'repository'>,
  remote: string,
): Promise<{ readonly pulls: PullRequests; readonly repository: Repository }> {
  const repository = await findGithubRepository(gh);
  const fork = await forkOwner(gh, { place, remote, repository });
  return { pulls: new PullRequests(gh, { repository, base: undefined, fork }), repository };
}

/** Pushes further commits to an open pull request, and lists them in its description. @throws as `openPullRequest` */
async function addToPullRequest(gh: Tool, addition: Addition): Promise<PullRequest> {
  const { branch, place, tip, tries, work, ...push } = addition;
  try {
    const { pulls, repository } = await findPullRequests(gh, place, push.remote);
    const open = await pulls.find(branch);
    if (open === undefined) {
      throw new SwarmError(
        'WRONG_STATE',
        `it is no longer open; open another with "${landCommand(place.run, { pr: true })}"`,
      );
    }
    const head = tip !== push.commit && (await isMergedInto(place, tip, push.commit)) ? push.commit : tip;
    if (head !== tip) {
      if (await pulls.isQueued(open)) {
        throw new SwarmError('WRONG_STATE', 'a push would remove it from the merge queue', {}, 'contention');
      }
      await publish(place, { ...push, expected: tip, ref: `refs/heads/${branch}` });
    }
    await pulls.updateBody(open, async (before) => {
      const noted = await noteLaterCommits(before, { place, head, tip });
      if (work !== undefined) return markGenerated(bodyOf(work, repository.path, noted), head);
      if (!tries?.length) return noted;
      const record = findTryRecord(noted) ?? (await findRemovedRecord(open.url, { gh, repository }));
      return record ? renewTryRecord(noted, { path: repository.path, record, tries }) : noted;
    });
    return { url: open.url, change: 'updated' };
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    throw reworded(error, `failed to update the pull request of ${branch}: ${error.message}`);
  }
}

/** The latest record in the history of a description. */
async function findRemovedRecord(
  url: string,
  access: { readonly gh: Tool; readonly repository: Repository },
): Promise<TryRecord | undefined> {
  return (await readEarlierVersions([url], access)).get(url)?.map(findTryRecord).find(Boolean);
}

/** The first open pull request whose head is the run's own under an earlier prefix, or a result branch that `commit` contains. */
async function findContinued(
  pulls: PullRequests,
  place: RunPlace,
  commit: string,
): Promise<OpenPullRequest | undefined> {
  for await (const one of pulls.list()) {
    const { headRefName, headRefOid } = one;
    if (isRemoteNameOf(resultBranch(place.run), headRefName)) return one;
    if (!isResultBranch(headRefName) || (await commitOf(place, headRefOid)) === undefined) continue;
    if (await isMergedInto(place, headRefOid, commit)) return one;
  }
  return undefined;
}

/** The owner of the fork that `remote` pushes to. Undefined if it pushes to `repository` itself. */
async function forkOwner(
  gh: Tool,
  {
    place,
    remote,
    repository,
  }: { readonly place: Pick<RunPlace, 'repository'>; readonly remote: string; readonly repository: Repository },
): Promise<string | undefined> {
  const hosted = async (...options: readonly string[]): Promise<RegExpExecArray | null> =>
    HOSTED.exec((await gitAt(place, ['remote', 'get-url', ...options, remote])).stdout.trim());
  const [, named, name] = (await hosted('--push')) ?? (await hosted()) ?? [];
  if (named === undefined || named.toLowerCase() === repository.owner.toLowerCase()) return undefined;
  // The URL of a repository that was transferred, or whose owner was renamed, redirects.
  const { owner } = await findRepository(gh, `${repository.host}/${named}/${name}`);
  return owner === repository.owner ? undefined : owner;
}
