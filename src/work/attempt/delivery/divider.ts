/** Divides the change of a task into its items while the gate examines it. No failure here affects the attempt. */

import { LANDING_SOURCE } from '#consensus/tasks/goal/goal.ts';
import type { ItemDivision } from '#consensus/tasks/task/division.ts';
import { undividedNote, undividedReason } from '#consensus/tasks/task/division.ts';
import { readClaims } from '../../executors/results/item-answer.ts';
import { listWorkedItems } from '../../worktree/commit/closing-keywords.ts';
import type { Range } from '../../worktree/diff/review-diff.ts';
import { readRecord } from '../../worktree/record/record.ts';
import type { ActiveAttempt } from '../open-attempt.ts';
import type { ConsultedCoder } from '../port.ts';
import type { DivisionOrder } from './division.ts';
import { askForParts, numberChange } from './division.ts';

/** The division of a change, or why there is none. */
type Outcome = ItemDivision | { readonly reason: string };

export class Divider {
  readonly #attempt: ActiveAttempt;
  readonly #coder: ConsultedCoder | undefined;
  /** The outcome for each digest, so that a round which changes no line costs no further call. */
  readonly #known = new Map<string, Outcome>();
  #current: { readonly commit: string; readonly outcome: Promise<Outcome>; readonly stop: AbortController } | undefined;
  #note = '';

  /** `coder` is undefined if a claimant or a function does the task. */
  constructor(attempt: ActiveAttempt, coder: ConsultedCoder | undefined) {
    this.#attempt = attempt;
    this.#coder = coder;
  }

  /** Begins to divide a change whose content has been screened. Returns false if the task needs no division. */
  async start(change: Range): Promise<boolean> {
    await this.stop();
    const { signal, spec, task, worktree } = this.#attempt;
    if (!spec.commitPerItem || task.prompt === undefined || task.source === LANDING_SOURCE) return false;
    const claims = readClaims((await readRecord(worktree.record))?.items ?? []);
    const items = listWorkedItems({ ...task, claims });
    // Only the division tells which items a repair is for.
    const isRepair = task.replannedFor !== undefined;
    if (items.length < (isRepair ? 1 : 2)) return false;
    const isOpen = (id: string) => claims?.some((claim) => claim.id === id && claim.is === 'open');
    const required = isRepair ? [] : items.flatMap(({ id }) => (isOpen(id) ? [] : id));
    const stop = new AbortController();
    const order = { ...change, items, required, signal: AbortSignal.any([signal, stop.signal]) };
    this.#current = { commit: change.commit, outcome: this.#divide(order).catch(toReason), stop };
    return true;
  }

  /** Waits for the division of `commit`. Undefined if there is none; if one was needed, a note says why. */
  async finish(commit: string): Promise<ItemDivision | undefined> {
    const outcome = this.#current?.commit === commit ? await this.#current.outcome : undefined;
    if (outcome === undefined || !('reason' in outcome)) return outcome;
    this.#attempt.signal.throwIfAborted();
    const note = undividedNote(outcome.reason);
    if (note !== this.#note) await this.#attempt.lease.note(note);
    this.#note = note;
    return undefined;
  }

  /** Ends a call that is under way, and waits until its cost is counted. */
  async stop(): Promise<void> {
    const current = this.#current;
    this.#current = undefined;
    current?.stop.abort();
    await current?.outcome;
  }

  async #divide(given: Omit<DivisionOrder, 'coder'>): Promise<Outcome> {
    const [attempt, coder] = [this.#attempt, this.#coder];
    if (coder === undefined) return { reason: 'only the agent of a worker can be asked to divide it' };
    const order = { ...given, coder };
    const change = await numberChange(attempt, order);
    const { digest, wholeFiles } = change;
    const logged = (await attempt.merger.submittedWork())?.division;
    const known = logged?.digest === digest ? logged : this.#known.get(digest);
    if (known !== undefined) return known;
    const outcome = await askForParts(attempt, order, change).then(
      (parts) => ({ digest, wholeFiles, parts }),
      toReason,
    );
    if (!order.signal.aborted) this.#known.set(digest, outcome);
    return outcome;
  }
}

function toReason(error: unknown): Outcome {
  return { reason: undividedReason(error) };
}
