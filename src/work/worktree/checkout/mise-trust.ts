/**
 * Extends the user's trust in mise's files to their copies in a worktree. mise trusts by path, and `mise trust` in `setup`
 * stores nothing, because `CI` is set there.
 */
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { writeFile } from '#base/shell/files.ts';
import { runProgram } from '#base/shell/program.ts';
import { toolVariables } from '#base/shell/tool-variables.ts';
import { inheritedEnvironment } from '#definitions/hooks/environment.ts';
import type { Worktree } from '../../git/place.ts';
import { canonical, installedPath, readSettings, unique } from '../../sandbox/paths.ts';
import { findNamedFiles } from './include.ts';

const TRUST_FILE = 'mise-trust';
const TIMEOUT_MS = 10_000;
const PATTERNS = ['mise*.toml', '.mise*.toml', 'mise/**/*.toml', '.mise/**/*.toml', '.tool-versions'];

/** Matches the part of a configuration file's path that follows the directory which it configures. */
const CONFIG_SUFFIX = /(?:^|\/)(?:\.config\/)?(?:\.?mise\/(?:conf\.d\/)?)?[^/]+$/;

/**
 * Asks mise which files of the user's checkout are trusted, and stores the paths of their copies for `withMiseTrust`.
 * Starts no process unless mise is installed.
 */
export async function recordMiseTrust(
  { path, place: { repository }, record }: Worktree,
  signal: AbortSignal = new AbortController().signal,
): Promise<void> {
  const program = installedPath('mise', { PATH: `${process.env.PATH}:${join(homedir(), '.local', 'bin')}` });
  if (program === undefined) return;
  const files = await findNamedFiles(repository, PATTERNS, { selection: ['--cached', '--others'], signal });
  const rootOf = (file: string): string => canonical(resolve(repository, file.replace(CONFIG_SUFFIX, '')));
  const environment = { ...inheritedEnvironment(process.env), ...toolVariables(process.env) };
  const query = { program, args: ['trust', '--show'], environment, signal, timeoutMs: TIMEOUT_MS };
  const trusted: string[] = [];
  for (const cwd of unique(files.map(rootOf))) {
    const lines = (await runProgram({ ...query, cwd })).stdout.replace(/^~/gm, () => canonical(homedir())).split('\n');
    // In paranoid mode mise names files instead. That trust is in their content, which a path cannot express.
    if (lines.includes(`${cwd}: trusted`)) trusted.push(...files.filter((file) => rootOf(file) === cwd));
  }
  // A directory in this list would make mise trust everything below it, and so could the part before a separator.
  const copies = trusted.map((file) => join(canonical(path), file)).filter((copy) => !/[:,]/.test(copy));
  await writeFile(join(record, TRUST_FILE), copies.join(':'), { mode: 0o600 });
}

/** `environment`, in which mise also trusts what `recordMiseTrust` found. */
export function withMiseTrust(environment: Record<string, string>, { record }: Worktree): Record<string, string> {
  const copies = readSettings(join(record, TRUST_FILE))?.toString();
  if (!copies) return environment;
  const { MISE_TRUSTED_CONFIG_PATHS: userPaths } = environment;
  return { ...environment, MISE_TRUSTED_CONFIG_PATHS: userPaths ? `${userPaths}:${copies}` : copies };
}
