import { existsSync, lstatSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { processFolder, rm, writeFile } from './files.ts';
import { absolutePath, type ProgramResult, type ProgramRun, runProgram } from './program.ts';
import { spawnSync } from './spawn.ts';

export interface BashRun extends Pick<ProgramRun, 'environment' | 'cwd' | 'timeoutMs' | 'signal' | 'onOutput'> {
  /** Passed to bash as a file, without any substitution. */
  readonly script: string;
  /** Starts bash, for example in a sandbox. Default: `runProgram`. */
  readonly launch?: ((run: ProgramRun) => Promise<ProgramResult>) | undefined;
}

/**
 * Runs a script with `bash -eu -o pipefail`, without profile or rc files, as `runProgram` runs a program.
 *
 * @throws SwarmError BAD_INPUT when the environment cannot be given to any process.
 */
export async function runBash(run: BashRun): Promise<ProgramResult> {
  const program = findBash(absolutePath(run.environment.PATH));
  const result = await withScriptFile(run.script, (file) => {
    const args = ['--noprofile', '--norc', '-eu', '-o', 'pipefail', file];
    return (run.launch ?? runProgram)({ ...run, program, args });
  });
  if (result.end.kind !== 'could-not-start' || program !== 'bash' || !isBashMissing(run)) return result;
  const reason = `cannot run the script: bash was not found in PATH (${run.environment.PATH}); install bash or add its directory to PATH`;
  return { ...result, end: { ...result.end, reason } };
}

function isBashMissing({ cwd, environment }: BashRun): boolean {
  return environment.PATH?.split(':').every((directory) => !existsSync(resolve(cwd, directory, 'bash'))) ?? false;
}

/** Where Homebrew and MacPorts install bash. */
const MAC_FOLDERS = ['/opt/homebrew/bin', '/usr/local/bin', '/opt/local/bin'];

const results = new Map<string, string>();

/**
 * The bash that runs scripts. macOS has release 3.2 in `/bin`, which runs on after a failing `[[ ]]` or `(( ))` although
 * `-e` is set, so there the first bash of `path` and the usual folders is taken that stops.
 *
 * @param path - absolute folders, as in `PATH`.
 * @returns `bash` when none stops, and on other systems.
 */
export function findBash(path: string): string {
  if (process.platform !== 'darwin') return 'bash';
  return results.getOrInsertComputed(path, () => firstStrictBash([...path.split(':'), ...MAC_FOLDERS]) ?? 'bash');
}

/** The first `bash` in `folders` that ends at a failing test under `-e`. */
export function firstStrictBash(folders: readonly string[]): string | undefined {
  return folders.map((folder) => join(folder, 'bash')).find((file) => existsSync(file) && isStrict(file));
}

/** False if the bash that runs scripts goes on after a failing `[[ ]]` or `(( ))`, as release 3.2 does. */
export function isStrict(bash: string): boolean {
  const { status, stdout } = spawnSync(bash, ['--noprofile', '--norc', '-ec', '(( 0 )); echo continued'], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  return status === 1 && stdout === '';
}

/** Files that are kept for the next run of the same script: hooks run around every task. */
const MAX_KEPT = 16;

interface ScriptFile {
  readonly path: string;
  /** Changes with every write to the file. */
  readonly stamp: string;
}

class Script {
  readonly #text: string;
  #file: Promise<ScriptFile> | undefined;
  users = 0;

  constructor(text: string) {
    this.#text = text;
  }

  /** Written again if it was changed or removed, by the script itself or by a system that removes old files. */
  async path(): Promise<string> {
    const anew = (): Promise<ScriptFile> => write(this.#text);
    const checked = (file: ScriptFile) => (stampOf(file.path) === file.stamp ? file : anew());
    this.#file = this.#file?.then(checked, anew) ?? anew();
    return (await this.#file).path;
  }

  async remove(): Promise<void> {
    // Without a file its users have got the error.
    const path = await this.#file?.then(
      (file) => file.path,
      () => undefined,
    );
    if (path !== undefined) await rm(path, { force: true });
  }
}

/** The script files that are kept for reuse, by their text, the most recently used last. */
const kept = new Map<string, Script>();
let count = 0;

/** Calls `work` with the path of a private file that holds `text`. */
async function withScriptFile<T>(text: string, work: (path: string) => Promise<T>): Promise<T> {
  const script = kept.get(text) ?? new Script(text);
  kept.delete(text);
  kept.set(text, script);
  script.users += 1;
  try {
    return await work(await script.path());
  } finally {
    script.users -= 1;
    await removeOldest();
  }
}

async function write(text: string): Promise<ScriptFile> {
  count += 1;
  const name = `script-${count}.sh`;
  const path = join(await processFolder(), name);
  await writeFile(path, text, { mode: 0o600 });
  return { path, stamp: stampOf(path) };
}

function stampOf(path: string): string {
  const stat = lstatSync(path, { throwIfNoEntry: false });
  return `${stat?.ino} ${stat?.size} ${stat?.mtimeMs} ${stat?.ctimeMs}`;
}

async function removeOldest(): Promise<void> {
  for (const [text, script] of kept) {
    if (kept.size <= MAX_KEPT) return;
    if (script.users > 0) continue;
    kept.delete(text);
    await script.remove();
  }
}
