/** Distinguishes a base that fails only because of the file sandbox from one that is broken, or from broken work. */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { isWithin, mkdir, writeFile } from '#base/shell/files.ts';
import { present } from '#base/values/present.ts';
import { PROJECT_FILE_NAME } from '#definitions/task-file/project-keys.ts';
import { checkKey } from '#domain/queue/check-key.ts';
import type { Failure } from '#domain/queue/merge-policy.ts';
import type { CheckedTask } from '#domain/queue/queue-view.ts';
import { gitAt, gitFolder, type RunPlace } from '../git/place.ts';
import { withGitWrapper, withoutGitWrapper } from '../git/wrapper-path.ts';
import { SUDO_REFUSED } from '../sandbox/blocked.ts';
import { findNeededPaths } from '../sandbox/needed-paths.ts';
import { canonical, UserDirectories } from '../sandbox/paths.ts';
import type { Confinement } from '../worktree/isolation/confinement.ts';
import { makeClean } from '../worktree/open/clean-checkout.ts';
import { openCheckout } from '../worktree/open/merge-checkout.ts';
import { MERGE_FOLDER } from '../worktree/open/worktree.ts';
import { recordFolder } from '../worktree/record/record.ts';
import type { CleanCheck } from './check.ts';
import { checkClean } from './clean-check.ts';
import { ifUnusable } from './test-history.ts';

/** A run of `setup` or `verify` that has failed. */
interface FailedCheck extends Pick<CleanCheck, 'confinement' | 'environment' | 'jobs' | 'signal'> {
  readonly task: CheckedTask;
  /** The commit that was checked out. Undefined if its files may have been changed. */
  readonly commit: string | undefined;
  readonly failure: Failure;
}

/** The most paths that one line of the log has room for. The others are named when the checks fail again. */
const MAX_NAMED = 4;

/**
 * Checks that the base of the task does not fail only because of the file sandbox. Whichever commit has failed, only the
 * base is tried, and only until the answer is known.
 *
 * @throws a transient SwarmError with the outage `sandbox`, which stops the run; the reason of the signal.
 */
export async function ruleOutSandbox(place: RunPlace, failed: FailedCheck): Promise<void> {
  const { commit, confinement, jobs, signal, task } = failed;
  if (confinement?.mode !== 'auto') return;
  const { base, directory, setup, testReport: report, verify = 'true' } = task.worktree;
  const known = await readFile(verdictFile(place, task), 'utf8').catch(ifUnusable);
  // A base that now fails in another way may have another cause.
  if (known !== undefined && (commit !== base || known === digestOf(failed.failure))) return;
  const checkout = await openCheckout(place, { signal });
  const environment = withGitWrapper(withoutGitWrapper(failed.environment), checkout);
  const run = async (isSetupOnly: boolean, prefixOf?: Confinement['prefixOf']): Promise<Failure | undefined> => {
    await makeClean(checkout, base, { signal });
    const outcome = await checkClean(checkout, {
      ...{ commit: base, confinement: { ...confinement, prefixOf }, environment, jobs, setup, signal },
      ...present({ directory }),
      ...(isSetupOnly ? { verify: 'true' } : { verify, ...present({ report }) }),
      // What a trial has printed or installed may have secrets, so it is neither shown nor reused.
      inputs: false,
      onOutput: () => undefined,
    });
    return outcome.kind === 'failed' ? outcome.failure : undefined;
  };
  try {
    const failure = commit === base ? failed.failure : await run(false);
    if (failure !== undefined) {
      const paths = await findNeededPaths({
        policy: confinement.policyIn(checkout.path),
        output: failure.output,
        environment: confinement.environment,
        repository: place.repository,
        gitDirectory: canonical(gitFolder(place.repository)),
        isTrusted: await isUsersCommit(place, base),
        passes: async (prefixOf) => (await run(failure.code === 'SETUP_FAILED', prefixOf)) === undefined,
      });
      if (paths !== undefined || SUDO_REFUSED.test(failure.output)) {
        const home = canonical(new UserDirectories(confinement.environment).home);
        throw blockedError(failure, paths ?? [], { home, repository: place.repository });
      }
    }
    await recordBaseVerdict(place, task, failure);
  } finally {
    await makeClean(checkout, base).finally(() => checkout.release());
  }
}

/** Records that the sandbox lets the checks of `task` pass, or that its base has a `failure` of its own. */
export async function recordBaseVerdict(place: RunPlace, task: CheckedTask, failure?: Failure): Promise<void> {
  const file = verdictFile(place, task);
  await mkdir(dirname(file), { recursive: true, mode: 0o700 })
    .then(() => writeFile(file, failure === undefined ? '' : digestOf(failure)))
    .catch(ifUnusable);
}

/** The file is a cache, and is removed with the queue's first checkout. */
function verdictFile(place: RunPlace, task: CheckedTask): string {
  return join(recordFolder(place, MERGE_FOLDER), `sandbox-${sha256Of(task.worktree.base + checkKey(task))}`);
}

function digestOf({ code, whole }: Failure): string {
  return sha256Of(JSON.stringify([code, ...(whole?.signature.lines.keys() ?? [])]));
}

/** Whether a branch of the user or a fetched target has the commit. Neither has the head of a run's pull request. */
async function isUsersCommit(place: RunPlace, commit: string): Promise<boolean> {
  const refs = ['--exclude=raft/*', '--branches', '--glob=refs/raft-fetched/*'];
  return (await gitAt(place, ['rev-list', '-1', commit, '--not', ...refs, '--'])).stdout === '';
}

function blockedError(
  { code }: Failure,
  paths: readonly string[],
  { home, repository }: Record<'home' | 'repository', string>,
): SwarmError {
  // Such entries also hold on other machines.
  const entries = paths.slice(0, MAX_NAMED).map((path) => {
    if (isWithin(repository, path)) return relative(repository, path);
    return isWithin(home, path) ? `~/${relative(home, path)}` : path;
  });
  const remedy =
    entries.length === 0
      ? `run unconfined, add "sandbox: off"`
      : `read, change and delete ${entries.join(', ')}, add sandboxPaths: ${JSON.stringify(entries)}`;
  // Merged tasks keep their keys, and pass them on to the task that updates the result.
  const places = `to ${PROJECT_FILE_NAME} and start again or, if nothing is merged, to the task file and resume`;
  const missing = paths.every((path) => existsSync(path)) ? '' : '. Create missing paths first';
  const message = `${code === 'SETUP_FAILED' ? 'setup' : 'verify'} fails on the base because of the sandbox. If agents' code may ${remedy} ${places}${missing}`;
  // A run stops as for an outage, but only the user can end it.
  return new SwarmError('BAD_INPUT', message, { outage: 'sandbox', remedy }, 'unavailable');
}
