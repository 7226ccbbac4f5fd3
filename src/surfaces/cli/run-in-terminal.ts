/** Connects a run to this process: its signals, terminal and exit code. */

import { basename, resolve } from 'node:path';
import { hasCode, messageOf } from '#base/errors/errors.ts';
import { plain } from '#base/shell/plain-text.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { present } from '#base/values/present.ts';
import type { FollowStatus } from '#domain/run/follow.ts';
import { hostNight } from '#runs/follow/night.ts';
import { detachRun } from '#runs/host/detach.ts';
import type { HostedTrial } from '#runs/host/detached-trial.ts';
import { executeRun } from '#runs/host/lifecycle.ts';
import { hasSucceeded, type RunReport, reportJson } from '#runs/host/report.ts';
import type { RunHost, RunOptions } from '#runs/host/run-options.ts';
import type { UserDecisions } from '#runs/host/start.ts';
import { readDelay } from '#runs/inspect/timing/delays.ts';
import { agentFilesOfRun, reportFoundFiles } from '#runs/prepare/agent-files.ts';
import type { PlannedRun } from '#runs/prepare/plan.ts';
import { Project } from '#runs/project/project.ts';
import { readGitFacts } from '#runs/read/git-facts.ts';
import { publicRun } from '#runs/read/public-run.ts';
import type { RunContext } from '#runs/record/context.ts';
import type { RunEvent } from '#runs/record/events.ts';
import { writeWhole } from '#swarm/data-dir/files.ts';
import { listPlannedItems } from '#views/item-names.ts';
import { EXIT, Interrupts, reportInterrupt, warn } from './exit.ts';
import { followInTerminal } from './follow-in-terminal.ts';
import { type BudgetOptions, budgetOf, type PlaceOptions } from './options.ts';
import { ownCommand } from './own-package.ts';
import { clusterStatusOf, printLine, printResult, screenOptions } from './reach.ts';
import { checkReportFile } from './run-flags.ts';
import { nightCostLines } from './view/costs.ts';
import { earlierPullLines, followEndLines } from './view/follow.ts';
import { logFilter } from './view/log-filter.ts';
import { openRunDisplay } from './view/run-display.ts';
import { reportLines } from './view/run-report.ts';
import { detachedLines } from './view/runs.ts';

export interface RunFlags extends PlaceOptions, BudgetOptions, Pick<RunContext, 'timeLimit'> {
  readonly detach?: true;
  readonly keep?: true;
  readonly notify?: string;
  readonly report?: string;
  readonly verbose?: true;
}

interface Invocation {
  readonly context: RunContext;
  readonly flags: RunFlags;
}

const STATUS_TIMEOUT_MS = 1_000;

function runOptionsOf(flags: RunFlags, review?: UserDecisions): RunOptions {
  return {
    budget: budgetOf(flags),
    keep: flags.keep === true,
    isAttended: process.stdout.isTTY === true,
    ...present({ notify: flags.notify, reportFile: flags.report && resolve(flags.report), review }),
  };
}

/** Executes a run, shows its progress and report, and sets the exit code. With `--detach`, only starts it. */
export async function startRun(run: PlannedRun, invocation: Invocation, review?: UserDecisions): Promise<void> {
  await sayAgentFiles(run, invocation);
  if (run.untried === undefined) return startShownRun(run, invocation, { review });
  const { tryInTerminal } = await import('./plan/trial-in-terminal.ts');
  const tried = await tryInTerminal(run, invocation).catch(reportInterrupt);
  if (tried === undefined) return;
  for (const line of tried.lines) warn(plain(line));
  return startShownRun(tried.run, invocation, { trial: tried.trial });
}

/** Starts a run whose agent files and their notices the caller has already shown. */
export async function startShownRun(
  run: PlannedRun,
  invocation: Invocation,
  { review, trial }: { readonly review?: UserDecisions | undefined; readonly trial?: HostedTrial | undefined },
): Promise<void> {
  const { context, flags } = invocation;
  const options = runOptionsOf(flags, review);
  if (!flags.detach) {
    const report = await hostInTerminal(run, invocation, (host) =>
      hostNight(
        run,
        {
          ...host,
          budget: options.budget,
          trial,
          execute: (begun, budget) => executeRun(begun, { ...options, budget }, { ...host, trial }, context),
        },
        context,
      ),
    );
    return report.toFollow && followAfter(report, invocation);
  }
  const started = await detachRun(run, options, context, trial?.host);
  const verb = run.resumedIn === undefined ? 'started' : 'resumed';
  printResult(flags, publicRun(started), () => detachedLines(started, { command: ownCommand(), verb }));
}

