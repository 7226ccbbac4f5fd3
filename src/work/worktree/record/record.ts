import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import * as z from 'zod';
import { checked } from '#base/errors/checked.ts';
import { ifMissing, ifSwarmError } from '#base/errors/errors.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { rm, writeAtomically, writeFile } from '#base/shell/files.ts';
import { machineFolder } from '../../git/locks.ts';
import { gitFolder, type RunPlace, refName } from '../../git/place.ts';

const commitId = z.string().regex(/^[0-9a-f]{40,64}$/);

const recordSchema = z.object({
  path: z.string(),
  slot: z.number().int().positive(),
  /** When the worktree was last opened, as wall clock in ms. */
  openedAt: z.number(),
  /** False until the checkout is complete. No work has been done in it before then. */
  isReady: z.boolean(),
  /** True from `populate` until `setup` starts or the worktree is opened again. */
  isUnused: z.boolean().optional(),
  /** True if the output of the latest `setup` that passed was restored from the setup store. */
  isSetupReused: z.boolean().optional(),
  /** True while `result` is being merged into the worktree. After a crash, its only changes are from that partial merge. */
  isMerging: z.boolean().optional(),
  /** The commits from which the task has started, latest first. See `ownStart`. */
  starts: z.array(commitId).readonly().optional(),
  /** The task's `WorktreeSpec.base`, if its start may not be a commit of the result. */
  base: commitId.optional(),
  /** The `SetupState.stamp` of the latest `setup`, if it has passed. */
  prepared: z.string().optional(),
  /** True once any `setup` has passed in the worktree. */
  wasPrepared: z.boolean().optional(),
  /** True if the latest `setup` that passed left processes running. */
  needsDaemons: z.boolean().optional(),
  /** The name of the worktree's directory in the run's archive, once it has one. See `archiveWork`. */
  archive: z
    .string()
    .regex(/^[\w+-][\w.+=-]*$/)
    .optional(),
  /** The state of the git repositories nested in the worktree. See `nestedWork`. */
  repositories: z
    .object({
      /** Hashes of the changes and commits that `setup` or `.worktreeinclude` made. */
      generated: z.array(z.string()).optional(),
      /** The HEAD of each submodule, by path. A submodule is staged only if the agent has moved it off this commit. */
      settled: z.record(z.string(), commitId).optional(),
      /** The progress of the first `setup`; `running` stays after a crash. No agent has worked before it has ended. */
      firstSetup: z.enum(['running', 'ended']).optional(),
      /** Wall clock in ms at which the first `setup` ended. */
      preparedAt: z.number().optional(),
      /** Hash of the last message to the agent about work in nested repositories. */
      told: z.string().optional(),
    })
    .optional(),
  /** True if the agent has stopped without declaring its changes done. See `recordResult`. */
  isUnfinished: z.boolean().optional(),
  /**
   * True while the files may be half revised: from feedback to the agent, or from the loss of the record, until the
   * agent's next result.
   */
  isRevising: z.boolean().optional(),
  /** The fence under which an agent last worked here, if the task has a remote. See `restoreSnapshot`. */
  agentFence: z.number().optional(),
  /** The concerns that the agent has reported in all rounds, because it need not repeat them. */
  concerns: z.array(z.string()).readonly().optional(),
  /** Likewise, its claims about items. */
  items: z.array(z.unknown()).readonly().optional(),
  /** The subjects of each warning about held-back content. See `holdBack`. */
  warnings: z.array(z.array(z.string())).optional(),
  /** The files that the merge queue last rejected with TESTS_LOST. See `recordLostTests`. */
  lostTests: z.object({ tree: commitId, reason: z.string(), output: z.string() }).optional(),
  /** The commit that the merge queue last rejected, if it failed as the base does. See `recordKeptWork`. */
  failedAsBase: z.object({ commit: commitId, prompt: z.string(), upTo: z.number() }).optional(),
  /** True once the agent has been told about a TESTS_LOST rejection. */
  wasAskedAboutLoss: z.boolean().optional(),
  /** True once the agent has been asked whether its new files belong to its work. See `askAboutScratchFiles`. */
  wasAskedAboutFiles: z.boolean().optional(),
  /** The state of the task's commit message between rounds. See `commitTask`. */
  message: z
    .object({
      /** The last tip that had the final message. */
      commit: z.string().optional(),
      /** The agent's last proposal that was committed, before hooks edited it. */
      accepted: z.string().optional(),
      /** A proposal that is not committed yet. */
      pending: z.string().optional(),
      /** The trailers of the task's commits so far. See `noteTrailers`. */
      trailers: z.array(z.string()).optional(),
      /** True if a commit-msg hook has rejected the last message. */
      isRejected: z.boolean().optional(),
    })
    .optional(),
  /** The last result of `checkEarlierTests`. It has no `outcome` if there was no test to run. */
  earlierTests: z
    .object({
      /** Hash of the trees and commands that the result depends on. */
      key: z.string(),
      outcome: z.enum(['passed', 'failed']).optional(),
      failing: z.array(z.string()).readonly().optional(),
      finding: z.string().optional(),
      output: z.string().optional(),
    })
    .optional(),
  /** The task whose interrupted review, check or planning can continue in this checkout. No other may use it. */
  keptFor: z.string().optional(),
  /** The state of a claimant's attempt, which spans several processes. */
  claim: z
    .object({
      fence: z.number(),
      /** Log index up to which the claimant has received the comments of users. */
      commentsUpTo: z.number(),
      /** See `AttemptState.missingProgram`. */
      missingProgram: z.string().optional(),
    })
    .optional(),
});

