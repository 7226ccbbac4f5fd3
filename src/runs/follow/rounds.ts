/** Takes the repair runs of a pull request from their start to their replies. Each step can be repeated after a crash. */

import { isDeepStrictEqual } from 'node:util';
import { ifCode, ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { sleep } from '#base/time/abortable-wait.ts';
import type { Millis } from '#base/values/ids.ts';
import { hasState } from '#domain/item/item-state.ts';
import { hasEnded, limitsOfRun, type RunJson } from '#domain/run/run.ts';
import { exhaustion, isNothing, limitsLeft, type UsageLimits } from '#domain/task/usage.ts';
import type { Answer, Comment, Forge, PullRequestState, Reply } from '#integrations/forge.ts';
import { isAncestor, type RunPlace } from '#work/git/place.ts';
import { cancelRun } from '../act/cancel.ts';
import { landEndedRun } from '../act/land-ended.ts';
import { UNATTENDED } from '../host/detach.ts';
import { executeRun } from '../host/lifecycle.ts';
import type { RunHost } from '../host/run-options.ts';
import { readTranscript } from '../inspect/transcript.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import { planResume } from '../prepare/resume.ts';
import { Project } from '../project/project.ts';
import type { NamedRun } from '../project/run.ts';
import type { RunEvent } from '../record/events.ts';
import {
  CONFLICT_KEY,
  isCommentKey,
  type Journal,
  type RepairRound,
  type RoundItem,
  type Tries,
  usageWith,
} from '../record/follow-journal.ts';
import type { Ledger } from './ledger.ts';
import { outcomeOf, UNDELIVERED_TEXT } from './outcome.ts';
import type { PullOrigin } from './pull-origin.ts';
import { withRound } from './tries.ts';

export interface RoundOptions {
  /** The run that is followed. */
  readonly run: PullOrigin;
  readonly place: RunPlace;
  readonly forge: Forge;
  readonly ledger: Ledger;
  readonly host: RunHost;
  /** The pause between two replies. */
  readonly pauseMs: Millis;
  /** The time that all repairs of a night have together. Replies are still sent after it has `ended`. */
  readonly repairTime?: { readonly durationMs: Millis; readonly ended: AbortSignal } | undefined;
}

/**
 * The repair rounds of one pull request. The methods throw SwarmError WRONG_STATE or BUDGET_EXHAUSTED with the reason
 * if following must stop for review.
 */
export class Rounds {
  readonly #options: RoundOptions;
  /** The keys of the runs that this process has hosted, and the head at which it has tried to deliver one again. */
  readonly #tried = { hosting: new Set<string>(), delivery: new Map<string, string>() };
  /** What each repair run needs from the user, by its key, as of the latest `settle`. */
  readonly #obstacles = new Map<string, string>();

  constructor(options: RoundOptions) {
    this.#options = options;
  }

  /** What the open rounds need from the user. Empty if nothing. */
  get obstacles(): string {
    return [...new Set(this.#open.flatMap(({ runKey }) => this.#obstacles.get(runKey) ?? []))].join('; ');
  }

  /** Stops the work on the pull request. */
  get signal(): AbortSignal {
    const { host, repairTime } = this.#options;
    return repairTime === undefined ? host.signal : AbortSignal.any([host.signal, repairTime.ended]);
  }

  get #open(): readonly RepairRound[] {
    return this.#options.ledger.journal.rounds.filter(({ items }) => items.length > 0);
  }

  /** Hosts the run of a round that the journal has, until it stops. */
  async host(planned: PlannedRun): Promise<void> {
    const { host, run } = this.#options;
    // A resumed run keeps its parked tasks as they are.
    const review = { by: run.context.identity.name, decisions: new Map() };
    const options = { ...UNATTENDED, budget: this.#limitsOf(planned.key), review };
    const recording: Promise<unknown>[] = [];
    const onEvent = (event: RunEvent): void => {
      // The id is recorded this early only for display; `settle` records it too.
      if (event.type === 'started') recording.push(this.#recordId(event.runId).catch(ifSwarmError));
      host.onEvent(event);
    };
    const report = await executeRun(planned, options, { ...host, onEvent, signal: this.signal }, run.context).finally(
      () => Promise.all(recording),
    );
    this.#tried.hosting.add(planned.key);
    // `settle` records the usage too, but is not called again if the follower stops or the pull request has ended.
    await this.#update({ runKey: planned.key }, { used: { usage: report.run.usage } }).catch(ifSwarmError);
  }

  /** What the other runs have left of the budget. */
  #limitsOf(key: string): UsageLimits {
    const { ledger } = this.#options;
    const others = ledger.allRounds.filter(({ runKey }) => runKey !== key);
    return limitsLeft(ledger.journal.budget, usageWith(ledger.runUsage, others));
  }

  #recordId(id: string): Promise<void> {
    const { ledger } = this.#options;
    return ledger.save({ status: { repairRuns: [...new Set([...ledger.status.repairRuns, id])] } });
  }

  checkTime(): void {
    if (this.#options.repairTime?.ended.aborted)
      throw new SwarmError('BUDGET_EXHAUSTED', "tonight's time for repairs is used up");
  }

  checkBudget(): void {
    const { ledger } = this.#options;
    const reached = exhaustion(usageWith(ledger.runUsage, ledger.allRounds), ledger.journal.budget);
    if (reached !== undefined) throw new SwarmError('BUDGET_EXHAUSTED', `the budget is exhausted: ${reached}`);
  }

  /**
   * Sends the replies that are due, and continues a run that has not delivered its work. `pull.head` is the tip of the branch.
   * Returns true if it has continued one, so that `pull` is outdated.
   */
  async settle(pull: PullRequestState): Promise<boolean> {
    this.#obstacles.clear();
    // Latest first, so that the budget of a parked run allows for what the later ones have used.
    for (const round of this.#open.toReversed()) {
      const repair = await this.#runOf(round);
      // The repair run was never started, or the user has deleted it.
      if (repair === undefined) await this.#drop(round);
      else if (repair.record.state === 'running') await this.#update(round, { used: { usage: repair.record.usage } });
      else if (await this.#settle(round, repair, pull)) return true;
    }
    return false;
  }

  /** Cancels the runs that are unfinished. Their branches stay. */
  async cancel(rounds = this.#open): Promise<void> {
    for (const round of rounds) {
      const repair = await this.#runOf(round);
      if (repair !== undefined && !hasEnded(repair.record.state)) await cancelRun(repair, 'raft-manager');
    }
  }

  /**
   * Ends the open rounds, which no follower will continue. One that was interrupted is cancelled, and is no try. But a round
   * whose push was refused, or that has used up a whole budget or most of the time by itself, would fail again, so its items
   * are left to the user.
   */
  async close(): Promise<void> {
    for (const round of this.#open) {
      const repair = (await this.#runOf(round))?.record;
      const text = repair && this.#whyFutile(repair);
      if (repair === undefined || repair.state === 'interrupted') await this.#drop(round);
      if (text !== undefined && !this.#options.host.signal.aborted) await this.#giveUp(round, text);
    }
  }

  /** Why a later night would not get further than this repair run, as a reply. Undefined if it may. */
  #whyFutile({ budget, createdAt, result, state }: RunJson): string | undefined {
    const { ledger, repairTime } = this.#options;
    const hadWholeBudget = ledger.allRounds.length === 1 && isNothing(ledger.runUsage);
    if (hadWholeBudget && budget.exhausted !== null) return 'The budget of a night did not suffice for this.';
    const hadMostTime = repairTime?.ended.aborted && Date.now() - createdAt > repairTime.durationMs / 2;
    if (hadMostTime && state === 'interrupted') return 'The time of a night did not suffice for this.';
    return result?.error == null ? undefined : UNDELIVERED_TEXT;
  }

  /** Leaves the items of a round that have no answer to the user, with `text` as the reply. */
  async #giveUp(round: RepairRound, text: string): Promise<void> {
    const { forge, ledger } = this.#options;
    const [pull, answers] = [await forge.read(), { ...ledger.journal.answers }];
    for (const { key, revision } of round.items.filter((item) => answers[item.key]?.revision !== item.revision)) {
      const comment = pull.comments.find(({ id }) => id === key);
      answers[key] = { revision, outcome: 'needs-decision' };
      if (comment) await this.#reply(round, comment, { pull, reply: { ...answers[key], text } });
    }
    await this.#update(round, { items: [] }, { answers });
  }

  #runOf({ runKey }: RepairRound): Promise<NamedRun | undefined> {
    return new Project(this.#options.run.context).run(runKey).catch(ifCode('UNKNOWN_RUN'));
  }

  /**
   * Abandons a round, and cancels its run. The round does not count as a try. Its items are sent again, even those
   * whose reply has asked for a decision.
   */
  async #drop(round: RepairRound, used = round.used): Promise<void> {
    await this.cancel([round]);
    const outdated = round.items.map(({ key }) => [key, { revision: '', outcome: 'needs-decision' }] as const);
    const { answers } = this.#options.ledger.journal;
    const change = { items: [], counters: [], used };
    await this.#update(round, change, { answers: { ...answers, ...Object.fromEntries(outdated) } });
  }

  async #settle(round: RepairRound, repair: NamedRun, pull: PullRequestState): Promise<boolean> {
    const { id, key, queue, result, state } = repair.record;
    const { place } = this.#options;
    const used = { usage: repair.record.usage };
    const head = queue?.head ?? round.head;
    const isRecorded = state === 'finished' && result?.pullRequest != null;
    const isDelivered = isRecorded || head === round.head || (await isAncestor(place, head, pull.head));
    await this.#recordId(id);
    if (!isRecorded && !(await isAncestor(place, round.head, pull.head))) {
      repair.context.warn(`${pull.branch} was rewritten, so the work of run ${id} is done again on its new commits`);
      await this.#drop(round, used);
      return false;
    }
    const isParked = state === 'needs-review';
    if (isParked) await this.#leaveToUser(repair);
    const awaitsDelivery = !isDelivered && (state === 'finished' || (isParked && !this.#tried.delivery.has(key)));
    if (awaitsDelivery) {
      await this.#update(round, { used });
      await this.#deliverAgain(round, repair, pull);
      return true;
    }
    // A run that has pushed must end before the replies, which close its round: no one resumes the run of a closed round.
    if (state === 'interrupted' && isDelivered && head !== round.head && !this.#tried.hosting.has(key)) {
      await this.host(await planResume({ run: key }, {}, repair.context));
      return true;
    }
    const { answers, items } = await this.#answer(round, repair, { isDelivered, pull });
    if (state === 'interrupted') {
      await this.#update(round, { items, used }, { answers });
      await this.#resume(repair);
      return true;
    }
    await this.#update(round, { items, counters: [], used }, { answers, tries: await this.#triesWith(round, pull) });
    return false;
  }

  /**
   * The counts of tries after this round. A round that has merged the base has resolved its conflict, even if the base
   * has caused another one since.
   */
  async #triesWith({ base, counters = [], head }: RepairRound, pull: PullRequestState): Promise<Tries> {
    const { ledger, place } = this.#options;
    const has = async (commit: string): Promise<boolean> => base !== undefined && isAncestor(place, base, commit);
    const isResolved = counters.includes(CONFLICT_KEY) && (await has(pull.head)) && !(await has(head));
    const raised = counters.filter((key) => !isResolved || key !== CONFLICT_KEY);
    return withRound(ledger.journal.tries, raised, pull.head);
  }

  /**
   * Notes that a repair run needs a decision, and brings its budget up to date, because the user's decision resumes the
   * run without this process.
   */
  async #leaveToUser(repair: NamedRun): Promise<void> {
    const { id, key } = repair.record;
    this.#obstacles.set(key, `run ${id} needs a decision; see "raft-manager review --run ${id}"`);
    const limits = this.#limitsOf(key);
    if (!isDeepStrictEqual(limits, limitsOfRun(repair.record))) await repair.execute({ kind: 'configure', ...limits });
  }

  /** Posts the replies that are due. Returns the new answers, and the items whose outcome may still change. */
  async #answer(
    round: RepairRound,
    repair: NamedRun,
    { isDelivered, pull }: { readonly isDelivered: boolean; readonly pull: PullRequestState },
  ): Promise<{ readonly answers: Journal['answers']; readonly items: readonly RoundItem[] }> {
    const answers = { ...this.#options.ledger.journal.answers };
    const items: RoundItem[] = [];
    for (const item of round.items) {
      const task = (await repair.task(item.taskId)) ?? undefined;
      const comment = isCommentKey(item.key) ? pull.comments.find(({ id }) => id === item.key) : undefined;
      const attempts = comment && task?.state === 'completed' ? readTranscript({ run: repair, task }).attempts : [];
      const transcript = attempts.flatMap(({ entries }) => entries);
      const { goal, state: runState } = repair.record;
      const isTakenOut =
        goal?.items?.some((one) => hasState(one, 'left-out', 'taken-out') && one.tasks.includes(item.taskId)) === true;
      const reply = outcomeOf(item, { task, transcript, isDelivered, isTakenOut, runState });
      const isSent = isDeepStrictEqual(answers[item.key], reply && answerOf(reply));
      const isDone =
        reply !== undefined && (!comment || isSent || (await this.#reply(round, comment, { pull, reply })));
      if (isDone) answers[item.key] = answerOf(reply);
      if (!isDone || !reply.isFinal) items.push(item);
    }
    return { answers, items };
  }

  /** Posts the reply to a comment. Returns false if the reply must wait. */
  async #reply(
    { runKey }: RepairRound,
    comment: Comment,
    { pull, reply }: { readonly pull: PullRequestState; readonly reply: Reply },
  ): Promise<boolean> {
    const { forge, host, pauseMs } = this.#options;
    const wouldBeDraft = pull.hasDraftReview && comment.thread !== undefined && comment.reply === undefined;
    if (wouldBeDraft) this.#obstacles.set(runKey, 'replies in threads wait until you submit or discard your review');
    if (wouldBeDraft || host.signal.aborted) return false;
    await forge.reply(comment, reply);
    await sleep(pauseMs, host.signal);
    return true;
  }

  /**
   * Resumes a repair run that a crash or a stop has interrupted. A run that was interrupted under this process is not
   * resumed, because it has met a limit or the user has stopped it.
   */
  async #resume({ context, record }: NamedRun): Promise<void> {
    const { budget, id, key, reason } = record;
    this.checkTime();
    this.checkBudget();
    if (!this.#tried.hosting.has(key)) return this.host(await planResume({ run: key }, {}, context));
    const cause = reason ?? budget.exhausted;
    throw new SwarmError('WRONG_STATE', `run ${id} was interrupted${cause === null ? '' : `: ${cause}`}`);
  }

  /**
   * Tries again to add the work of a repair run to the pull request. It does so once for each head, because someone may
   * have pushed at the same moment.
   */
  async #deliverAgain(round: RepairRound, repair: NamedRun, pull: PullRequestState): Promise<void> {
    const { host, place } = this.#options;
    const { context, record } = repair;
    const { id, key, queue, result, state } = record;
    if (this.#tried.delivery.get(key) === pull.head) {
      if (!(await isAncestor(place, pull.head, queue?.head ?? round.head))) {
        context.warn(`run ${id} does not fit the new commits of ${pull.branch}, so its work is done again on them`);
        return this.#drop(round, { usage: repair.record.usage });
      }
      const cause = result?.error ?? 'its work was not pushed';
      throw new SwarmError('WRONG_STATE', `run ${id}: ${cause}\nto discard that run: raft-manager runs delete ${id}`);
    }
    const { onEvent, signal } = host;
    if (state === 'finished') await landEndedRun(repair, { onEvent, signal }).catch(ifCode('WRONG_STATE'));
    else await this.host(await planResume({ run: key }, {}, context));
    this.#tried.delivery.set(key, pull.head);
  }

  #update(
    { runKey }: Pick<RepairRound, 'runKey'>,
    change: Partial<RepairRound>,
    journal: Partial<Journal> = {},
  ): Promise<void> {
    const { ledger } = this.#options;
    const rounds = ledger.journal.rounds.map((round) => (round.runKey === runKey ? { ...round, ...change } : round));
    return ledger.save({ journal: { ...journal, rounds } });
  }
}

function answerOf({ outcome, revision }: Reply): Answer {
  return { revision, outcome };
}
