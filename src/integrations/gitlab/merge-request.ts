/** The `Opener` for GitLab. It needs only git: push options create a merge request, and the output of a push names it. */

import { externalError, ifSwarmError, reworded, SwarmError } from '#base/errors/errors.ts';
import { gitReason, isAccessRefused } from '#base/shell/git-errors.ts';
import { plain } from '#base/shell/plain-text.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { gitAt, isAncestor, resultBranch } from '#work/git/place.ts';
import { fetchObjects, hasObjects } from '#work/git/remote-refs.ts';
import type { Opener, PullRequest, PullRequestPlan, PullRequestWork } from '../pull-request/port.ts';
import { commitToPublish, publish } from '../pull-request/push.ts';
import { addressesOf, baseRemoteFor, pushRemoteOf, webPageOf } from '../pull-request/remotes.ts';
import { type Answer, readAnswer } from './answer.ts';
import { findBranch, nameOf, nextBranch, type PushedBranch, type SourceBranch } from './branches.ts';
import { CREATE, creationOptions } from './options.ts';

export function gitLabOpener(repository: string): Opener {
  return {
    plan: (into) => planMergeRequest(repository, into),
    login: () => Promise.reject(externalError('service', 'a push does not name its account')),
    open: (work) =>
      openMergeRequest(work).catch((error: unknown) => {
        throw error instanceof SwarmError ? reworded(error, `failed to open a merge request: ${error.message}`) : error;
      }),
    add: () => Promise.reject(new SwarmError('BAD_INPUT', 'a merge request on GitLab cannot be followed')),
  };
}

async function planMergeRequest(repository: string, into: string | undefined): Promise<PullRequestPlan> {
  const place = { repository };
  const plan = { forge: 'gitlab', remote: await pushRemoteOf(repository) } as const;
  await checkPushOptions(repository, plan.remote);
  const { name } = await baseRemoteFor(place, plan);
  const ref = into === undefined ? 'HEAD' : `refs/heads/${into}`;
  const { stdout } = await gitAt(place, ['ls-remote', '--symref', '--', name, ref]);
  const base = into ?? /^ref: refs\/heads\/(\S+)\tHEAD$/m.exec(stdout)?.[1];
  if (base === undefined)
    throw new SwarmError('BAD_INPUT', `--pr: ${name} has no default branch; name one with --into`);
  if (stdout.includes(`\t${ref}\n`)) return { ...plan, base };
  throw new SwarmError('BAD_INPUT', `--pr requires branch ${base} on ${name}; run "git push ${name} ${base}"`);
}

/** @throws SwarmError BAD_INPUT if the remote refuses the user's pushes, or push options. */
async function checkPushOptions(repository: string, remote: string): Promise<void> {
  const dryRun = ['push', '--dry-run', '--no-verify', '--no-follow-tags', '--recurse-submodules=no', '-o', CREATE];
  const args = [...dryRun, '--', remote, 'HEAD:refs/heads/raft/dry-run'];
  // A dry run writes its options after the remote has stopped reading, so it may also fail with a broken pipe.
  const { output = '' } = (await gitAt({ repository }, args, { exitCodes: [1, 128] }).catch(ifSwarmError)) ?? {};
  if (output.includes('does not support push options')) {
    const message = `--pr: ${remote} does not accept push options, as GitLab would; correct \`forge\`, or push the result by hand`;
    throw new SwarmError('BAD_INPUT', message);
  }
  if (isAccessRefused(output) || /not allowed to (?:push|upload) code/.test(output)) {
    throw externalError('service', `--pr: cannot push to ${remote}: ${plain(gitReason(output))}`);
  }
}

async function openMergeRequest(work: PullRequestWork): Promise<PullRequest> {
  const { baseTip, place, plan } = work;
  const commit = await commitToPublish(place);
  const last = await findBranch(work, commit);
  const existing = last && (await updateExisting(work, last, commit));
  if (existing !== undefined) return existing;
  // GitLab would accept a merge request without changes.
  if (baseTip !== undefined && (await isAncestor(place, commit, baseTip))) {
    throw new SwarmError('WRONG_STATE', `${plan.base} already has the result`);
  }
  const branch = nextBranch(work, last);
  const answer = await push(work, branch, { commit, options: creationOptions(work, plan.base) });
  if (answer.url !== undefined) return { url: answer.url, change: 'opened' };
  throw unconfirmed(plan, branch, answer);
}

