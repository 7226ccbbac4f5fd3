/** Hosts a planned run from its lock to its notification. `hostRun` does everything that needs the swarm. */

import { basename } from 'node:path';
import { messageOf } from '#base/errors/errors.ts';
import { machineName } from '#base/shell/machine-name.ts';
import { whenAborted } from '#base/time/abortable-wait.ts';
import { systemClock } from '#base/time/clock.ts';
import { present } from '#base/values/present.ts';
import { hasEnded } from '#domain/run/run.ts';
import { spendingOf } from '#domain/run/spending.ts';
import { refreshSchemaCopy } from '#integrations/editors/schema-comment.ts';
import { type Notifier, openNotifier } from '#integrations/notifications/notify.ts';
import { standingSwarm } from '#swarm/data-dir/discovery.ts';
import { saveRunCosts } from '#swarm/data-dir/run-costs.ts';
import { type RunOrder, readRunOrder, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import { replacedError, wasReplaced } from '#swarm/data-dir/running-record.ts';
import { listPlannedItems } from '#views/item-names.ts';
import type { BaseTrial } from '../planning/base-trial.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import { outgoingFilter } from '../read/outgoing-filter.ts';
import type { RunContext } from '../record/context.ts';
import { watchStopRequest } from '../record/stop-request.ts';
import { endTimeOf, withinTimeLimit } from '../record/time-limit.ts';
import { type CommentContext, tellIssuesOfRun } from '../result/issue-comments.ts';
import { RealHostPort } from './adapter/host-port.ts';
import { releaseRun } from './clean-up.ts';
import { takeRunLock } from './lock.ts';
import { hostRun } from './loop.ts';
import { endOf, type RunReport } from './report.ts';
import type { RunHost, RunOptions } from './run-options.ts';
import { withForgeLogin } from './stand-in.ts';
import { stayAwake } from './stay-awake.ts';

/**
 * Hosts a run until no task can progress, or it is interrupted or cancelled. Failed tasks are in the report; they are not
 * errors.
 *
 * @throws SwarmError ALREADY_RUNNING; NO_QUORUM if too many instances stay down; the error of an instance that cannot start.
 */
export async function executeRun(
  run: PlannedRun,
  options: RunOptions,
  host: RunHost,
  caller: RunContext,
): Promise<RunReport> {
  const context = { ...caller, warn: (text: string) => host.onEvent({ type: 'warning', text }) };
  const unlock = await takeRunLock(context, run.key).catch(async (error: unknown) => {
    await host.trial?.stop();
    throw error;
  });
  const folder = runFolderOf(context.project, run.key);
  const stop = watchStopRequest(folder, host.signal);
  const allowSleep = stayAwake(run.settings, context);
  const returned = new AbortController();
  let notifier: Notifier | undefined;
  let { trial } = host;
  try {
    trial = await takeOverTrial(run, host, context);
    // The tests of the base need no grace period.
    stop.signal.addEventListener('abort', () => void trial?.stop());
    if (run.file !== undefined) refreshSchemaCopy(run.file, context.project);
    const stored: Partial<RunOrder> = readRunOrder(folder) ?? {};
    const { notify = stored.notify ?? run.notify, reportFile = stored.reportFile } = options;
    const keep = options.keep || stored.keep === true;
    const openFilter = outgoingFilter(context, run.tasks, run.settings.worktrees?.repository);
    const items = listPlannedItems(run.goal?.criteria);
    notifier =
      notify === undefined
        ? undefined
        : openNotifier(notify, { run: basename(run.file ?? run.name), items, openFilter, warn: context.warn });
    const common = { ...options, onEvent: host.onEvent, signal: stop.signal };
    const halted = whenAborted(withinTimeLimit(host.haltSignal, context.timeLimit, endTimeOf), returned.signal);
    const port = new RealHostPort({ ...common, context, halted, keep, trial, ...present({ notify, reportFile }) });
    const hosted = await hostRun(await withForgeLogin(run, context.warn), {
      ...common,
      clock: systemClock,
      machine: machineName(),
      notifier,
      port,
      timeLimit: context.timeLimit,
      warn: context.warn,
      onEvent(event) {
        port.record(event);
        host.onEvent(event);
      },
    }).finally(() => host.onEvent({ type: 'stopped' }));
    await trial?.stop();
    const page = reportFile === undefined ? undefined : { file: reportFile, openFilter };
    const report = { ...hosted, ...present({ earlierPulls: run.night?.pulls, page }) };
    saveRunCosts(folder, report.tasks.flatMap(spendingOf));
    await tellIssues(run, report, { ...context, signal: withinTimeLimit(stop.signal, context.timeLimit, endTimeOf) });
    if (hasEnded(report.run.state)) await releaseRun(folder, context, { keep });
    // A user who interrupts a run needs no notification of its end.
    await notifier?.end(stop.signal.aborted ? undefined : endOf(report));
    if (stop.signal.aborted || !isToFollow(run, report, context)) return report;
    return { ...report, toFollow: { isUnattended: true, ...present({ notify }) } };
  } catch (cause) {
    const error = explainFailure(cause, context);
    // When a stand-in fails, or another member is faster, the run continues.
    await notifier?.end(run.duty === 'stand-in' ? undefined : { state: 'failed', summary: messageOf(error) });
    throw error;
  } finally {
    await trial?.stop();
    returned.abort();
    allowSleep();
    stop.close();
    unlock();
  }
}

/** The trial of the base, if any: that of this process, or else a repetition of one that the run waits for. */
async function takeOverTrial(
  run: PlannedRun,
  { onEvent, trial }: RunHost,
  context: RunContext,
): Promise<BaseTrial | undefined> {
  if (run.settings.trial === undefined) return trial;
  const onPhase = (line: string): void => onEvent({ type: 'verify-output', text: `trying the base: ${line}\n` });
  const listener = { onPhase, warn: context.warn };
  trial?.reportTo(listener);
  return trial ?? (await import('../planning/open-trial.ts')).repeatOpenTrial(run, listener, context);
}

/** The error to report. After the loss of the state directory, a step fails with a symptom such as a closed connection. */
function explainFailure(cause: unknown, { project }: RunContext): unknown {
  const standing = standingSwarm(project);
  return wasReplaced(standing) ? replacedError(standing) : cause;
}

/** Comments on the issues of a run that opens pull requests, whether or not it has opened any. */
async function tellIssues(
  { duty, settings: { worktrees } }: PlannedRun,
  { landing, run }: RunReport,
  context: CommentContext,
): Promise<void> {
  if (worktrees?.pullRequest === undefined || worktrees.comment === false) return;
  // Only the pull request shows that a stand-in has the login of the user.
  if (duty !== 'stand-in' || landing?.pullRequest !== undefined) await tellIssuesOfRun(run, context);
}

/**
 * Whether the caller is to follow a pull request that this landing has opened or updated. Warns if following must wait
 * until the run has finished.
 */
function isToFollow({ settings }: PlannedRun, { landing, run }: RunReport, { warn }: RunContext): boolean {
  if (!settings.follow || landing?.record?.pullRequest === undefined) return false;
  if (run.state !== 'finished') warn('the pull request is followed once the run has finished');
  return run.state === 'finished';
}
