import { externalError, SwarmError } from '#base/errors/errors.ts';
import type { GitAnswer } from '#base/shell/git.ts';
import { FURTHER_VARIABLES } from '#base/shell/git-environment.ts';
import { gitFailureKind, gitReason, isAccessRefused, isWrongUrl, lockError } from '#base/shell/git-errors.ts';
import { uploadLfsObjects } from './lfs.ts';
import { type AbortOptions, gitAt, type RunPlace, settingsAt } from './place.ts';
import { pushSettings } from './push-options.ts';
import { branchPrefix, type RefUpdate } from './refs.ts';

// Every function throws BAD_INPUT if the remote is not configured or rejects a login or push, and a transient error if it is
// unreachable or a ref is locked there.

type Repository = Pick<RunPlace, 'repository'>;

export interface RemoteOptions extends AbortOptions {
  readonly remote: string;
}

/** Timeout of one fetch or push. */
const EXCHANGE_TIMEOUT_MS = 5 * 60_000;
/** Timeout of a question about one branch, for which a user waits. */
const QUESTION_TIMEOUT_MS = 20_000;
/** The most refs in one command line. */
const MAX_REFS = 200;
/** Git's exit code for an unknown option. */
const USAGE_ERROR = 129;

/** The commits of the remote's refs that match a full name or a pattern with `*`, by full name. */
export async function listRemote(
  place: Pick<RunPlace, 'repository'>,
  pattern: string,
  options: RemoteOptions,
): Promise<ReadonlyMap<string, string>> {
  const scope = pattern.startsWith('refs/heads/') ? '--heads' : '--refs';
  const answer = await exchange(place, ['ls-remote', scope, '--', options.remote, pattern], options);
  if (answer.exitCode !== 0) throw await failureOf(place, answer, options);
  const refs = new Map<string, string>();
  for (const line of answer.stdout.split('\n')) {
    const [commit = '', name] = line.split('\t');
    // A pattern also matches the end of a longer name.
    if (name?.startsWith(pattern.replace(/\*.*/, ''))) refs.set(name, commit);
  }
  return refs;
}

/** The tip of the remote's `branch`, or else of its default branch. Undefined if there is no such branch. */
export async function readRemoteBranch(
  place: Repository,
  branch: string | undefined,
  options: RemoteOptions,
): Promise<Readonly<Record<'branch' | 'commit', string>> | undefined> {
  const ref = branch === undefined ? 'HEAD' : `refs/heads/${branch}`;
  const run = { exitCodes: [1, 128], signal: options.signal, timeoutMs: QUESTION_TIMEOUT_MS };
  const answer = await gitAt(place, ['ls-remote', '--symref', '--', options.remote, ref], run);
  if (answer.exitCode !== 0) throw await failureOf(place, answer, options);
  const name = branch ?? /^ref: refs\/heads\/(\S+)\tHEAD$/m.exec(answer.stdout)?.[1];
  const commit = [...answer.stdout.matchAll(/^(\w+)\t(.+)$/gm)].find((line) => line[2] === ref)?.[1];
  return name === undefined || commit === undefined ? undefined : { branch: name, commit };
}

/** Fetches the objects of the remote's refs. It updates no local ref, so concurrent fetches cannot block each other. */
export async function fetchObjects(place: Repository, refs: readonly string[], options: RemoteOptions): Promise<void> {
  for (const chunk of chunksOf(refs)) {
    const args = ['--quiet', '--no-tags', '--no-prune', '--no-recurse-submodules', '--refmap=', '--', options.remote];
    let answer = await exchange(place, ['fetch', '--no-write-fetch-head', ...args, ...chunk], options);
    // The option exists since git 2.29.
    if (answer.exitCode === USAGE_ERROR) answer = await exchange(place, ['fetch', ...args, ...chunk], options);
    if (answer.exitCode !== 0) throw await failureOf(place, answer, options);
  }
}

/** True if this repository has the commits. With `remote`, also checks their history and files. */
export async function hasObjects(
  place: Repository,
  commits: readonly string[],
  options: AbortOptions & { readonly remote?: string | undefined },
): Promise<boolean> {
  // An interrupted or concurrent fetch can have stored a commit without its files.
  const scope = options.remote === undefined ? ['--no-walk'] : ['--objects', '--not', '--all'];
  const run = { input: `${commits.join('\n')}\n`, exitCodes: [128], signal: options.signal };
  return (await gitAt(place, ['rev-list', '--quiet', '--stdin', ...scope], run)).exitCode === 0;
}

/**
 * Updates refs in the remote, each independently of the others.
 *
 * @returns false if a ref did not have the expected value, and therefore stays as it is.
 */
