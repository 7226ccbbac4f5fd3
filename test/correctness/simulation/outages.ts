/** Outages of what the work needs, at times that the seed decides. They affect all machines. */

import { externalError } from '#base/errors/errors.ts';
import type { Millis } from '#base/values/ids.ts';
import type { TaskCommand } from '#domain/commands/command.ts';
import type { ExecutionResult } from '#work/executors/port.ts';
import { FAILED } from '#work/executors/results/failures.ts';
import type { Chance } from '../../support/simulation/chance.ts';
import type { VirtualTime } from '../../support/simulation/virtual-time.ts';
import { Violation } from './violation.ts';

/** In the text of every error, so that it is recognized wherever it turns up. */
const MARKER = 'simulated-outage';

/** As the adapters for git and `setup` throw them. `setup`: it fails on files with which it has passed. */
const ERRORS = {
  registry: () => externalError('unavailable', `ECONNRESET ${MARKER}`),
  setup: () => externalError('unavailable', `exit code 1 ${MARKER}`, { outage: 'setup' }),
  remote: () => externalError('unavailable', `remote origin is unreachable ${MARKER}`),
  lock: () => externalError('contention', `cannot lock ref ${MARKER}`),
  disk: () => Object.assign(new Error(`no space left on device ${MARKER}`), { code: 'ENOSPC' }),
};
const MODEL_FAILURES = [FAILED.OVERLOADED, FAILED.UNREACHABLE, FAILED.MODEL_TIMEOUT, FAILED.INTERRUPTED];

export const OUTAGE_KINDS = ['model', 'registry', 'setup', 'remote', 'lock', 'disk'] as const;

/** The outages in which a step fails. */
const STEP_KINDS = {
  git: ['remote', 'lock', 'disk'],
  setup: ['registry', 'setup', 'disk'],
  verify: ['disk'],
} as const;

export interface PlannedOutage {
  readonly kind: (typeof OUTAGE_KINDS)[number];
  readonly from: Millis;
  readonly until: Millis;
}

/** One that repeats its work. Its identity counts. */
export interface Waiter {
  readonly role: 'attempt' | 'queue';
  /** How many tries it may make concurrently. */
  readonly jobs: number;
}

interface OutagesOptions {
  readonly time: VirtualTime;
  note(event: string): void;
  /** An exception would only fail the step. */
  fail(violation: Violation): void;
}

/** A waiter may try this often in one outage, and once more for each `TRY_INTERVAL_MS` of it. */
const QUICK_TRIES = 15;
const TRY_INTERVAL_MS: Millis = 3_000;

/** One to four outages, which may overlap. Half of them are blips. */
export function drawOutages(
  chance: Chance,
  { latestStart, maxMs }: Readonly<Record<'latestStart' | 'maxMs', Millis>>,
): readonly PlannedOutage[] {
  return Array.from({ length: chance.integer(1, 4) }, () => {
    const from = chance.integer(0, latestStart);
    return { kind: chance.pick(OUTAGE_KINDS), from, until: from + chance.integer(100, chance.pick([3_000, maxMs])) };
  });
}

export class Outages {
  /** When a step of each role last failed. */
  readonly failedAt = { attempt: Number.NEGATIVE_INFINITY, queue: Number.NEGATIVE_INFINITY };
  readonly #options: OutagesOptions;
  readonly #outages: readonly (PlannedOutage & { readonly tries: Map<Waiter, number> })[];
  #modelFailures = 0;

  constructor(planned: readonly PlannedOutage[], options: OutagesOptions) {
    this.#options = options;
    this.#outages = planned.map((outage) => ({ ...outage, tries: new Map() }));
  }

  /** @throws the error of an outage that affects the step now. */
  tryStep(step: keyof typeof STEP_KINDS, waiter: Waiter): void {
    for (const kind of STEP_KINDS[step]) if (this.#meets(kind, waiter)) throw ERRORS[kind]();
  }

  /** The result of a call of a model while its API is down; otherwise undefined. */
  tryModel(waiter: Waiter): ExecutionResult | undefined {
    if (!this.#meets('model', waiter)) return undefined;
    const request = this.#modelFailures++;
    const reason = `request ${request} failed ${MARKER}`;
    const failure = MODEL_FAILURES[request % MODEL_FAILURES.length];
    return { ...failure, outcome: 'failed', reason, exitCode: 1, output: '', durationMs: 0 };
  }

  #meets(kind: PlannedOutage['kind'], waiter: Waiter): boolean {
    const { fail, note, time } = this.#options;
    const outage = this.#outages.find((one) => one.kind === kind && one.from <= time.now && time.now < one.until);
    if (outage === undefined) return false;
    const tries = (outage.tries.get(waiter) ?? 0) + 1;
    outage.tries.set(waiter, tries);
    this.failedAt[waiter.role] = time.now;
    note(`${kind} outage in ${waiter.role}`);
    const elapsedMs = time.now - outage.from;
    if (tries > waiter.jobs * (QUICK_TRIES + elapsedMs / TRY_INTERVAL_MS)) {
      fail(new Violation('Retries back off', `${tries} tries of one ${waiter.role} in ${elapsedMs} ms (${kind})`));
    }
    return true;
  }
}

export function mentionsOutage(value: unknown): boolean {
  return JSON.stringify(value)?.includes(MARKER) === true;
}

/** Only what users are shown may name an outage: no failure, rejection, note or verdict on the base. */
export function checkNotBlamed(command: TaskCommand): void {
  const isDisplay = command.kind === 'progress' || command.kind === 'report-run';
  // Saved turns are large, and are checked when they are loaded.
  if (isDisplay || command.kind === 'save-turn' || !mentionsOutage({ ...command, waitsFor: undefined })) return;
  throw new Violation('An outage is not blamed', JSON.stringify(command));
}
