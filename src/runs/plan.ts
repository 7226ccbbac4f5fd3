/** Validates a new run and creates its directory. No process is started. */
import { join, resolve } from 'node:path';
import { loadAgentFile } from '../agents/load.ts';
import { PACKAGE_AGENTS } from '../agents/places.ts';
import { DEFAULT_INSTANCES } from '../protocol/limits.ts';
import { present } from '../protocol/present.ts';
import { stepsIn } from '../swarm/cluster/agent-commands.ts';
import { type BootstrapOptions, planFromOptions, workforceFrom } from '../swarm/cluster/bootstrap.ts';
import { chooseRetention, saveRetention } from '../swarm/data-dir/etcd-retention.ts';
import type { SwarmFolder } from '../swarm/data-dir/layout.ts';
import { createSwarmFolder, type Roster } from '../swarm/data-dir/roster.ts';
import { newRunFolder, pruneRuns, type RunOrder, saveRunOrder } from '../swarm/data-dir/run-folder.ts';
import { type ProjectFolder, prepareStateFolder } from '../swarm/data-dir/state-folder.ts';
import { checkCapabilities, checkVariables, checkWork, readTaskFile } from '../swarm/task-file/task-file.ts';
import type { TaskSpec } from '../tasks/command.ts';
import { secretWarning } from '../tasks/secrets.ts';
import { planWorktrees, taskDefaults, type WorktreeOptions } from './worktree-plan.ts';

export interface PlanOptions extends BootstrapOptions, WorktreeOptions {
  /** Additional attempts after a failure, for tasks that do not set their own. */
  readonly retries?: number;
  /** How many `verify` commands may run concurrently. */
  readonly verifyJobs?: number;
}

/** The project of a run, and its caller. */
export interface PlanContext {
  readonly project: ProjectFolder;
  /** A directory inside the repository that the tasks work on. */
  readonly cwd: string;
  /** The variables that the instances will inherit. */
  readonly environment: NodeJS.ProcessEnv;
  warn(text: string): void;
}

/** A run whose directory exists and whose swarm is not running. */
export interface PlannedRun {
  readonly kind: 'new' | 'resumed';
  readonly folder: SwarmFolder;
  readonly order: RunOrder;
  /** Tasks that were edited in the task file since the run was interrupted. */
  readonly changed: readonly TaskSpec[];
}

/** The default agent for tasks in worktrees. It may edit files, because the worktree isolates its changes. */
const CODER = join(PACKAGE_AGENTS, 'coder.md');

/**
 * Plans a run of the task file at `path`; `-` is standard input.
 *
 * @throws SwarmError BAD_INPUT for an invalid file or options, or tasks that no instance can run; HOOK_DENIED; DISK_FULL.
 */
export async function planRun(path: string, options: PlanOptions, context: PlanContext): Promise<PlannedRun> {
  const { cwd, environment, project, warn } = context;
  const agents = options.worker?.length ?? options.agents ?? DEFAULT_INSTANCES;
  const defaults = { given: taskDefaults(options), otherwise: await stepsIn(options.agentFile ?? []) };
  const file = await readTaskFile(path, defaults);
  const { taskFile, worktrees } = await planWorktrees(file, { cwd, agents, options, warn });
  checkWork(taskFile, await workforceFrom(options));
  checkVariables(taskFile, environment);
  const warning = secretWarning(taskFile.tasks);
  if (warning !== undefined) warn(warning);

  const folder = newRunFolder(project);
  const key = folder.root.slice(project.runs.length + 1);
  const swarmOptions = worktrees === undefined ? options : { ...options, agentFile: options.agentFile ?? [CODER] };
  const planned = await planFromOptions(swarmOptions, { ...context, name: key, secured: false });
  const roster: Roster = { ...planned, ...present({ worktrees: worktrees?.root, verifyJobs: options.verifyJobs }) };
  checkCapabilities(taskFile, await capabilitiesOf(roster));
  const retentionMs = chooseRetention(options, { ...roster, isNew: true }, environment);

  prepareStateFolder(project.state);
  pruneRuns(project);
  saveRetention(createSwarmFolder(folder.root, roster), retentionMs);
  const order: RunOrder = {
    taskFile: resolve(path),
    key,
    tasks: taskFile.tasks,
    besides: defaults,
    ...present({ retries: options.retries, worktrees }),
  };
  saveRunOrder(folder, order);
  return { kind: 'new', folder, order, changed: [] };
}

function capabilitiesOf({ nodes }: Roster): Promise<{ id: string; capabilities: readonly string[] }[]> {
  return Promise.all(
    nodes.map(async ({ id, agentFile }) => ({ id, capabilities: (await loadAgentFile(agentFile)).capabilities })),
  );
}
