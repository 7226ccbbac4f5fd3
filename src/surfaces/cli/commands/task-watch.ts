import { SwarmError } from '#base/errors/errors.ts';
import { plain } from '#base/shell/plain-text.ts';
import { present } from '#base/values/present.ts';
import { goalStanding } from '#domain/goal/standing.ts';
import { isSettled, type TaskJson } from '#domain/task/task.ts';
import { taskAfter } from '#runs/inspect/progress.ts';
import { readDelay } from '#runs/inspect/timing/delays.ts';
import type { Project } from '#runs/project/project.ts';
import type { NamedRun, Run } from '#runs/project/run.ts';
import { readGitFacts } from '#runs/read/git-facts.ts';
import type { RunChange } from '#runs/read/watch.ts';
import { checkResultOf } from '#runs/result/manual-merge.ts';
import { isCompletedUnmet } from '#views/goal-report.ts';
import { type NamedItems, withItemNamesIn } from '#views/item-names.ts';
import { isWorkDone } from '#views/run-result.ts';
import { EXIT, warn } from '../exit.ts';
import { warnOfInterruptions } from '../interrupted-runs.ts';
import type { RunChoice } from '../options.ts';
import { ownCommand } from '../own-package.ts';
import { printLine, printLines, printResult, reachableFolder, screenOptions } from '../reach.ts';
import { readProject } from '../run-context.ts';
import { LogFilter, logFilter } from '../view/log-filter.ts';
import { runLine } from '../view/run-lines.ts';
import { endEvents, type ProgressEvent, RunProgress } from '../view/run-progress.ts';
import { reportLines } from '../view/run-report.ts';

type WatchOptions = RunChoice & { readonly verbose?: true };

/** The options of the command, and the items of the watched run. */
type Printing = RunChoice & { readonly items: NamedItems | undefined };

/** Follows one task until it finishes, one run until it stops, or all tasks until the command is interrupted. */
export async function watchTasks(name: string | undefined, options: RunChoice): Promise<void> {
  if (name !== undefined) return watchTask(name, options);
  if (options.run !== undefined) return watchRun(options.run, options);
  const project = readProject(options);
  if (!options.json) await warnOfInterruptions(project);
  const { run } = await project.current();
  await printChanges(run.watch(interruptSignal(), 'swarm-silent'), { ...options, items: run.record?.goal?.items });
}

async function watchTask(name: string, options: RunChoice): Promise<void> {
  const project = readProject(options);
  const { id, run, shown: task } = await project.task(name, { run: options.run, view: 'caller' });
  const { runId = null } = task;
  const printing = { ...options, items: run.record?.goal?.items };
  let last: TaskJson = task;
  let printed: TaskJson | undefined;
  if (!isSettled(task.state)) {
    // A task without a run has no host that could stop, so its swarm is checked instead.
    if (runId === null) await reachableFolder(options);
    // The caller's current run cannot be read once its swarm has stopped.
    const watched = runId === null ? run : await project.run(runId);
    const signal = interruptSignal();
    printed = await printUntilSettled(watched, { id, signal }, printing);
    if (signal.aborted) return;
    last = printed ?? (await watched.task(id)) ?? task;
  }
  if (!isSettled(last.state)) {
    const resume = `resume it with "${ownCommand()} runs resume ${runId}"`;
    const state = last.interrupted ? 'interrupted, because' : `${last.state}, but`;
    throw new SwarmError('NOT_RUNNING', `${name} is ${state} its run has stopped; ${resume}`);
  }
  if (printed === undefined) printEnd({ ...last, id }, printing);
  if (!(await hasPassed(last, project))) process.exitCode = EXIT.failed;
  for (const warning of await checkResultOf(process.cwd(), { ...task, merged: last.merged })) warn(warning);
}

/** A check also completes when its unmet criteria become tasks. */
async function hasPassed(task: TaskJson, project: Project): Promise<boolean> {
  if (!isCompletedUnmet(task) || task.runId == null) return task.state === 'completed';
  return goalStanding((await project.run(task.runId)).record.goal).mayLand;
}

