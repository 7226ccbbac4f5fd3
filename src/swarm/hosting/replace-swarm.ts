/** Puts a new swarm in the place of a project's stopped one, in steps that survive a crash. */
import { existsSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { mkdirSync, rmSync } from '#base/shell/files.ts';
import { standingSwarm } from '../data-dir/discovery.ts';
import { writeWhole } from '../data-dir/files.ts';
import type { Roster } from '../data-dir/roster.ts';
import { forgetRunning } from '../data-dir/running-record.ts';
import type { ProjectFolder } from '../data-dir/state-folder.ts';
import type { InitialState } from '../data-dir/surviving-data.ts';

const renameDurably = async (from: string, to: string): Promise<void> =>
  (await import('#consensus/storage/offline-log.ts')).renameDurably(from, to);

/** What is to take the place of a project's standing swarm. */
interface Replacement {
  readonly roster: Roster;
  readonly initialState: InitialState;
  /** Folders that give way to it. */
  readonly former: readonly string[];
  /** Its roster is still that of a run. Default: false. */
  readonly isImplicit?: boolean;
}

/**
 * Lays a new swarm out beside the old one, puts that aside, and only then lets the new one take its place. After a crash
 * `finishReplacement` completes it, or it starts over. Returns where the old one is kept.
 */
export async function replaceSwarm(
  project: ProjectFolder,
  { former, initialState, isImplicit = false, roster }: Replacement,
): Promise<string> {
  const next = nextPlace(project);
  rmSync(next, { recursive: true, force: true });
  const { implicit } = await (await import('../data-dir/surviving-data.ts')).bootstrapFrom(next, roster, initialState);
  if (isImplicit) writeWhole(implicit, '', 0o600);
  // The standing swarm goes last: as long as it is there, all of this starts over.
  const isStanding = (path: string): number => (path === project.standing ? 1 : 0);
  const kept = await putAside(
    project.state,
    [...former].sort((a, b) => isStanding(a) - isStanding(b)),
  );
  await renameDurably(next, project.standing);
  // The new swarm has not lost its directory, even if the former one had.
  forgetRunning(standingSwarm(project));
  return kept;
}

/** Moves folders to a new one in the state folder, where no command looks for a swarm. Returns that. */
export async function putAside(state: string, paths: readonly string[]): Promise<string> {
  const numbers = readdirSync(state).map((name) => Number(KEEP.exec(name)?.[1] ?? 0));
  const kept = join(state, `before-recovery-${Math.max(0, ...numbers) + 1}`);
  mkdirSync(kept, { mode: 0o700 });
  for (const path of paths) await renameDurably(path, join(kept, basename(path)));
  return kept;
}

/** Completes a replacement that a crash broke off: the new swarm is whole, and the old one aside. False when there is none. */
export async function finishReplacement(project: ProjectFolder): Promise<boolean> {
  const next = nextPlace(project);
  if (!existsSync(next) || existsSync(project.standing)) return false;
  if (!readdirSync(project.state).some((name) => KEEP.test(name))) return false;
  await renameDurably(next, project.standing);
  return true;
}

const KEEP = /^before-recovery-(\d+)$/;

const nextPlace = ({ standing }: ProjectFolder): string => `${standing}.recovering`;
