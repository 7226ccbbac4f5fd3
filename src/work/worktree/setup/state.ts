/** Decides whether the output of `setup` in a checkout is current. */

import { sha256Of } from '#base/shell/digest.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { setupInputsDigest } from './inputs.ts';
import { outputKey, type SetupStep } from './key.ts';
import { readEntry } from './store.ts';

/** What `setup` would read in a checkout now. */
export interface SetupState {
  /** See `outputKey`. */
  readonly key: string | undefined;
  /** True if the inputs are neither listed nor inferred, so that only checkouts of one commit can share the output. */
  readonly lacksInputs: boolean;
  /** Identifies the inputs. Call it once `setup` has passed. */
  stamp(): Promise<string>;
  /** True if the inputs are those of an earlier `stamp`. */
  matches(stamp: string | undefined): boolean;
}

/**
 * The inputs are known if they are listed, or if the store shares the output between checkouts by them. Otherwise every
 * tracked file is an input.
 */
export async function readSetupState(worktree: Worktree, step: SetupStep): Promise<SetupState> {
  const { command, directory = '', signal } = step;
  const [digest, index] = await Promise.all([
    setupInputsDigest(worktree, step),
    gitIn(worktree, ['ls-files', '--stage', '-z'], { signal }),
  ]);
  const key = outputKey(worktree, step, digest);
  const ofInputs = sha256Of(JSON.stringify([command, directory, digest]));
  const ofAllFiles = sha256Of(`${ofInputs}${index.stdout}`);
  const areInputsKnown = async (): Promise<boolean> => {
    if (step.inputs !== undefined) return digest !== undefined;
    // An install script may read more than was inferred, in which case the store has bound its output to a commit.
    const entry = key === undefined ? undefined : await readEntry(worktree, key);
    return entry !== undefined && !['commit-bound', 'declined', 'failed'].includes(entry.kind);
  };
  return {
    key,
    lacksInputs: digest === undefined,
    stamp: async () => ((await areInputsKnown()) ? ofInputs : ofAllFiles),
    matches: (stamp) => stamp === ofInputs || stamp === ofAllFiles,
  };
}
