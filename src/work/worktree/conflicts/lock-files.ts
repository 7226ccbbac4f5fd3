import { existsSync, lstatSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join, posix } from 'node:path';
import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import { inTemporaryFolder, rm, writeFile } from '#base/shell/files.ts';
import { absolutePath, failureOf, type ProgramResult } from '#base/shell/program.ts';
import type { Millis } from '#base/values/ids.ts';
import { quotedPath } from '#prompts/blocks.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { readBlob } from '../../git/versions.ts';
import { runIn, withWritable } from '../isolation/confinement.ts';
import { readStored, writeStored } from '../record/record.ts';
import { diagnoseInstall } from '../steps/outages.ts';
import type { Step } from '../steps/step.ts';
import { taskEnvironment } from '../steps/task-environment.ts';
import { isLockFile, type LockTool, type LockVersions, lockToolOf, lostUpgrades } from './lock-tools.ts';

export { isLockFile };

type ToolStep = Omit<Step, 'command'>;

/** Why a lock file was not regenerated. `reason` is written for the agent, and `output` is the tool's. */
export interface LockFailure {
  readonly reason: string;
  readonly output: string;
}

const objectId = z.string().regex(/^[\da-f]{40,64}$/);

const pendingSchema = z.object({
  path: z.string(),
  /** The two parents of the merge. */
  commits: z.object({ task: objectId, result: objectId }),
  /** The versions of the lock file that the merge replaced. */
  blobs: z.object({ base: objectId.optional(), task: objectId }),
  /** Files that the tool reads and that had conflicts too. */
  inputs: z.array(z.string()),
});

/** A lock file that has the result's side of a conflict and still lacks the task's. */
type Pending = z.infer<typeof pendingSchema>;

/**
 * Resolves the conflicts of a merge in progress that are in lock files: each gets the result's side, is staged, and is
 * recorded for `regenerateLockFiles`. One that either side deleted is deleted.
 *
 * @param options - `environment`: the task's, in which the tools are looked up; by default that of this process.
 * @returns the conflicts that are left for the agent. They include lock files whose tool is not installed, or would have
 *   to run code from the repository.
 * @throws SwarmError as `runGit` does.
 */
export async function deferLockConflicts(
  worktree: Worktree,
  files: readonly string[],
  options: Pick<Step, 'confinement'> & {
    readonly environment?: Step['environment'] | undefined;
    readonly signal?: AbortSignal | undefined;
  },
): Promise<readonly string[]> {
  const { environment = taskEnvironment({ env: {} }, process.env, worktree), signal = new AbortController().signal } =
    options;
  const step = { confinement: options.confinement, environment, signal, timeoutMs: VERSION_TIMEOUT_MS };
  const left: string[] = [];
  for (const path of files) {
    if (!isLockFile(path) || !(await defer(worktree, path, files, step))) left.push(path);
  }
  return left;
}

/** The time limit for asking a tool for its version. A version manager may download the tool first. */
const VERSION_TIMEOUT_MS: Millis = 60_000;

/** Resolves the conflict in one lock file as `deferLockConflicts` describes. Returns false if it is left as it is. */
async function defer(worktree: Worktree, path: string, files: readonly string[], step: ToolStep): Promise<boolean> {
  const [base, task, result] = await stagesOf(worktree, path);
  const text = await readBlob(worktree, result ?? task);
  const tool = lockToolOf(path, text);
  if (tool === undefined) return false;
  const manifest = posix.join(posix.dirname(path), tool.manifest);
  if (task === undefined || result === undefined) {
    if (base === undefined || (task ?? result) === undefined) return false;
    // Whether a package that one side removed stays is the agent's decision.
    const [, ...sides] = await stagesOf(worktree, manifest);
    if (files.includes(manifest) && sides.includes(undefined)) return false;
    await gitOn(worktree, ['rm', '--quiet', '--force'], path);
    return true;
  }
  const own = await readBlob(worktree, task);
  if (!existsSync(join(worktree.path, manifest)) || lockToolOf(path, own) !== tool) return false;
  const lock = { worktree, path, tool };
  if (tool.needsCode?.test(`${text}\n${own}`) || (await loadsCode(lock)) || !(await isInstalled(lock, step))) {
    return false;
  }
  const [head = '', merged = ''] = (await gitIn(worktree, ['rev-parse', 'HEAD', 'MERGE_HEAD'])).stdout.split('\n');
  const inputs = files.filter((file) => tool.inputs.test(file));
  const others = (await readPending(worktree)).filter((other) => other.path !== path || other.commits.task !== head);
  // The lock file is recorded before it is replaced, so that a crash in between cannot lose the task's side.
  await writePending(worktree, [
    ...others,
    { path, commits: { task: head, result: merged }, blobs: { base, task }, inputs },
  ]);
  await gitOn(worktree, ['checkout', '--quiet', '--theirs'], path);
  await gitOn(worktree, ['add', '--force'], path);
  return true;
}

