/** Finds the git remotes of a pull request, and their addresses. It needs neither `gh` nor the network. */

import { ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { lastValue } from '#base/shell/git-settings.ts';
import { currentBranch } from '#work/git/branches.ts';
import { gitAt, type RunPlace, settingsAt } from '#work/git/place.ts';
import { toolNamed } from '../import/tool.ts';
import type { PullRequestPlan } from './port.ts';

/** The `OWNER/NAME` that ends a URL or an scp-like address. The host is ignored, because it may be an SSH alias. */
export const HOSTED = /^(?!file:)[^/]+:(?:\/\/[^/]+\/(?:.*\/)?|\/)?([\w-]+)\/([\w.-]+?)(?:\.git)?\/?$/;

export interface BaseRemote {
  /** The name of the remote, or `OWNER/NAME` if the repository has none. */
  readonly name: string;
  /** The argument by which git reaches the repository: the name of the remote, or else a URL. */
  readonly source: string;
}

/** The remotes that `gh` prefers if no default repository is set. It takes the first that is on GitHub. */
const PREFERRED = ['upstream', 'github', 'origin'];

/** The repository that `gh pr` uses instead of a remote's. `gh repo view` ignores the variable. */
export function overridingRepository(): string | undefined {
  return process.env.GH_REPO || undefined;
}

/**
 * Follows `BaseRepo` in `context/context.go` of gh. `gh repo set-default` sets `gh-resolved` of a remote to `base`, or to the name
 * of a repository that has no remote. `pushRemote` is on GitHub.
 */
export async function baseRemoteOf(place: Pick<RunPlace, 'repository'>, pushRemote: string): Promise<BaseRemote> {
  const settings = await settingsAt(place);
  const remotes = settings.flatMap(({ name: key, value: url = '' }) => {
    const name = /^remote\.(.+)\.url$/.exec(key)?.[1];
    return name === undefined ? [] : { name, url, resolved: lastValue(settings, `remote.${name}.gh-resolved`) };
  });
  const ordered = [...PREFERRED.flatMap((one) => remotes.filter(({ name }) => name === one)), ...remotes];
  const pushUrl = remotes.find(({ name }) => name === pushRemote)?.url ?? '';
  const onGitHub = ordered.filter(({ url }) => mayShareHost(url, pushUrl));
  const chosen = onGitHub.find(({ resolved }) => resolved) ?? onGitHub[0];
  const path = /([\w-]+\/[\w.-]+?)(?:\.git)?$/.exec(overridingRepository() ?? chosen?.resolved ?? '')?.[1];
  const found =
    path === undefined ? chosen : onGitHub.find(({ url }) => pathOf(url)?.toLowerCase() === path.toLowerCase());
  const pushPath = pathOf(pushUrl);
  if (found === undefined && path !== undefined && pushPath !== undefined) {
    return { name: path, source: `${pushUrl.slice(0, pushUrl.lastIndexOf(pushPath))}${path}.git` };
  }
  return { name: found?.name ?? pushRemote, source: found?.name ?? pushRemote };
}

/** The remote that has the base branch of a pull request. GitLab opens the merge requests of a fork in its parent. */
export async function baseRemoteFor(
  place: Pick<RunPlace, 'repository'>,
  { forge, remote }: Pick<PullRequestPlan, 'forge' | 'remote'>,
): Promise<BaseRemote> {
  if (forge !== 'gitlab') return baseRemoteOf(place, remote);
  const [own] = await addressesOf(place, remote);
  for (const name of ['upstream', 'origin']) {
    const [parent] = name === remote ? [own] : await addressesOf(place, name);
    if (parent !== undefined && parent.host === own?.host) return { name, source: name };
  }
  return { name: remote, source: remote };
}

export interface Address {
  /** The host in lower case, without a port. */
  readonly host: string;
  /** The web page of the repository. For SSH, it is assumed to be on the same host. */
  readonly page: string;
  /** Whether the host is an SSH alias, such as `work` or `gitlab.com-work`, and no domain name. */
  readonly isAlias: boolean;
}

/** The host and the path of a URL or an scp-like address. See "Git URLs" in git-push(1). */
const LOCATIONS = [
  /^(?<scheme>[\w+]+):\/\/(?:[^/]*@)?(?<host>\w[\w.-]*)(?<port>:\d+)?\/(?<path>[\w./~%+-]+)$/,
  /^(?:[^/:]*@)?(?<host>\w[\w.-]*):(?!\/\/)\/?(?<path>[\w./~%+-]+)$/,
];

/** The addresses of a remote after and before `insteadOf`. Local paths and a remote that does not exist have none. */
export async function addressesOf(place: Pick<RunPlace, 'repository'>, remote: string): Promise<readonly Address[]> {
  const configured = (await settingsAt(place)).find(({ name }) => name === `remote.${remote}.url`)?.value;
  if (configured === undefined) return [];
  const expanded = (await gitAt(place, ['remote', 'get-url', '--', remote])).stdout.trim();
  return [expanded, configured].flatMap((url) => {
    const {
      host,
      path = '',
      port = '',
      scheme = '',
    } = LOCATIONS.map((form) => form.exec(url)).find(Boolean)?.groups ?? {};
    if (host === undefined) return [];
    const isWeb = /^https?$/.test(scheme);
    const site = isWeb ? `${scheme}://${host}${port}` : `https://${host}`;
    return {
      host: host.toLowerCase(),
      isAlias: !isWeb && !/\.[a-z]+$/i.test(host),
      page: `${site}/${path.replace(/(?:\.git)?\/*$/, '')}`,
    };
  });
}

/** The web page of `address`, on the host that its SSH alias stands for. `ssh -G` prints the configuration, and does not connect. */
export async function webPageOf({ repository }: Pick<RunPlace, 'repository'>, address: Address): Promise<string> {
  const { host, isAlias, page } = address;
  const answer = isAlias ? await toolNamed('ssh', repository)(['-G', host]).catch(ifSwarmError) : undefined;
  const name = /^hostname ([\w.-]+)$/m.exec(answer?.stdout ?? '')?.[1];
  return name === undefined ? page : page.replace(/\/\/[^/]+/, `//${name}`);
}

function pathOf(url: string): string | undefined {
  return HOSTED.exec(url)?.slice(1).join('/');
}

/** A name without a dot is an SSH alias of any host, and one such as `ssh.github.com` or `github.com-work` contains its host. */
function mayShareHost(...urls: readonly [string, string]): boolean {
  const [a, b] = urls.map((url) => /^(?:\w+:\/\/)?(?:[^/@]*@)?([^/:]+)[:/]/.exec(HOSTED.test(url) ? url : '')?.[1]);
  if (a === undefined || b === undefined) return a === b;
  return !a.includes('.') || !b.includes('.') || a.includes(b) || b.includes(a);
}

/**
 * The remote to which `git push` would push from the current branch; see `remote.pushDefault` in git-config(1). Without
 * such a setting and without `origin`, it is the first remote.
 *
 * @throws SwarmError BAD_INPUT if there is none, or `remote.pushDefault` names none.
 */
export async function pushRemoteOf(repository: string): Promise<string> {
  const place = { repository };
  const remotes = (await gitAt(place, ['remote'])).stdout.split('\n').filter((name) => name !== '');
  const [settings, branch] = [await settingsAt(place), await currentBranch(place)];
  const ofBranch = (key: string): string | undefined => branch && lastValue(settings, `branch.${branch}.${key}`);
  const pushDefault = lastValue(settings, 'remote.pushdefault');
  if (pushDefault && !remotes.includes(pushDefault)) {
    const remedy = 'add it with "git remote add NAME URL", and run "git config remote.pushDefault NAME"';
    throw new SwarmError('BAD_INPUT', `--pr requires that remote.pushDefault is the name of a remote; ${remedy}`);
  }
  // The clone of a fork tracks `upstream` to pull from it, and its user may not push there.
  const tracked = ofBranch('remote') === 'upstream' && remotes.includes('origin') ? undefined : ofBranch('remote');
  // The settings of a branch may also be `.`, or the URL of someone else's fork after `gh pr checkout`.
  const candidates = [ofBranch('pushremote'), pushDefault, tracked, 'origin', ...remotes];
  const remote = candidates.find((name) => name !== undefined && remotes.includes(name));
  if (remote !== undefined) return remote;
  throw new SwarmError(
    'BAD_INPUT',
    '--pr requires a remote on GitHub or GitLab; run "git remote add origin URL" or "gh repo create"',
  );
}