/** Follows a run until it stops. Sets exit code 1 unless all of its tasks have completed and its goal is not open. */
export async function watchRun(name: string | undefined, options: WatchOptions): Promise<void> {
  const project = readProject(options);
  const run = await project.runFor('watch', name);
  const isLive = run.record.state === 'running';
  const signal = isLive ? interruptSignal() : undefined;
  const filter = options.json ? new LogFilter('all') : logFilter(options, run.context.project);
  const printing = { ...options, items: run.record.goal?.items };
  const reported = isLive
    ? await printChanges(run.watch(signal), printing, { filter, runId: run.record.id })
    : new Set();
  if (signal?.aborted) return;
  const stopped = await project.run(run.record.key);
  const { record } = stopped;
  const tasks = await stopped.tasks();
  // The task that stops the run may have been parked before the watch started.
  const isUnreported = (task: TaskJson): boolean => ['parked', 'failed'].includes(task.state) && !reported.has(task.id);
  const missed = isLive ? tasks.filter(isUnreported) : tasks;
  if (filter.showsChecks) for (const task of missed) printEnd(task, printing);
  if (!options.json) printLines([...(isLive ? [''] : []), ...(await endingOf(stopped, tasks, options))]);
  else if (record.result?.error != null) warn(plain(record.result.error));
  if (record.state !== 'finished' || !isWorkDone(record, tasks)) process.exitCode = EXIT.failed;
}

async function endingOf(
  { context, record: run }: NamedRun,
  tasks: readonly TaskJson[],
  options: WatchOptions,
): Promise<readonly string[]> {
  const git = await readGitFacts(context, { run, tasks });
  const durationMs = (run.endedAt ?? Date.now()) - run.createdAt;
  const delay = readDelay(context.project.state, run, tasks);
  return reportLines({ run, tasks, durationMs }, { command: ownCommand(), delay, git, ...screenOptions(options) });
}

function print(event: ProgressEvent, options: Printing): void {
  printResult(options, event, runLine(withItemNamesIn(event, options.items)));
}

/** Prints the final events of a task that finished while no watch saw it. Does nothing for an unsettled task. */
function printEnd(task: TaskJson, options: Printing): void {
  if (isSettled(task.state)) for (const event of endEvents(task)) print(event, options);
}

function interruptSignal(): AbortSignal {
  const interrupt = new AbortController();
  process.once('SIGINT', () => interrupt.abort());
  return interrupt.signal;
}

/** Returns the ids of the tasks that it has reported as parked or failed. */
async function printChanges(
  changes: AsyncIterable<RunChange>,
  options: Printing,
  { filter, runId }: { readonly filter?: LogFilter; readonly runId?: string } = {},
): Promise<ReadonlySet<string>> {
  const progress = new RunProgress({ swarm: '', startedAt: Date.now(), phases: 'merge', ...present({ filter }) });
  const reported = new Set<string>();
  let isAnnounced = runId === undefined || options.json === true;
  for await (const change of changes) {
    if (!isAnnounced) printLine(`watching run ${runId}; Ctrl-C stops only the watch`);
    isAnnounced = true;
    for (const event of change.type === 'resync' ? [] : progress.take(change)) {
      print(event, options);
      if (event.type === 'parked' || event.type === 'failed') reported.add(event.taskId);
    }
  }
  return reported;
}

/** Returns the settled task; undefined if the watch ends first. */
async function printUntilSettled(
  run: Run,
  { id, signal }: { readonly id: string; readonly signal: AbortSignal },
  options: Printing,
): Promise<TaskJson | undefined> {
  const progress = new RunProgress({ swarm: '', startedAt: Date.now(), phases: 'all' });
  for await (const change of run.watch(signal)) {
    const task = await taskAfter(run, id, change);
    const { events, index } = change.type === 'applied' ? change : { events: [], index: 0 };
    // The other tasks of its batch are left out, so that each event names this task.
    const ofTask = events.filter((event) => 'taskId' in event && event.taskId === id);
    const tasks = task === undefined ? [] : [task];
    for (const event of progress.take({ type: 'applied', index, events: ofTask, tasks })) print(event, options);
    if (task === undefined || !isSettled(task.state)) continue;
    if (change.type === 'resync') printEnd(task, options);
    return task;
  }
  return undefined;
}
