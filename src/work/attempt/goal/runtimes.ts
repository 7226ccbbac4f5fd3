/** Detects the versions of a project's runtimes for a planner, which can only read files. */

import { absolutePath, runProgram } from '#base/shell/program.ts';
import type { Millis } from '#base/values/ids.ts';
import { shortened } from '#base/values/text.ts';
import type { RuntimeVersions } from '#prompts/passages.ts';
import { gitIn, type Worktree } from '../../git/place.ts';

/**
 * The runtimes that can be detected. A project uses one if it has one of the files, or if its commands name one of the
 * programs.
 */
const RUNTIMES = [
  { command: ['node', '--version'], files: ['package.json'], programs: /\b(?:node|np[mx]|pnpm|yarn)\b/ },
  { command: ['bun', '--version'], files: ['bun.lock', 'bun.lockb'], programs: /\bbunx?\b/ },
  { command: ['deno', '--version'], files: ['deno.json', 'deno.jsonc'], programs: /\bdeno\b/ },
  {
    command: ['python3', '--version'],
    files: ['pyproject.toml', 'requirements.txt'],
    programs: /\b(?:python3?|pytest)\b/,
  },
  { command: ['rustc', '--version'], files: ['Cargo.toml'], programs: /\bcargo\b/ },
  { command: ['go', 'version'], files: ['go.mod'], programs: /\bgo\b/ },
  { command: ['java', '-version'], files: ['pom.xml', 'build.gradle', 'build.gradle.kts'], programs: /\bjavac?\b/ },
  { command: ['ruby', '--version'], files: ['Gemfile'], programs: /\b(?:ruby|rake)\b/ },
] as const;

const TIMEOUT_MS: Millis = 10_000;
const MAX_VERSION_CHARS = 100;

interface Project {
  readonly setup?: string | undefined;
  readonly verify?: string | undefined;
  /** The environment of the workers. */
  readonly environment: NodeJS.ProcessEnv;
  readonly signal: AbortSignal;
}

/** Finds the runtimes that the project uses, and asks those that are installed for their versions. */
export async function runtimeVersions(checkout: Worktree, project: Project): Promise<RuntimeVersions> {
  const { setup = '', signal, verify = '' } = project;
  const patterns = RUNTIMES.flatMap(({ files }) => files.map((name) => `:(glob)**/${name}`));
  const { stdout } = await gitIn(checkout, ['ls-files', '-z', '--', ...patterns], { signal });
  const names = new Set(stdout.split('\0').map((path) => path.split('/').at(-1)));
  const used = RUNTIMES.filter(
    ({ files, programs }) => files.some((name) => names.has(name)) || programs.test(`${setup}\n${verify}`),
  );
  const versions = (await Promise.all(used.map(({ command }) => versionOf(command, project)))).flat();
  return Object.fromEntries(versions);
}

/**
 * Asks a runtime for its version; empty if that fails. The program runs outside the repository, where a file such as
 * `rust-toolchain.toml` could name another program to run.
 */
async function versionOf(
  [program, flag]: readonly [string, string],
  { environment: user, signal }: Project,
): Promise<(readonly [string, string])[]> {
  const variables = Object.entries(user).flatMap(([name, value]) => (value === undefined ? [] : [[name, value]]));
  const environment = { ...Object.fromEntries(variables), PATH: absolutePath(user.PATH) };
  const { end, output } = await runProgram({
    program,
    args: [flag],
    cwd: '/',
    environment,
    signal,
    timeoutMs: TIMEOUT_MS,
  });
  // Warnings may precede the line with the version.
  const line = output.split('\n').find((text) => /\d\.\d|version "\d/.test(text));
  const isKnown = end.kind === 'exited' && end.exitCode === 0 && line !== undefined;
  return isKnown ? [[program, shortened(line.trim(), MAX_VERSION_CHARS)]] : [];
}