/** Brings the merge request of `branch` up to `commit`. Returns undefined if the branch has no open one. */
async function updateExisting(
  work: PullRequestWork,
  branch: PushedBranch,
  commit: string,
): Promise<PullRequest | undefined> {
  const { place, plan, signal } = work;
  const [name, { tip }, from] = [nameOf(branch), branch, { remote: plan.remote, signal }];
  if (!(await hasObjects(place, [tip], from))) await fetchObjects(place, [`refs/heads/${name}`], from);
  if (await isAncestor(place, commit, tip)) {
    const url = await requestAt(work, branch);
    return url === undefined ? undefined : { url, change: 'found' };
  }
  if (!(await isAncestor(place, tip, commit))) {
    const pull = `git switch ${resultBranch(place.run)} && git pull --no-rebase ${shellWord(plan.remote)} ${shellWord(name)}`;
    const remedy = `once the run has ended, merge them with "${pull}"; or delete that branch to get a new merge request`;
    throw new SwarmError('WRONG_STATE', `${name} in ${plan.remote} has commits that the result lacks; ${remedy}`);
  }
  const answer = await push(work, branch, { commit });
  if (answer.url !== undefined) return { url: answer.url, change: 'updated' };
  if (answer.form !== undefined) return undefined;
  throw unconfirmed(plan, branch, answer);
}

async function push(
  { confirm, place, plan, prePush, signal }: PullRequestWork,
  branch: SourceBranch,
  content: { readonly commit: string; readonly options?: readonly string[] },
): Promise<Answer> {
  const name = nameOf(branch);
  const output = await publish(place, {
    ...content,
    confirm,
    prePush,
    ref: `refs/heads/${name}`,
    remote: plan.remote,
    signal,
  });
  return readAnswer(output, name);
}

/**
 * The address of the newest merge request whose head is `tip`, for a branch to which nothing can be pushed. GitLab keeps
 * `refs/merge-requests/N/head` in the target project, also for a closed request. If no remote shows the ref of the
 * recorded request, the record counts.
 */
async function requestAt(
  { place, plan, recordedUrl, signal }: PullRequestWork,
  { otherTargets, tip }: PushedBranch,
): Promise<string | undefined> {
  const recorded = Number(recordedUrl?.split('/').at(-1));
  let isOutdated = false;
  for (const remote of new Set([(await baseRemoteFor(place, plan)).name, plan.remote])) {
    const { stdout } = await gitAt(place, ['ls-remote', '--', remote, 'refs/merge-requests/*/head'], { signal });
    const heads = [...stdout.matchAll(/^(\w+)\trefs\/merge-requests\/(\d{1,15})\/head$/gm)];
    const numbers = heads.filter(([, commit]) => commit === tip).map(([, , number]) => Number(number));
    if (numbers.length > 0 && numbers.length <= otherTargets) return undefined;
    if (numbers.includes(recorded)) return recordedUrl;
    const [address] = numbers.length === 0 ? [] : await addressesOf(place, remote);
    if (address !== undefined) return `${await webPageOf(place, address)}/-/merge_requests/${Math.max(...numbers)}`;
    isOutdated ||= heads.some(([, , number]) => Number(number) === recorded);
  }
  return isOutdated ? undefined : recordedUrl;
}

/** The error for a push after which GitLab has named no merge request. */
function unconfirmed({ remote }: PullRequestPlan, branch: SourceBranch, { form, warning }: Answer): SwarmError {
  const facts = [
    `pushed ${nameOf(branch)} to ${remote}, but GitLab named no merge request`,
    ...(form ? [`to create one by hand: ${form}`] : []),
    ...(warning ? [`GitLab warned: ${warning}`] : []),
  ];
  if (facts.length === 1)
    facts.push(
      'one may exist nevertheless, because a project can turn off that link; look in GitLab before you try again',
    );
  return externalError('service', facts.join('\n'));
}
