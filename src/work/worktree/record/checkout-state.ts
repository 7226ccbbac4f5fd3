/**
 * What git last wrote into a checkout. A command can make the real index hide any change, so this has a copy of it, and
 * our own stamps. An outdated state is harmless, because a file that has changed since then has another stamp.
 */
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import * as z from 'zod';
import { ifSwarmError } from '#base/errors/errors.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { gitPathSetting, gitSettings } from '#base/shell/git.ts';
import { readIfPresent } from '../../git/git-hooks.ts';
import { gitFolder, type Worktree } from '../../git/place.ts';
import { readStored } from './record.ts';

const stateSchema = z.object({
  /** See `settingsDigest`. */
  settings: z.string(),
  /** The content of git's index file, in base64. */
  index: z.string(),
  /** The content of `config.worktree`. */
  config: z.string(),
  /** The file mode of the checkout's top directory. */
  mode: z.number(),
  /** One tuple per directory: its relative path, the names of its entries, and their stamps. Both lists are joined with `/`. */
  directories: z.array(z.tuple([z.string(), z.string(), z.string()])),
});

export type CheckoutState = z.infer<typeof stateSchema>;

/**
 * The file with the `CheckoutState` of a record. It contains no absolute path, so it can move to another record
 * together with the checkout's files.
 */
export function checkoutStateFile(record: string): string {
  return join(record, 'checkout.json');
}

/** Reads the stored state of a checkout; undefined if it is missing or damaged. */
export function readCheckoutState(record: string): Promise<CheckoutState | undefined> {
  return readStored(checkoutStateFile(record), stateSchema).catch(ifSwarmError);
}

/** A digest of what decides, besides the commit, which files git writes and how it converts them. */
export async function settingsDigest({ path, place }: Worktree, gitDir: string): Promise<string> {
  const settings = (await gitSettings(path)).filter(({ name }) => /^(?:attr|core|filter)\./.test(name));
  const usualAttributes = join(process.env.XDG_CONFIG_HOME || join(homedir(), '.config'), 'git', 'attributes');
  const files = [
    '/etc/gitattributes',
    resolve(path, (await gitPathSetting(path, 'core.attributesfile')) ?? usualAttributes),
    join(gitFolder(place.repository), 'info', 'attributes'),
    join(gitDir, 'info', 'sparse-checkout'),
  ];
  return sha256Of(JSON.stringify([settings.map(({ name, value }) => [name, value]), files.map(readIfPresent)]));
}
