/**
 * Gives each open pull request of earlier nights one round of following. The followers keep their journals in memory and start
 * from what GitHub has, so that a fresh clone does the same as the one that has opened them.
 */

import { ifSwarmError, messageOf } from '#base/errors/errors.ts';
import { sleep } from '#base/time/abortable-wait.ts';
import { present } from '#base/values/present.ts';
import type { FollowStatus } from '#domain/run/follow.ts';
import { hasEnded, listPullRequests } from '#domain/run/run.ts';
import { NO_USAGE, type Usage, type UsageLimits } from '#domain/task/usage.ts';
import type { Forge, PullRequestState } from '#integrations/forge.ts';
import { findForge, forgeFor, ownPullsIn, type PastPull } from '#integrations/forges.ts';
import { toolNamed } from '#integrations/import/tool.ts';
import { readPullsAt } from '#integrations/issues/open-proposals.ts';
import { STRICT_MARKER } from '#integrations/pull-request/description.ts';
import { sumOf } from '#views/whole-cost.ts';
import { findRepository } from '#work/worktree/checkout/check.ts';
import { defaultRoot } from '#work/worktree/checkout/worktree-root.ts';
import { progressOnly } from '../act/landing-run.ts';
import { loadAllowedKeys } from '../config/project-file.ts';
import type { RunHost } from '../host/run-options.ts';
import { limitsAtStart } from '../host/start.ts';
import type { NightStart, PlannedRun } from '../prepare/plan.ts';
import { Project } from '../project/project.ts';
import type { NamedRun } from '../project/run.ts';
import { outgoingFilter } from '../read/outgoing-filter.ts';
import type { RunContext } from '../record/context.ts';
import { pollIntervalOf, writePauseOf } from '../record/forge-pace.ts';
import { settingsOf } from '../record/settings.ts';
import { repairMsOf } from '../record/time-limit.ts';
import { PullRequestFollower } from './follower.ts';
import { type Ledger, openMemoryLedger } from './ledger.ts';
import { assess, bareFacts } from './policy.ts';
import { type MissingRun, withFinalChecks } from './pull-origin.ts';
import { readRoundNote, writeRoundNote } from './round-note.ts';
import type { RoundOptions } from './rounds.ts';
import { observationOf } from './status.ts';

/** How many poll intervals a night waits: a little longer than a round waits for running checks. */
const MAX_TURNS = 24;
/** How many it waits for GitHub to find conflicts, which that does only when it is asked. */
const MAX_UNKNOWN_TURNS = 4;

/** A night, as the program that hosts it describes it. */
export interface Night extends Pick<RunHost, 'onEvent' | 'signal' | 'trial'> {
  /** The limits that the user has given besides the settings of the run. */
  readonly budget: UsageLimits;
  /** What the night has used of them already. */
  readonly used?: Usage;
  /** Returns tonight's run. Before planning, that is one with the same settings and a placeholder task. */
  planRun(): Promise<PlannedRun>;
}

/** What the rounds of one night share. */
interface Care extends Pick<MissingRun, 'planStandIn'>, Pick<Ledger, 'runUsage'>, Pick<RoundOptions, 'repairTime'> {
  readonly tonight: PlannedRun;
  /** The limits of all repairs together. */
  readonly limits: UsageLimits;
  readonly context: RunContext;
  readonly host: RunHost;
  readonly repository: string;
  readonly remote: string;
  /** The runs of this clone, newest first. */
  readonly runs: readonly NamedRun[];
  readonly ledgers: Ledger[];
}

