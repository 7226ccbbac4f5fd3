/**
 * Finds out whether a remote accepts a push, without publishing any work. Neither a dry run nor the API of GitHub can tell,
 * because the remote applies its rules only to what it receives. So a made-up commit goes to a branch, which is deleted at once.
 */

import { randomBytes } from 'node:crypto';
import { ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { gitAt, type RunPlace, toRemoteBranch } from '#work/git/place.ts';
import { pushSettings } from '#work/git/push-options.ts';
import { commitSettingsAt, signingOption } from '#work/git/signing.ts';
import { withIndexOf } from '#work/git/temporary-index.ts';
import type { PullRequestPlan } from './port.ts';

type Repository = Pick<RunPlace, 'repository'>;

interface TrialPush extends Pick<PullRequestPlan, 'branchPrefix' | 'remote'> {
  /** The tip of the target, which is public already. */
  readonly parent: string;
  /** `workflow`: the commit adds a workflow that no event starts. */
  readonly change: 'nothing' | 'workflow';
  readonly signal: AbortSignal | undefined;
  warn(text: string): void;
}

/** The directory of the workflows of GitHub Actions. */
export const WORKFLOWS = '.github/workflows';

const IDLE_WORKFLOW =
  'on: workflow_call\njobs:\n  idle:\n    runs-on: ubuntu-latest\n    steps:\n      - run: "true"\n';
const MESSAGE = 'chore: test whether raft-manager may push\n\n[skip ci]\n';
const TIMEOUT_MS = 2 * 60_000;

/** Returns git's error if the push fails. @throws SwarmError if git cannot write the commit. */
export async function tryPush(place: Repository, trial: TrialPush): Promise<SwarmError | undefined> {
  const { remote, signal, warn } = trial;
  const branch = toRemoteBranch(`raft/trial-${randomBytes(4).toString('hex')}/push`, trial);
  const commit = await writeTrialCommit(place, trial);
  const args = ['push', '--quiet', '--no-verify', '--no-follow-tags', '--recurse-submodules=no', '--', remote];
  const run = { settings: await pushSettings(place), timeoutMs: TIMEOUT_MS };
  try {
    await gitAt(place, [...args, `${commit}:refs/heads/${branch}`], { ...run, signal });
  } catch (error) {
    if (error instanceof SwarmError) return error;
    throw error;
  }
  const deleted = await gitAt(place, [...args, `:refs/heads/${branch}`], run).catch(ifSwarmError);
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
