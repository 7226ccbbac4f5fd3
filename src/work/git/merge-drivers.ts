/** Turns off the merge drivers of a repository (gitattributes(5)). */
import { gitSettings } from '#base/shell/git.ts';
import { encrypts } from './attributes.ts';
import type { Worktree } from './place.ts';

/** Git's own merge of text, as a driver. For a binary file it exits with 255, which git would take for a crash. */
const TEXT_DRIVER = 'git merge-file --diff3 --marker-size=%L -L ours -L base -L theirs %A %O %B || exit 1';
/** Matches a driver with which the user forbids automatic merges. */
const REFUSING_DRIVER = /^(?:false|exit 1)$/;

/**
 * The settings with which git merges as if files had no driver. A driver can report success although it has dropped a change:
 * `union` keeps a deleted line beside a new one, and `true` keeps our side. A defined driver overrides a built-in one of the
 * same name. Those of encrypted files stay, because their stored bytes cannot be merged.
 */
export async function withoutMergeDrivers({ path }: Pick<Worktree, 'path'>): Promise<readonly string[]> {
  const drivers = new Map([['union', '']]);
  for (const { name, value } of await gitSettings(path)) {
    const [, driver] = /^merge\.(.+)\.driver$/.exec(name) ?? [];
    if (driver !== undefined) drivers.set(driver, value.trim());
  }
  const replaced = [...drivers].filter(([name, command]) => !encrypts(name) && !REFUSING_DRIVER.test(command));
  return replaced.map(([name]) => `merge.${name}.driver=${TEXT_DRIVER}`);
}
