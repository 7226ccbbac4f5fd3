/** Takes the repair runs of a pull request from their start to their replies. Each step can be repeated after a crash. */
import { isAncestor, type RunPlace } from '../../git/place.ts';
import type { Forge, PullRequestState } from '../../integrations/forge.ts';
import { ifCode, ifSwarmError, SwarmError } from '../../protocol/errors.ts';
import type { Millis } from '../../protocol/ids.ts';
import { sleep } from '../../shell/retry.ts';
import { hasEnded } from '../../tasks/run/run.ts';
import { exhaustion, limitsLeft, tokensOf } from '../../tasks/task/usage.ts';
import { UNATTENDED } from '../host/detach.ts';
import type { RunEvent } from '../host/events.ts';
import { executeRun, type RunHost } from '../host/lifecycle.ts';
import type { PlannedRun } from '../host/plan.ts';
import { planResume } from '../host/resume.ts';
import { landEndedRun } from '../land/land-ended.ts';
import { Project } from '../project.ts';
import { readTranscript } from '../read/transcript.ts';
import type { NamedRun } from '../run.ts';
import { isCommentKey, type Journal, type Round, type RoundItem, usageWith } from './journal.ts';
import type { Ledger } from './ledger.ts';
import { outcomeOf } from './outcome.ts';

export interface RoundOptions {
  /** The run that is followed. */
  readonly run: NamedRun;
  readonly place: RunPlace;
  readonly forge: Forge;
  readonly ledger: Ledger;
  readonly host: RunHost;
  /** Between two replies. */
  readonly pauseMs: Millis;
}

/** Its methods throw SwarmError WRONG_STATE or BUDGET_EXHAUSTED with the reason if following must stop for review. */
export class Rounds {
  readonly #options: RoundOptions;
  /** The keys of the runs that this process has hosted, and of those that it has tried to deliver again. */
  readonly #tried = { hosting: new Set<string>(), delivery: new Set<string>() };

  constructor(options: RoundOptions) {
    this.#options = options;
  }

  /** Hosts the run of a round that the journal has, until it stops. */
  async host(planned: PlannedRun): Promise<void> {
    const { host, ledger, run } = this.#options;
    const { budget, rounds } = ledger.journal;
    const others = rounds.filter(({ runKey }) => runKey !== planned.key);
    // A resumed run keeps its parked tasks as they are.
    const review = { by: run.context.identity.name, decisions: new Map() };
    const options = { ...UNATTENDED, budget: limitsLeft(budget, usageWith(run.record, others)), review };
    const recording: Promise<unknown>[] = [];
    const onEvent = (event: RunEvent): void => {
      // Only for display: `settle` records it too.
      if (event.type === 'started') recording.push(this.#recordId(event.runId).catch(ifSwarmError));
      host.onEvent(event);
    };
    await executeRun(planned, options, { ...host, onEvent }, run.context).finally(() => Promise.all(recording));
    this.#tried.hosting.add(planned.key);
  }

  #recordId(id: string): Promise<void> {
    const { ledger } = this.#options;
    return ledger.save({ status: { repairRuns: [...new Set([...ledger.status.repairRuns, id])] } });
  }

  checkBudget(): void {
    const { ledger, run } = this.#options;
    const reached = exhaustion(usageWith(run.record, ledger.journal.rounds), ledger.journal.budget);
    if (reached !== undefined) throw new SwarmError('BUDGET_EXHAUSTED', `the budget is exhausted: ${reached}`);
  }

