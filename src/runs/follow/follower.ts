/** Follows a pull request: polls it, records what it sees, and then acts on that. `policy.ts` has the decisions. */

import { hasCode, hasKind, ifSwarmError, isTransient, messageOf, SwarmError } from '#base/errors/errors.ts';
import { sleep } from '#base/time/abortable-wait.ts';
import type { Millis } from '#base/values/ids.ts';
import type { FollowStatus } from '#domain/run/follow.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import type { PullRequestState } from '#integrations/forge.ts';
import { isItemBranch } from '#work/git/place.ts';
import { NO_TRIES } from '../record/follow-journal.ts';
import { fetchPullBase, fetchPullBranch } from '../result/pull-branch.ts';
import { mergeBaseInto } from './base-merge.ts';
import { hasLandedOnBase, removeBranches } from './clean-up.ts';
import { type Assessment, assess, bareFacts, hasWork, isRoundDue, isRunning, type PullFacts } from './policy.ts';
import type { Poller } from './poller.ts';
import { runsOfPullRequest } from './pull-request-runs.ts';
import { planRepairRun } from './repair-run.ts';
import { type RoundOptions, Rounds } from './rounds.ts';
import { observationOf } from './status.ts';
import { afterReading, countersOfRound, stuckText } from './tries.ts';

interface FollowerOptions extends RoundOptions {
  /** Without it, each turn reads the pull request. */
  readonly poller?: Poller;
  /** Start at most one repair run, and leave the branches of a pull request that has ended. */
  readonly isSingleRound?: true;
  readonly intervalMs: Millis;
}

type Ending = Pick<FollowStatus, 'reason' | 'state'>;

const STOPPED: Ending = { state: 'stopped', reason: '' };

/** The number of poll intervals for which the permission of an author is remembered. Each round forgets them too. */
const PERMISSION_INTERVALS = 120;

/** How many readings in a row may differ from the remote. */
const MAX_OUTDATED_READINGS = 10;

/** Whether an error is an outage, which the follower waits out. */
export function isOutage(error: unknown): boolean {
  return isTransient(error) || hasKind(error, 'killed', 'rate-limit', 'swarm');
}

/** Gives each follower its turn until all have ended, so that one repair runs at a time. @throws as `Ledger.save` */
export async function followInTurns(followers: readonly PullRequestFollower[], signal: AbortSignal): Promise<void> {
  const left = new Set(followers);
  while (left.size > 0) {
    for (const follower of left) if (!(await follower.turn())) left.delete(follower);
    if (left.size > 0) await sleep(Math.min(...[...left].map(({ delayMs }) => delayMs)), signal);
  }
}

export class PullRequestFollower {
  /** Whether the latest turn has left no work that a later one would do. */
  isIdle = false;
  readonly #options: FollowerOptions;
  readonly #rounds: Rounds;
  readonly #permissions = new Map<string, { readonly canWrite: boolean; readonly at: Millis }>();
  /** The ids of the failed checks that get no further rerun. */
  readonly #spentChecks = new Set<string>();
  /** Whether a rerun was requested. Its checks then show as pending. */
  #hasRerun = false;
  /** What was recorded last. */
  #facts: PullFacts | undefined;
  #outdatedReadings = 0;
  /** When the head, and any work on it, was first seen. */
  #since: { readonly commit: string; readonly head: Millis; work?: Millis | undefined } | undefined;

  constructor(options: FollowerOptions) {
    this.#options = options;
    this.#rounds = new Rounds(options);
  }

  /** The delay before the next `turn`. */
  get delayMs(): Millis {
    return this.#options.poller?.delayMs ?? this.#options.intervalMs;
  }

  /**
   * Polls once, and does the work that is due. Returns false when following has ended. An outage only delays it; any other
   * SwarmError stops it for review.
   *
   * @throws as `Ledger.save`
   */
  async turn(): Promise<boolean> {
    const { host, ledger } = this.#options;
    this.isIdle = false;
    const ending = host.signal.aborted ? STOPPED : await this.#poll().catch((error: unknown) => this.#onError(error));
    if (ending !== undefined) await ledger.save({ status: ending });
    return ending === undefined;
  }

