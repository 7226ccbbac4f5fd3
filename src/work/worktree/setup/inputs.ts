/** Identifies the files on which the output of `setup` depends. */
import { createHash } from 'node:crypto';
import { createReadStream, lstatSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { ifMissing, isSystemError } from '#base/errors/errors.ts';
import { mayMean } from '#domain/machine/glob.ts';
import { Pauses } from '../../git/changes.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { readSettings } from '../../sandbox/paths.ts';
import { instructionNames } from '../checkout/instruction-files.ts';
import { isDependencyPath } from '../files/dependency-folders.ts';
import { HUSKY_PATH } from './husky.ts';
import { parseInstalls } from './inputs-command.ts';
import { InputSet, UnknownInputs } from './inputs-set.ts';

type Checkout = Pick<Worktree, 'path' | 'record'>;

/** The part of a step that decides its inputs. */
interface SetupCommand {
  readonly command: string;
  readonly directory?: string | undefined;
  readonly inputs?: readonly string[] | false | undefined;
  readonly environment: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
  /** Receives the reason why the output cannot be reused at all, or for other commits. */
  onNotReusable?(reason: string, scope?: 'other commits'): void;
}

/**
 * A digest of the inputs as they are in the checkout, including untracked and ignored files. It covers neither the command
 * nor its variables. Undefined if the inputs are not known.
 */
export async function setupInputsDigest(worktree: Checkout, step: SetupCommand): Promise<string | undefined> {
  try {
    return await (step.inputs === undefined ? inferredDigest(worktree, step) : listedDigest(worktree, step));
  } catch (error) {
    if (step.signal.aborted || !isSystemError(error)) throw error;
    return undefined;
  }
}

/** Selects the files of `setupInputs`. A pattern that matches a directory selects its contents. */
function inputPathspecs(inputs: SetupCommand['inputs']): readonly string[] {
  return (inputs || []).flatMap((pattern) => [`:(glob)${pattern}`, `:(glob)${pattern}/**`]);
}

async function listedDigest(worktree: Checkout, step: SetupCommand): Promise<string | undefined> {
  const { inputs } = step;
  if (!inputs) return undefined;
  const files = await listFiles(worktree, step);
  const unmatched = inputs.find((input) => !files.some((file) => mayMean(`${input}/**`, file) || mayMean(input, file)));
  if (unmatched === undefined) return digestOf(worktree, step, { files, names: [] });
  step.onNotReusable?.(`"${unmatched}" in setupInputs matches no file, from the top of the repository`);
  return undefined;
}

async function inferredDigest(worktree: Checkout, step: SetupCommand): Promise<string | undefined> {
  const inputs = await inferInputs(worktree, step);
  return inputs && digestOf(worktree, step, inputs);
}

/**
 * A digest of all that an unused checkout has, which stands for inputs that are not known: its commit, from which a
 * build may take its version, and the files that differ from that. Instructions for agents and the user's
 * hooks do not count, because only some checkouts get them.
 */
export async function commitDigest(worktree: Worktree, { signal }: SetupCommand): Promise<string> {
  const git = async (...args: readonly string[]) => (await gitIn(worktree, args, { signal })).stdout;
  const [commit, ...lists] = await Promise.all([
    git('rev-parse', 'HEAD'),
    git('diff', '--name-only', '-z', '--no-renames', '--ignore-submodules=dirty', 'HEAD', '--'),
    git('ls-files', '-z', '--others'),
  ]);
  const { isSetup } = instructionNames(worktree.place.repository);
  const hash = createHash('sha256').update(commit);
  const pauses = new Pauses();
  for (const file of lists.join('').split('\0').slice(0, -1)) {
    if (isSetup(file) || HUSKY_PATH.test(file)) continue;
    const path = join(worktree.path, file);
    hash.update(JSON.stringify([file, lstatSync(path, { throwIfNoEntry: false })?.size]));
    // Included packages and large files would take long to read.
    if (!isDependencyPath(file)) hash.update(readSettings(path) ?? '');
    await pauses.take();
  }
  return hash.digest('hex');
}

/**
 * The inputs that `SourceReads` must confirm: listed ones, and those inferred for a command that installs Node packages,
 * whose scripts can find the project. Undefined for other commands; Python packages are built elsewhere.
 */
export async function unconfirmedInputs(
  worktree: Checkout,
  step: SetupCommand,
): Promise<ReadonlySet<string> | undefined> {
  if (step.inputs !== undefined) return new Set(await listFiles(worktree, step));
  if (!parseInstalls(step)?.some(({ tool }) => tool === 'node')) return undefined;
  return (await inferInputs(worktree, step))?.files;
}

async function inferInputs(worktree: Checkout, step: SetupCommand): Promise<InputSet | undefined> {
  const installs = parseInstalls(step);
  if (installs === undefined) return undefined;
  const inputs = new InputSet(worktree.path, await listFiles(worktree, step));
  try {
    for (const install of installs) {
      for (const path of configuredPaths(step)) inputs.add(posix.join(install.directory, path, '.'));
      // The modules are imported on demand, because their parsers would slow down the start of every instance.
      if (install.tool === 'node') (await import('./inputs-node.ts')).addNodeInputs(inputs, install);
      else (await import('./inputs-python.ts')).addPythonInputs(inputs, install);
    }
  } catch (error) {
    if (!(error instanceof UnknownInputs)) throw error;
    step.onNotReusable?.(`${error.message}; list what it reads in setupInputs`, 'other commits');
    return undefined;
  }
  return inputs;
}

/** The values of the installers' variables that could name files of the project, as `UV_CONFIG_FILE` does. */
function configuredPaths({ environment }: SetupCommand): readonly string[] {
  const settings = Object.entries(environment).filter(([name]) => /^(?:uv|pip|poetry|yarn|p?npm_config)_/i.test(name));
  return settings.map(([, value]) => value).filter((value) => /^[^/]/.test(value));
}

async function listFiles(worktree: Checkout, { inputs, signal }: SetupCommand): Promise<readonly string[]> {
  const selection = ['--cached', '--others', '--exclude=node_modules', '--exclude=.venv'];
  const { stdout } = await gitIn(worktree, ['ls-files', '-z', ...selection, '--', ...inputPathspecs(inputs)], {
    signal,
  });
  return stdout.split('\0').slice(0, -1);
}

/**
 * Hashes the content of `files` and the list of `names`, of which only the existence matters. Undefined if one of
 * `files` is not a regular file.
 */
async function digestOf(
  { path }: Checkout,
  step: SetupCommand,
  { files, names }: Record<'files' | 'names', Iterable<string>>,
): Promise<string | undefined> {
  const hash = createHash('sha256').update(JSON.stringify([...names].sort()));
  for (const file of [...files].sort()) {
    const stats = await stat(join(path, file)).catch(ifMissing);
    // The command may check out a submodule or widen a sparse checkout, and then read what is unknown now.
    if (!stats?.isFile()) {
      step.onNotReusable?.(
        `its input "${file}" is not a regular file in the checkout`,
        step.inputs ? undefined : 'other commits',
      );
      return undefined;
    }
    hash.update(JSON.stringify([file, stats.size, stats.mode & 0o100]));
    for await (const chunk of createReadStream(join(path, file))) hash.update(chunk);
  }
  return hash.digest('hex');
}