  /**
   * Sends the replies that are due, and continues a run that has not delivered its work. `pull.head` is the tip of the branch.
   * Returns true if it has continued one, so that `pull` is outdated.
   */
  async settle(pull: PullRequestState): Promise<boolean> {
    const { ledger, run } = this.#options;
    for (const round of ledger.journal.rounds.filter(({ items }) => items.length > 0)) {
      const repair = await new Project(run.context).run(round.runKey).catch(ifCode('UNKNOWN_RUN'));
      // It was never started, or the user has deleted it. Its items are sent again.
      if (repair === undefined) await this.#update(round, { items: [] });
      else if (repair.record.state !== 'running' && (await this.#settle(round, repair, pull))) return true;
    }
    return false;
  }

  async #settle(round: Round, repair: NamedRun, pull: PullRequestState): Promise<boolean> {
    const { id, queue, result, state, usage } = repair.record;
    const { place } = this.#options;
    const used = { tokens: tokensOf(usage), costMicros: usage.costMicros };
    const head = queue?.head ?? round.head;
    const isRecorded = hasEnded(state) && result?.pullRequest != null;
    const isDelivered = isRecorded || head === round.head || (await isAncestor(place, head, pull.head));
    await this.#recordId(id);
    if (!isRecorded && !(await isAncestor(place, round.head, pull.head))) {
      repair.context.warn(`${pull.branch} was rewritten, so the work of run ${id} is done again on its new commits`);
      await this.#update(round, { items: [], used });
      return false;
    }
    const awaitsDelivery = !isDelivered && (state === 'finished' || state === 'needs-review');
    const { answers, items } = awaitsDelivery
      ? { items: round.items }
      : await this.#answer(round, repair, { isDelivered, pull });
    await this.#update(round, { items, used }, answers);
    if (state === 'interrupted') await this.#resume(repair);
    else if (awaitsDelivery) await this.#deliverAgain(repair);
    return state === 'interrupted' || awaitsDelivery;
  }

  /** Returns the new answers, and the items whose outcome may still change. */
  async #answer(
    round: Round,
    repair: NamedRun,
    { isDelivered, pull }: { readonly isDelivered: boolean; readonly pull: PullRequestState },
  ): Promise<{ readonly answers?: Journal['answers']; readonly items: readonly RoundItem[] }> {
    const { forge, host, ledger, pauseMs } = this.#options;
    const answers = { ...ledger.journal.answers };
    const items: RoundItem[] = [];
    for (const item of round.items) {
      const task = (await repair.task(item.taskId)) ?? undefined;
      const comment = isCommentKey(item.key) ? pull.comments.find(({ id }) => id === item.key) : undefined;
      const attempts = comment && task?.state === 'completed' ? readTranscript({ run: repair, task }).attempts : [];
      const transcript = attempts.flatMap(({ entries }) => entries);
      const reply = outcomeOf(item, { task, transcript, isDelivered, hasRunEnded: hasEnded(repair.record.state) });
      if (reply?.isFinal !== true) items.push(item);
      if (reply === undefined) continue;
      const { outcome, revision } = reply;
      const isSent = answers[item.key]?.revision === revision && answers[item.key]?.outcome === outcome;
      if (comment !== undefined && !isSent) {
        await forge.reply(comment, reply);
        await sleep(pauseMs, host.signal);
      }
      answers[item.key] = { revision, outcome };
    }
    return { answers, items };
  }

  /** After a crash or a stop. A run that was interrupted under this process has met a limit, or the user has stopped it. */
  async #resume({ context, record }: NamedRun): Promise<void> {
    const { budget, id, key, reason } = record;
    this.checkBudget();
    if (!this.#tried.hosting.has(key)) return this.host(await planResume({ run: key }, {}, context));
    const cause = reason ?? budget.exhausted;
    throw new SwarmError('WRONG_STATE', `run ${id} was interrupted${cause === null ? '' : `: ${cause}`}`);
  }

  /** Once, because someone may have pushed at the same moment. */
  async #deliverAgain(repair: NamedRun): Promise<void> {
    const { context, record } = repair;
    const { id, key, result, state } = record;
    if (this.#tried.delivery.has(key)) {
      const cause = result?.error ?? 'its work was not pushed';
      throw new SwarmError('WRONG_STATE', `run ${id}: ${cause}\nto discard that run: raft-manager runs delete ${id}`);
    }
    const { onEvent, signal } = this.#options.host;
    if (state === 'finished') await landEndedRun(repair, { onEvent, signal }).catch(ifCode('WRONG_STATE'));
    else await this.host(await planResume({ run: key }, {}, context));
    this.#tried.delivery.add(key);
  }

  #update({ runKey }: Round, change: Partial<Round>, answers?: Journal['answers']): Promise<void> {
    const { ledger } = this.#options;
    const rounds = ledger.journal.rounds.map((round) => (round.runKey === runKey ? { ...round, ...change } : round));
    return ledger.save({ journal: { rounds, ...(answers && { answers }) } });
  }
}