  /** Ends a single round for good, as `Rounds.close` says, and brings the status up to date. */
  async closeRounds(): Promise<void> {
    const { ledger } = this.#options;
    await this.#rounds.close();
    if (this.#facts === undefined) return;
    const seen = observationOf(this.#facts.pull, assess({ ...this.#facts, journal: ledger.journal }));
    await ledger.save({ status: { ...seen, reason: ledger.status.reason } });
  }

  async #onError(error: unknown): Promise<Ending | undefined> {
    const { host, ledger, poller, run } = this.#options;
    if (hasCode(error, 'STALE_VERSION') || !(isOutage(error) || error instanceof SwarmError)) throw error;
    if (host.signal.aborted) return undefined;
    if (!isOutage(error)) return { state: 'needs-review', reason: messageOf(error) };
    poller?.fail();
    const reason = `waiting: ${messageOf(error)}`;
    await ledger.save({ status: { reason } }).catch(() => run.context.warn(reason));
    return undefined;
  }

  async #poll(): Promise<Ending | undefined> {
    const { forge, host, ledger, poller } = this.#options;
    if (poller !== undefined && !(await poller.needsReading())) {
      const until = poller.pausedUntil && new Date(poller.pausedUntil).toISOString();
      if (until)
        await ledger.save({ status: { reason: `waiting: the rest of your API quota is spared until ${until}` } });
      return undefined;
    }
    while (!host.signal.aborted) {
      const pull = await forge.read();
      if (pull.state !== 'open') return this.#conclude(pull);
      if (!(await this.#act(pull))) break;
      poller?.reset();
    }
    return undefined;
  }

  /**
   * Records a reading of the pull request, and does the work that is due. Returns true after a repair run, when the
   * pull request must be read again.
   */
  async #act(pull: PullRequestState): Promise<boolean> {
    const { isSingleRound, ledger, poller } = this.#options;
    if (ledger.journal.rounds.some(({ items }) => items.length > 0)) {
      if (!(await this.#isCurrent(pull))) return false;
      if (await this.#rounds.settle(pull)) return true;
    }
    const writers = await this.#writersAmong(pull);
    const read = { ...bareFacts(pull, ledger.journal), writers };
    const seen = { ...read, journal: { ...read.journal, tries: afterReading(read, assess(read)) } };
    const isOver = isSingleRound === true && ledger.journal.rounds.length > 0;
    const facts = isOver ? seen : { ...seen, rerunning: await this.#rerunFailed(seen) };
    const assessment = assess(facts);
    await this.#record(facts, assessment);
    const [isDue, isChecking] = [hasWork(assessment.work), assessment.checks.some(({ state }) => isRunning(state))];
    if (poller) poller.isBusy = isDue || isChecking;
    this.isIdle = isOver || pull.mergeability === 'queued' || !(isDue || (isChecking && this.#hasRerun));
    if (isOver || !isRoundDue(pull, assessment, this.#ages(pull, assessment)) || !(await this.#isCurrent(pull)))
      return false;
    await this.#repair({ ...facts, journal: ledger.journal }, assessment);
    return true;
  }

  #record(facts: PullFacts, assessment: Assessment): Promise<void> {
    this.#facts = facts;
    const seen = observationOf(facts.pull, assessment);
    const reasons = [seen.reason, this.#rounds.obstacles, stuckText(facts, assessment)];
    const status = { ...seen, reason: reasons.filter((one) => one !== '').join('; ') };
    return this.#options.ledger.save({ status, journal: { tries: facts.journal.tries } });
  }

  /**
   * Fetches the branch, and returns whether its tip is the head of this reading. GitHub's API may still show the head
   * before a push.
   */
  async #isCurrent({ branch, head }: PullRequestState): Promise<boolean> {
    const { host, ledger, place, poller } = this.#options;
    const { remote } = ledger.status;
    const tip = await fetchPullBranch(place, { branch, remote }, host.signal);
    this.#outdatedReadings = tip?.commit === head ? 0 : this.#outdatedReadings + 1;
    if (this.#outdatedReadings === 0) return true;
    const found =
      tip === undefined ? `has no branch ${branch}` : `has another commit on ${branch} than the pull request`;
    if (this.#outdatedReadings === MAX_OUTDATED_READINGS) {
      throw new SwarmError('WRONG_STATE', `${remote} ${found}; it must fetch from the repository that it pushes to`);
    }
    poller?.fail();
    await ledger.save({ status: { reason: `waiting: ${remote} ${found}` } });
    return false;
  }

  /**
   * The logins of the comment authors who have write access. Asks only about the authors in the threads that have an
   * open comment.
   */
  async #writersAmong(pull: PullRequestState): Promise<ReadonlySet<string>> {
    const { forge, intervalMs, ledger } = this.#options;
    const { comments } = assess(bareFacts(pull, ledger.journal));
    const open = comments.filter(({ state }) => state === 'waiting' || state === 'untrusted');
    const threads = new Set(open.map(({ comment }) => comment.thread?.id));
    const writers = new Set<string>();
    for (const { author, thread } of pull.comments) {
      if (author.kind !== 'user' || !threads.has(thread?.id)) continue;
      let known = this.#permissions.get(author.login);
      if (known === undefined || performance.now() - known.at > PERMISSION_INTERVALS * intervalMs) {
        known = { canWrite: await forge.canWrite(author.login), at: performance.now() };
        this.#permissions.set(author.login, known);
      }
      if (known.canWrite) writers.add(author.login);
    }
    return writers;
  }

  /** Gives failed jobs their one rerun. Returns the `rerunId`s of those that wait for it. */
  async #rerunFailed(facts: PullFacts): Promise<ReadonlySet<string>> {
    // A rerun needs no agent, so a check at its limit of rounds gets it too: the last of them may have fixed it.
    const unlimited = { ...facts, journal: { ...facts.journal, tries: NO_TRIES } };
    const failed = assess(unlimited).work.checks.filter(({ id }) => !this.#spentChecks.has(id));
    const rerunning = new Set(failed.flatMap(({ rerunId }) => rerunId ?? []));
    if (rerunning.size === 0) return rerunning;
    this.#hasRerun = true;
    await this.#record(facts, assess({ ...facts, rerunning }));
    for (const rerunId of rerunning) {
      if ((await this.#options.forge.rerun(rerunId)) === 'pending') continue;
      rerunning.delete(rerunId);
      for (const check of failed) if (check.rerunId === rerunId) this.#spentChecks.add(check.id);
    }
    return rerunning;
  }

  #ages({ head }: PullRequestState, { work }: Assessment): Parameters<typeof isRoundDue>[2] {
    const now = performance.now();
    if (this.#since?.commit !== head) this.#since = { commit: head, head: now };
    this.#since.work = hasWork(work) ? (this.#since.work ?? now) : undefined;
    const ageOf = (at = now): number => (now - at) / this.#options.intervalMs;
    // A single round comes long after the push, so no first check is to be expected.
    return {
      headAge: this.#options.isSingleRound ? Number.POSITIVE_INFINITY : ageOf(this.#since.head),
      workAge: ageOf(this.#since.work),
    };
  }

  async #repair(facts: PullFacts, assessment: Assessment): Promise<void> {
    const { forge, host, ledger, place, run } = this.#options;
    const { journal, pull } = facts;
    const { commit: base, name } = pull.base;
    if (base === undefined) throw new SwarmError('WRONG_STATE', `the base branch ${name} no longer exists`);
    const { remote } = ledger.status;
    this.#rounds.checkTime();
    await fetchPullBase(place, pull.base, { remote, signal: host.signal });
    const isItemConflict = isItemBranch(pull.branch) && assessment.work.hasConflict;
    const merge = { place, pull, remote, signal: this.#rounds.signal };
    if (isItemConflict && (await mergeBaseInto(run, merge)) === 'merged') return;
    this.#rounds.checkBudget();
    const range = { head: pull.head, base };
    const { items, planned, work } = await planRepairRun({ facts, forge, range, remote, run, work: assessment.work });
    const used = { usage: NO_USAGE };
    const round = { runKey: planned.key, ...range, items, counters: countersOfRound(work), used };
    const keys = new Set(items.map(({ key }) => key));
    const answers = Object.fromEntries(Object.entries(journal.answers).filter(([key]) => !keys.has(key)));
    const next = { ...journal, answers, rounds: [...journal.rounds, round] };
    await ledger.save({ journal: next, status: observationOf(pull, assess({ ...facts, journal: next })) });
    this.#permissions.clear();
    this.#since = undefined;
    await this.#rounds.host(planned);
  }

  async #conclude(pull: PullRequestState): Promise<Ending> {
    const { host, isSingleRound, ledger, place, run } = this.#options;
    const journal = { ...ledger.journal, rounds: [] };
    const writers = await this.#writersAmong(pull).catch(ifSwarmError);
    const status = observationOf(pull, assess({ ...bareFacts(pull, journal), ...(writers && { writers }) }));
    await ledger.save({ status });
    const ended = { place, pull, remote: ledger.status.remote, signal: host.signal };
    const state = pull.state === 'merged' ? 'merged' : 'closed';
    if (isSingleRound) return { state, reason: '' };
    try {
      if (await hasLandedOnBase(ended)) {
        await this.#rounds.cancel();
        const runs = await runsOfPullRequest(run, { journal: ledger.journal, url: pull.url });
        // The result of a run with `prPerItem` also has the work of other pull requests.
        const { hasLanded, kept } = await removeBranches(
          runs.filter(({ record }) => record.pulls === undefined),
          ended,
        );
        // Without a reason, the status alone tells the other machines to clean up.
        if (kept.length > 0) await ledger.save({ journal: { hasLanded } });
        return { state: 'merged', reason: kept.join('; ') };
      }
      return { state, reason: `the branches stay, because git does not show the work in ${pull.base.name}` };
    } catch (error) {
      if (isOutage(error) || host.signal.aborted || !(error instanceof SwarmError)) throw error;
      return { state, reason: `cannot clean up: ${error.message}` };
    }
  }
}
