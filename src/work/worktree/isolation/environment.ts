/** Keeps the commands in a worktree away from the code of other checkouts. See docs/reference/isolation.md. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, dirname, join, relative } from 'node:path';
import { isWithin, rmSync } from '#base/shell/files.ts';
import { absolutePath, type ProgramResult, type ProgramRun } from '#base/shell/program.ts';
import { parentsOf } from '#base/values/relative-path.ts';
import { shellWord } from '#base/values/shell-word.ts';
import type { Worktree } from '../../git/place.ts';
import { wrapperDirectory } from '../../git/wrapper-path.ts';
import { canonical, entriesIn, installedPath, pathEntries, unique } from '../../sandbox/paths.ts';
import { replaceFile } from '../shared-state/store.ts';
import { cargoVariables } from './cargo.ts';
import { type Confinement, isStrict, runIn, withWritable } from './confinement.ts';
import { isolationDirectory } from './directory.ts';
import { counterpartOf, type Redirection, redirectionTo } from './other-checkouts.ts';
import { copyingVariables, installCopyingWrappers } from './package-managers.ts';
import { findPython, pythonLayer } from './python.ts';

type Variables = Readonly<Record<string, string>>;
type Command = Pick<ProgramRun, 'cwd' | 'environment' | 'signal'>;

/** Matches the variables besides `PATH` that list directories with code. They reach a task through `env` and `envFrom`. */
const SEARCH_PATHS =
  /^(?:(?:PYTHON|MYPY|NODE_|GEM_|GO|CLASS|C|(?:LD_|DYLD_)?LIBRARY_)PATH|PERL5LIB|RUBYLIB|GEM_HOME|BUNDLE_GEMFILE|UV_PROJECT_ENVIRONMENT)$/;

/** Programs that run tasks. They are used from where the user has them, even if that is a checkout. */
export const OWN_TOOLS: readonly string[] = ['raft-manager', 'node', 'npm', 'npx', 'bash'];

/**
 * Runs `setup` or `verify` as `runIn` does, in an environment in which no search path leads into another checkout.
 *
 * @throws as `runIn` and `pythonLayer`.
 */
export async function runIsolated(
  worktree: Worktree,
  confinement: Confinement | undefined,
  run: ProgramRun,
): Promise<ProgramResult> {
  const layer = await confinedPythonLayer(worktree, confinement, run);
  const environment = await isolate(worktree, run, { layer, role: 'check' });
  const sandbox =
    isStrict(confinement) && layer !== undefined ? withWritableLayer(confinement, canonical(layer)) : confinement;
  return runIn(worktree, sandbox, { ...run, environment });
}

/**
 * The Python layer for a command, as `pythonLayer` returns it. Its interpreter runs outside the sandbox, so a strict
 * task must not choose it.
 */
export function confinedPythonLayer(
  worktree: Worktree,
  confinement: Confinement | undefined,
  command: Command,
): Promise<string | undefined> {
  return pythonLayer(worktree, isStrict(confinement) ? { ...command, environment: confinement.environment } : command);
}

/**
 * Makes the Python layer writable in a sandbox. A readable directory is mounted over the writable ones in it, so the
 * directories around the layer are replaced with their other entries.
 */
function withWritableLayer(confinement: Confinement, layer: string): Confinement {
  const isBeside = (path: string): boolean => !isWithin(path, layer);
  const neighbours = [dirname(dirname(layer)), dirname(layer)].flatMap((directory) =>
    entriesIn(directory).map(({ name }) => join(directory, name)),
  );
  const policyIn: Confinement['policyIn'] = (root) => {
    const policy = withWritable(confinement, layer).policyIn(root);
    return { ...policy, readable: [...(policy.readable ?? []), ...neighbours].filter(isBeside) };
  };
  return { ...confinement, policyIn };
}

/**
 * The environment of an agent or a task's script. A client searches it outside its sandbox, so it has no directory of the
 * worktree in its `PATH`, and for a strict task nothing that the task can write.
 *
 * @throws as `pythonLayer`.
 */
export async function executorEnvironment(
  worktree: Worktree,
  confinement: Confinement | undefined,
  command: Command,
): Promise<Variables> {
  if (isStrict(confinement)) return finishEnvironment(worktree, command, []);
  return isolate(worktree, command, { layer: await pythonLayer(worktree, command), role: 'executor' });
}

/**
 * The environment of the tester: as for `verify`, no search path leads into another checkout. Its `PATH` has directories
 * of the worktree only if the whole client is confined.
 *
 * @throws as `pythonLayer`.
 */
export async function testerEnvironment(
  worktree: Worktree,
  confinement: Confinement | undefined,
  command: Command,
): Promise<Variables> {
  const layer = await confinedPythonLayer(worktree, confinement, command);
  return isolate(worktree, command, { layer, role: isStrict(confinement) ? 'check' : 'tester' });
}

