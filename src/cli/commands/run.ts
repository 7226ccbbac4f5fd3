import { existsSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Command } from 'commander';
import { PACKAGE_AGENTS } from '../../agents/places.ts';
import { checkExecutor, createWorkforce } from '../../executors/registry.ts';
import { type Notifier, notifyOption, openNotifier } from '../../integrations/notifications/notify.ts';
import { messageOf, SwarmError } from '../../protocol/errors.ts';
import { present } from '../../protocol/present.ts';
import { RunSession } from '../../runs/follow.ts';
import {
  endWorktrees,
  findPullRequestTarget,
  isOver,
  planWorktrees,
  readPatches,
  taskDefaults,
  type WorktreeOptions,
  withWorktrees,
} from '../../runs/landing.ts';
import { SwarmClient } from '../../swarm/client/client.ts';
import { type LaunchedSwarm, launchSwarm, type SupervisorEvent } from '../../swarm/cluster/supervisor.ts';
import { takeOverProject } from '../../swarm/cluster/take-over.ts';
import { saveRetention } from '../../swarm/data-dir/etcd-retention.ts';
import { writeWhole } from '../../swarm/data-dir/files.ts';
import type { SwarmFolder } from '../../swarm/data-dir/layout.ts';
import { createSwarm, executorOf, loadRoster, type Roster } from '../../swarm/data-dir/roster.ts';
import {
  closeRun,
  findUnfinishedRun,
  newRunFolder,
  pruneRuns,
  type RunOrder,
  removeRun,
  saveRunCosts,
  saveRunOrder,
} from '../../swarm/data-dir/run-folder.ts';
import { type ProjectFolder, prepareStateFolder } from '../../swarm/data-dir/state-folder.ts';
import {
  checkCapabilities,
  checkVariables,
  checkWork,
  inWorktrees,
  readTaskFile,
  type TaskFile,
} from '../../swarm/task-file/task-file.ts';
import type { TaskSpec } from '../../tasks/command.ts';
import type { Decisions } from '../../tasks/decision.ts';
import { secretWarning } from '../../tasks/secrets.ts';
import { spendingOf } from '../../tasks/spending.ts';
import type { UsageLimits } from '../../tasks/usage.ts';
import { type CompactOptions, chooseRetention } from '../compact-etcd.ts';
import { EXIT, exitCodeOf, Interrupts } from '../exit.ts';
import {
  DEFAULT_INSTANCES,
  type FoundingOptions,
  foundingOptions,
  planFromOptions,
  stepsIn,
  workforceFrom,
} from '../founding-options.ts';
import { type BudgetOptions, budgetOf, type PlaceOptions, retriesOption, withPlace } from '../options.ts';
import { NODE_COMMAND, ownCommand, packageVersion } from '../own-package.ts';
import { clusterStatusOf, printLine, printResult, tableOptions } from '../reach.ts';
import { claimantName } from '../task-requests.ts';
import { openRunDisplay, type RunDisplay } from '../view/run-display.ts';
import { endWords, type RunReport, reportJson, reportLines } from '../view/run-report.ts';

/** Starts a swarm, works through a task file, reports, and stops the swarm. */
export function defineRun(command: Command): void {
  withPlace(command.argument('[file]', 'task file, YAML or JSON; "-" reads standard input'))
    .addOption(retriesOption())
    .addOption(notifyOption())
    .option('--keep', "keep the run's folder when it is over")
    .option('--report <file>', 'write what has happened as one HTML page: who worked when, costs, changes')
    .option('--resume', 'go on with the latest run that was broken off')
    .addHelpText(
      'after',
      `
Ctrl-C once: running tasks are brought to an end or handed back, then everything stops.
Ctrl-C twice: everything stops now. Either way "raft-manager run --resume" goes on.

Examples:
  raft-manager run tasks.yaml
  raft-manager run plan.yaml --executor claude-code --into main
  raft-manager run tasks.yaml --report run.html
  raft-manager run tasks.yaml --agents 5 --agent-file .claude/agents/builder.md --json`,
    )
    .action(async (file: string | undefined, options: RunOptions) => {
      process.exitCode = await executeRun(file, options);
    });
  withWorktrees(command);
  for (const option of foundingOptions()) command.addOption(option);
}

interface RunOptions extends PlaceOptions, FoundingOptions, WorktreeOptions {
  readonly keep?: true;
  readonly resume?: true;
  readonly retries?: number;
  readonly notify?: string;
  readonly report?: string;
}