/** Looks after the pull requests, one repair at a time. A failure is a warning, and costs only its own pull request. */
export async function careForEarlierPulls(night: Night, context: RunContext): Promise<NightStart> {
  const ledgers: Ledger[] = [];
  const turns = await openRounds(night, ledgers, context).catch(warnOf('the pull requests of earlier nights', night));
  const left = new Map(turns ?? []);
  for (let count = 1; left.size > 0; count += 1) {
    for (const [url, turn] of left) if (!(await turn(count).catch(warnOf(url, night)))) left.delete(url);
    if (left.size > 0) await sleep(pollIntervalOf(context.environment), night.signal);
  }
  return {
    pulls: ledgers.map(({ status }) => status).filter(({ state }) => state !== 'merged' && state !== 'closed'),
    usage: sumOf(ledgers.flatMap(({ journal }) => journal.rounds.map(({ used }) => used.usage))),
  };
}

function warnOf(subject: string, { onEvent, signal }: Night): (error: unknown) => undefined {
  return (error) => {
    if (signal.aborted) return;
    ifSwarmError(error);
    onEvent({ type: 'warning', text: `cannot look after ${subject}: ${messageOf(error)}` });
  };
}

/** Returns the turn of each pull request that gets a round, by its URL. Adds the ledgers of all to `ledgers`. */
async function openRounds(night: Night, ledgers: Ledger[], context: RunContext): Promise<ReadonlyMap<string, Turn>> {
  const { budget, onEvent, signal, used: runUsage = NO_USAGE } = night;
  const turns = new Map<string, Turn>();
  const repository = await findRepository(context.cwd);
  const { forge, remote } = await findForge({ repository, forge: (await loadAllowedKeys(context))?.forge });
  const pulls = forge === 'github' ? await readOpenPulls(repository, signal) : undefined;
  if (pulls === undefined || pulls.size === 0) return turns;
  const host = { signal, haltSignal: new AbortController().signal, onEvent: progressOnly(onEvent) };
  const [runs, tonight] = [await new Project(context).runs(), await night.planRun()];
  let standIn: Promise<PlannedRun> | undefined;
  const planStandIn = () => (standIn ??= withFinalChecks(tonight, night, context));
  const limits = limitsAtStart(tonight, budget);
  const repairMs = context.timeLimit && repairMsOf(context.timeLimit);
  const repairTime =
    repairMs === undefined ? undefined : { durationMs: repairMs, ended: AbortSignal.timeout(repairMs) };
  const care = { context, host, ledgers, limits, planStandIn, remote, repairTime, repository, runs, runUsage, tonight };
  for (const [url, past] of pulls) {
    const turn = await openRound(url, past, care).catch(warnOf(url, night));
    if (turn !== undefined) turns.set(url, turn);
  }
  return turns;
}

/** The open pull requests from our branches by their URLs, oldest first. */
async function readOpenPulls(repository: string, signal: AbortSignal): Promise<ReadonlyMap<string, PastPull>> {
  const urls = (await (await ownPullsIn({ repository }, { signal })).listOwn()).map(({ url }) => url);
  return readPullsAt(toolNamed('gh', repository, { signal }), urls);
}

/** Takes the turn with this number. Returns whether the pull request needs another. */
type Turn = (count: number) => Promise<boolean>;

