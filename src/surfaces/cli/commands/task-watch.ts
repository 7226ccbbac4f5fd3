import { SwarmError } from '#base/errors/errors.ts';
import { plain, plainLines } from '#base/shell/plain-text.ts';
import { isGoalOpen } from '#consensus/tasks/goal/goal.ts';
import { awaitsLanding, type RunJson } from '#consensus/tasks/run/run.ts';
import { isSettled, type TaskJson } from '#consensus/tasks/task/task.ts';
import { checkResultOf } from '#runs/land/manual-merge.ts';
import type { Project } from '#runs/project.ts';
import { taskAfter } from '#runs/read/progress.ts';
import type { RunChange } from '#runs/read/watch.ts';
import type { Run } from '#runs/run.ts';
import { goalHeadline, isCompletedUnmet } from '#views/goal-report.ts';
import { interruptionLines } from '#views/interruption.ts';
import { isWorkDone, setupLines } from '#views/run-result.ts';
import { EXIT, warn } from '../exit.ts';
import { warnOfInterruptions } from '../interrupted-runs.ts';
import type { RunChoice } from '../options.ts';
import { ownCommand } from '../own-package.ts';
import { printLine, printResult, reachableFolder } from '../reach.ts';
import { readProject } from '../run-context.ts';
import { runLine } from '../view/run-lines.ts';
import { endEvents, type ProgressEvent, RunProgress } from '../view/run-progress.ts';

/** Follows one task until it finishes, one run until it stops, or all tasks until the command is interrupted. */
export async function watchTasks(name: string | undefined, options: RunChoice): Promise<void> {
  if (name !== undefined) return watchTask(name, options);
  if (options.run !== undefined) return watchRun(options.run, options);
  const project = readProject(options);
  if (!options.json) await warnOfInterruptions(project);
  const { run } = await project.current();
  await printChanges(run.watch(interruptSignal(), 'swarm-silent'), options);
}

async function watchTask(name: string, options: RunChoice): Promise<void> {
  const project = readProject(options);
  const { id, run, shown: task } = await project.task(name, { run: options.run, view: 'caller' });
  const { runId = null } = task;
  let last: TaskJson = task;
  let printed: TaskJson | undefined;
  if (!isSettled(task.state)) {
    // A task without a run has no host that could stop, so its swarm is checked instead.
    if (runId === null) await reachableFolder(options);
    // The caller's current run cannot be read once its swarm has stopped.
    const watched = runId === null ? run : await project.run(runId);
    const signal = interruptSignal();
    printed = await printUntilSettled(watched, { id, signal }, options);
    if (signal.aborted) return;
    last = printed ?? (await watched.task(id)) ?? task;
  }
  if (!isSettled(last.state)) {
    const resume = `resume it with "${ownCommand()} runs resume ${runId}"`;
    const state = last.interrupted ? 'interrupted, because' : `${last.state}, but`;
    throw new SwarmError('NOT_RUNNING', `${name} is ${state} its run has stopped; ${resume}`);
  }
  if (printed === undefined) printEnd({ ...last, id }, options);
  if (!(await hasPassed(last, project))) process.exitCode = EXIT.failed;
  for (const warning of await checkResultOf(process.cwd(), { ...task, merged: last.merged })) warn(warning);
}

/** A check also completes when its unmet criteria become tasks. */
async function hasPassed(task: TaskJson, project: Project): Promise<boolean> {
  if (!isCompletedUnmet(task) || task.runId == null) return task.state === 'completed';
  return !isGoalOpen((await project.run(task.runId)).record.goal);
}

/** Follows a run until it stops. Sets exit code 1 unless all of its tasks have completed and its goal is not open. */
export async function watchRun(name: string | undefined, options: RunChoice): Promise<void> {
  const project = readProject(options);
  const run = await project.runFor('watch', name);
  const isLive = run.record.state === 'running';
  const signal = isLive ? interruptSignal() : undefined;
  const reported = isLive ? await printChanges(run.watch(signal), options) : new Set();
  if (signal?.aborted) return;
  const stopped = await project.run(run.record.key);
  const tasks = await stopped.tasks();
  // The task that stops the run may have been parked before the watch started.
  const isUnreported = (task: TaskJson): boolean => ['parked', 'failed'].includes(task.state) && !reported.has(task.id);
  for (const task of isLive ? tasks.filter(isUnreported) : tasks) printEnd(task, options);
  const { goal, result, state } = stopped.record;
  const headline = plainLines(goalHeadline(goal) ?? '');
  if (!options.json) printLine([`run ${run.id}: ${state}`, ...headline, ...setupLines(result)].join('\n'));
  if (result?.error != null) warn(plain(result.error));
  if (!options.json) for (const line of nextSteps(stopped.record)) warn(line);
  if (state !== 'finished' || !isWorkDone(stopped.record, tasks)) process.exitCode = EXIT.failed;
}

function nextSteps(run: RunJson): readonly string[] {
  if (run.state === 'needs-review') return [`to continue, run "${ownCommand()} review --run ${run.id}"`];
  if (awaitsLanding(run))
    return [`to land it${isGoalOpen(run.goal) ? ' anyway' : ''}, run "${ownCommand()} land ${run.id}"`];
  return interruptionLines([run], ownCommand());
}

function print(event: ProgressEvent, options: RunChoice): void {
  printResult(options, event, runLine(event));
}

/** For a task that finished before the watch started. */
function printEnd(task: TaskJson, options: RunChoice): void {
  if (isSettled(task.state)) for (const event of endEvents(task)) print(event, options);
}

function interruptSignal(): AbortSignal {
  const interrupt = new AbortController();
  process.once('SIGINT', () => interrupt.abort());
  return interrupt.signal;
}

/** Returns the ids of the tasks that it has reported as parked or failed. */
async function printChanges(changes: AsyncIterable<RunChange>, options: RunChoice): Promise<ReadonlySet<string>> {
  const progress = new RunProgress({ swarm: '', startedAt: Date.now(), phases: 'merge' });
  const reported = new Set<string>();
  for await (const change of changes) {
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
  options: RunChoice,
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
