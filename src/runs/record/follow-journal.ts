/** What the follower of a pull request records in the log, so that a successor continues where it has stopped. */

import * as z from 'zod/mini';
import { SwarmError } from '#base/errors/errors.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { FOLLOW_STATES } from '#domain/run/follow.ts';
import type { RunJson } from '#domain/run/run.ts';
import { addUsage, NO_USAGE, type Usage } from '#domain/task/usage.ts';
import { storedUsage } from '#swarm/data-dir/run-costs.ts';

/** A comment, a failed check, or the conflict with the base, as it was sent to a task. */
const item = z.object({
  /** The id of a comment, the `checkKey` of a check, or `CONFLICT_KEY`. */
  key: z.string(),
  /** The revision of the comment that was sent, or the `buildRevision` for a check or the conflict. */
  revision: z.string(),
  taskId: z.string(),
  /** The number of a comment in the prompt. Absent for other items. */
  number: z.exactOptional(z.int()),
});

/** The usage of a round as releases before 0.6.0 stored it. */
const storedSums = z.pipe(
  z.object({ tokens: z.int(), costMicros: z.int() }),
  z.transform(({ costMicros, tokens }): { usage: Usage } => ({
    usage: { ...NO_USAGE, inputTokens: tokens, costMicros },
  })),
);

/** One repair run. It is recorded before that run starts. */
const round = z.object({
  runKey: z.string(),
  /** The head of the pull request at which the repair run starts. */
  head: z.string(),
  /** The tip of the base branch when the repair run starts. */
  base: z.exactOptional(z.string()),
  /** The items whose outcome may still change. */
  items: z.readonly(z.array(item)),
  /** The keys of the counts in `tries` that this round has yet to raise. */
  counters: z.exactOptional(z.readonly(z.array(z.string()))),
  /** What the run has used, because the log may forget it before the pull request is merged. */
  used: z.union([z.object({ usage: storedUsage }), storedSums]),
});

const answer = z.object({ revision: z.string(), outcome: z.enum(['addressed', 'answered', 'needs-decision']) });

const tries = z.object({
  /** The rounds without progress, by the keys of `counters.ts`. */
  counts: z.record(z.string(), z.int()),
  /** The head after the latest round for a bot. */
  head: z.string(),
});

export const NO_TRIES: Tries = { counts: {}, head: '' };

/** What is known of the items of a pull request after its rounds. */
export const journalParts = {
  /** The latest outcome of each item, by its key. */
  answers: z.record(z.string(), answer),
  tries: z._default(tries, NO_TRIES),
};

const pullJournal = z.object({
  /** The id of the pull request, which outlasts a renaming or transfer of the repository. */
  pullRequestId: z.string(),
  bots: z.readonly(z.array(z.string())),
  /** The limits for the run and all of its repairs together. */
  budget: z.object({
    maxTokens: z.nullable(z.int()),
    maxCostMicros: z.nullable(z.int()),
    hardBudget: z.boolean(),
  }),
  sharesBudget: z.boolean(),
  /** The machine of the follower, if it stays in the swarm of a shared run. When it leaves, another one follows. */
  machine: z.exactOptional(z.string()),
  /** The latest changes of `machine` that no user has asked for. `at`: wall clock in ms. */
  takeovers: z.exactOptional(z.readonly(z.array(z.object({ at: z.int(), from: z.string(), to: z.string() })))),
  /**
   * Whether git has shown the results of all runs in the base, so that the other machines may clean up although the
   * follower keeps something.
   */
  hasLanded: z.exactOptional(z.boolean()),
  /** The repair rounds, oldest first. */
  rounds: z.readonly(z.array(round)),
  ...journalParts,
});

const schema = z.extend(pullJournal, {
  /** With `prPerItem`, the record of each pull request. `rounds` and `answers` of the run are then empty. */
  pulls: z.exactOptional(
    z.array(
      z.object({
        url: z.string(),
        state: z.enum(FOLLOW_STATES),
        repairRuns: z.readonly(z.array(z.string())),
        journal: pullJournal,
      }),
    ),
  ),
});

export type Journal = Readonly<z.output<typeof schema>>;
export type RepairRound = Readonly<z.output<typeof round>>;
export type RoundItem = Readonly<z.output<typeof item>>;
export type Tries = Readonly<z.output<typeof tries>>;

export const CONFLICT_KEY = 'conflict';

export function checkKey(name: string): string {
  return `check ${name}`;
}

export function isCommentKey(key: string): boolean {
  return key !== CONFLICT_KEY && !key.startsWith(checkKey(''));
}

/**
 * The revision under which a failed check or a conflict is recorded: the head, marked if the base fails. What an agent
 * could not fix without the base is therefore tried again once the base passes. Revisions are only compared, and the
 * mark is part of the released format.
 */
export function buildRevision(build: { readonly head: string; readonly isBaseFailing: boolean }): string {
  return build.isBaseFailing ? `${build.head} on a failing base` : build.head;
}

/** The usage of a run and these rounds together. One budget covers them. */
export function usageWith(ofRun: Usage, rounds: readonly RepairRound[]): Usage {
  return rounds.map(({ used }) => used.usage).reduce(addUsage, ofRun);
}

/** The rounds of all pull requests of a run. */
export function listRounds({ pulls = [], rounds }: Journal): readonly RepairRound[] {
  return [...rounds, ...pulls.flatMap(({ journal }) => journal.rounds)];
}

export function encodeJournal(journal: Journal): string {
  return JSON.stringify({ format: 1, ...journal });
}

/**
 * Parses the journal in a run's record. Returns undefined if the run was never followed.
 *
 * @throws SwarmError DATA_DAMAGED; DATA_FOREIGN if a later release wrote it.
 */
export function journalOf({ follower, id }: Pick<RunJson, 'follower' | 'id'>): Journal | undefined {
  if (follower === undefined) return undefined;
  const what = `the record of the pull request of run ${id}`;
  const { data } = schema.safeParse(parseJson(follower.journal, what));
  if (data === undefined) throw new SwarmError('DATA_DAMAGED', `${what} is invalid; delete the run`);
  return data;
}
