import { dirname, join } from 'node:path';
import { matchesStars } from '#base/values/wildcard.ts';
import { filesIn, readSettingsFile, realPathOf, strings, table } from '../settings-files.ts';
import type { GeminiSettings } from './settings.ts';

/**
 * The flag that enables in `cwd` the extensions that are enabled in the user's checkout; none if they are the same. The
 * client enables an extension by path, so a worktree could lack its hooks.
 */
export async function extensionsFlag(cwd: string, { user }: GeminiSettings): Promise<readonly string[]> {
  const directory = join(dirname(user.path), 'extensions');
  const names = (await Promise.all((await filesIn(directory)).map(extensionName))).filter(
    (name) => typeof name === 'string',
  );
  const enablement = await readSettingsFile(join(directory, 'extension-enablement.json'));
  const enabledIn = (path: string): readonly string[] =>
    names.filter((name) => {
      const rules = strings.parse(table.parse(enablement[name]).overrides);
      return !rules.findLast((rule) => matchesStars(rule.replace(/^!/, ''), `${path}/`))?.startsWith('!');
    });
  const wanted = enabledIn(user.place.cwd).join();
  return wanted === enabledIn(realPathOf(cwd)).join() ? [] : [`--extensions=${wanted || 'none'}`];
}

/** The name in the manifest of the extension that is installed or linked at `path`. */
async function extensionName(path: string): Promise<unknown> {
  const { source, type } = await readSettingsFile(join(path, '.gemini-extension-install.json'));
  return (await readSettingsFile(join(type === 'link' ? String(source) : path, 'gemini-extension.json'))).name;
}
