import { basename, dirname, join, resolve } from 'node:path';
import type { Command } from 'commander';
import { topOf } from '../../integrations/init/repository.ts';
import { stagedPaths } from '../../integrations/init/staged-paths.ts';
import { hasCode, messageOf, SwarmError } from '../../protocol/errors.ts';
import { listSubagents, readHost, sessionFolder, sessionHolder } from '../../swarm/data-dir/claude-session.ts';
import { pathFrom, realPathOf, type Surroundings, surroundingsOf } from '../../swarm/data-dir/discovery.ts';
import { openProject, type ProjectFolder } from '../../swarm/data-dir/state-folder.ts';
import type { ReservationNotice } from '../../swarm/worker/brief.ts';
import { askForReservations, reservationsIn } from '../../swarm/worker/reservations.ts';
import { mayMean } from '../../tasks/glob.ts';
import { EXIT, exitCodeOf } from '../exit.ts';
import { parseTime, type ReachOptions, withPlace } from '../options.ts';
import { packageVersion } from '../own-package.ts';
import { OPERATOR, printJson, withSwarm } from '../reach.ts';
import { claimantName } from '../task-requests.ts';

/** For git's pre-commit hook. */
export function defineGuard(command: Command): void {
  command
    .argument('[paths...]', 'relative to the repository')
    .option('--staged', 'the paths that the next commit would change')
    .option('--as <name>', 'who asks (default: as for task claim)')
    .option('--timeout <time>', 'how long to wait for the swarm before all is let through', parseTime, 2_000)
    .addHelpText(
      'after',
      `
Exit code 1: refused, and the message says who has reserved what. When the swarm is down, everything passes, with a
warning: git commit must not depend on it. "git commit --no-verify" goes past it.`,
    );
  withPlace(command, 'raft-manager guard --staged').action(executeGuard);
}

interface GuardOptions extends ReachOptions {
  readonly staged?: true;
  readonly as?: string;
}

interface Refusal {
  readonly path: string;
  readonly by: ReservationNotice;
}

async function executeGuard(given: readonly string[], options: GuardOptions): Promise<void> {
  const paths = options.staged ? [...given, ...stagedPaths()] : given;
  if (paths.length === 0 && !options.staged) throw new SwarmError('BAD_INPUT', 'name paths, or say --staged');
  const own = ownProject(options);
  const { checked, refused } = own === undefined ? { checked: false, refused: [] } : await look(paths, own, options);
  if (options.json) {
    const list = refused.map(({ path, by: { id, holder, until } }) => ({ path, reservation: id, holder, until }));
    printJson({ checked, refused: list });
  } else for (const refusal of refused) process.stderr.write(`raft-manager: ${wordsFor(refusal)}\n`);
  if (refused.length > 0) process.exitCode = EXIT.failed;
}

/** `checked`: every swarm has answered. */
async function look(paths: readonly string[], own: ProjectFolder, options: GuardOptions) {
  const swarms = new AskedSwarms(own, options);
  // Also where nothing is staged: `checked` tells whether the guard works.
  await swarms.reservationsOf(own);
  const refused: Refusal[] = [];
  for (const { names, path, project } of namedAround(paths, own)) {
    if (refused.at(-1)?.path === path) continue;
    const by = (await swarms.reservationsOf(project)).find(({ paths: patterns }) =>
      patterns.some((pattern) => names.some((name) => mayMean(pattern, name))),
    );
    if (by !== undefined) refused.push({ path, by });
  }
  return { checked: swarms.haveAnswered, refused };
}

/** Undefined when reservations cannot be checked, which stops no commit; a state folder that came with the repository cannot either. */
function ownProject({ dir, staged }: GuardOptions): ProjectFolder | undefined {
  try {
    return openProject({ dir });
  } catch (error) {
    if (!(staged && hasCode(error, 'DATA_FOREIGN')) && exitCodeOf(error) !== EXIT.unreachable) throw error;
    tellUnchecked(error);
    return undefined;
  }
}

function tellUnchecked(error: unknown): void {
  process.stderr.write(`raft-manager: reservations were not checked: ${messageOf(error)}\n`);
}

/**
 * Each path for every project that it lies in, `own` first, with its names in reservations of that project. Paths are
 * relative to the repository around the current folder.
 */
function* namedAround(paths: readonly string[], own: ProjectFolder) {
  const top = topOf(process.cwd());
  const seen = new Map<string, Surroundings>();
  for (const path of paths) {
    const given = resolve(top, path);
    const folder = realPathOf(dirname(given));
    const around = seen.get(folder) ?? surroundingsOf(folder, own);
    seen.set(folder, around);
    for (const { project, tops } of [{ project: own, tops: around.ownTops }, ...around.others]) {
      yield { path, project, names: tops.map((one) => pathFrom(one, join(folder, basename(given)))) };
    }
  }
}

/** The reservations of others, queried once from each swarm. A swarm that does not answer stops no commit. */
class AskedSwarms {
  haveAnswered = true;
  readonly #own: ProjectFolder;
  readonly #options: GuardOptions;
  readonly #answers = new Map<string, readonly ReservationNotice[]>();

  constructor(own: ProjectFolder, options: GuardOptions) {
    this.#own = own;
    this.#options = options;
  }

  async reservationsOf(project: ProjectFolder): Promise<readonly ReservationNotice[]> {
    const known = this.#answers.get(project.state);
    if (known !== undefined) return known;
    const answer = await this.#ask(project);
    this.#answers.set(project.state, answer);
    return answer;
  }

  async #ask(project: ProjectFolder): Promise<readonly ReservationNotice[]> {
    const asking = { name: OPERATOR, version: packageVersion(), timeoutMs: this.#options.timeout };
    const isOwn = project === this.#own;
    const names = isOwn ? namesOf(this.#options) : namesAnywhere(this.#options);
    try {
      const all = isOwn
        ? await withSwarm(this.#options, (client) => askForReservations(client, asking))
        : await reservationsIn(project, asking);
      return all.filter(({ holder }) => !names.includes(holder));
    } catch (error) {
      if (exitCodeOf(error) !== EXIT.unreachable) throw error;
      this.haveAnswered = false;
      tellUnchecked(error);
      return [];
    }
  }
}

/** All names under which the author of a commit may hold reservations: the user's, a task's, those of a Claude Code session. */
function namesOf(options: GuardOptions): readonly string[] {
  const { AGENT_ID: instance, CLAUDE_CODE_SESSION_ID: session } = process.env;
  const names = [...namesAnywhere(options), ...(instance === undefined ? [] : [instance])];
  if (session === undefined) return names;
  const folder = sessionFolder(openProject({ dir: options.dir }).state, session);
  const subagents = listSubagents(folder).flatMap(({ memberId, name }) => [name, memberId ?? name]);
  return [...names, ...(readHost(folder)?.holders ?? []), ...subagents];
}

/** Instances and subagents of the same name are others in the swarm of another repository. */
function namesAnywhere({ as }: GuardOptions): readonly string[] {
  const { CLAUDE_CODE_SESSION_ID: session } = process.env;
  return [claimantName(as), ...(session === undefined ? [] : [sessionHolder(session)])];
}

function wordsFor({ path, by: { holder, id, mode, paths, until } }: Refusal): string {
  const end = until === null ? 'until it is released' : `until ${new Date(until).toISOString()} unless it is renewed`;
  return `${path} is reserved by ${holder} (${id}, ${mode}: ${paths.join(' ')}) ${end}`;
}
