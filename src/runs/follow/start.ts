/** Starts to follow the pull request of a run in this process. */

import { hasCode, ifSwarmError, invariant, messageOf, SwarmError } from '#base/errors/errors.ts';
import { rmSync } from '#base/shell/files.ts';
import { machineName, otherMachine } from '#base/shell/machine-name.ts';
import { waitOutOutage } from '#base/time/outage-wait.ts';
import { present } from '#base/values/present.ts';
import { type FollowStatus, isPullRequestOpen } from '#domain/run/follow.ts';
import { MAX_INCIDENTS } from '#domain/run/incidents.ts';
import { hasEnded, limitsOfRun, listPullRequests, type RunJson } from '#domain/run/run.ts';
import { hardBudgetError, hardByDefault, isLimited, limitsOf, type UsageLimits } from '#domain/task/usage.ts';
import type { Forge } from '#integrations/forge.ts';
import { forgeFor } from '#integrations/forges.ts';
import { openNotifier } from '#integrations/notifications/notify.ts';
import { pushRemoteOf } from '#integrations/pull-request/remotes.ts';
import { hasLiveNode } from '#swarm/data-dir/discovery.ts';
import { hostLogOf, removeIfOnlyLock, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import { landCommand } from '#views/landing-text.ts';
import { isMergeRequest } from '#views/request-name.ts';
import { loadAllowedKeys } from '../config/project-file.ts';
import { takeRunLock } from '../host/lock.ts';
import type { RunHost } from '../host/run-options.ts';
import { stayAwake } from '../host/stay-awake.ts';
import { notifyTargetIn } from '../prepare/file-options.ts';
import { checkNoToken } from '../prepare/follow-options.ts';
import { Project } from '../project/project.ts';
import type { NamedRun } from '../project/run.ts';
import { thenFollow } from '../read/following.ts';
import { outgoingFilter } from '../read/outgoing-filter.ts';
import { mergedSpecs } from '../read/run-store.ts';
import type { RunContext } from '../record/context.ts';
import { isCommentKey, type Journal, journalOf, NO_TRIES } from '../record/follow-journal.ts';
import { pollIntervalOf, writePauseOf } from '../record/forge-pace.ts';
import { checkOutsideRun } from '../record/own-work.ts';
import { type RunSettings, settingsOf } from '../record/settings.ts';
import { noteInterrupt, watchStopRequest } from '../record/stop-request.ts';
import { withinTimeLimit } from '../record/time-limit.ts';
import { followInTurns, isOutage, PullRequestFollower } from './follower.ts';
import { LedgerBook, type LedgerEntry } from './ledger.ts';
import { assess, bareFacts } from './policy.ts';
import { Poller, shareRequests } from './poller.ts';
import { observationOf } from './status.ts';

/** The options for following a pull request. They are plain data, so that they can be passed to a detached process. */
export interface FollowOptions {
  /** The limits for the run and all of its repairs together. An absent limit keeps its value. */
  readonly budget?: UsageLimits;
  /** Replaces the bots whose comments reach an agent. */
  readonly followBots?: readonly string[];
  /** Where to send notifications: `desktop` or a URL. Default: `notify` of the project file. */
  readonly notify?: string;
  /** Set if the repairs also count against the budget of the swarm. Default: if the run did. */
  readonly sharesBudget?: true;
  /** If set, an outage delays the start, instead of failing it. */
  readonly isUnattended?: true;
  /** Follow only if the record of a lost follower still has this version; 0 if it has written none. */
  readonly replaces?: number;
}

/** The program that follows. `signal` stops following, and interrupts a repair run. `onEvent` gets the events of those runs. */
export interface FollowHost extends RunHost {
  /** Called with each new status, once the log has it. */
  onStatus(status: FollowStatus): void;
  /** The forge that has the pull request. Default: GitHub, through the user's `gh`. */
  readonly forge?: Forge;
}

/**
 * The run that keeps the record of the pull request of `run`: an earlier one, if `run` is a repair or a follow-up of a run that
 * has been followed.
 *
 * @throws SwarmError WRONG_STATE unless it has ended with a pull request on GitHub; OWN_WORK inside one of its tasks.
 */
export async function runToFollow(run: NamedRun): Promise<NamedRun> {
  const { context, record } = run;
  const { id, result, state } = record;
  checkOutsideRun('land', id, context.environment);
  const url = record.follow?.url ?? result?.pullRequest;
  if (
    url == null ? settingsOf(context.project, record).worktrees?.pullRequest?.forge === 'gitlab' : isMergeRequest(url)
  ) {
    throw new SwarmError('WRONG_STATE', `run ${id} delivers to GitLab, and following works only on GitHub`);
  }
  const runs = record.follow === undefined ? await new Project(context).runs() : [];
  const followed = runs.find(
    ({ record: { follow, result: delivered } }) =>
      follow?.repairRuns.includes(id) ||
      (follow !== undefined && url != null && [follow.url, delivered?.pullRequest].includes(url)),
  );
  if (followed !== undefined) return followed;
  if (!hasEnded(state)) {
    const remedy =
      state === 'running' ? 'wait for it' : `resume it with "raft-manager runs resume ${id} --pr --follow"`;
    throw new SwarmError(
      'WRONG_STATE',
      `run ${id} has unfinished tasks, which still add to its pull request; ${remedy}`,
    );
  }
  if (url != null) return run;
  const land = thenFollow(landCommand(id, { pr: true }), record);
  throw new SwarmError('WRONG_STATE', `run ${id} has no pull request; open one with "${land}"`);
}

/**
 * Follows each pull request of a run until it is merged or closed, following must stop for review, or it is stopped. Returns
 * the last status. After a stop for review, this counts as the user's decision to try again.
 *
 * @throws SwarmError as `runToFollow`; ALREADY_RUNNING; as `runGh` if the first reading fails; STALE_VERSION if
 *   another machine has taken over.
 */
export async function followPullRequest(
  named: NamedRun,
  options: FollowOptions,
  host: FollowHost,
): Promise<FollowStatus> {
  const { context, record } = await runToFollow(named);
  const settings = settingsOf(context.project, record);
  const unlock = await takeRunLock(context, record.key);
  const folder = runFolderOf(context.project, record.key);
  const stop = watchStopRequest(folder, withinTimeLimit(host.signal, context.timeLimit));
  const stopNoting = noteInterrupt(folder, stop.signal);
  const notify = options.notify ?? (await projectNotifyTarget(context));
  const openFilter = outgoingFilter(context, [], settings.worktrees?.repository);
  const notifier =
    notify === undefined ? undefined : openNotifier(notify, { run: record.id, openFilter, warn: context.warn });
  let poller: Poller | undefined;
  // The directory shows that a follower whose end is not in the log was here, and not on another machine.
  let keepsFolder = false;
  const allowSleep = stayAwake(settings, context);
  try {
    const onStatus = (status: FollowStatus): void => {
      notifier?.onPullRequest(status);
      host.onStatus(status);
    };
    const opened = await waitOutOutage(
      // The run is read again, because the last holder of the lock may have written.
      async () =>
        recordStart(await new Project(context).run(record.key), options, { ...host, onStatus, signal: stop.signal }),
      { show: (reason) => reason && context.warn(reason), signal: stop.signal },
      (error) => (options.isUnattended && isOutage(error) ? { cause: 'network', detail: messageOf(error) } : undefined),
    );
    const { book, intervalMs, pulls } = opened;
    const ids = pulls.map(({ ledger }) => ledger.journal.pullRequestId);
    const polling = { folder, intervalMs, now: Date.now, project: context.project };
    let shared: ReturnType<typeof shareRequests> | undefined;
    const followers = pulls.map(({ forge, ledger }) => {
      shared ??= shareRequests(forge, { ...polling, ids });
      poller = new Poller({ ...polling, forge: shared, id: ledger.journal.pullRequestId });
      const pauseMs = writePauseOf(context.environment);
      return new PullRequestFollower({
        ...opened,
        forge,
        host: { ...host, signal: stop.signal },
        ledger,
        pauseMs,
        poller,
      });
    });
    await followInTurns(followers, stop.signal).catch((error: unknown) => {
      keepsFolder = !hasCode(error, 'STALE_VERSION');
      throw error;
    });
    const last = book.status;
    if (!isPullRequestOpen(last)) rmSync(hostLogOf(folder), { force: true });
    return last;
  } finally {
    allowSleep();
    await notifier?.close();
    poller?.close();
    stopNoting();
    stop.close();
    unlock();
    if (!keepsFolder) removeIfOnlyLock(folder);
  }
}

async function projectNotifyTarget(context: RunContext): Promise<string | undefined> {
  return loadAllowedKeys(context)
    .then((keys) => keys && notifyTargetIn(keys, context))
    .catch(ifSwarmError);
}

/** Reads the pull requests of a run, and records that they are followed. */
async function recordStart(run: NamedRun, options: FollowOptions, host: FollowHost) {
  const { context, record } = run;
  const settings = settingsOf(context.project, record);
  const url = record.follow?.url ?? record.result?.pullRequest;
  invariant(settings.worktrees !== undefined && url != null, 'a run with a pull request has worktrees');
  const { pullRequest, repository, root } = settings.worktrees;
  const intervalMs = pollIntervalOf(context.environment);
  if (options.replaces !== undefined && options.replaces !== (record.follower?.version ?? 0)) {
    throw new SwarmError('STALE_VERSION', 'another process follows the pull request');
  }
  const remote = record.follow?.remote ?? pullRequest?.remote ?? (await pushRemoteOf(repository));
  const read: (LedgerEntry & { readonly forge: Forge })[] = [];
  for (const one of record.pulls === undefined ? [url] : listPullRequests(record))
    read.push(await readAtStart(run, { host, options, remote, repository, settings, url: one }));
  checkNoToken(await mergedSpecs(run));
  const book = new LedgerBook(run, read, host.onStatus);
  await book.write();
  const pulls = read.map(({ forge }, at) => ({ forge, ledger: book.ledger(at) }));
  return { book, intervalMs, place: { repository, root, run: record.id }, pulls, run };
}

interface PullStart
  extends Pick<JournalSources, 'options' | 'settings'>,
    Record<'remote' | 'repository' | 'url', string> {
  readonly host: FollowHost;
}

/** Reads one pull request of a run, and continues its record if it was followed before. */
async function readAtStart(
  run: NamedRun,
  { host, options, remote, repository, settings, url }: PullStart,
): Promise<LedgerEntry & { readonly forge: Forge }> {
  const { context, folder, record } = run;
  const stored = journalOf(record);
  const shown = stored?.pulls === undefined && record.follow?.url === url ? record.follow : undefined;
  const before = shown ? { ...shown, journal: stored } : stored?.pulls?.find((one) => one.url === url);
  const { journal: earlier, repairRuns = [], state } = before ?? {};
  const port = { openFilter: outgoingFilter(context, run, repository), onRetry: context.warn, signal: host.signal };
  const forge = host.forge ?? (await forgeFor(repository, { url, id: earlier?.pullRequestId }, port));
  const pull = await forge.read();
  const isMember = record.sharing !== undefined && hasLiveNode(folder);
  const journal = {
    ...journalAtStart({ earlier, options, pullRequestId: pull.id, run: record, settings, state, stored }),
    ...(isMember && { machine: machineName() }),
    ...present({ takeovers: takeoversAtStart(stored, options) }),
  };
  const seen = shown ?? observationOf(pull, { ...assess(bareFacts(pull, journal)), comments: [] });
  return { forge, journal, status: { ...seen, state: 'following', reason: '', remote, repairRuns } };
}

function takeoversAtStart(earlier: Journal | undefined, { replaces }: FollowOptions): Journal['takeovers'] {
  const from = otherMachine(earlier?.machine);
  if (replaces === undefined || from === undefined) return earlier?.takeovers;
  return [...(earlier?.takeovers ?? []), { at: Date.now(), from, to: machineName() }].slice(-MAX_INCIDENTS);
}

interface JournalSources {
  /** The journal and the last state of this pull request, and the journal of the run. */
  readonly earlier: Journal | undefined;
  readonly state: FollowStatus['state'] | undefined;
  readonly stored: Journal | undefined;
  readonly options: FollowOptions;
  readonly pullRequestId: string;
  readonly run: RunJson;
  readonly settings: RunSettings;
}

/** @throws SwarmError BAD_INPUT for a hard budget without a limit. */
function journalAtStart({ earlier, options, pullRequestId, run, settings, state, stored }: JournalSources): Journal {
  const before = stored?.budget ?? limitsOfRun(run);
  const changed = hardByDefault(limitsOf(options.budget ?? {}), before);
  const error = hardBudgetError(changed, before);
  if (error !== undefined) throw new SwarmError('BAD_INPUT', error);
  const limits = { ...before, ...changed };
  const budget = { ...limits, hardBudget: limits.hardBudget && isLimited(limits) };
  const { answers = {}, rounds = [], tries = NO_TRIES } = earlier ?? {};
  const isRetry = state === 'needs-review';
  const open = new Set(rounds.flatMap(({ items }) => items.map(({ key }) => key)));
  const kept = Object.entries(answers).filter(([key]) => !isRetry || isCommentKey(key) || open.has(key));
  return {
    pullRequestId,
    bots: options.followBots ?? stored?.bots ?? settings.followBots ?? [],
    budget,
    sharesBudget: options.sharesBudget ?? stored?.sharesBudget ?? settings.sharesBudget ?? false,
    rounds,
    answers: Object.fromEntries(kept),
    tries: isRetry ? NO_TRIES : tries,
  };
}

/** The record of a run after its follower has ended with `follow`. It has the new repairs, unless the log cannot be read. */
export async function afterFollowing(
  run: RunJson,
  follow: FollowStatus | undefined,
  context: RunContext,
): Promise<RunJson> {
  const latest = await new Project(context).run(run.key).catch(ifSwarmError);
  return { ...run, ...present({ follow, follower: latest?.record.follower }) };
}
