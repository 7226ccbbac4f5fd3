/** Decides where the result of a run goes, and delivers it into a local branch. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { machineName } from '#base/shell/machine-name.ts';
import { present } from '#base/values/present.ts';
import type { TaskSpec } from '#consensus/tasks/commands/command.ts';
import { validNotices } from '#consensus/tasks/queue/queue-record.ts';
import { isFinal } from '#consensus/tasks/run/completion.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';
import { countReverted, setupLines } from '#views/run-result.ts';
import { currentBranch, mergeCommand, tipOf } from '#work/git/branches.ts';
import { resultBranch } from '#work/git/place.ts';
import { lackedText } from '#work/worktree/result/base-commits.ts';
import { resultMergeCommand } from '#work/worktree/result/local-result.ts';
import { localBranch } from '../result/landing-base.ts';
import { isLandingTask } from '../result/result-work.ts';
import { adoptBaseFix, findBaseFix } from './base-fix.ts';
import { goalRefusal, goalWarnings, uncheckedRefusal } from './goal-check.ts';
import { type Blocker, isMismatch, type Mismatch } from './landing-blocker.ts';
import { cleanUpAfter } from './landing-clean-up.ts';
import { type Ending, type Landing, type LandingOutcome, withNotices } from './landing-outcome.ts';
import { type Failure, type LanderOptions, LandingSteps, type StepOptions } from './landing-steps.ts';
import { planLandingTask, whyNoMoreTasks } from './landing-task.ts';
import { neededSetup } from './needed-setup.ts';
import { propose } from './proposal.ts';
import { bringUpToDate, catchUpWithPullBranch, type LandingVeto, landInto } from './result-update.ts';

/** Lands one run. What lands is the head in its log, and the log records each step, so a successor can continue. */
export class Lander {
  readonly #options: StepOptions;
  readonly #steps: LandingSteps;
  /** Why `prepare` failed for this head and target, so that `land` does not verify the same commits again. */
  #known: { readonly commits: string; readonly blocker: Blocker } | undefined;

  constructor(options: LanderOptions) {
    this.#steps = new LandingSteps(options);
    this.#options = this.#steps.options;
  }

