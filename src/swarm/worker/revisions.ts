import type { Rejection } from '../../tasks/queue-command.ts';
import { failsAlike } from '../../workspace/failure-signature.ts';
import type { Retry } from './verdict.ts';

/** Each conflict means that other work was merged first, so the limit allows for as many agents as a run has. */
const MAX_CONFLICTS = 20;
const MAX_FIXES = 3;

/** Counts how often work is revised in one attempt before the task needs review. */
export class Revisions {
  readonly #worker: 'agent' | 'command';
  #conflicts = 0;
  #fixes = 0;
  /** The latest failure that the base shares. */
  #shared: Rejection | undefined;

  constructor(worker: 'agent' | 'command') {
    this.#worker = worker;
  }

  /** Counts one revision. False if none is left for this kind of failure. */
  take({ about, rejection }: Pick<Retry, 'about' | 'rejection'>): boolean {
    // `holdBack` has its own limit, which spans attempts.
    if (about === 'held') return true;
    if (about === 'conflict') return ++this.#conflicts <= MAX_CONFLICTS;
    // A command cannot react to a failure. It can only run again, on other files.
    if (this.#worker === 'command') return about === 'combination' && ++this.#fixes === 1;
    if (about !== 'base' || rejection === undefined) return ++this.#fixes <= MAX_FIXES;
    const before = this.#shared;
    this.#shared = rejection;
    // An agent that has fixed some of the base's failures may fix the others.
    return before === undefined || (!failsAlike(rejection, before) && ++this.#fixes < MAX_FIXES);
  }
}
