/** The part of a host that prepares the result of its run for landing, and lands it. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { waitOutOutage } from '#base/time/outage-wait.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { hasWorkToLand, isAtRest } from '#domain/goal/scope.ts';
import type { IssueChange, IssueReading } from '#domain/item/issue-reading.ts';
import { isFinal } from '#domain/run/completion.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { isMismatch, type LandingOutcome } from '#views/landing-outcome.ts';
import { hostWaitOptions } from '../record/host-wait.ts';
import { settingsOf } from '../record/settings.ts';
import { adoptBaseFix, findBaseFix } from './base-fix.ts';
import { mayBeProposed, readProposal, recordTarget } from './delivered-work.ts';
import { commitsOf, landResult, type Preparation, recordEarlyLanding } from './delivery.ts';
import { pushEarly } from './early-push.ts';
import { cleanUpAfter } from './landing-clean-up.ts';
import type { RunEnding } from './landing-outcome.ts';
import { type LanderOptions, type StepOptions, stepOptionsOf, tryHolding } from './landing-steps.ts';
import { planLandingTask, whyNoMoreTasks } from './landing-task.ts';
import { bringUpToDate, catchUpWithPullBranch, prepareProposal } from './result-update.ts';
import { blameRefusal, isWorkflowForbidden, withUnpushableItems } from './unpushable-items.ts';

export class Lander {
  readonly #options: StepOptions;
  #preparation: Preparation = { notices: [] };
  #isWorkflowForbidden: boolean | undefined;
  #pushedHead: string | undefined;
  /** The items that the latest push was refused for, until the next reading of the issues has them. */
  #refused: readonly IssueChange[] = [];

  constructor(options: LanderOptions) {
    this.#options = stepOptionsOf(options);
  }

  /** Records an early landing that the log has missed, and what is gone from the target. Call it before a resumed run merges further work. */
  async recover(): Promise<void> {
    this.#remember({ notices: await recordEarlyLanding(this.#options) });
    const { context, run } = this.#options;
    const isShared = settingsOf(context.project, run).worktrees?.remote !== undefined;
    if (run.goal?.unfinished === undefined && !(isShared && run.proposal)) return;
    // The tasks do not depend on the remote, and `readTarget` waits for it.
    const { open } = (await recordTarget(this.#options).catch(ifSwarmError)) ?? {};
    if (!isShared || open === undefined || run.proposal?.commit !== run.queue?.head) return;
    // The merge queue of a shared run pushes to the branch of the pull request, and would set a reviewer's commits aside.
    const { notices, value } = await tryHolding(this.#options, (held) =>
      prepareProposal(held, { open }, { isFinal: false, run }),
    );
    if (value !== undefined) this.#remember({ notices });
  }

  /** Records what has become of the early landings. Call it before items are judged or taken out. */
  async readTarget(signal: AbortSignal): Promise<void> {
    const options = { ...this.#options, signal };
    if (options.run.goal?.unfinished === undefined) return;
    if (options.worktrees.pullRequest !== undefined && !(await mayBeProposed(options))) return;
    await waitOutOutage(() => recordTarget(options), hostWaitOptions(options)).catch(ifSwarmError);
  }

  /** Adds the items that the token may not push to a reading of the issues. A failure is left to the delivery. */
  async addUnpushable(reading: IssueReading | undefined): Promise<IssueReading | undefined> {
    const isForbidden = async (): Promise<boolean> => {
      this.#isWorkflowForbidden ??= await isWorkflowForbidden(this.#options).catch(ifSwarmError);
      return this.#isWorkflowForbidden === true;
    };
    const refused = this.#refused;
    this.#refused = [];
    return (await withUnpushableItems(this.#options, reading, { isForbidden, refused }).catch(ifSwarmError)) ?? reading;
  }

  /** Calls `pushEarly`. Returns whether the remote has refused items, which `addUnpushable` then adds. */
  async pushEarly(signal: AbortSignal): Promise<boolean> {
    const { notices, value } = await pushEarly({ ...this.#options, signal });
    this.#remember({ notices });
    this.#pushedHead = value.pushed;
    if (value.refusal === undefined) return false;
    this.#refused = (await blameRefusal(this.#options, value.refusal).catch(ifSwarmError)) ?? [];
    return this.#refused.length > 0;
  }

  /** Lets tasks that are parked on a failing base continue, if the user has committed a fix. */
  async fixBase(signal: AbortSignal): Promise<void> {
    const { by, context, store } = this.#options;
    const fix = signal.aborted || by.kind === 'stand-in' ? undefined : await findBaseFix(context, store);
    if (fix === undefined) return;
    const { notices } = await tryHolding({ ...this.#options, signal }, (result) => adoptBaseFix(result, fix));
    this.#remember({ notices });
  }

  /** Calls `fixBase`, and then `update` with the current tasks. */
  async prepare(signal: AbortSignal): Promise<TaskSpec | undefined> {
    await this.fixBase(signal);
    return this.update(await this.#options.store.tasks(), signal);
  }

  /**
   * Brings the result up to date with a target that has moved, unless one of `tasks` is left. Returns the task that the
   * run needs before it can land, if any.
   */
  async update(tasks: readonly TaskJson[], signal: AbortSignal): Promise<TaskSpec | undefined> {
    const { task, ...found } = await updateBeforeClosing({ ...this.#options, signal }, tasks);
    this.#remember(found);
    return task;
  }

  /** Delivers the result of the closed run, and records the outcome. */
  land(ending: RunEnding): Promise<LandingOutcome> {
    return landResult({ ...this.#options, pushedHead: this.#pushedHead }, ending, this.#preparation);
  }

  /** Removes merged worktrees, and the branches unless they are still needed. Adds notices about what remains. */
  cleanUp(outcome: LandingOutcome, ending: RunEnding): Promise<LandingOutcome> {
    return cleanUpAfter(this.#options, outcome, ending);
  }

  #remember(found: Preparation): void {
    this.#preparation = { ...this.#preparation, ...found, notices: [...this.#preparation.notices, ...found.notices] };
  }
}

async function updateBeforeClosing(
  options: StepOptions,
  tasks: readonly TaskJson[],
): Promise<Preparation & { readonly task?: TaskSpec }> {
  const { context, run, signal, store, worktrees } = options;
  if (!(await needsUpdate(options, tasks))) return { notices: [] };
  const { pullRequest } = worktrees;
  const into = pullRequest === undefined ? worktrees.into : undefined;
  const { notices, value } = await tryHolding(options, async (result) => {
    if (pullRequest !== undefined && pullRequest.branch === undefined)
      return prepareProposal(result, await readProposal(options), { isFinal: isFinal(tasks), run: await store.run() });
    if (into === undefined) return catchUpWithPullBranch(result, { signal, start: run.base });
    const commits = await commitsOf(options, into);
    return { kind: 'tried', commits, blocker: await bringUpToDate(result, into) } as const;
  });
  const found = { notices, ...(value?.kind === 'tried' && { tried: value }) };
  const blocker = value?.kind === 'tried' ? value.blocker : value;
  if (!isMismatch(blocker) || signal.aborted) return found;
  const task = whyNoMoreTasks(tasks) ?? (await planLandingTask(blocker, { context, run: await store.run(), store }));
  if (typeof task === 'string') return { ...found, agent: { kind: 'unavailable', reason: task } };
  return { ...found, agent: undefined, task };
}

/** Whether the run is at rest, and the target may have commits that the result lacks. */
async function needsUpdate(options: StepOptions, tasks: readonly TaskJson[]): Promise<boolean> {
  const { by, run, signal, store, worktrees } = options;
  const { into, pullRequest } = worktrees;
  if (signal.aborted || !hasWorkToLand(tasks)) return false;
  if (!isFinal(tasks) && !isAtRest(await store.run(), tasks)) return false;
  // A repair of defects is checked by itself first, so that it can still be removed, and is not blamed for new commits.
  if ((await store.queue())?.fallback !== undefined) return false;
  if (pullRequest !== undefined) return pullRequest.branch !== undefined || mayBeProposed(options);
  // No user has asked for the run in the clone of a stand-in, so its branches say nothing about the run.
  if (into === undefined || by.kind === 'stand-in') return false;
  // The user may have removed landed work from the target.
  if (tasks.some(({ isLanded }) => isLanded)) return true;
  return ![undefined, run.base].includes(await options.port.tipOf(worktrees, into));
}
