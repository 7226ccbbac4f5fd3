/**
 * Finds out whether a remote accepts a push, without publishing any work. A dry run shows only whether the login may write,
 * because a remote applies its rules to what it receives. For those, a made-up commit goes to a branch, which is deleted at once.
 */

import { randomBytes } from 'node:crypto';
import { externalError, ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { gitReason, isAccessRefused } from '#base/shell/git-errors.ts';
import { plain } from '#base/shell/plain-text.ts';
import { gitAt, type RunPlace, toRemoteBranch } from '#work/git/place.ts';
import { pushSettings } from '#work/git/push-options.ts';
import { commitSettingsAt, signingOption } from '#work/git/signing.ts';
import { withIndexOf } from '#work/git/temporary-index.ts';
import type { PullRequestPlan } from './port.ts';
import { publish, refusalOf } from './push.ts';

type Repository = Pick<RunPlace, 'repository'>;

interface TrialPush extends Pick<PullRequestPlan, 'branchPrefix' | 'remote'> {
  /** The tip of the target, which is public already. */
  readonly parent: string;
  /** `workflow`: the commit adds a workflow that no event starts. */
  readonly change: 'nothing' | 'workflow';
  /** False skips the user's pre-push hook. */
  readonly prePush: boolean | undefined;
  readonly signal: AbortSignal | undefined;
  warn(text: string): void;
}

/** The directory of the workflows of GitHub Actions. */
export const WORKFLOWS = '.github/workflows';

const IDLE_WORKFLOW =
  'on: workflow_call\njobs:\n  idle:\n    runs-on: ubuntu-latest\n    steps:\n      - run: "true"\n';
const MESSAGE = 'chore: test whether raft-manager may push\n\n[skip ci]\n';
const PUSH = ['push', '--quiet', '--no-verify', '--no-follow-tags', '--recurse-submodules=no'];
const DELETE_TIMEOUT_MS = 2 * 60_000;
/** The timeout of a dry run, for which a user waits. */
const DRY_RUN_TIMEOUT_MS = 20_000;

/** Changes nothing. A remote that does not answer may be back in time. @throws SwarmError BAD_INPUT if the login may not write. */
export async function checkWriteAccess(place: Repository, remote: string): Promise<void> {
  const args = [...PUSH, '--dry-run', '--', remote, 'HEAD:refs/heads/raft/dry-run'];
  const run = { exitCodes: [1, 128], settings: await pushSettings(place), timeoutMs: DRY_RUN_TIMEOUT_MS };
  const { output = '' } = (await gitAt(place, args, run).catch(ifSwarmError)) ?? {};
  if (!isAccessRefused(output)) return;
  const remedy = 'a workflow needs "contents: write"; to push to a fork, run "git config remote.pushDefault REMOTE"';
  throw externalError('service', `--pr: cannot push to ${remote}: ${plain(gitReason(output))}\n${remedy}`);
}

/** Pushes as a delivery does, and returns the refusal, if any. @throws SwarmError for any other failure, such as an outage. */
export async function tryPush(place: Repository, trial: TrialPush): Promise<SwarmError | undefined> {
  const { prePush, remote, signal, warn } = trial;
  const branch = toRemoteBranch(`raft/trial-${randomBytes(4).toString('hex')}/push`, trial);
  const commit = await writeTrialCommit(place, trial);
  const ref = `refs/heads/${branch}`;
  try {
    await publish(place, { commit, prePush, ref, remote, signal });
  } catch (error) {
    if (error instanceof SwarmError && refusalOf(error) !== undefined) return error;
    throw error;
  }
  const run = { settings: await pushSettings(place), timeoutMs: DELETE_TIMEOUT_MS };
  const deleted = await gitAt(place, [...PUSH, '--', remote, `:${ref}`], run).catch(ifSwarmError);
  if (deleted === undefined) warn(`cannot delete ${branch} in ${remote}; it was only pushed as a test`);
  return undefined;
}

async function writeTrialCommit(place: Repository, { change, parent }: TrialPush): Promise<string> {
  const tree = change === 'nothing' ? `${parent}^{tree}` : await addIdleWorkflow(place, parent);
  // A rule of the remote may require the signature or the author that the commits of a run have.
  const settings = await commitSettingsAt(place.repository, parent);
  const args = ['commit-tree', signingOption(settings), '-p', parent, tree];
  return (await gitAt(place, args, { input: MESSAGE, environment: settings.identity })).stdout.trim();
}

/** The tree of `commit` with a further workflow. */
function addIdleWorkflow({ repository }: Repository, commit: string): Promise<string> {
  return withIndexOf(repository, commit, async (git) => {
    const blob = (await git(['hash-object', '-w', '--stdin'], { input: IDLE_WORKFLOW })).stdout.trim();
    await git(['update-index', '--add', '--cacheinfo', `100644,${blob},${WORKFLOWS}/raft-manager-trial.yml`]);
    return (await git(['write-tree'])).stdout.trim();
  });
}