/** Reads a pull request, and adds its ledger to those of the night. Returns no turn if it is left alone; its status says why. */
async function openRound(url: string, past: PastPull, care: Care): Promise<Turn | undefined> {
  const { context, host, ledgers, limits, planStandIn, remote, repairTime, repository, runs, runUsage, tonight } = care;
  const known = runs.findLast(({ record }) => listPullRequests(record).includes(url));
  const openFilter = outgoingFilter(context, known ?? tonight.tasks, repository);
  const port = { openFilter, onRetry: context.warn, signal: host.signal };
  const forge = withoutDeferred(await forgeFor(repository, { url, id: undefined }, port), past);
  const pull = await forge.read();
  const before = {
    ...{ pullRequestId: pull.id, rounds: [], ...readRoundNote(pull) },
    budget: { maxTokens: null, maxCostMicros: null, hardBudget: false, ...limits },
    bots: tonight.settings.followBots ?? [],
    sharesBudget: tonight.settings.sharesBudget ?? false,
  };
  const reason = (known === undefined ? whyUnsafe(past, tonight) : undefined) ?? whyBusy(runs, pull);
  const status: FollowStatus = {
    ...observationOf(pull, { ...assess(bareFacts(pull, before)), comments: [] }),
    ...{ state: 'stopped', remote, repairRuns: [] },
    ...present({ reason }),
  };
  const ledger = openMemoryLedger({ journal: before, runUsage, status }, ledgers);
  ledgers.push(ledger);
  if (reason !== undefined) return undefined;
  const follower = new PullRequestFollower({
    ...{ forge, host, isSingleRound: true, ledger, repairTime },
    run: known ?? { context, description: past.body, planStandIn },
    place: { repository, root: defaultRoot(repository), run: known?.record.id ?? tonight.name },
    intervalMs: pollIntervalOf(context.environment),
    pauseMs: writePauseOf(context.environment),
  });
  return async (count) => {
    const isOpen = await follower.turn();
    const isUnknown = ledger.status.mergeability === 'unknown' && ledger.journal.rounds.length === 0;
    const maxTurns = follower.isIdle ? (isUnknown ? MAX_UNKNOWN_TURNS : 0) : MAX_TURNS;
    if (isOpen && count < maxTurns && !repairTime?.ended.aborted) return true;
    await follower.closeRounds();
    const { head } = ledger.status;
    if (head !== pull.head) host.onEvent({ type: 'verify-output', text: `updated ${url}\n` });
    const note = writeRoundNote(head, { after: ledger.journal, before });
    if (note !== undefined) await forge.leaveNote(note);
    return false;
  };
}

/** Why `tonight` must not touch a pull request whose run this clone lacks. Anyone can propose our branch, or name one like it. */
function whyUnsafe({ generated, isTrusted }: PastPull, tonight: PlannedRun): string | undefined {
  if (!isTrusted) return 'it is left alone, because its author is not known to have write access';
  if (generated === '') return 'it is left alone, because no run has written its description';
  const isStrict = tonight.tasks.some(({ sandbox, worktree }) => worktree !== undefined && sandbox === 'strict');
  if (isStrict || !generated.includes(STRICT_MARKER)) return undefined;
  return 'it is left alone, because its work needs the strict sandbox; pass --sandbox strict';
}

function whyBusy(runs: readonly NamedRun[], pull: PullRequestState): string | undefined {
  const id = runs.find((run) => worksOn(run, pull))?.record.id;
  return id && `it is left to run ${id}; see "raft-manager runs show ${id}"`;
}

/** Whether a run follows the pull request, is adding to its branch, or will push its result there again. */
function worksOn({ context, record }: NamedRun, { branch, url }: PullRequestState): boolean {
  const { follow, pulls, state } = record;
  if (settingsOf(context.project, record).worktrees?.pullRequest?.branch === branch) return state === 'running';
  if (!listPullRequests(record).includes(url)) return false;
  return follow?.state === 'following' || (pulls === undefined ? !hasEnded(state) : state === 'running');
}

/**
 * Hides the comments that tonight must not answer. One that names an issue which the pull request leaves open is news for the
 * planner, unless it has a reply. One in a thread cannot get its reply while the user has an unsubmitted review.
 */
function withoutDeferred(forge: Forge, { comments, tries }: PastPull): Forge {
  const open = tries.flatMap(({ outcome, source }) => (outcome === 'fixed' ? [] : source));
  const news = new Set(comments.flatMap(({ id, names }) => (names.some((name) => open.includes(name)) ? id : [])));
  const read = async (): Promise<PullRequestState> => {
    const pull = await forge.read();
    const due = pull.comments.filter(({ id, thread }) => !news.has(id) && !(thread && pull.hasDraftReview));
    const reason = pull.hasDraftReview ? 'threads wait until you submit or discard your review' : pull.reason;
    return { ...pull, comments: due, reason };
  };
  return { ...forge, read };
}
