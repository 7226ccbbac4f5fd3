/** Detects plugins that do not load. OpenCode would continue without them, and any plugin may be a guard. */

import { clip } from '#base/values/text.ts';
import { settingsError } from '../../results/causes.ts';
import { strings } from '../settings-files.ts';

/**
 * The flags that print the errors of OpenCode's log to standard error. Only the log shows a failed plugin, or a failed
 * request, which the client retries for as long as `Retry-After` says.
 */
export const LOG_FLAGS: readonly string[] = ['--print-logs', '--log-level=ERROR'];

/** Maximum length of the quoted error. It leaves room for the remedy. */
const MAX_ERROR_CHARS = 300;

/** Matches a plugin's failure in the log, except that of a helper module in a plugin directory. */
const FAILED_PLUGIN =
  / message="failed to load plugin" (?!.*Plugin export is not a function)(?:path=\S+\/opencode\/check\.js )?(.*)/;

/** Matches the URLs of other files in a plugin directory: tests, type declarations and files of macOS or Emacs. */
const COMPANION_FILE = /\.(test|spec|d)\.\w+$|\/\.(_|%23)[^/]*$/;

/** The source of a plugin that imports the files among `plugins`. The client logs a failed start, but no failed import. */
export function importCheckSource(plugins: readonly unknown[]): string {
  const urls = strings
    .parse(plugins.flat())
    .filter((one) => /^file:.*\.[cm]?[jt]sx?$/.test(one) && !COMPANION_FILE.test(one));
  return `export default async () => {
  for (const url of ${JSON.stringify(urls)}) await import(url).catch((error) => { throw new Error(url + ': ' + error.message); });
  return {};
};`;
}

/** Checks the client's `log` of errors. @throws SwarmError BAD_INPUT if a plugin has not loaded. */
export function requireLoadedPlugins(log: string): void {
  const error = FAILED_PLUGIN.exec(log)?.[1];
  if (error === undefined) return;
  throw settingsError({
    problem: `OpenCode cannot load a plugin, which may be a guard: ${clip(error, MAX_ERROR_CHARS)}`,
    remedy: 'fix or remove the plugin',
    tip: 'If it lacks a package, start OpenCode once in your checkout',
  });
}