/** A run before its swarm starts. */
interface OrderedRun {
  readonly folder: SwarmFolder;
  readonly order: RunOrder;
  /** Tasks of a resumed run whose work has changed. */
  readonly changed?: readonly TaskSpec[];
}

const STATUS_TIMEOUT_MS = 1_000;

/** The agent for tasks in worktrees: it may edit files, as nothing but the worktree is in its reach. */
const CODER = join(PACKAGE_AGENTS, 'coder.md');

/** Carries out `run` from the first check to the report. Returns the exit code. */
async function executeRun(file: string | undefined, options: RunOptions): Promise<number> {
  if (options.resume) return resumeRun(options);
  const run = await foundRun(file, options, await takeOverProject({ dir: options.dir }));
  // A run that never started has nothing to resume.
  return carryOut({ ...run, onUnfit: () => removeRun(run.folder) }, options);
}

/**
 * Goes on with the latest unfinished run. Returns the exit code. With `decisions` it tries these tasks again and leaves other
 * failed and parked ones as they are.
 */
export async function resumeRun(options: CarryOptions, decisions?: Decisions): Promise<number> {
  const run = await unfinishedRun(await takeOverProject({ dir: options.dir }), options);
  const decided = decisions && { by: claimantName(undefined), decisions };
  return carryOut({ ...run, onUnfit: () => undefined, ...present({ decided }) }, options);
}

type CarryOptions = PlaceOptions &
  BudgetOptions &
  CompactOptions &
  Pick<RunOptions, 'keep' | 'notify' | 'pr' | 'report'>;

async function carryOut(
  run: Pick<Conduct, 'onUnfit' | 'decided'> & OrderedRun,
  options: CarryOptions,
): Promise<number> {
  const { folder, order } = run;
  if (options.report !== undefined) checkReportFile(options.report);
  const startedAt = Date.now();
  const repeated = new Set(order.tasks.filter(({ retries }) => retries === undefined).map(({ id }) => id));
  const display = openRunDisplay({ swarm: order.key, startedAt, repeated, quiet: options.json === true });
  const warn = (line: string): void => display.onChanged(line);
  const notifier =
    options.notify === undefined ? undefined : openNotifier(options.notify, { run: basename(order.taskFile), warn });
  const interrupts = new Interrupts();
  const interrupted = new AbortController();
  const { signal } = interrupted;
  void interrupts.first.then(() => interrupted.abort());
  try {
    const budget = budgetOf(options);
    const conducted = await conduct({ ...run, startedAt, display, interrupts, budget, ...present({ notifier }) });
    display.close();
    const { tasks } = conducted;
    const { worktrees } = order;
    // Afterwards the branches may be gone.
    const changes = options.report === undefined ? undefined : await readPatches(worktrees, tasks);
    const merged = worktrees && (await endWorktrees(order, worktrees, { signal, tasks }));
    const report = { ...conducted, ...present({ merged }) };
    await finish(folder, report, options);
    if (options.report !== undefined && changes !== undefined) {
      const { runPage } = await import('../view/run-page.ts');
      writeWhole(resolve(options.report), runPage({ ...report, ...changes, name: basename(order.taskFile) }), 0o644);
      if (!options.json) printLine(`the report: ${resolve(options.report)}`);
    }
    // Who has interrupted the run knows that it has ended.
    await notifier?.end(signal.aborted ? undefined : endWords(report));
    const isDone = tasks.every(({ state }) => state === 'completed') && merged?.verified !== false;
    return isDone ? EXIT.ok : EXIT.failed;
  } catch (error) {
    await notifier?.end(messageOf(error));
    throw error;
  } finally {
    display.close();
    interrupts.close();
  }
}

/** Before hours of work. @throws SwarmError BAD_INPUT when there can be no such file. */
function checkReportFile(path: string): void {
  const folder = dirname(resolve(path));
  const isFolder = statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
  if (existsSync(folder) && !isFolder) return;
  const why = isFolder ? 'it is a folder' : `there is no folder ${folder}`;
  throw new SwarmError('BAD_INPUT', `--report cannot write ${path}: ${why}`);
}