export async function pushRefs(
  place: RunPlace,
  updates: readonly RefUpdate[],
  options: RemoteOptions,
): Promise<boolean> {
  await uploadLfsObjects(place, updates, options);
  let isComplete = true;
  for (const chunk of chunksOf(updates)) {
    const leases = chunk.flatMap(({ from, ref }) =>
      from === undefined ? [] : [`--force-with-lease=${ref}:${from ?? ''}`],
    );
    const refspecs = chunk.map(({ from, ref, to = '' }) => `${from === undefined ? '+' : ''}${to}:${ref}`);
    const push = ['push', '--porcelain', '--no-verify', '--no-follow-tags', '--recurse-submodules=no', ...leases];
    const answer = await exchange(place, [...push, '--', options.remote, ...refspecs], options);
    if (answer.exitCode === 0) continue;
    const rejected = answer.stdout.split('\n').filter((line) => line.startsWith('!'));
    // The client checks a lease against the advertised value, and the remote checks again under the lock.
    // Its error names the ref. The status is no help: recent releases report a lock file as "reference already exists".
    const races = answer.output.match(/cannot lock ref .*(?:but expected|reference already exists)/g)?.length ?? 0;
    const others = rejected.filter((line) => !line.endsWith('(stale info)'));
    if (rejected.length === 0 || others.length > races) throw await failureOf(place, answer, options);
    isComplete = false;
  }
  return isComplete;
}

async function exchange(place: Repository, args: readonly string[], { signal }: AbortOptions): Promise<GitAnswer> {
  const exitCodes = [1, 128, USAGE_ERROR];
  const settings = args[0] === 'push' ? await pushSettings(place) : [];
  return gitAt(place, args, { exitCodes, settings, signal, timeoutMs: EXCHANGE_TIMEOUT_MS });
}

/** Returns the URL of the remote. @throws SwarmError BAD_INPUT if it is not configured. */
export async function checkRemote(place: Pick<RunPlace, 'repository'>, remote: string): Promise<string> {
  const url = (await settingsAt(place)).find(({ name }) => name === `remote.${remote}.url`)?.value;
  if (url !== undefined) return url;
  throw new SwarmError('BAD_INPUT', `remote "${remote}" is not configured; add it with: git remote add ${remote} URL`);
}

/** Checks that branches can be pushed, and changes nothing. */
export async function checkPush(place: RunPlace, commit: string, options: RemoteOptions): Promise<void> {
  const push = ['push', '--dry-run', '--no-verify', '--no-follow-tags', '--recurse-submodules=no'];
  const answer = await exchange(
    place,
    [...push, '--', options.remote, `${commit}:${branchPrefix(place.run)}result`],
    options,
  );
  if (answer.exitCode !== 0) throw await failureOf(place, answer, options);
}

async function failureOf(place: Repository, { output }: GitAnswer, { remote }: RemoteOptions): Promise<SwarmError> {
  await checkRemote(place, remote);
  const locked = lockError(`update a branch in remote ${remote}`, output);
  if (locked !== undefined) return locked;
  // The remote has an outage, or could not store the objects or the ref, for example because its disk is full.
  const isFault =
    gitFailureKind(output, 'push') === 'unavailable' ||
    /\((?:unpacker error|failed to (?:update ref|lock|write))/.test(output);
  if (!output.includes('[remote rejected]')) {
    const cause = /^(?:fatal|error|ssh): .*/m.exec(output)?.[0] ?? output;
    if (isAccessRefused(output))
      return externalError('service', `remote ${remote} refused access: ${gitReason(cause)}${credentialHint(output)}`);
    const message = `remote ${remote} is unreachable: ${gitReason(cause)}`;
    // A run waits for a missing path too, because its file system may be mounted again.
    return new SwarmError(isWrongUrl(output) ? 'BAD_INPUT' : 'UNAVAILABLE', message, {}, 'unavailable');
  }
  const message = `remote ${remote} rejected a push: ${gitReason(output)}`;
  return externalError(isFault ? 'unavailable' : 'service', message);
}

function credentialHint(output: string): string {
  if (!/Authentication failed|could not read (?:Username|Password)|Permission denied \(/.test(output)) return '';
  return `; git cannot prompt here. If your credential helper reads a variable, list it in ${FURTHER_VARIABLES} and restart`;
}

function chunksOf<T>(items: readonly T[]): readonly (readonly T[])[] {
  const length = Math.ceil(items.length / MAX_REFS);
  return Array.from({ length }, (_, at) => items.slice(at * MAX_REFS, (at + 1) * MAX_REFS));
}