/**
 * Has the tools regenerate the lock files that `deferLockConflicts` recorded, and stages them. Call it before each commit;
 * if there are none, it starts no process.
 *
 * @returns what the agent must do first. The lock file then stays pending, unless changes of the task could not be
 *   kept, which is reported once.
 * @throws SwarmError STOPPED after `signal`; DATA_DAMAGED; a transient one during an outage; as `runGit` does.
 */
export async function regenerateLockFiles(worktree: Worktree, step: ToolStep): Promise<LockFailure | undefined> {
  const all = await readPending(worktree);
  for (const [at, pending] of all.entries()) {
    const outcome = (await isMerged(worktree, pending)) ? await regenerate(worktree, pending, step) : {};
    if ('reason' in outcome) return outcome;
    await writePending(worktree, all.slice(at + 1));
    if (outcome.missing !== undefined) {
      const reason = `After a merge conflict, ${quotedPath(pending.path)} lacks ${outcome.missing}. If the task needs them, restore them with the package manager. Do not edit ${quotedPath(pending.path)}.`;
      return { reason, output: '' };
    }
  }
  return undefined;
}

interface LockFile {
  readonly worktree: Worktree;
  /** Relative to the worktree. */
  readonly path: string;
  readonly tool: LockTool;
}

/** The outcome for a lock file that is no longer pending. */
interface Finished {
  /** The changes of the task that the lock file lacks, described for the agent. */
  readonly missing?: string;
}

async function regenerate(
  worktree: Worktree,
  { path, blobs, commits, inputs }: Pending,
  step: ToolStep,
): Promise<LockFailure | Finished> {
  const file = join(worktree.path, path);
  const [base, task] = await Promise.all([readBlob(worktree, blobs.base), readBlob(worktree, blobs.task)]);
  const tool = lockToolOf(path, task);
  // The agent may have removed the lock file or its package since.
  if (tool === undefined || !isFile(file) || !isFile(join(dirname(file), tool.manifest))) return {};
  const advice = `Do not edit ${quotedPath(path)}: it is regenerated before your work is committed.`;
  const marked = await withMarkers(worktree, inputs);
  if (marked.length > 0) {
    return {
      reason: `Conflict markers remain in ${marked.map(quotedPath).join(', ')}. Resolve each conflict. ${advice}`,
      output: '',
    };
  }
  const lock = { worktree, path, tool };
  // Keep the lock file, which the agent may have regenerated, unless an interrupted call has left conflict markers.
  const isInterrupted = (await withMarkers(worktree, [path])).length > 0;
  await gitOn(worktree, isInterrupted ? ['checkout', '--quiet'] : ['add', '--force'], path);
  if (await loadsCode(lock)) {
    return { missing: `your changes, because ${tool.command[0]} would have to run code from the repository` };
  }
  const result = await readFile(file, 'utf8');
  let failure: LockFailure | undefined;
  // A tool may be unable to read a conflict, but able to start from the result's side.
  for (const text of new Set([await mergeSides(tool, { base, task, result }, worktree), result])) {
    try {
      await writeFile(file, text);
      failure = await runTool(lock, step);
      if (failure !== undefined) {
        await throwIfOutage(lock, { ...step, output: failure.output, reference: commits.result });
        continue;
      }
      await gitOn(worktree, ['add', '--force'], path);
      const lost = lostUpgrades(tool, { base, task, result: await readFile(file, 'utf8') });
      return lost.length === 0 ? {} : { missing: `these versions that you chose: ${lost.join(', ')}` };
    } finally {
      await gitOn(worktree, ['checkout', '--quiet'], path);
    }
  }
  const manifest = posix.join(posix.dirname(path), tool.manifest);
  return {
    reason: `Cannot regenerate ${quotedPath(path)}: ${failure?.reason}. Fix ${quotedPath(manifest)} or the manifest that the output names. ${advice}`,
    output: failure?.output ?? '',
  };
}

