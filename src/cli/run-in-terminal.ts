/** Connects a run to this process: its signals, terminal and exit code. */
import { basename, resolve } from 'node:path';
import { present } from '../protocol/present.ts';
import type { RunEvent } from '../runs/events.ts';
import type { Review } from '../runs/follow.ts';
import { executeRun, type RunHost } from '../runs/lifecycle.ts';
import type { PlanContext, PlannedRun } from '../runs/plan.ts';
import { failureOutputFile, hasSucceeded, type RunReport, reportJson } from '../runs/report.ts';
import { takeOverProject } from '../swarm/cluster/take-over.ts';
import { writeWhole } from '../swarm/data-dir/files.ts';
import { EXIT, Interrupts, warn } from './exit.ts';
import { type BudgetOptions, budgetOf, type PlaceOptions } from './options.ts';
import { NODE_COMMAND, ownCommand, packageVersion } from './own-package.ts';
import { clusterStatusOf, printLine, printResult, tableOptions } from './reach.ts';
import { openRunDisplay } from './view/run-display.ts';
import { reportLines } from './view/run-report.ts';

export interface RunFlags extends PlaceOptions, BudgetOptions {
  readonly keep?: true;
  readonly notify?: string;
  readonly report?: string;
}

const STATUS_TIMEOUT_MS = 1_000;

export async function planContext({ dir }: PlaceOptions): Promise<PlanContext> {
  return { project: await takeOverProject({ dir }), cwd: process.cwd(), environment: process.env, warn };
}

/** Executes a run, shows its progress and report, and sets the exit code. */
export async function runInTerminal(run: PlannedRun, flags: RunFlags, review?: Review): Promise<void> {
  const { folder, order } = run;
  const display = openRunDisplay({
    swarm: order.key,
    startedAt: Date.now(),
    withDefaultRetries: new Set(order.tasks.filter(({ retries }) => retries === undefined).map(({ id }) => id)),
    quiet: flags.json === true,
    fetchStatus: () => clusterStatusOf(folder, STATUS_TIMEOUT_MS),
  });
  const interrupts = new Interrupts();
  const halt = new AbortController();
  const onSecondInterrupt = (): void => {
    display.close();
    warn(`stopped immediately; resume with "${ownCommand()} run --resume"`);
    halt.abort();
  };
  const host: RunHost = {
    version: packageVersion(),
    nodeCommand: NODE_COMMAND,
    signal: interrupts.signal,
    haltSignal: halt.signal,
    removeLog: async (roster) => (await import('../compose.ts')).removeLog(roster),
    onEvent(event: RunEvent): void {
      if (event.type === 'launched') interrupts.onSecond(onSecondInterrupt);
      if (event.type === 'halted') process.exit(EXIT.failed);
      display.onEvent(event);
    },
  };
  const options = {
    budget: budgetOf(flags),
    keep: flags.keep === true,
    withPatches: flags.report !== undefined,
    isAttended: process.stdout.isTTY === true,
    ...present({ notify: flags.notify, review }),
  };
  try {
    const report = await executeRun(run, options, host);
    await printReport(run, report, flags);
    process.exitCode = hasSucceeded(report) ? EXIT.ok : EXIT.failed;
  } finally {
    display.close();
    interrupts.close();
  }
}

async function printReport({ folder, order }: PlannedRun, report: RunReport, flags: RunFlags): Promise<void> {
  const outputFile = (taskId: string): string => failureOutputFile(folder, taskId);
  const options = { resume: `${ownCommand()} run --resume`, outputFile, ...tableOptions() };
  printResult(flags, reportJson(report), () => ['', ...reportLines(report, options)]);
  if (flags.report === undefined) return;
  const { runPage } = await import('./view/run-page.ts');
  const path = resolve(flags.report);
  writeWhole(path, runPage({ ...report, name: basename(order.taskFile) }), 0o644);
  if (!flags.json) printLine(`report: ${path}`);
}