/** Takes over what has changed in the task file since the run was interrupted. */
async function unfinishedRun(project: ProjectFolder, options: CarryOptions): Promise<OrderedRun> {
  const { pr } = options;
  const { folder, order: found } = findUnfinishedRun(project);
  const order = pr ? await withPullRequest(found) : found;
  if (pr) saveRunOrder(folder, order);
  const roster = loadRoster(folder);
  saveRetention(folder, chooseRetention(options, { ...roster, isNew: false }));
  const executor = await createWorkforce(roster.nodes.map((node) => executorOf(roster, node)));
  await checkExecutor(executor, process.env);
  if (statSync(order.taskFile, { throwIfNoEntry: false })?.isFile() !== true) {
    process.stderr.write(`raft-manager: ${order.taskFile} is gone; the run continues with the tasks as they were\n`);
    return { folder, order };
  }
  const taskFile = await resumedFile(order);
  checkWork(taskFile, executor);
  checkVariables(taskFile, process.env);
  const { added, changed, tasks } = compareTasks(order.tasks, taskFile.tasks);
  if (added.length > 0) {
    process.stderr.write(`raft-manager: not part of this run, because they are new: ${added.join(', ')}\n`);
  }
  const resumed = { ...order, tasks };
  saveRunOrder(folder, resumed);
  return { folder, order: resumed, changed };
}

/** The task file as it is now. Tasks in worktrees keep their branches and the commit at which the run began. */
async function resumedFile({ besides, retries, taskFile: path, tasks, worktrees }: RunOrder): Promise<TaskFile> {
  const file = await readTaskFile(path, besides ?? { given: present({ retries }) });
  const base = tasks.find(({ worktree }) => worktree !== undefined)?.worktree?.base;
  return worktrees === undefined || base === undefined ? file : inWorktrees(file, { run: worktrees.run, base });
}

async function withPullRequest(order: RunOrder): Promise<RunOrder> {
  const { worktrees } = order;
  if (worktrees === undefined) throw new SwarmError('BAD_INPUT', '--pr needs a run whose tasks work on branches');
  const pullRequest = await findPullRequestTarget(worktrees.repository, worktrees.into);
  return { ...order, worktrees: { ...worktrees, pullRequest } };
}

/** What has changed in a task file since the run began. A task that was removed from the file stays in the run. */
function compareTasks(before: readonly TaskSpec[], now: readonly TaskSpec[]) {
  const latest = new Map(now.map((task) => [task.id, task]));
  const tasks = before.map((task) => latest.get(task.id) ?? task);
  const known = new Set(before.map(({ id }) => id));
  return {
    tasks,
    changed: tasks.filter((task, at) => !isDeepStrictEqual(task, before[at])),
    added: now.map(({ id }) => id).filter((id) => !known.has(id)),
  };
}

/** Checks the input, then creates the run's folder. */
async function foundRun(file: string | undefined, options: RunOptions, project: ProjectFolder): Promise<OrderedRun> {
  if (file === undefined) {
    throw new SwarmError('BAD_INPUT', 'name a task file, e.g. "raft-manager run tasks.yaml", or use --resume');
  }
  const agents = options.worker?.length ?? options.agents ?? DEFAULT_INSTANCES;
  const besides = { given: taskDefaults(options), otherwise: await stepsIn(options.agentFile ?? []) };
  const read = await readTaskFile(file, besides);
  const { taskFile, worktrees } = await planWorktrees(read, { cwd: process.cwd(), agents, options });
  checkWork(taskFile, await workforceFrom(options));
  checkVariables(taskFile, process.env);
  const warning = secretWarning(taskFile.tasks);
  if (warning !== undefined) process.stderr.write(`raft-manager: ${warning}\n`);
  const folder = newRunFolder(project);
  const key = folder.root.slice(project.runs.length + 1);
  const founding =
    worktrees === undefined || options.agentFile !== undefined ? options : { ...options, agentFile: [CODER] };
  const planned = await planFromOptions(founding, { project, name: key, secured: false });
  const roster: Roster = { ...planned, ...present({ worktrees: worktrees?.root, verifyJobs: options.verifyJobs }) };
  checkCapabilities(taskFile, await capabilitiesOf(roster));
  const retentionMs = chooseRetention(options, { ...roster, isNew: true });
  prepareStateFolder(project.state);
  pruneRuns(project);
  saveRetention(createSwarm(folder.root, roster), retentionMs);
  const { retries } = options;
  const order = { taskFile: resolve(file), key, tasks: taskFile.tasks, besides, ...present({ retries, worktrees }) };
  saveRunOrder(folder, order);
  return { folder, order };
}

