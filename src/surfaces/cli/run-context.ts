/** The `RunContext` and the `Project` of this process. */
import { present } from '#base/values/present.ts';
import { Project } from '#runs/project/project.ts';
import type { RunContext } from '#runs/record/context.ts';
import { openProject, type ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import { warn } from './exit.ts';
import type { PlaceOptions, ReachOptions } from './options.ts';
import { packageVersion } from './own-package.ts';
import { OPERATOR } from './reach.ts';

type Options = PlaceOptions & Partial<Pick<ReachOptions, 'timeout'>> & Pick<RunContext, 'timeLimit'>;

/**
 * The context for a command that may start a swarm. It takes over the state directory.
 *
 * @throws SwarmError DATA_FOREIGN
 */
export async function runContext(options: Options): Promise<RunContext> {
  const { takeOverProject } = await import('#swarm/hosting/take-over.ts');
  return contextOf(await takeOverProject({ dir: options.dir, warn }), options);
}

/**
 * The context for a command that leaves the state directory as it finds it.
 *
 * @throws SwarmError DATA_FOREIGN
 */
export function readContext(options: Options): RunContext {
  return contextOf(openProject({ dir: options.dir }), options);
}

/** The context for a command that needs no running swarm, and so also works after the swarm has lost its directory. */
export function offlineContext(options: Options): RunContext {
  return contextOf(openProject({ dir: options.dir, allowReplaced: true }), options);
}

/** Opens the project for a command that leaves the state directory as it finds it. */
export function readProject(options: Options): Project {
  return new Project(readContext(options));
}

export function contextOf(project: ProjectFolder, { timeLimit, timeout: timeoutMs }: Options): RunContext {
  return {
    project,
    cwd: process.cwd(),
    environment: process.env,
    identity: { name: OPERATOR, version: packageVersion(), ...present({ timeoutMs }) },
    timeLimit,
    warn,
    removeLog: async (roster) => (await import('#compose/log.ts')).removeLog(roster),
  };
}