/**
 * What is stored about a worktree, in the directory of its record. Other machines lack it, so the absence of each field must
 * lead to the safe choice. `docs/internals/storage.md` lists those choices.
 */
export type WorktreeRecord = z.infer<typeof recordSchema>;

/** Directory of all records of a repository. It is in the git directory, which survives when users delete worktrees. */
export function recordsOf(repository: string): string {
  return join(gitFolder(repository), 'raft-manager', 'worktrees');
}

/** The directory of one record. `name` is the `refName` of a task, or the internal id of a merge checkout. */
export function recordFolder({ repository, run }: RunPlace, name: string): string {
  return join(recordsOf(repository), refName(run), name);
}

export function recordFile(folder: string): string {
  return join(folder, 'worktree.json');
}

/**
 * Reads the record in `folder`; undefined if there is none.
 *
 * @throws SwarmError DATA_FOREIGN when a later release wrote it; DATA_DAMAGED.
 */
export function readRecord(folder: string): Promise<WorktreeRecord | undefined> {
  return readStored(recordFile(folder), recordSchema);
}

/** The paths of the worktrees of all runs. A damaged record is skipped. */
export async function recordedPaths(repository: string): Promise<ReadonlySet<string>> {
  const paths = new Set<string>();
  for (const run of await directoriesIn(recordsOf(repository))) {
    for (const directory of await directoriesIn(run)) {
      const record = await readRecord(directory).catch(ifSwarmError);
      if (record !== undefined) paths.add(record.path);
    }
  }
  return paths;
}

/** The name of the record of a run's checkout that is kept for `owner`, if there is one. */
export async function findKeptCheckout(place: RunPlace, owner: string): Promise<string | undefined> {
  for (const directory of await directoriesIn(recordFolder(place, ''))) {
    if (directory.endsWith('+') && (await readRecord(directory).catch(ifSwarmError))?.keptFor === owner)
      return basename(directory);
  }
  return undefined;
}

/** Whether the latest `setup` in any checkout of a run has left processes running. */
export async function hasSetupLeftDaemons(place: RunPlace): Promise<boolean> {
  for (const directory of await directoriesIn(recordFolder(place, ''))) {
    if ((await readRecord(directory).catch(ifSwarmError))?.needsDaemons) return true;
  }
  return false;
}

async function directoriesIn(parent: string): Promise<readonly string[]> {
  const entries = (await readdir(parent, { withFileTypes: true }).catch(ifMissing)) ?? [];
  return entries.filter((entry) => entry.isDirectory()).map(({ name }) => join(parent, name));
}

/** Replaces the record in `folder` atomically. The caller must hold the directory's lock. */
export function writeRecord(folder: string, record: WorktreeRecord): Promise<void> {
  return writeStored(recordFile(folder), record);
}

export async function changeRecord(folder: string, changes: Partial<WorktreeRecord>): Promise<void> {
  const record = await readRecord(folder);
  if (record !== undefined) await writeRecord(folder, { ...record, ...changes });
}

/**
 * Whether this machine has assigned the record's slot to `folder`. False for a record that came with the repository, as
 * a copy or in an archive: its slot belongs to another directory, or to none. Such a record may name any path.
 */
export async function isRegistered(folder: string, { slot }: WorktreeRecord): Promise<boolean> {
  return (await readFile(slotFile(slot), 'utf8').catch(ifMissing)) === folder;
}

/** The file that names the record directory to which `slot` is assigned. */
function slotFile(slot: number): string {
  return join(machineFolder('slots'), `slot-${slot}`);
}

/** Takes the lowest slot that is free on this machine. The caller must lock `machineFolder('slots')`. */
export async function takeSlot(folder: string): Promise<number> {
  for (let slot = 1; ; slot += 1) {
    const holder = await readFile(slotFile(slot), 'utf8').catch(ifMissing);
    if (holder !== undefined && holder !== folder && existsSync(recordFile(holder))) continue;
    await writeFile(slotFile(slot), folder, { mode: 0o600 });
    return slot;
  }
}

/**
 * Reads a file that `writeStored` wrote; undefined if it is missing.
 *
 * @throws SwarmError DATA_FOREIGN when a later release wrote it; DATA_DAMAGED, with `remedy`.
 */
export async function readStored<T>(path: string, schema: z.ZodType<T>, remedy = 'delete it'): Promise<T | undefined> {
  const text = await readFile(path, 'utf8').catch(ifMissing);
  if (text === undefined) return undefined;
  return checked(schema, parseJson(text, path), `${path} is corrupt; ${remedy}`, 'DATA_DAMAGED');
}

/**
 * Replaces a JSON file in a record's directory atomically, even with several writers. Deletes the file if `fields` is
 * undefined.
 */
export async function writeStored(path: string, fields: object | undefined): Promise<void> {
  if (fields === undefined) return rm(path, { force: true });
  await writeAtomically(path, JSON.stringify({ format: 1, ...fields }), { mode: 0o600, flush: true });
}
