import { basename, dirname, join, resolve } from 'node:path';
import { realPathOf } from '#base/shell/files.ts';
import { mayMean } from '#domain/machine/glob.ts';
import type { ReservationNotice } from '#swarm/brief.ts';
import { type ClientIdentity, expectRunning, withClient } from '#swarm/client/client.ts';
import { askForReservations, reservationsIn } from '#swarm/client/reservations.ts';
import { hostedFolder, listSubagents, readHost, sessionHolder } from '#swarm/data-dir/claude-session.ts';
import { findSwarmOrJoined, pathFrom, type Surroundings, surroundingsOf } from '#swarm/data-dir/discovery.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import { repositoryRoot } from './repository.ts';

export interface GuardRequest {
  readonly cwd: string;
  /** The project of `cwd`. The swarms of enclosing and nested repositories are queried too. */
  readonly project: ProjectFolder;
  readonly client: Required<ClientIdentity>;
  /** The author of the change, whose own reservations are not conflicts. */
  readonly author: {
    readonly name: string;
    /** The instance that executes the author's task. */
    readonly instance: string | undefined;
    /** The id of the author's Claude Code session. */
    readonly session: string | undefined;
  };
  /** Called when a swarm cannot be queried. Unless it throws, the check continues without that swarm. */
  onQueryError(error: unknown): void;
}

export interface Conflict {
  readonly path: string;
  readonly by: ReservationNotice;
}

export interface GuardResult {
  /** Whether every swarm responded. */
  readonly checked: boolean;
  /** The paths that someone else has reserved, with at most one conflict for each path. */
  readonly conflicts: readonly Conflict[];
}

/** Finds the `paths`, relative to the root of the repository, that someone other than the author has reserved. */
export async function checkReservations(paths: readonly string[], request: GuardRequest): Promise<GuardResult> {
  const responses = new Map<string, readonly ReservationNotice[] | undefined>();
  const reservationsOf = async (project: ProjectFolder): Promise<readonly ReservationNotice[]> => {
    if (!responses.has(project.state)) responses.set(project.state, await foreignReservations(project, request));
    return responses.get(project.state) ?? [];
  };
  // Queried even if there are no paths, so that `checked` shows whether the guard works.
  await reservationsOf(request.project);
  const conflicts: Conflict[] = [];
  for (const { names, path, project } of pathsByProject(paths, request)) {
    if (conflicts.at(-1)?.path === path) continue;
    const by = (await reservationsOf(project)).find(({ paths: patterns }) =>
      patterns.some((pattern) => names.some((name) => mayMean(pattern, name))),
    );
    if (by !== undefined) conflicts.push({ path, by });
  }
  return { checked: ![...responses.values()].includes(undefined), conflicts };
}

/** Yields each path once per project that contains it, the current project first, with its names in that project. */
function* pathsByProject(paths: readonly string[], { cwd, project: own }: GuardRequest) {
  const root = repositoryRoot(cwd);
  const seen = new Map<string, Surroundings>();
  for (const path of paths) {
    const given = resolve(root, path);
    const folder = realPathOf(dirname(given));
    const surroundings = seen.getOrInsertComputed(folder, () => surroundingsOf(folder, own));
    for (const { project, tops } of [{ project: own, tops: surroundings.ownTops }, ...surroundings.others]) {
      yield { path, project, names: tops.map((one) => pathFrom(one, join(folder, basename(given)))) };
    }
  }
}

/** The reservations in `project` that the author does not hold; undefined if its swarm cannot be queried. */
async function foreignReservations(project: ProjectFolder, request: GuardRequest) {
  const isOwn = project === request.project;
  const names = isOwn ? namesInOwnSwarm(request) : namesInAnySwarm(request);
  try {
    const all = await (isOwn ? ownReservations(request) : reservationsIn(project, request.client));
    return all.filter(({ holder }) => !names.includes(holder));
  } catch (error) {
    request.onQueryError(error);
    return undefined;
  }
}

/**
 * Reads the reservations of the project's own swarm, which is expected to be running, unlike the swarms of other
 * repositories.
 */
async function ownReservations({ client, project }: GuardRequest): Promise<readonly ReservationNotice[]> {
  const options = { ...client, folder: findSwarmOrJoined(project) };
  await expectRunning(options);
  return withClient(options, (swarm) => askForReservations(swarm, client));
}

/** All names under which the author may hold reservations: the user's, a task's, and those of a Claude Code session. */
function namesInOwnSwarm(request: GuardRequest): readonly string[] {
  const { instance, session } = request.author;
  const names = [...namesInAnySwarm(request), ...(instance === undefined ? [] : [instance])];
  if (session === undefined) return names;
  const folder = hostedFolder(request.project.state, session);
  const subagents = listSubagents(folder).flatMap(({ memberId, name }) => [name, memberId ?? name]);
  return [...names, ...(readHost(folder)?.holders ?? []), ...subagents];
}

/**
 * The author's names that are valid in every swarm. Those of an instance or subagent are left out: in the swarm of
 * another repository, the same name is someone else's.
 */
function namesInAnySwarm({ author: { name, session } }: GuardRequest): readonly string[] {
  return [name, ...(session === undefined ? [] : [sessionHolder(session)])];
}
