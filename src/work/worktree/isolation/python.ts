/**
 * The Python layer of a worktree: a virtual environment that has the packages of the user's interpreter, with editable
 * installs redirected to the worktree, and receives all that is installed there.
 */
import { existsSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { failureOf, runProgram } from '#base/shell/program.ts';
import { toolVariables } from '#base/shell/tool-variables.ts';
import type { Millis } from '#base/values/ids.ts';
import { type Environment, inheritedEnvironment } from '#definitions/hooks/environment.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { entriesIn, installedPath, pathEntries } from '../../sandbox/paths.ts';
import { removeAll } from '../files/remove-all.ts';
import { readText, replaceFile } from '../shared-state/store.ts';
import { isolationDirectory } from './directory.ts';
import { redirectionTo } from './other-checkouts.ts';
import { LAYER_SCRIPT } from './python-script.ts';

const TIMEOUT_MS: Millis = 2 * 60_000;

/** The variables that choose the interpreter's user site. */
const SELECTORS = ['PYTHONUSERBASE', 'PYTHONNOUSERSITE'];

interface LayerRequest {
  /** The environment whose Python interpreter creates the layer. That interpreter runs outside the sandbox. */
  readonly environment: Environment;
  /** The task's directory in the worktree. */
  readonly cwd: string;
  readonly signal: AbortSignal;
}

/** The first interpreter in `PATH`, by either name. */
export function findPython(environment: Environment): string | undefined {
  for (const PATH of pathEntries(environment)) {
    const python = installedPath('python3', { PATH }) ?? installedPath('python', { PATH });
    if (python !== undefined) return python;
  }
  return undefined;
}

/** The virtual or conda environment that has `program` in its `bin`, if any. */
export function prefixOf(program: string): string | undefined {
  const prefix = dirname(dirname(program));
  return ['pyvenv.cfg', 'conda-meta'].some((name) => existsSync(join(prefix, name))) ? prefix : undefined;
}

/** The files in which the environment at `prefix` may have the paths of editable installs. */
export function editableFiles(prefix: string): readonly string[] {
  const sites = entriesIn(join(prefix, 'lib')).map(({ name }) => join(prefix, 'lib', name, 'site-packages'));
  const files = sites.flatMap((site) => entriesIn(site).map(({ name }) => join(site, name)));
  return files.filter((file) => /\.(?:pth|egg-link)$|\/_\w*\.py$/.test(file));
}

/**
 * The directory of the layer, which the first call after a checkout creates. Undefined if the worktree needs none.
 *
 * @throws SwarmError BAD_INPUT if the interpreter cannot create it.
 */
export async function pythonLayer(worktree: Worktree, request: LayerRequest): Promise<string | undefined> {
  const layer = join(isolationDirectory(worktree), 'python');
  const owner = `${layer}.owner`;
  if (readText(owner) !== worktree.path) {
    if (existsSync(layer)) await removeAll([layer]);
    await createLayer(worktree, layer, request);
    if (request.signal.aborted) return undefined;
    replaceFile(owner, worktree.path);
  }
  return existsSync(layer) ? layer : undefined;
}

async function createLayer(worktree: Worktree, layer: string, request: LayerRequest): Promise<void> {
  const { cwd, environment, signal } = request;
  const python = findPython(environment);
  if (python === undefined) return;
  const { stdout: files } = await gitIn(worktree, ['ls-files', '-z', '--', '*.py', '*pyproject.toml']);
  if (files === '' && prefixOf(python) === undefined) return;
  const isPackage = /(?:^|[/\0])(?:setup\.py|pyproject\.toml)\0/.test(files);
  const argument = { ...redirectionTo(worktree), directory: dirname(python), isPackage, layer };
  // A shim reads the settings of its working directory, which must not be an agent's.
  const { repository } = worktree.place;
  const userDirectory = join(repository, relative(worktree.path, cwd));
  const { end, stderr, stdout } = await runProgram({
    program: python,
    args: ['-B', '-c', LAYER_SCRIPT, JSON.stringify(argument)],
    environment: { ...toolVariables(environment), ...inheritedEnvironment(environment, SELECTORS) },
    cwd: existsSync(userDirectory) ? userDirectory : repository,
    timeoutMs: TIMEOUT_MS,
    signal,
  });
  const failure = failureOf(end, TIMEOUT_MS);
  // An interpreter that cannot start, such as a shim without an installed version, needs no layer.
  const isUnusable = failure?.exitCode !== undefined && !stdout.includes('started');
  if (failure === undefined || isUnusable || signal.aborted) return;
  const cause = stderr.trim().split('\n').at(-1) || failure.reason;
  throw new SwarmError(
    'BAD_INPUT',
    `${python} cannot create a virtual environment for the worktree: ${cause}. Repair it, or put another Python first in PATH`,
  );
}
