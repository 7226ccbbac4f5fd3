/** Runs the user's hooks on the message of a commit that `git commit` does not make. */

import { SwarmError } from '#base/errors/errors.ts';
import { writeFile } from '#base/shell/files.ts';
import type { GitRun } from '#base/shell/git.ts';
import { gitWithHooks, hasGitHook, readIfPresent } from '../../git/git-hooks.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { commitSettings } from '../../git/signing.ts';
import { withoutRepeatedTrailers } from './commit-message.ts';
import { gitFile } from './reflog.ts';

/** The hooks, with the arguments that follow the file of the message. */
const MESSAGE_HOOKS = [['prepare-commit-msg', 'message'], ['commit-msg']] as const;
const TIMEOUT_MS = 60_000;
const ANY_EXIT_CODE = Array.from({ length: 255 }, (_, at) => at + 1);

/** Returns a message as the hooks leave it, but with no trailer added twice, or the output of the one that has rejected it. */
export type MessageHooks = (message: string) => Promise<string | { readonly rejection: string }>;

/** The message hooks of a worktree. @throws SwarmError BAD_INPUT if there are some, and git is too old to run them by themselves. */
export async function openMessageHooks(
  worktree: Worktree,
  { environment, launch, signal }: Pick<GitRun, 'environment' | 'launch' | 'signal'>,
): Promise<MessageHooks> {
  const installed: (readonly string[])[] = [];
  for (const hook of MESSAGE_HOOKS)
    if (await hasGitHook(hook[0], worktree.place.repository, signal)) installed.push(hook);
  if (installed.length === 0) return async (message) => message;
  // Hooks are off in this call.
  const probe = await gitIn(worktree, ['hook', 'run', '--ignore-missing', 'commit-msg'], { exitCodes: [1], signal });
  if (probe.exitCode !== 0)
    throw new SwarmError('BAD_INPUT', 'running the hooks for commit messages requires git 2.36');
  const file = gitFile(worktree, 'COMMIT_EDITMSG');
  const { identity } = await commitSettings(worktree);
  const run = { environment: { ...identity, ...environment }, exitCodes: ANY_EXIT_CODE, signal, timeoutMs: TIMEOUT_MS };
  const runAll = async (message: string): Promise<string | undefined> => {
    await writeFile(file, message);
    for (const [event = '', ...args] of installed) {
      const { exitCode, output } = await gitWithHooks(
        worktree,
        ['hook', 'run', '--ignore-missing', event, '--', file, ...args],
        { ...run, launch },
      );
      if (exitCode !== 0) return `the ${event} hook rejected a message: ${output.trim()}`;
    }
    return undefined;
  };
  return async (given) => {
    let rejection = await runAll(given);
    const reduced = withoutRepeatedTrailers({ given, hooked: readIfPresent(file) }).given;
    if (rejection !== undefined && reduced !== given) rejection = await runAll(reduced);
    if (rejection !== undefined) return { rejection };
    return withoutRepeatedTrailers({ given, hooked: readIfPresent(file) }).hooked;
  };
}