/** Throws if a network outage made the tool fail. A host that only the task names is left for its agent to fix. */
async function throwIfOutage(
  { tool, worktree }: LockFile,
  failed: ToolStep & Record<'output' | 'reference', string>,
): Promise<void> {
  const network = await diagnoseInstall(worktree, { ...failed, name: tool.command[0] });
  if (network !== undefined && network.host !== 'new') throw network.error;
}

/** The text from which the tool starts. Where both sides changed the same entry, the tools prefer the result's. */
async function mergeSides({ merge }: LockTool, versions: LockVersions, worktree: Worktree): Promise<string> {
  const { base, task, result } = versions;
  if (merge === 'none') return result;
  if (merge === 'union') return `${[...new Set(`${result}\n${task}`.match(/.+/g))].sort().join('\n')}\n`;
  if (merge === 'versions') {
    return ['<<<<<<< result', result, '||||||| base', base || '{}', '=======', task, '>>>>>>> task', ''].join('\n');
  }
  return withScratch(async (folder) => {
    const sides = ['task', 'base', 'result'] as const;
    for (const side of sides) await writeFile(join(folder, side), versions[side].replaceAll('\r\n', '\n'));
    const labels = sides.flatMap((side) => ['-L', side]);
    await gitIn(worktree, ['merge-file', '--quiet', ...labels, ...sides.map((side) => join(folder, side))], {
      settings: ['merge.conflictStyle=merge'],
      // The exit code is the number of conflicts, up to 127.
      exitCodes: Array.from({ length: 127 }, (_, at) => at + 1),
    });
    return readFile(join(folder, 'task'), 'utf8');
  });
}

/** Runs the tool, and removes the files that it creates. */
async function runTool(lock: LockFile, step: ToolStep): Promise<LockFailure | undefined> {
  const { worktree, path, tool } = lock;
  const [, ...args] = tool.command;
  const before = new Set(await untracked(worktree));
  try {
    const cache = tool.needsMutex && (await start(lock, ['-s', 'cache', 'dir'], step)).stdout.trim();
    // This is the same lock that a detected `setup` takes.
    if (cache) args.push('--mutex', `file:${cache}/.mutex`);
    const { end, output } = await withScratch((folder) => {
      const confinement = step.confinement && withWritable(step.confinement, folder);
      const all = tool.scratchOption === undefined ? args : [...args, tool.scratchOption, folder];
      return start(lock, all, { ...step, confinement });
    });
    const hasMarkers = (await withMarkers(worktree, [path])).length > 0;
    const reason = failureOf(end, step.timeoutMs)?.reason ?? (hasMarkers ? 'it left conflict markers' : undefined);
    return reason === undefined ? undefined : { reason: `"${tool.command.join(' ')}" failed: ${reason}`, output };
  } finally {
    for (const name of await untracked(worktree)) {
      if (!before.has(name)) await rm(join(worktree.path, name.replace(/\/$/, '')), { recursive: true, force: true });
    }
  }
}

async function isInstalled(lock: LockFile, step: ToolStep): Promise<boolean> {
  const { command, version } = lock.tool;
  // The tool is started only if necessary: pnpm loads the repository's pnpmfile even to print its version.
  const folders = absolutePath(step.environment.PATH).split(':');
  if (!folders.some((folder) => existsSync(join(folder, command[0])))) return false;
  return version === undefined || version.test((await start(lock, ['--version'], step)).stdout);
}

