/** A run as the log stores it. */

import type { RunPlan } from '../commands/command.ts';
import type { IssueReading } from '../item/issue-reading.ts';
import type { ItemPull } from '../item/pulls.ts';
import type { Usage } from '../task/usage.ts';
import type { FollowRecord } from './follow.ts';
import type { EarlyLanding, PushedResult, RunResult } from './run-result.ts';

/**
 * - `running`: a host runs its workers. Tasks are granted only in this phase.
 * - `stopped`: it has unfinished tasks and no host.
 * - `landing`: no task is left, none can be added, and its host delivers the result.
 */
export type RunPhase = 'running' | 'stopped' | 'landing' | 'finished' | 'cancelled';

/** Something that has happened to a run through no fault of its work. `at` and `until` are wall clock times in ms. */
export type Incident =
  /** A part of the run waited out an outage. `until` is absent while that lasts. */
  | { readonly kind: 'outage'; readonly at: number; readonly until?: number; readonly cause: string }
  /** An account reached its usage limit, which was to reset at `until`. */
  | { readonly kind: 'limit'; readonly at: number; readonly until: number; readonly account: string }
  /** The login of an account expired. */
  | { readonly kind: 'login'; readonly at: number; readonly account: string }
  /** The machine `to` replaced the machine `from` as the host, or as the follower of the pull request. */
  | { readonly kind: 'takeover'; readonly at: number; readonly from: string; readonly to: string };

/**
 * The rest of a budget or of a time limit, which coders no longer get. That of a budget applies for as long as the limit is
 * unchanged, and that of a time limit until the run is resumed.
 */
export interface Reserve {
  readonly unit: 'maxCostMicros' | 'maxTokens' | 'timeMs';
  /** The limit of the run, or of the swarm if the run shares its budget. */
  readonly limit: number;
  /** What was left of it when the coders were stopped. */
  readonly kept: number;
}

/** The reason of the work that the reserve of a time limit ends. */
export const OUT_OF_TIME = 'the time limit was reached';

/** Records are replaced, never changed in place. */
export interface RunRecord {
  readonly id: string;
  /** Chosen by the client that started it. Its workers register with it. */
  readonly key: string;
  readonly plan: RunPlan;
  readonly phase: RunPhase;
  /** Log index of the latest `start-run`. Commands of an earlier host are rejected. */
  readonly fence: number;
  /** The log index at which the host of a shared run last renewed its lease. Absent once that has expired. */
  readonly renewedAt?: number;
  /** Log index of the latest change of `phase`. */
  readonly changedIndex: number;
  /** Wall clock in ms, as is `changedAt`. */
  readonly createdAt: number;
  readonly changedAt: number;
  /** A limit of 0 was removed. */
  readonly budget: { readonly maxTokens?: number; readonly maxCostMicros?: number; readonly hardBudget?: true };
  readonly usage: Usage;
  /** Only with `unfinished: skip`. Read it with `reserveOf`. */
  readonly reserve?: Reserve;
  /** The reason for the pause. */
  readonly paused?: string;
  /** Why its host waits, or has stopped it. */
  readonly reason?: string;
  /** The latest reading of the issues of its goal. */
  readonly issues?: IssueReading;
  readonly result?: RunResult;
  /** Its latest early landing. Unlike `result`, it outlasts a landing that fails. */
  readonly landedPart?: EarlyLanding;
  /** What it has last pushed to its pull request. This also outlasts a landing that fails. From level 14. */
  readonly proposal?: PushedResult;
  /** With `prPerItem`, the pull requests of its items. From level 14. */
  readonly pulls?: readonly ItemPull[];
  /** With `unfinished: skip`, the log index at which it last closed with tasks left. The planner's rounds count from there. */
  readonly closedIndex?: number;
  /** Its latest outages, limits and takeovers. From level 9. */
  readonly incidents?: readonly Incident[];
  /** Present once its pull request has been followed. */
  readonly follow?: FollowRecord;
  /** The head of the result when the run ended, if it has a goal. A later landing may rewrite the result. */
  readonly finalHead?: string;
  /** The commands that a user has granted for all of its tasks. */
  readonly granted?: readonly string[];
}