/**
 * Who runs in an environment. An `executor` keeps the programs that only another checkout has, because its own program
 * may be among them.
 */
type Role = 'check' | 'executor' | 'tester';

async function isolate(
  worktree: Worktree,
  command: Command,
  { layer, role }: { readonly layer: string | undefined; readonly role: Role },
): Promise<Variables> {
  const redirection = redirectionTo(worktree);
  const redirect = (entry: string): string =>
    isGitWrapper(worktree, entry) ? entry : (counterpartOf(redirection, entry) ?? entry);
  const environment = { ...command.environment };
  for (const [name, value] of Object.entries(environment)) {
    if (SEARCH_PATHS.test(name) || (name === 'PATH' && role !== 'executor')) {
      const isKept = (entry: string): boolean => name !== 'PATH' || role === 'check' || redirect(entry) === entry;
      environment[name] = value.split(':').filter(isKept).map(redirect).join(':');
    }
  }
  // Installers prefer these variables to the interpreter in `PATH`.
  if (layer !== undefined && (environment.VIRTUAL_ENV ?? environment.CONDA_PREFIX)) environment.VIRTUAL_ENV = layer;

  const launchers = join(isolationDirectory(worktree), role);
  writeLaunchers(launchers, foreignPrograms(redirection, command.environment), role);
  // An environment that `setup` creates in the place of the active one takes precedence over the layer.
  const recreated = counterpartOf(redirection, dirname(findPython(command.environment) ?? ''));
  return finishEnvironment(worktree, { ...command, environment }, [
    ...(existsSync(launchers) ? [launchers] : []),
    ...(role === 'check' && recreated !== undefined ? [recreated] : []),
    ...(layer === undefined ? [] : [join(layer, 'bin')]),
  ]);
}

/** Adds the settings of package managers and Cargo, and puts `directories` into `PATH`, after the wrappers. */
async function finishEnvironment(
  worktree: Worktree,
  { cwd, environment }: Command,
  directories: readonly string[],
): Promise<Variables> {
  const parents = parentsOf(relative(worktree.path, cwd)).map((parent) => join(worktree.path, parent));
  const variables = copyingVariables([environment.HOME ?? homedir(), worktree.path, ...parents, cwd]);
  const wrappers = installCopyingWrappers(isolationDirectory(worktree), environment);
  const entries = (environment.PATH ?? absolutePath(undefined)).split(':');
  entries.splice(isGitWrapper(worktree, entries[0] ?? '') ? 1 : 0, 0, ...wrappers, ...directories);
  const cargo = await cargoVariables(worktree, { cwd, environment });
  return { ...variables, ...environment, ...cargo, PATH: entries.join(':') };
}

function isGitWrapper({ slot }: Worktree, entry: string): boolean {
  return dirname(entry) === wrapperDirectory(slot);
}

/** A program that `PATH` finds in another checkout. */
interface ForeignProgram {
  readonly path: string;
  readonly counterpart: string;
  /** True if the program's directory is not in a checkout, but the program links into one, as after `npm link`. */
  readonly isLinked: boolean;
}

function foreignPrograms(redirection: Redirection, environment: Variables): readonly ForeignProgram[] {
  return unique(pathEntries(environment).map(canonical)).flatMap((directory) => {
    const redirected = counterpartOf(redirection, directory);
    const isLinked = redirected === undefined;
    const isFirst = (name: string): boolean =>
      canonical(dirname(installedPath(name, environment) ?? '/')) === directory;
    const candidates = entriesIn(directory).filter((entry) => !isLinked || entry.isSymbolicLink());
    return candidates.flatMap(({ name }) => {
      const path = join(directory, name);
      const counterpart = isLinked ? counterpartOf(redirection, path) : join(redirected, name);
      return counterpart !== undefined && isFirst(name) ? [{ path, counterpart, isLinked }] : [];
    });
  });
}

/** The file to run under the name of a program; undefined if the role's `PATH` already finds the right one. */
function targetOf({ counterpart, isLinked, path }: ForeignProgram, role: Role): string | undefined {
  const isOwnTool = OWN_TOOLS.includes(basename(path));
  if (role === 'executor') return !isOwnTool && existsSync(counterpart) ? counterpart : undefined;
  if (isOwnTool && (role === 'tester' || !existsSync(counterpart))) return path;
  return isLinked || (role === 'tester' && existsSync(counterpart)) ? counterpart : undefined;
}

function writeLaunchers(directory: string, programs: readonly ForeignProgram[], role: Role): void {
  rmSync(directory, { force: true, recursive: true });
  for (const program of programs) {
    const target = targetOf(program, role);
    if (target === undefined) continue;
    replaceFile(join(directory, basename(program.path)), `#!/bin/sh\nexec ${shellWord(target)} "$@"\n`, {
      mode: 0o700,
    });
  }
}