async function capabilitiesOf(roster: Roster): Promise<{ id: string; capabilities: readonly string[] }[]> {
  const { loadAgentFile } = await import('../../agents/load.ts');
  return Promise.all(
    roster.nodes.map(async ({ id, agentFile }) => {
      return { id, capabilities: (await loadAgentFile(agentFile)).capabilities };
    }),
  );
}

interface Conduct extends OrderedRun {
  readonly startedAt: number;
  readonly display: RunDisplay;
  readonly interrupts: Interrupts;
  readonly budget: UsageLimits;
  readonly decided?: { readonly by: string; readonly decisions: Decisions };
  readonly notifier?: Notifier;
  /** The swarm cannot be started with these options. */
  onUnfit(): void;
}

/** Starts the swarm, submits the tasks, and follows them until all have ended or the user stops the run. */
async function conduct(job: Conduct): Promise<RunReport> {
  const { folder, startedAt, display, interrupts } = job;
  const client = new SwarmClient({
    folder,
    name: `run-${process.pid}`,
    version: packageVersion(),
    onNotice: (notice) => session.onNotice(notice),
    onRelinked: () => session.onRelinked(),
  });
  const { engine, name, nodes } = loadRoster(folder);
  const voters = nodes.filter(({ voter }) => voter);
  const session = new RunSession({
    ...job,
    client,
    voters: voters.map(({ id }) => id),
    ...(engine === undefined ? {} : { needed: 1 }),
    isAttended: process.stdout.isTTY === true,
  });
  const swarm = await launch(job, (event) => session.onSupervisor(event));
  const sampler = display.wantsStatus
    ? setInterval(() => void clusterStatusOf(folder, STATUS_TIMEOUT_MS).then(display.onStatus), 500)
    : undefined;
  try {
    await Promise.race([session.begin(), session.settled]);
    await Promise.race([session.settled, interrupts.first.then(() => session.windDown())]);
    const tasks = await session.tasks();
    const { coordinator = null, elections, term } = display.leadership;
    return {
      swarm: name,
      coordinator,
      term,
      elections,
      tasks,
      durationMs: Date.now() - startedAt,
      exhausted: session.exhausted ?? null,
    };
  } finally {
    clearInterval(sampler);
    await client.close();
    await swarm.stop();
  }
}

async function launch(
  { folder, display, interrupts, onUnfit }: Conduct,
  onEvent: (event: SupervisorEvent) => void,
): Promise<LaunchedSwarm> {
  try {
    const swarm = await launchSwarm({ folder, nodeCommand: NODE_COMMAND, onEvent });
    interrupts.onSecond(() => {
      display.close();
      process.stderr.write(`raft-manager: stopped at once; "${ownCommand()} run --resume" goes on\n`);
      void swarm.supervisor.halt().then(() => process.exit(EXIT.failed));
    });
    return swarm;
  } catch (error) {
    if (exitCodeOf(error) === EXIT.usage) onUnfit();
    throw error;
  }
}

/** Removes a run that is over, also where its log is in etcd. */
async function removeAll(folder: SwarmFolder): Promise<void> {
  const roster = loadRoster(folder);
  if (roster.engine !== undefined) {
    const { removeLog } = await import('../../compose.ts');
    await removeLog(roster).catch((error: unknown) => {
      process.stderr.write(`raft-manager: the log of this run is left in etcd: ${messageOf(error)}\n`);
    });
  }
  removeRun(folder);
}

async function finish(folder: SwarmFolder, report: RunReport, options: CarryOptions): Promise<void> {
  saveRunCosts(folder, report.tasks.flatMap(spendingOf));
  const hasEnded = isOver(report.tasks);
  if (hasEnded && options.keep !== true) await removeAll(folder);
  else if (hasEnded) closeRun(folder);
  const outputFile = (taskId: string): string => join(folder.root, 'output', `${taskId}.txt`);
  for (const { id, hooks, output, state } of report.tasks) {
    if (state !== 'failed') continue;
    const texts = [...hooks.flatMap(({ stdout, stderr }) => [stdout, stderr]), output];
    writeWhole(outputFile(id), texts.filter((text) => text !== '').join('\n'), 0o600);
  }
  const shown = { resume: `${ownCommand()} run --resume`, outputFile, ...tableOptions() };
  printResult(options, reportJson(report), () => ['', ...reportLines(report, shown)]);
}
