/** Publishes the commits of a pull request. */

import { externalError, hasKind, reworded, type SwarmError } from '#base/errors/errors.ts';
import { type GitRun, gitFolderOf, runGit } from '#base/shell/git.ts';
import { userVariables } from '#base/shell/git-environment.ts';
import { areCommitsRefused } from '#base/shell/git-errors.ts';
import { plainLines } from '#base/shell/plain-text.ts';
import { OutputEnds, saveOutput } from '#base/state/saved-output.ts';
import { DELIVERY_REFUSALS, type DeliveryRefusal } from '#domain/run/run-result.ts';
import { hasGitHook } from '#work/git/git-hooks.ts';
import { uploadLfsObjects } from '#work/git/lfs.ts';
import { commitOf, gitAt, headRef, type RunPlace, resultBranch } from '#work/git/place.ts';
import { keptPushOptions, pushSettings } from '#work/git/push-options.ts';
import { STEP_TIMEOUT_MS } from '#work/worktree/steps/step.ts';

type Repository = Pick<RunPlace, 'repository'>;

interface Push {
  readonly remote: string;
  readonly commit: string;
  /** The full name of the branch in the remote. */
  readonly ref: string;
  /** The commit that must be the tip of the branch, so that one which was reset or deleted meanwhile is not restored. */
  readonly expected?: string | undefined;
  /** The push options, which follow those of the user. */
  readonly options?: readonly string[];
  /** False skips the user's pre-push hook. */
  readonly prePush?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Called just before the push, after the hook and the uploads, which may take minutes. Throws to prevent it. */
  readonly confirm?: (() => Promise<void>) | undefined;
}

const MAX_HOOK_LINES = 20;

/** The head of the result. Its branch may lag behind, or have commits that the queue has not verified. */
export async function commitToPublish(place: RunPlace): Promise<string> {
  return place.head ?? (await commitOf(place, headRef(place.run))) ?? `refs/heads/${resultBranch(place.run)}`;
}

/**
 * Pushes a commit, and returns the end of git's output, which has the messages of the remote.
 *
 * @throws SwarmError BAD_INPUT with a `refusalOf` if the pre-push hook or the remote rejects the push; STOPPED after `signal`.
 */
export function publish(place: Repository, push: Push): Promise<string> {
  return pushCommit(place, push).catch((error: unknown) => {
    if (!hasKind(error, 'git', 'service')) throw error;
    throw asRefusal(error, areCommitsRefused(error.message) ? 'work' : 'push');
  });
}

/** `error` with the fact that it is this refusal. */
export function asRefusal(error: SwarmError, refusal: DeliveryRefusal): SwarmError {
  return reworded(error, error.message, { ...error.details, refusal });
}

/** What the remote or the forge has refused, if that is the cause of `error`. */
export function refusalOf({ details }: SwarmError): DeliveryRefusal | undefined {
  return DELIVERY_REFUSALS.find((refusal) => refusal === details.refusal);
}

async function pushCommit(place: Repository, push: Push): Promise<string> {
  const { commit, confirm, expected, options = [], prePush, ref, remote, signal } = push;
  const lease = expected === undefined ? [] : [`--force-with-lease=${ref}:${expected}`];
  const target = ['--no-follow-tags', ...lease, '--', remote, `${commit}:${ref}`];
  const run = { settings: await pushSettings(place), signal };
  if (prePush !== false && (await hasGitHook('pre-push', place.repository))) await runPrePush(place, target, run);
  await uploadLfsObjects(place, [{ ref, to: commit }], { remote, signal });
  // An option on the command line replaces all configured ones.
  const flags = [...(await keptPushOptions(place)), ...options].map((option) => `--push-option=${option}`);
  await confirm?.();
  return (await gitAt(place, ['push', '--quiet', '--no-verify', ...flags, ...target], run)).output;
}

/**
 * Runs the hook as the user's own push would: in their checkout, with their variables. It is a dry run, because LFS objects
 * must be uploaded after the hook has agreed, and before the push.
 */
async function runPrePush(
  place: Repository,
  target: readonly string[],
  run: Pick<GitRun, 'settings' | 'signal'>,
): Promise<void> {
  const cwd = place.repository;
  const bare = gitFolderOf(cwd) === undefined ? [`--git-dir=${cwd}`] : [];
  const ends = new OutputEnds();
  const { exitCode, output, stdout } = await runGit([...bare, 'push', '--dry-run', '--porcelain', ...target], {
    ...run,
    cwd,
    hooks: 'configured',
    environment: { ...userVariables(), GIT_LFS_SKIP_PUSH: '1' },
    exitCodes: [1],
    timeoutMs: STEP_TIMEOUT_MS,
    onGitOutput: (text) => ends.add(text),
  });
  if (exitCode === 0) return;
  // Git reports the status of a ref only after the hook has passed.
  const cause = /^!\t/m.test(stdout)
    ? 'git push was rejected'
    : 'your pre-push hook refused the push (--no-pre-push skips it)';
  const lines = plainLines(output.trim());
  const more = lines.length > MAX_HOOK_LINES || ends.length > output.length ? [saveOutput(ends.text)] : [];
  throw externalError('git', [`${cause}:`, ...lines.slice(-MAX_HOOK_LINES), ...more].join('\n'));
}
