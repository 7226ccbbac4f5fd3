/** What all ways of landing share: work on the held result, and the explanation of a failure. */

import { hasCode, isTransient, messageOf } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import type { RunJson } from '#consensus/tasks/run/run.ts';
import type { RunWorktrees } from '#swarm/data-dir/run-folder.ts';
import { mergeCommand } from '#work/git/branches.ts';
import { resultBranch } from '#work/git/place.ts';
import type { LogEntry } from '#work/worktree/record/task-start.ts';
import { divideResult } from '#work/worktree/result/base-commits.ts';
import { thenFollow } from '../read/following.ts';
import type { RunStore } from '../read/run-store.ts';
import type { RunContext } from '../record/context.ts';
import type { RunListener } from '../record/events.ts';
import { settingsOf } from '../record/settings.ts';
import { landCommand, type NamedCommit } from '../result/landing-base.ts';
import { readResultWork } from '../result/result-work.ts';
import { type HeldResult, type ResultOptions, withResult } from './held-result.ts';
import { type Blocker, isMismatch, mismatchText, type Refusal } from './landing-blocker.ts';

export interface LanderOptions {
  readonly context: RunContext;
  readonly run: RunJson;
  /** The run's worktree settings, with the target of this landing. */
  readonly worktrees: RunWorktrees;
  readonly store: RunStore;
  readonly by:
    | { readonly kind: 'host' | 'returned' | 'user' }
    | { readonly kind: 'stand-in'; whyOtherLogin(): Promise<string | undefined> };
  /** Aborts `verify` and waiting, and prevents a pull request. */
  readonly signal: AbortSignal;
  readonly onEvent: RunListener;
}

/** The options, and what follows from who lands. */
export interface StepOptions extends LanderOptions {
  readonly hasEnded: boolean;
  readonly standIn: { refusal(): Promise<Refusal | undefined> } | undefined;
}

/** Why a step of a landing has failed. */
export type Failure = Blocker | { readonly kind: 'interrupted' };

interface Explanation {
  readonly reason: string;
  readonly advice: readonly string[];
  readonly verified?: false;
}

/** The steps of one `Lander`, and what they have found out. */
export class LandingSteps {
  readonly options: StepOptions;
  /** Notices for the user, in addition to the outcome. */
  readonly notices = new Set<string>();
  /** Why the delivery has failed. Undefined if it has succeeded, or was not attempted. */
  failure: Failure | undefined;
  /** Why no task was added to fix a mismatch with the target. */
  whyNoAgent: string | undefined;
  readonly #checkedCommits = new Set<string>();

  constructor(options: LanderOptions) {
    const { by, run, worktrees } = options;
    const refusal = async (): Promise<Refusal | undefined> => {
      const isLocal = worktrees.pullRequest === undefined;
      const starter = `${run.sharing?.standsInFor} lands it when it returns`;
      const reason = isLocal || by.kind !== 'stand-in' ? starter : await by.whyOtherLogin();
      const advice = `to ${isLocal ? 'land it now' : 'do it'} from any clone: ${thenFollow(`raft-manager land ${run.id}`, run)}`;
      return reason === undefined ? undefined : { kind: 'obstacle', reason, advice };
    };
    const hasEnded = by.kind === 'returned' || by.kind === 'user';
    this.options = { ...options, hasEnded, standIn: by.kind === 'stand-in' ? { refusal } : undefined };
  }

