/** Divides the change of a task into its items while the gate examines it. No failure here affects the attempt. */

import { LANDING_SOURCE } from '#domain/goal/goal.ts';
import type { ItemDivision } from '#domain/item/division.ts';
import { undividedNote, undividedReason } from '#domain/item/division.ts';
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
  /** The outcome for each digest and its unfinished items, so that a round which changes neither costs no further call. */
  readonly #known = new Map<string, Outcome>();
  #current: { readonly commit: string; readonly outcome: Promise<Outcome>; readonly stop: AbortController } | undefined;
  #note = '';

  /** `coder` is undefined if a claimant or a function does the task. */
  constructor(attempt: ActiveAttempt, coder: ConsultedCoder | undefined) {
    this.#attempt = attempt;
    this.#coder = coder;
  }

  /** Whether an agent does the task, and neither a claimant nor a function. */
  get hasCoder(): boolean {
    return this.#coder !== undefined;
  }

  /** Begins to divide a change whose content has been screened. Returns false if the task needs no division. */
  async start(change: Range): Promise<boolean> {
    await this.stop();
    const { lease, signal, spec, task, worktree } = this.#attempt;
    if (!spec.commitPerItem || task.prompt === undefined || task.source === LANDING_SOURCE) return false;
    const claims = readClaims((await readRecord(worktree.record))?.items ?? []) ?? [];
    const unfinished = claims.flatMap(({ id, is }) => (is === 'partial' || is === 'open' ? id : []));
    // Only the division tells whether the change still has work on an unfinished item.
    const worked = listWorkedItems({ ...task, claims: claims.filter(({ id }) => !unfinished.includes(id)) });
    const items = spec.takesOut ? ((await lease.task()).amendable ?? []).flatMap((commit) => commit.items) : worked;
    // Only the division tells which items a repair is for. A removal repairs the commits that its items share with others.
    const isRepair = (task.replannedFor ?? spec.takesOut) !== undefined;
    if (items.length < (isRepair ? 1 : 2)) return false;
    const required = isRepair ? [] : items.flatMap(({ id }) => (unfinished.includes(id) ? [] : id));
    const stop = new AbortController();
    const order = { ...change, items, required, unfinished, signal: AbortSignal.any([signal, stop.signal]) };
    this.#current = { commit: change.commit, outcome: this.#divide(order).catch(toReason), stop };
    return true;
  }

  /** Whether `commit` has a division, which may still be under way. */
  isDividing(commit: string): boolean {
    return this.#current?.commit === commit;
  }

  /** Waits for the division of `commit`. Undefined if there is none; if one was needed, a note says why. */
  async finish(commit: string): Promise<ItemDivision | undefined> {
    const outcome = this.#current?.commit === commit ? await this.#current.outcome : undefined;
    if (outcome === undefined || !('reason' in outcome)) return outcome;
    this.#attempt.signal.throwIfAborted();
    const note = undividedNote(outcome.reason);
    if (note !== this.#note) await this.#attempt.lease.note(note, { whyUndivided: outcome.reason });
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
    const key = [digest, ...order.unfinished].join(' ');
    const known = this.#known.get(key) ?? (logged?.digest === digest && fitsClaims(logged, order) ? logged : undefined);
    if (known !== undefined) return known;
    const outcome = await askForParts(attempt, order, change).then(
      (parts) => ({ digest, wholeFiles, parts }),
      toReason,
    );
    if (!order.signal.aborted) this.#known.set(key, outcome);
    return outcome;
  }
}

/** Whether a division can be kept although its coder may have reported other items as unfinished since. */
function fitsClaims({ parts }: ItemDivision, { required }: DivisionOrder): boolean {
  return required.every((id) => parts.some(({ items, neededBy }) => items.includes(id) || neededBy?.includes(id)));
}

function toReason(error: unknown): Outcome {
  return { reason: undividedReason(error) };
}
