import { SwarmError } from '../../protocol/errors.ts';
import { withCatalog } from '../../runs/catalog.ts';
import { checkResultOf } from '../../runs/manual-merge.ts';
import { defaultRun, findTask, listTasks } from '../../runs/task-access.ts';
import { waitForRun } from '../../runs/wait.ts';
import { ClusterClient } from '../../swarm/client/client.ts';
import { recordOf } from '../../swarm/client/task-requests.ts';
import type { SwarmFolder } from '../../swarm/data-dir/layout.ts';
import type { Notice } from '../../swarm/port.ts';
import { allCompleted } from '../../tasks/completion.ts';
import { isSettled, type TaskJson } from '../../tasks/task.ts';
import { bareId } from '../../tasks/task-id.ts';
import { EXIT, warn } from '../exit.ts';
import type { RunChoice } from '../options.ts';
import { ownCommand, packageVersion } from '../own-package.ts';
import { printLine, printResult, reachableFolder } from '../reach.ts';
import { readContext } from '../run-context.ts';
import { runLine } from '../view/run-lines.ts';
import { endEvents, type ProgressEvent, RunProgress } from '../view/run-progress.ts';

/** Follows one task until it finishes, one run until it stops, or all tasks until the command is interrupted. */
export async function watchTasks(name: string | undefined, options: RunChoice): Promise<void> {
  if (name !== undefined) return watchTask(name, options);
  if (options.run !== undefined) return watchRun(options.run, options);
  const folder = await reachableFolder(options);
  await follow({ folder, runId: await defaultRun(readContext(options)) }, options);
}

async function watchTask(name: string, options: RunChoice): Promise<void> {
  const find = () => findTask(readContext(options), name, options);
  const { folder, run, task } = await find();
  const runId = task.runId ?? undefined;
  const id = bareId(task.id);
  const isLive = !isSettled(task.state) && (run === undefined || run.state === 'running');
  // A task without a run has no host that could stop, so its swarm is checked instead.
  if (isLive && runId === undefined) await reachableFolder(options);
  const end = isLive ? await follow({ folder, runId, id }, options) : 'stopped';
  if (end === 'interrupted') return;
  const last = end === 'stopped' ? (isLive ? (await find()).task : task) : end;
  if (!isSettled(last.state)) {
    const resume = `resume it with "${ownCommand()} runs resume ${runId}"`;
    throw new SwarmError('NOT_RUNNING', `${name} is ${last.state}, but its run has stopped; ${resume}`);
  }
  if (end === 'stopped') printEnd({ ...last, id }, options);
  if (last.state !== 'completed') process.exitCode = EXIT.failed;
  for (const warning of await checkResultOf(process.cwd(), { ...task, merged: last.merged })) warn(warning);
}

async function watchRun(name: string, options: RunChoice): Promise<void> {
  const context = readContext(options);
  const find = (wanted: string) => withCatalog(context, (catalog) => catalog.run(wanted));
  const { folder, run } = await find(name);
  const isLive = run.state === 'running';
  const reported = new Set<string>();
  const onEvent = (event: ProgressEvent): void => {
    if (event.type === 'parked' || event.type === 'failed') reported.add(event.taskId);
  };
  if (isLive && (await follow({ folder, runId: run.id, untilStop: true, onEvent }, options)) === 'interrupted') return;
  const tasks = await listTasks(context, { run: run.key });
  // The task that stops the run may have been parked before the watch started.
  const isUnreported = (task: TaskJson): boolean => ['parked', 'failed'].includes(task.state) && !reported.has(task.id);
  for (const task of isLive ? tasks.filter(isUnreported) : tasks) printEnd(task, options);
  const { state } = (await find(run.key)).run;
  if (!options.json) printLine(`run ${run.id}: ${state}`);
  if (state === 'needs-review' && !options.json) warn(`to continue, run "${ownCommand()} review --run ${run.id}"`);
  if (state !== 'finished' || !allCompleted(tasks)) process.exitCode = EXIT.failed;
}