  /** Calls `use` while holding the result. An error of git is returned as a failure; an error of the log is thrown. */
  async attempt(
    signal: AbortSignal,
    use: (result: HeldResult) => Promise<Blocker | undefined>,
  ): Promise<Failure | undefined> {
    try {
      return await withResult(this.#resultOptions(signal), use);
    } catch (error) {
      if (signal.aborted && hasCode(error, 'STOPPED')) return { kind: 'interrupted' };
      if (!hasCode(error, 'BAD_INPUT', 'SANDBOX_UNAVAILABLE') && !isTransient(error)) throw error;
      const advice = `to try again: ${this.retryCommand}`;
      return { kind: 'obstacle', reason: messageOf(error), advice };
    }
  }

  #resultOptions(signal: AbortSignal): ResultOptions {
    const { context, hasEnded, onEvent, run, store, worktrees } = this.options;
    const settings = settingsOf(context.project, run);
    return {
      place: { repository: worktrees.repository, root: worktrees.root, run: run.id },
      base: run.base ?? 'HEAD',
      retryCommand: this.retryCommand,
      thenFollow: (land) => this.thenFollow(land),
      checkedCommits: this.#checkedCommits,
      readWork: () => readResultWork(context, store),
      remote: settings.worktrees?.remote,
      environment: context.environment,
      stateDir: context.project.state,
      verifyJobs: settings.roster.verifyJobs,
      onNotice: (notice) => this.notices.add(notice),
      ...{ hasEnded, onEvent, signal, store, worktrees },
    };
  }

  /** Lets the branches follow the log, without waiting for a lock or a remote. Returns notices for the user. */
  async follow(): Promise<readonly string[]> {
    const { run, store } = this.options;
    if ((await store.queue()) === undefined) return [];
    await withResult(this.#resultOptions(AbortSignal.abort()), async () => undefined).catch((error: unknown) => {
      if (!hasCode(error, 'STOPPED', 'BAD_INPUT')) throw error;
      const reason = messageOf(error);
      this.notices.add(`${resultBranch(run.id)} may lack merged work until the run is resumed or landed: ${reason}`);
    });
    return [...this.notices];
  }

  async explain(failure: Failure): Promise<Explanation> {
    const { hasEnded, run, worktrees } = this.options;
    const land = this.retryCommand;
    if (failure.kind === 'interrupted') {
      return {
        reason: 'interrupted',
        advice: [`to continue: ${hasEnded ? land : `raft-manager runs resume ${run.id}`}`],
      };
    }
    const verified = failure.kind === 'failing' || failure.kind === 'incompatible' ? (false as const) : undefined;
    if (!isMismatch(failure))
      return { reason: failure.reason, advice: failure.advice.split('\n'), ...present({ verified }) };
    const reason = mismatchText(failure);
    const agent =
      this.whyNoAgent === undefined ? `to let an agent fix this: ${land}` : `no agent can fix this: ${this.whyNoAgent}`;
    const merge = `to merge the result: ${await mergeCommand(worktrees, failure.into, resultBranch(run.id))}`;
    return { reason, advice: hasEnded ? [merge] : [agent, merge], ...present({ verified }) };
  }

  /** The commits that the head builds on and `branch` lacks. */
  async baseLackedBy(branch: NamedCommit | undefined): Promise<readonly LogEntry[]> {
    const { context, store, worktrees } = this.options;
    const head = (await store.queue())?.head;
    if (branch === undefined || head === undefined) return [];
    return (await divideResult(worktrees, { head, target: branch.commit }, await readResultWork(context, store))).base;
  }

  /**
   * The command that repeats this landing, with the options that the run does not store, and then follows the pull
   * request if that is to be followed.
   */
  get retryCommand(): string {
    const { run, worktrees } = this.options;
    const { into = null, pullRequest, withBase } = worktrees;
    const isStoredTarget = pullRequest === undefined && into === run.into;
    const command = isStoredTarget ? `raft-manager land ${run.id}` : landCommand(worktrees);
    const land = typeof withBase === 'boolean' ? `${command} --${withBase ? '' : 'no-'}with-base` : command;
    return this.thenFollow(land);
  }

  /** Extends the command `land` so that it also follows, if this landing leads to a pull request that is to be followed. */
  thenFollow(land: string): string {
    const { run, worktrees } = this.options;
    return worktrees.pullRequest === undefined ? land : thenFollow(land, run);
  }
}