/** Runs the tool with `args` in the directory of the lock file. @throws SwarmError STOPPED after `signal`. */
async function start(
  { worktree, path, tool }: LockFile,
  args: readonly string[],
  step: ToolStep,
): Promise<ProgramResult> {
  const [program] = tool.command;
  const environment = { ...step.environment, ...tool.environment, PATH: absolutePath(step.environment.PATH) };
  const cwd = dirname(join(worktree.path, path));
  const result = await runIn(worktree, step.confinement, { ...step, program, args, environment, cwd });
  if (result.end.kind === 'cancelled') throw new SwarmError('STOPPED', `${program} was stopped`);
  return result;
}

/**
 * Whether a setting would make the tool load code from the repository. Searches the whole worktree, because tools also
 * read the files of parent directories and of local dependencies.
 */
async function loadsCode({ worktree, tool }: LockFile): Promise<boolean> {
  if (tool.loadsCode === undefined) return false;
  const [name, settings] = tool.loadsCode;
  const search = ['grep', '--quiet', '--untracked', '--extended-regexp', '-e', settings, '--', `:(glob)**/${name}`];
  return (await gitIn(worktree, search, { exitCodes: [1] })).exitCode === 0;
}

/**
 * Whether the merge that deferred a lock file is in progress or committed. False if it was aborted, or if the task has
 * started again.
 */
async function isMerged(worktree: Worktree, { commits }: Pending): Promise<boolean> {
  const contains = async (tip: string, commit: string): Promise<boolean> =>
    (await gitIn(worktree, ['merge-base', '--is-ancestor', commit, tip], { exitCodes: [1, 128] })).exitCode === 0;
  if (!(await contains('HEAD', commits.task))) return false;
  return (await contains('MERGE_HEAD', commits.result)) || contains('HEAD', commits.result);
}

/** The blobs of the merge base, the task and the result; undefined where the side has no regular file. */
async function stagesOf(worktree: Worktree, path: string): Promise<readonly (string | undefined)[]> {
  const entries = (await gitOn(worktree, ['ls-files', '--unmerged', '-z'], path)).split('\0').slice(0, -1);
  const fields = entries.map((entry) => entry.split(/[ \t]/, 3));
  const areFiles = fields.every(([mode]) => mode?.startsWith('100'));
  return ['1', '2', '3'].map((stage) => (areFiles ? fields.find((entry) => entry[2] === stage)?.[1] : undefined));
}

async function gitOn(worktree: Worktree, args: readonly string[], path: string): Promise<string> {
  return (await gitIn(worktree, ['--literal-pathspecs', ...args, '--', path])).stdout;
}

/** The untracked paths of the worktree, including ignored ones. An ignored directory is one entry. */
async function untracked(worktree: Worktree): Promise<readonly string[]> {
  const status = ['status', '--porcelain', '-z', '--no-renames', '--untracked-files=all', '--ignored=matching'];
  const entries = (await gitIn(worktree, status)).stdout.split('\0');
  return entries.filter((entry) => /^[?!]/.test(entry)).map((entry) => entry.slice(3));
}

async function withMarkers(worktree: Worktree, paths: readonly string[]): Promise<readonly string[]> {
  const marked: string[] = [];
  for (const path of paths) {
    const file = join(worktree.path, path);
    if (isFile(file) && /^(?:<{7}|>{7}) /m.test(await readFile(file, 'utf8'))) marked.push(path);
  }
  return marked;
}

function isFile(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false })?.isFile() ?? false;
}

async function withScratch<T>(work: (folder: string) => Promise<T>): Promise<T> {
  return inTemporaryFolder(async (folder) => {
    return await work(folder);
  });
}

function pendingFile({ record }: Worktree): string {
  return join(record, 'lock-files.json');
}

async function readPending(worktree: Worktree): Promise<readonly Pending[]> {
  return (await readStored(pendingFile(worktree), z.object({ pending: z.array(pendingSchema) })))?.pending ?? [];
}

/** Replaces the list of pending lock files atomically. */
async function writePending(worktree: Worktree, pending: readonly Pending[]): Promise<void> {
  await writeStored(pendingFile(worktree), pending.length === 0 ? undefined : { pending });
}