async function sayAgentFiles(run: PlannedRun, { context, flags }: Invocation): Promise<void> {
  if (flags.json) return reportFoundFiles(run, context);
  const { isRelevant, notices, text } = await agentFilesOfRun(run, context);
  for (const notice of notices) warn(notice);
  if (isRelevant && text !== undefined) printLine(`roles: ${plain(text)}`);
}

/** Follows the pull request of a run that has ended. With `--json`, the only report is printed when following has ended. */
async function followAfter(report: RunReport, { context, flags }: Invocation): Promise<void> {
  const { afterFollowing, followPullRequest, runToFollow } = await import('#runs/follow/start.ts');
  let follow: FollowStatus | undefined;
  try {
    const run = await runToFollow(await new Project(context).run(report.run.key));
    follow = await followInTerminal((host) => followPullRequest(run, report.toFollow ?? {}, host), flags);
  } catch (error) {
    // A member has replaced this follower while it was cut off. That does not change the outcome of the run.
    if (report.run.sharing === undefined || !hasCode(error, 'STALE_VERSION')) throw error;
    warn(error.message);
  } finally {
    const next = [`to follow the pull request: ${ownCommand()} runs follow ${report.run.id}`];
    const run = await afterFollowing(report.run, follow, context);
    printResult(flags, reportJson({ ...report, run }), () =>
      follow === undefined ? next : followEndLines(run, follow, ownCommand()),
    );
  }
}

/** Calls `execute` with this process as the host. A run that does not succeed sets exit code 1. */
export async function hostInTerminal(
  run: PlannedRun,
  invocation: Invocation,
  execute: (host: RunHost) => Promise<RunReport>,
): Promise<RunReport> {
  let swarm: SwarmFolder | undefined;
  let runId = run.name;
  const display = openRunDisplay({
    swarm: run.name,
    items: listPlannedItems(run.goal?.criteria),
    startedAt: Date.now(),
    withDefaultRetries: new Set(run.tasks.filter(({ retries }) => retries === undefined).map(({ id }) => id)),
    quiet: invocation.flags.json === true,
    filter: logFilter(invocation.flags, invocation.context.project),
    fetchStatus: async () => swarm && clusterStatusOf(swarm, STATUS_TIMEOUT_MS),
  });
  const interrupts = new Interrupts();
  const halt = new AbortController();
  const onSecondInterrupt = (): void => {
    display.close();
    warn(`stopped immediately; resume with "${ownCommand()} runs resume ${runId}"`);
    halt.abort();
  };
  const onEvent = (event: RunEvent): void => {
    if (event.type === 'launched') interrupts.onSecond(onSecondInterrupt);
    if (event.type === 'started') ({ folder: swarm, runId } = event);
    if (event.type === 'halted') process.exit(EXIT.failed);
    display.onEvent(event);
  };
  try {
    const report = await execute({ signal: interrupts.signal, haltSignal: halt.signal, onEvent });
    await printReport(report, invocation);
    if (!hasSucceeded(report)) process.exitCode = EXIT.failed;
    return report;
  } finally {
    display.close();
    interrupts.close();
  }
}

async function printReport(report: RunReport, { context, flags }: Invocation): Promise<void> {
  const { file, id } = report.run;
  const options = {
    command: ownCommand(),
    delay: readDelay(context.project.state, report.run, report.tasks),
    git: await readGitFacts(context, report),
    showsCluster: logFilter(flags, context.project).showsCluster,
    ...screenOptions(flags),
  };
  if (!(flags.json && report.toFollow))
    printResult(flags, reportJson(report), () => [
      ...earlierPullLines(report.earlierPulls),
      '',
      ...reportLines(report, options),
      ...nightCostLines(report.nightCost),
    ]);
  if (report.page === undefined) return;
  const { file: reportFile, openFilter } = report.page;
  const { runPage } = await import('./view/run-page.ts');
  try {
    // The directory of an earlier `--report` may have moved with the repository, and must not be created again.
    if (flags.report === undefined) checkReportFile(reportFile);
    const filter = await openFilter();
    writeWhole(reportFile, runPage(filter({ ...report, git: options.git, name: basename(file ?? id) })), 0o644);
    if (!flags.json) printLine(`report: ${reportFile}`);
  } catch (error) {
    if (flags.report !== undefined) throw error;
    warn(`the report is not updated: ${messageOf(error)}`);
  }
}
