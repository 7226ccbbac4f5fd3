/**
 * Finds the option with which the runner of a package's test script prints the names of passed tests. Without names, the
 * merge queue needs further runs to find out which test was lost. node:test and mocha print them by default.
 */
import { type Table, tableAt } from '#base/values/table.ts';
import { invocationOf, unwrap } from '#work/checks/weakened/programs.ts';
import { commandsOf } from '#work/checks/weakened/shell.ts';
import type { PackageRoot } from './ecosystem.ts';

/** Stands for the option while the script is parsed. */
const APPENDED = '--appended';
const VITEST_CONFIG = /^vite(?:st)?\.[^/]*\b(?:config|shared|base)\b[^/]*$/;

/** The option for the script `name`. Undefined if it would not reach such a runner, or would override a choice of the project. */
export async function findNamingOption(
  { directory, tree }: Pick<PackageRoot, 'directory' | 'tree'>,
  { manifest, name }: { readonly manifest: Table; readonly name: string },
): Promise<string | undefined> {
  // Package managers append the arguments to the text of the script.
  const script = `${tableAt(manifest, 'scripts')?.[name]} ${APPENDED}`;
  const words = commandsOf(script, { errexit: false, pipefail: false }).at(-1)?.words ?? [];
  const { args, program } = invocationOf(unwrap(words).at(-1) ?? []);
  // These two wrappers keep all options for themselves, unless `--` precedes the program.
  const isKeptByWrapper = words.some((word) => word === 'npm' || word === 'dotenv') && !words.includes('--');
  if (args.at(-1) !== APPENDED || args.includes('--') || isKeptByWrapper) return undefined;
  const runner = program === 'react-scripts' || program === 'craco' ? 'jest' : program.replace(/^(?:pnpm|yarn) /, '');
  if (runner === 'jest') return args.some((one) => /^--(?:no-)?verbose\b/.test(one)) ? undefined : '--verbose';
  if (runner !== 'vitest' || args.some((one) => one.startsWith('--reporter'))) return undefined;
  // The option would replace the reporters of a configuration file.
  const files = [...tree.below(directory).filter((file) => VITEST_CONFIG.test(file)), ...args];
  const texts = await Promise.all(files.map((file) => tree.read(directory, file.replace(/^--config=/, ''))));
  return texts.some((text) => /\breporters\b/.test(text)) ? undefined : '--reporter=verbose';
}