  /** What kept `land` from succeeding, if an agent can fix it. */
  get mismatch(): Mismatch | undefined {
    return isMismatch(this.#steps.failure) ? this.#steps.failure : undefined;
  }

  /** Lets tasks that are parked on a failing base continue, if the user has committed a fix. */
  async fixBase(signal: AbortSignal): Promise<void> {
    const { context, standIn, store } = this.#options;
    const fix = signal.aborted || standIn !== undefined ? undefined : await findBaseFix(context, store);
    if (fix !== undefined) await this.#steps.attempt(signal, (result) => adoptBaseFix(result, fix));
  }

  /**
   * Brings the result of a running run up to date, if no task is left and its target has moved.
   *
   * @returns the task that the run needs before it can land.
   */
  async prepare(signal: AbortSignal): Promise<TaskSpec | undefined> {
    await this.fixBase(signal);
    return this.update(await this.#options.store.tasks(), signal);
  }

  /**
   * Brings the result up to date with a target that has moved, unless one of `tasks` is left. Returns the task that the
   * run needs before it can land, if any.
   */
  async update(tasks: readonly TaskJson[], signal: AbortSignal): Promise<TaskSpec | undefined> {
    const { context, standIn, store, worktrees } = this.#options;
    const { pullRequest } = worktrees;
    const into = standIn === undefined ? worktrees.into : undefined;
    if (signal.aborted || !isFinal(tasks) || !tasks.some(({ merged }) => merged)) return undefined;
    // A repair of defects is checked by itself first, so that it can still be removed, and is not blamed for new commits.
    if ((await store.queue())?.fallback !== undefined) return undefined;
    const isMoving =
      pullRequest === undefined ? into !== undefined && !(await this.#isUnmoved(into)) : pullRequest.branch;
    if (!isMoving) return undefined;
    const outcome = await this.#steps.attempt(signal, async (result) => {
      if (into === undefined || pullRequest !== undefined) {
        const update = await catchUpWithPullBranch(result, { signal, start: this.#options.run.base });
        return update.kind === 'current' ? undefined : update;
      }
      const commits = await this.#commits(into);
      const blocker = await bringUpToDate(result, into);
      this.#known = blocker && { commits, blocker };
      return blocker;
    });
    if (!isMismatch(outcome) || signal.aborted) return undefined;
    const task = whyNoMoreTasks(tasks) ?? (await planLandingTask(outcome, { context, run: await store.run(), store }));
    this.#steps.whyNoAgent = typeof task === 'string' ? task : undefined;
    return typeof task === 'string' ? undefined : task;
  }

  /** Lets the branches follow the log, delivers the result, and records the outcome. A failure is in `record.error`. */
  async land(ending: Ending): Promise<LandingOutcome> {
    const { context, hasEnded, store } = this.#options;
    const shown = new Set(hasEnded ? (await store.queue())?.notices : []);
    const landing = await this.#deliver(ending);
    const machine = landing.record?.into !== undefined && this.#options.run.sharing ? machineName() : undefined;
    if (landing.record !== undefined) await store.recordResult({ ...landing.record, ...present({ machine }) });
    const notices = new Set([
      ...validNotices((await store.queue()) ?? { notices: [] }).filter((one) => !shown.has(one)),
      ...this.#steps.notices,
      ...(hasEnded && landing.into !== null ? await goalWarnings(context, await store.run()) : []),
    ]);
    return {
      ...withNotices(landing, [...notices]),
      ...(this.#steps.failure?.kind === 'interrupted' && { isInterrupted: true }),
    };
  }

  /** Removes merged worktrees, and the branches unless they are still needed. Adds what remains to the lines. */
  cleanUp(landing: LandingOutcome, ending: Ending): Promise<LandingOutcome> {
    return cleanUpAfter(this.#options, landing, ending);
  }

  /** Lets the branches follow the log, without waiting for a lock or a remote. Returns notices for the user. */
  follow(): Promise<readonly string[]> {
    return this.#steps.follow();
  }

  async #deliver(ending: Ending): Promise<Landing> {
    const { store, worktrees } = this.#options;
    const { into, pullRequest, run } = worktrees;
    const result = resultBranch(run);
    const tasks = await store.tasks();
    const count = tasks.filter((task) => task.merged).length;
    const reverted = countReverted(tasks);
    const total = tasks.filter(({ role }) => role === undefined).length;
    const merged = `merged ${count} of ${total} tasks${reverted === 0 ? '' : ` (${reverted} reverted)`}`;
    const notLanded = (...lines: readonly string[]): Landing => ({ result, into: null, lines });
    const proposal = await propose(this.#steps, tasks, ending);
    if (proposal !== undefined)
      return { ...notLanded(), ...proposal, lines: [`${merged} into ${result}`, ...proposal.lines] };
    if (count > 0 && into !== undefined && pullRequest === undefined && ending === 'complete') {
      const previousTip = await tipOf(worktrees, into);
      this.#steps.failure = await this.#moveTarget(into);
      if (this.#steps.failure === undefined) {
        if (previousTip === undefined) this.#steps.notices.add(`created branch ${into}`);
        const record = { into, ...present({ setup: await this.#neededSetup(into, previousTip).catch(ifSwarmError) }) };
        return { result, ...record, lines: [`${merged} into ${into}`, ...setupLines(record)], record };
      }
      const { advice, reason, ...rest } = await this.#steps.explain(this.#steps.failure);
      const error = `${into} was not updated: ${reason}`;
      return { ...notLanded(`${merged} into ${result}, but ${error}`, ...advice), record: { error }, ...rest };
    }
    await this.follow();
    if (count === 0) return notLanded('nothing was merged');
    const open = tasks.find((task) => isLandingTask(task) && task.state !== 'completed');
    if (open !== undefined && into !== undefined && ending === 'incomplete') {
      const error = `${into} was not updated: it has new commits, and task ${open.id} is ${open.state}`;
      const advice = `to merge the result: ${await mergeCommand(worktrees, into, result)}`;
      return { ...notLanded(`${merged} into ${result}, but ${error}`, advice), record: { error } };
    }
    return notLanded(...(await this.#undeliveredLines(`${merged} into ${result}`, ending)));
  }

  /** Lands the result on the branch `into`. Returns why the branch was not moved, or undefined on success. */
  async #moveTarget(into: string): Promise<Failure | undefined> {
    const { by, run, signal, standIn, store } = this.#options;
    const { retryCommand } = this.#steps;
    const veto: LandingVeto = {
      beforeUpdate: (commit) => (by.kind === 'returned' ? uncheckedRefusal(run, commit, retryCommand) : undefined),
      beforeLanding: async () => goalRefusal(await store.run(), retryCommand),
    };
    if (standIn !== undefined) return (await veto.beforeLanding()) ?? standIn.refusal();
    if (this.#known?.commits === (await this.#commits(into))) return this.#known.blocker;
    return this.#steps.attempt(signal, (held) => landInto(held, into, veto));
  }

  async #neededSetup(into: string, previousTip: string | undefined): Promise<string | undefined> {
    const { run, store, worktrees } = this.#options;
    const tip = await tipOf(worktrees, into);
    // The target may be new, or have the result already, as after a crash.
    const hasMoved = previousTip !== undefined && previousTip !== tip;
    const [from, to] = hasMoved ? [previousTip, tip] : [run.base, (await store.queue())?.head];
    return from === null || to === undefined
      ? undefined
      : neededSetup({ from, repository: worktrees.repository, to }, store);
  }

  /** The lines of the report for a run that has no target, or was stopped or cancelled before it could deliver. */
  async #undeliveredLines(merged: string, ending: Ending): Promise<readonly string[]> {
    const { store, worktrees } = this.#options;
    const { into, pullRequest, run } = worktrees;
    const land = this.#steps.thenFollow(`raft-manager land ${run}`);
    if (into === undefined && pullRequest === undefined) {
      const advice = ending === 'complete' ? [`to land it on the current branch and clean up: ${land}`] : [];
      const warning = (await this.#mergeWarning().catch(ifSwarmError)) ?? [];
      return [merged, ...advice, ...warning, `to merge the result: ${resultMergeCommand({ run })}`];
    }
    const missed = pullRequest === undefined ? `${into} was not updated` : 'no pull request was opened or updated';
    if ((await store.run()).state === 'cancelled') {
      return [`${merged}, but ${missed}: the run was cancelled`, `to land the merged work: ${land}`];
    }
    return [
      `${merged}, but ${missed}: the run lands when it finishes`,
      `to land only the merged work: raft-manager runs cancel ${run} && ${land}`,
    ];
  }

  /**
   * Warns of the commits that `git merge` would also bring into the current branch. Unlike landing, it takes everything
   * that the result builds on.
   */
  async #mergeWarning(): Promise<readonly string[]> {
    const { worktrees } = this.#options;
    const branch = await localBranch(worktrees, await currentBranch(worktrees));
    const commits = await this.#steps.baseLackedBy(branch);
    if (branch === undefined || commits.length === 0) return [];
    return [`warning: git merge would also bring ${lackedText(commits, branch.name)}`];
  }

  async #commits(into: string): Promise<string> {
    const { store, worktrees } = this.#options;
    return `${(await store.queue())?.head} ${await tipOf(worktrees, into)}`;
  }

  /** Whether the target is missing, or still the commit from which the run started. */
  async #isUnmoved(into: string): Promise<boolean> {
    const { run, worktrees } = this.#options;
    return [undefined, run.base].includes(await tipOf(worktrees, into));
  }
}
