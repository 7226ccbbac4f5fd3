import { plain, plainLines } from '#base/shell/plain-text.ts';
import { systemClock } from '#base/time/clock.ts';
import { asLines } from '#base/values/text.ts';
import type { RunEvent } from '#runs/record/events.ts';
import type { ClusterStatus } from '#swarm/client/status.ts';
import { type NamedItems, withItemNames, withItemNamesIn } from '#views/item-names.ts';
import { warn } from '../exit.ts';
import { ownCommand } from '../own-package.ts';
import { LiveScreen } from './live-screen.ts';
import type { LogFilter } from './log-filter.ts';
import { runFrame } from './run-frame.ts';
import { runLine } from './run-lines.ts';
import { type ProgressEvent, type RunOrigin, RunProgress } from './run-progress.ts';
import { supervisorWarning } from './supervisor.ts';
import { displayMode, paintFor } from './table.ts';

interface DisplayOptions extends RunOrigin {
  readonly filter: LogFilter;
  readonly items?: NamedItems;
  /** Keeps stdout free for the JSON report. */
  readonly quiet: boolean;
  /** Polled for the roles and lag in the live view. Undefined until the run has started. */
  fetchStatus(): Promise<ClusterStatus | undefined>;
}

/** Shows the progress of a run: a live view on a terminal, one line per event elsewhere. */
export interface RunDisplay {
  onEvent(event: RunEvent): void;
  close(): void;
}

const STATUS_INTERVAL_MS = 500;

export function openRunDisplay({ fetchStatus, items, quiet, ...origin }: DisplayOptions): RunDisplay {
  const progress = new RunProgress({ ...origin, command: ownCommand() });
  const screen = quiet ? undefined : openScreen(progress, items);
  let statusTimer: NodeJS.Timeout | undefined;
  const show = (events: readonly ProgressEvent[]): void => {
    if (screen === undefined && !quiet) {
      for (const event of events) process.stdout.write(`${runLine(event)}\n`);
      return;
    }
    for (const event of events) if (event.type === 'queue') showWarning(event.notice);
    const lasting = events.filter((one) => 'outcome' in one || (one.type === 'output' && one.source === 'check'));
    if (lasting.length > 0) screen?.print(lasting.map(runLine));
    screen?.changed();
  };
  const showWarning = (text: string | undefined): void => {
    if (text === undefined) return;
    if (screen === undefined) warn(plain(text));
    else screen.print([plain(text)]);
  };
  const printError = (lines: readonly string[]): void => {
    if (screen === undefined) process.stderr.write(asLines(lines));
    else screen.print(lines);
  };
  /** A log must say which run it belongs to, and the closing message of a backlog, unlike a report, does not. */
  const nameRun = (runId: string): void => {
    if (screen === undefined && !quiet && items?.length) process.stdout.write(`run ${runId}: running\n`);
  };
  const pollStatus = async (): Promise<void> => {
    const { nodes = [] } = (await fetchStatus()) ?? {};
    progress.setNodes(nodes.map(({ id, role, lag }) => ({ id, role, lag })));
    show([]);
  };
  const close = (): void => {
    clearInterval(statusTimer);
    screen?.close();
  };
  const onEvent = (event: RunEvent): void => {
    switch (event.type) {
      case 'launched':
        if (screen !== undefined && origin.filter.showsCluster)
          statusTimer = setInterval(() => void pollStatus(), STATUS_INTERVAL_MS);
        return;
      case 'started':
        return nameRun(event.runId);
      case 'notice':
        return show(progress.take(event.notice).map((one) => (isVerbatim(one) ? one : withItemNamesIn(one, items))));
      case 'tasks':
        progress.setTasks(event.tasks);
        progress.setHolds(event.holds ?? []);
        return show([]);
      case 'draining':
        progress.stopping();
        return show([{ type: 'stopping' }]);
      case 'warning':
        return showWarning(withItemNames(event.text, items));
      case 'outage':
        return showWarning(event.reason);
      case 'supervisor':
        return showWarning(supervisorWarning(event.event));
      case 'verify-output':
        return event.isCheck && !origin.filter.showsChecks ? undefined : printError(plainLines(event.text));
      case 'verify-failed':
        return printError(origin.filter.failureLines(event.output));
      case 'stopping':
        return clearInterval(statusTimer);
      case 'stopped':
      case 'halted':
        return close();
    }
  };
  return { onEvent, close };
}

/** Undefined unless stdout is an interactive terminal. */
function openScreen(progress: RunProgress, items: NamedItems | undefined): LiveScreen | undefined {
  const output = { isTTY: process.stdout.isTTY === true, env: process.env };
  if (displayMode(output) === 'lines') return undefined;
  const paint = paintFor(output);
  return new LiveScreen({
    terminal: process.stdout,
    clock: systemClock,
    render: (size) => runFrame(withItemNamesIn(progress.view(Date.now()), items), size, paint),
  });
}

/** Whether an event is the output of a check or a hook, in which a word such as `item-1` means no item. */
function isVerbatim(event: ProgressEvent): boolean {
  return event.type === 'output' && event.source !== 'run';
}