function print(event: ProgressEvent, options: RunChoice): void {
  printResult(options, event, runLine(event));
}

/** For a task that finished before the watch started. */
function printEnd(task: TaskJson, options: RunChoice): void {
  if (isSettled(task.state)) for (const event of endEvents(task)) print(event, options);
}

interface Watched {
  readonly folder: SwarmFolder;
  readonly runId: string | undefined;
  /** A bare id. */
  readonly id?: string;
  /** End when the run stops. Implied by `id`. */
  readonly untilStop?: true;
  /** Called for each event of the swarm that is printed. */
  onEvent?(event: ProgressEvent): void;
}

/** The watched task once it has settled; `stopped`: its run has; `interrupted`: by Ctrl-C. */
type End = TaskJson | 'stopped' | 'interrupted';

async function follow({ folder, id, onEvent, runId, untilStop }: Watched, options: RunChoice): Promise<End> {
  const progress = new RunProgress({ swarm: '', startedAt: Date.now(), phases: id === undefined ? 'merge' : 'all' });
  let resolve: (end: End) => void = () => undefined;
  let fail: (error: unknown) => void = () => undefined;
  const ended = new Promise<End>((...settle) => {
    [resolve, fail] = settle;
  });
  const over = new AbortController();
  const end = (outcome: End): void => {
    over.abort();
    resolve(outcome);
  };
  const endIfSettled = (task: TaskJson | undefined): void => {
    if (task !== undefined && isSettled(task.state)) end(task);
  };
  const client: ClusterClient = new ClusterClient({
    folder,
    name: `watch-${process.pid}`,
    version: packageVersion(),
    timeoutMs: options.timeout,
    onNotice(notice) {
      if (over.signal.aborted) return;
      const events = id === undefined ? progress.take(notice) : eventsOfTask(progress, notice, id);
      for (const event of events) {
        print(event, options);
        onEvent?.(event);
      }
      if (notice.type === 'applied') endIfSettled(notice.tasks.find((task) => task.id === id));
    },
    // The task may have finished while this client was disconnected; its record shows that.
    onRelinked() {
      if (id === undefined) return;
      recordOf(client, id).then((task) => {
        if (over.signal.aborted) return;
        // A task that is verifying or delayed says so immediately.
        for (const event of progress.take({ type: 'applied', index: 0, events: [], tasks: [task] }))
          print(event, options);
        printEnd(task, options);
        endIfSettled(task);
      }, fail);
    },
  });
  if (runId !== undefined) client.scopeTo(runId);
  process.once('SIGINT', () => end('interrupted'));
  if (runId !== undefined && (id !== undefined || untilStop)) {
    whenStopped(runId, options, over.signal).then(() => end('stopped'), fail);
  }
  // A stopped swarm sends no notice, so poll it. A response from any node is enough, even without a quorum.
  const limits = { timeoutMs: options.timeout };
  const heartbeat = setInterval(() => client.query({ kind: 'status' }, limits).catch(fail), options.timeout);
  try {
    client.watch(options.timeout).catch(fail);
    return await ended;
  } finally {
    over.abort();
    clearInterval(heartbeat);
    await client.close();
  }
}

/** The other tasks of its batch are left out first, so that each event names this task. */
function eventsOfTask(progress: RunProgress, notice: Notice, id: string): readonly ProgressEvent[] {
  if (notice.type !== 'applied') return [];
  const events = notice.events.filter((event) => 'taskId' in event && event.taskId === id);
  return progress.take({ ...notice, events, tasks: notice.tasks.filter((task) => task.id === id) });
}

/** Also notices a host that has died, which leaves no entry in the log. */
async function whenStopped(runId: string, options: RunChoice, signal: AbortSignal): Promise<void> {
  const wait = { after: Number.MAX_SAFE_INTEGER, timeoutMs: Number.POSITIVE_INFINITY, signal };
  await waitForRun(readContext(options), runId, wait);
}
