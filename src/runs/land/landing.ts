/** Delivers the result of a run: into a local branch, or as a pull request. */

import { hasCode, ifSwarmError, isTransient, messageOf, SwarmError } from '#base/errors/errors.ts';
import { machineName } from '#base/shell/machine-name.ts';
import { plain } from '#base/shell/plain-text.ts';
import { waitOutOutage } from '#base/time/outage-wait.ts';
import { present } from '#base/values/present.ts';
import type { TaskSpec } from '#consensus/tasks/commands/command.ts';
import { validNotices } from '#consensus/tasks/queue/queue-record.ts';
import { isFinal } from '#consensus/tasks/run/completion.ts';
import type { RunJson } from '#consensus/tasks/run/run.ts';
import type { RunResult } from '#consensus/tasks/run/run-result.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';
import type { Addition, PullRequest, PullRequestPlan } from '#integrations/github/pull-request.ts';
import { type Tool, toolNamed } from '#integrations/import/tool.ts';
import type { RunWorktrees } from '#swarm/data-dir/run-folder.ts';
import { archiveText } from '#views/archived-files.ts';
import { setupLines } from '#views/run-result.ts';
import { currentBranch, mergeCommand, tipOf } from '#work/git/branches.ts';
import { resultBranch, taskBranch } from '#work/git/place.ts';
import { listArchives, type TaskArchive } from '#work/worktree/cleanup/archive.ts';
import { type Cleaned, cleanWorktrees } from '#work/worktree/cleanup/clean-up.ts';
import { removeRemoteBranches, supersededBranches } from '#work/worktree/cleanup/remote-branches.ts';
import { divideResult, lackedText } from '#work/worktree/result/base-commits.ts';
import { resultMergeCommand } from '#work/worktree/result/local-result.ts';
import { reportSharedState } from '#work/worktree/shared-state/guard.ts';
import type { LogEntry } from '#work/worktree/task-start.ts';
import { remainsLines } from '../act/remains.ts';
import type { RunContext } from '../context.ts';
import { goalRefusal, goalWarnings } from '../goal/landing-check.ts';
import { adoptBaseFix, findBaseFix } from '../host/base-fix.ts';
import type { RunListener } from '../host/events.ts';
import { hostWaitOptions } from '../host/host-wait.ts';
import { settingsOf } from '../host/settings.ts';
import { type HeldResult, type ResultOptions, withResult } from './held-result.ts';
import { fetchBase, landCommand, localBranch, type NamedCommit } from './landing-base.ts';
import { type Blocker, isMismatch, type Mismatch, mismatchText } from './landing-blocker.ts';
import { isLandingTask, planLandingTask, whyNoMoreTasks } from './landing-task.ts';
import { neededSetup } from './needed-setup.ts';
import { bringUpToDate, catchUpWithPullBranch, landInto, prepareProposal, withoutAgent } from './result-update.ts';
import { readResultWork } from './result-work.ts';
import type { RunStore } from './run-store.ts';

/** Where the merged work of a run is. */
export interface Landing {
  /** The result branch, which has all merged work. */
  readonly result: string;
  /** The branch that the result was merged into; null if there is none. */
  readonly into: string | null;
  /** Present if the result did not land because it fails `verify`. */
  readonly verified?: false;
  /** The URL of the pull request. */
  readonly pullRequest?: string;
  /** See `RunJson.result`. */
  readonly setup?: string;
  /** What happened to the git state that all worktrees share. Absent if nothing did. */
  readonly sharedGitState?: readonly string[];
  /** The archives of the ignored files that agents wrote. Absent if there are none. */
  readonly archived?: readonly TaskArchive[];
  /** A description of the outcome, with the command to run next. */
  readonly lines: readonly string[];
  /** For the log. Absent if no delivery was attempted. */
  readonly record?: RunResult;
}

/** `all`: no task is left. `pull-request`: some are, so no local branch is updated. `none`: only the branches follow. */
export type Delivery = 'all' | 'pull-request' | 'none';

interface LanderOptions {
  readonly context: RunContext;
  readonly run: RunJson;
  /** With the target of this landing. */
  readonly worktrees: RunWorktrees;
  readonly store: RunStore;
  /** The run had ended before this landing. */
  readonly hasEnded: boolean;
  /** Aborts `verify` and waiting, and prevents a pull request. */
  readonly signal: AbortSignal;
  readonly onEvent: RunListener;
}

type Proposal = Omit<Landing, 'into' | 'result'>;

type Outcome = Blocker | { readonly kind: 'interrupted' } | undefined;

/** Lands one run. What lands is the head in its log, and the log records each step, so a successor can continue. */
export class Lander {
  readonly #options: LanderOptions;
  readonly #notices = new Set<string>();
  readonly #checkedCommits = new Set<string>();
  /** Why `prepare` failed for these commits. It is not verified a second time. */
  #known: { readonly commits: string; readonly blocker: Blocker } | undefined;
  #whyNoAgent: string | undefined;
  #outcome: Outcome;

  constructor(options: LanderOptions) {
    this.#options = options;
  }

  /** Whether `land` gave up because of the signal. */
  get isInterrupted(): boolean {
    return this.#outcome?.kind === 'interrupted';
  }

  /** What kept `land` from succeeding, if an agent can fix it. */
  get mismatch(): Mismatch | undefined {
    return isMismatch(this.#outcome) ? this.#outcome : undefined;
  }

  /** Lets tasks that are parked on a failing base continue, if the user has committed a fix. */
  async fixBase(signal: AbortSignal): Promise<void> {
    const fix = signal.aborted ? undefined : await findBaseFix(this.#options.context, this.#options.store);
    if (fix !== undefined) await this.#attempt(signal, (result) => adoptBaseFix(result, fix));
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

  /** Brings the result up to date with a target that has moved, unless one of `tasks` is left. Returns as `prepare`. */
  async update(tasks: readonly TaskJson[], signal: AbortSignal): Promise<TaskSpec | undefined> {
    const { context, store, worktrees } = this.#options;
    const { into, pullRequest } = worktrees;
    if (signal.aborted || !isFinal(tasks) || !tasks.some(({ merged }) => merged)) return undefined;
    const isMoving =
      pullRequest === undefined ? into !== undefined && !(await this.#isUnmoved(into)) : pullRequest.branch;
    if (!isMoving) return undefined;
    const outcome = await this.#attempt(signal, async (result) => {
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
    this.#whyNoAgent = typeof task === 'string' ? task : undefined;
    return typeof task === 'string' ? undefined : task;
  }

  /** Lets the branches follow the log, delivers the result, and records the outcome. A failure is in `record.error`. */
  async land(delivery: Delivery): Promise<Landing> {
    const { context, hasEnded, store } = this.#options;
    const shown = new Set(hasEnded ? (await store.queue())?.notices : []);
    const landing = await this.#deliver(delivery);
    const machine = landing.record?.into !== undefined && this.#options.run.sharing ? machineName() : undefined;
    if (landing.record !== undefined) await store.recordResult({ ...landing.record, ...present({ machine }) });
    const notices = new Set([
      ...validNotices((await store.queue()) ?? { notices: [] }).filter((one) => !shown.has(one)),
      ...this.#notices,
      ...(hasEnded && landing.into !== null ? await goalWarnings(context, await store.run()) : []),
    ]);
    return { ...landing, lines: [...notices, ...landing.lines] };
  }

  /** Removes merged worktrees, and the branches unless they are still needed. Adds what remains, and how to remove it. */
  async cleanUp(landing: Landing, delivery: Delivery): Promise<Landing> {
    const { store, worktrees } = this.#options;
    const { repository, run } = worktrees;
    const tasks = await store.tasks();
    // The branches stay until the result is delivered, even if another branch already has it.
    const isNeeded = landing.into === null && (delivery !== 'all' || tasks.some(({ merged }) => merged));
    const open = delivery === 'all' ? [] : tasks.filter(({ state }) => state !== 'completed' && state !== 'cancelled');
    const resumable = new Set(open.map(({ id }) => taskBranch(run, id)));
    // The worktrees of unfinished tasks are expected to stay.
    const completed = new Set(tasks.filter(({ state }) => state === 'completed').map(({ id }) => id));
    const keptLines = ({ kept }: Cleaned): string[] =>
      kept
        .filter(({ path, task, usedBy }) => path !== null && usedBy === null && task !== null && completed.has(task))
        .map(({ path, reason }) => plain(`kept ${path}: ${reason}`));
    const unfinished = new Set(isNeeded ? [run] : []);
    const remote = settingsOf(this.#options.context.project, this.#options.run).worktrees?.remote;
    const superseded = supersededBranches(remote === undefined ? [] : tasks);
    const remains: string[] = [];
    const lines = await cleanWorktrees(repository, { run, resumable, superseded, unfinished })
      .then(async (cleaned) => {
        remains.push(
          ...(isNeeded
            ? await this.#pullRequestRemains(landing, delivery)
            : await remainsLines(repository, run, cleaned)),
        );
        return keptLines(cleaned);
      })
      .catch(cleanUpWarning);
    const head = remote === undefined || landing.into === null ? undefined : (await store.queue())?.head;
    if (remote !== undefined && head !== undefined) {
      lines.push(...(await removeRemoteBranches(worktrees, { head, remote }).then(() => [], cleanUpWarning)));
    }
    // The log has the archives of other machines. It lacks one whose worker stopped before it could report.
    const logged = tasks.flatMap((task) => (task.archived === undefined ? [] : [{ task: task.id, ...task.archived }]));
    const all = [...logged, ...(await listArchives(repository, run))];
    const archived = [...new Map(all.map((archive) => [archive.location, archive])).values()];
    lines.push(...archived.map((archive) => `${plain(archive.task)}: archived ${archiveText(archive)}`));
    const sharedGitState = await reportSharedState(worktrees);
    const warnings = sharedGitState.map((text) => `warning: ${plain(text)}`);
    return {
      ...landing,
      ...(warnings.length > 0 && { sharedGitState }),
      ...(archived.length > 0 && { archived }),
      lines: [...warnings, ...lines, ...remains, ...landing.lines],
    };
  }

  /** Following removes the branches of its pull request by itself. */
  async #pullRequestRemains({ pullRequest }: Landing, delivery: Delivery): Promise<readonly string[]> {
    const { follow } = await this.#options.store.run();
    if (pullRequest === undefined || delivery !== 'all' || follow !== undefined) return [];
    return ['to remove the branches once the pull request is merged: git fetch --all && raft-manager worktrees clean'];
  }

  async #deliver(delivery: Delivery): Promise<Landing> {
    const { signal, store, worktrees } = this.#options;
    const { into, pullRequest, run } = worktrees;
    const result = resultBranch(run);
    const tasks = await store.tasks();
    const count = tasks.filter((task) => task.merged).length;
    const merged = `merged ${count} of ${tasks.filter(({ role }) => role === undefined).length} tasks`;
    const notLanded = (...lines: readonly string[]): Landing => ({ result, into: null, lines });
    const proposal = await this.#propose(tasks, delivery);
    if (proposal !== undefined)
      return { ...notLanded(), ...proposal, lines: [`${merged} into ${result}`, ...proposal.lines] };
    if (count > 0 && into !== undefined && pullRequest === undefined && delivery === 'all') {
      const previousTip = await tipOf(worktrees, into);
      const isKnown = this.#known?.commits === (await this.#commits(into));
      const veto = async () => goalRefusal(await store.run(), this.#retryCommand);
      this.#outcome = isKnown
        ? this.#known?.blocker
        : await this.#attempt(signal, (held) => landInto(held, into, veto));
      if (this.#outcome === undefined) {
        if (previousTip === undefined) this.#notices.add(`created branch ${into}`);
        const record = { into, ...present({ setup: await this.#neededSetup(into, previousTip).catch(ifSwarmError) }) };
        return { result, ...record, lines: [`${merged} into ${into}`, ...setupLines(record)], record };
      }
      const { advice, reason, ...rest } = await this.#explain(this.#outcome);
      const error = `${into} was not updated: ${reason}`;
      return { ...notLanded(`${merged} into ${result}, but ${error}`, ...advice), record: { error }, ...rest };
    }
    await this.follow();
    if (count === 0) return notLanded('nothing was merged');
    const open = tasks.find((task) => isLandingTask(task) && task.state !== 'completed');
    if (open !== undefined && into !== undefined && delivery === 'pull-request') {
      const error = `${into} was not updated: it has new commits, and task ${open.id} is ${open.state}`;
      const advice = `to merge the result: ${await mergeCommand(worktrees, into, result)}`;
      return { ...notLanded(`${merged} into ${result}, but ${error}`, advice), record: { error } };
    }
    return notLanded(...(await this.#undeliveredLines(`${merged} into ${result}`, delivery)));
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

  /** For a run that has no target, or was stopped or cancelled before it could deliver. */
  async #undeliveredLines(merged: string, delivery: Delivery): Promise<readonly string[]> {
    const { store, worktrees } = this.#options;
    const { into, pullRequest, run } = worktrees;
    const land = `raft-manager land ${run}`;
    if (into === undefined && pullRequest === undefined) {
      const advice = delivery === 'all' ? [`to land it on the current branch and clean up: ${land}`] : [];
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

  /** Unlike landing, `git merge` into the current branch takes everything that the result builds on. */
  async #mergeWarning(): Promise<readonly string[]> {
    const { worktrees } = this.#options;
    const branch = await localBranch(worktrees, await currentBranch(worktrees));
    const commits = await this.#baseLackedBy(branch);
    if (branch === undefined || commits.length === 0) return [];
    return [`warning: git merge would also bring ${lackedText(commits, branch.name)}`];
  }

  /** Lets the branches follow the log, without waiting for a lock or a remote. Returns notices for the user. */
  async follow(): Promise<readonly string[]> {
    const { run, store } = this.#options;
    if ((await store.queue()) === undefined) return [];
    await withResult(this.#resultOptions(AbortSignal.abort()), async () => undefined).catch((error: unknown) => {
      if (!hasCode(error, 'STOPPED', 'BAD_INPUT')) throw error;
      const reason = messageOf(error);
      this.#notices.add(`${resultBranch(run.id)} may lack merged work until the run is resumed or landed: ${reason}`);
    });
    return [...this.#notices];
  }

  /** Undefined if there is no pull request to open or add to. */
  async #propose(tasks: readonly TaskJson[], delivery: Delivery): Promise<Proposal | undefined> {
    const { run, signal, store, worktrees } = this.#options;
    const { pullRequest } = worktrees;
    if (pullRequest === undefined || delivery === 'none' || (delivery !== 'all' && signal.aborted)) return undefined;
    if (pullRequest.branch === undefined) {
      return tasks.some(({ merged }) => merged) ? this.#openPullRequest(pullRequest, tasks, delivery) : undefined;
    }
    // A task without changes may have merged the base.
    return ((await store.queue())?.head ?? run.base) === run.base ? undefined : this.#addToPullRequest();
  }

  async #openPullRequest(plan: PullRequestPlan, tasks: readonly TaskJson[], delivery: Delivery): Promise<Proposal> {
    const { signal, store, worktrees } = this.#options;
    let baseCommits: readonly LogEntry[] = [];
    const outcome = await this.#attempt(signal, async (held) => {
      const base = await fetchBase(worktrees, plan, signal);
      const blocker = await prepareProposal(held, { base, isFinal: delivery === 'all' });
      baseCommits = await this.#baseLackedBy(base);
      return blocker;
    });
    const failure = await this.#failure('open a pull request', outcome);
    if (failure !== undefined) return failure;
    const specs = await Promise.all(tasks.filter(({ merged }) => merged).map(({ id }) => store.spec(id)));
    const verify = [...new Set(specs.flatMap((spec) => spec?.worktree?.verify ?? []))];
    const { prePush, repository, root, run } = worktrees;
    const place = { repository, root, run, head: (await store.queue())?.head };
    if (baseCommits.length > 0) this.#notices.add(`the result includes ${lackedText(baseCommits, plan.base)}`);
    const { follow, goal } = await store.run();
    const work = { baseCommits, goal, isFollowed: follow !== undefined, place, plan, prePush, signal, tasks, verify };
    const { openPullRequest } = await import('#integrations/github/pull-request.ts');
    return this.#publish((gh) => openPullRequest(gh, work));
  }

  async #addToPullRequest(): Promise<Proposal> {
    const { run, signal, worktrees } = this.#options;
    let addition: Addition | undefined;
    const outcome = await this.#attempt(signal, async (result) => {
      const update = await catchUpWithPullBranch(result, { signal, start: run.base });
      if (update.kind !== 'current') return withoutAgent(update, result);
      addition = { ...update, place: result.place, prePush: worktrees.prePush, signal };
      return undefined;
    });
    const failure = await this.#failure('update the pull request', outcome);
    const { addToPullRequest } = await import('#integrations/github/pull-request.ts');
    return failure ?? this.#publish((gh) => addToPullRequest(gh, addition as Addition));
  }

  /** Undefined if the result can be pushed. */
  async #failure(action: string, outcome: Outcome): Promise<Proposal | undefined> {
    this.#outcome = outcome ?? (this.#options.signal.aborted ? { kind: 'interrupted' } : undefined);
    if (this.#outcome === undefined) return undefined;
    const { advice, reason, ...rest } = await this.#explain(this.#outcome);
    const error = `failed to ${action}: ${reason}`;
    return { lines: [error, ...advice], record: { error }, ...rest };
  }

  async #publish(push: (gh: Tool) => Promise<PullRequest>): Promise<Proposal> {
    const { onEvent, signal, worktrees } = this.#options;
    const gh = toolNamed('gh', worktrees.repository, { onRetry: (text) => onEvent({ type: 'warning', text }), signal });
    try {
      const { change, url } = await waitOutOutage(() => push(gh), hostWaitOptions(this.#options));
      return { pullRequest: url, lines: [`${change} pull request ${url}`], record: { pullRequest: url } };
    } catch (error) {
      if (!(error instanceof SwarmError)) throw error;
      if (this.#options.signal.aborted) this.#outcome = { kind: 'interrupted' };
      const { advice } = this.#outcome
        ? await this.#explain(this.#outcome)
        : { advice: [`to try again: ${this.#retryCommand}`] };
      return { lines: [error.message, ...advice], record: { error: error.message } };
    }
  }

  async #explain(
    outcome: NonNullable<Outcome>,
  ): Promise<{ readonly reason: string; readonly advice: readonly string[]; readonly verified?: false }> {
    const { hasEnded, run, worktrees } = this.#options;
    const land = this.#retryCommand;
    if (outcome.kind === 'interrupted') {
      return {
        reason: 'interrupted',
        advice: [`to continue: ${hasEnded ? land : `raft-manager runs resume ${run.id}`}`],
      };
    }
    const verified = outcome.kind === 'failing' || outcome.kind === 'incompatible' ? (false as const) : undefined;
    if (!isMismatch(outcome))
      return { reason: outcome.reason, advice: outcome.advice.split('\n'), ...present({ verified }) };
    const reason = mismatchText(outcome);
    const agent =
      this.#whyNoAgent === undefined
        ? `to let an agent fix this: ${land}`
        : `no agent can fix this: ${this.#whyNoAgent}`;
    const merge = `to merge the result: ${await mergeCommand(worktrees, outcome.into, resultBranch(run.id))}`;
    return { reason, advice: hasEnded ? [merge] : [agent, merge], ...present({ verified }) };
  }

  /** An error of git is a reason not to land. An error of the log is thrown. */
  async #attempt(signal: AbortSignal, use: (result: HeldResult) => Promise<Blocker | undefined>): Promise<Outcome> {
    try {
      return await withResult(this.#resultOptions(signal), use);
    } catch (error) {
      if (signal.aborted && hasCode(error, 'STOPPED')) return { kind: 'interrupted' };
      if (!hasCode(error, 'BAD_INPUT', 'SANDBOX_UNAVAILABLE') && !isTransient(error)) throw error;
      const advice = `to try again: ${this.#retryCommand}`;
      return { kind: 'obstacle', reason: messageOf(error), advice };
    }
  }

  #resultOptions(signal: AbortSignal): ResultOptions {
    const { context, hasEnded, onEvent, run, store, worktrees } = this.#options;
    const settings = settingsOf(context.project, run);
    return {
      place: { repository: worktrees.repository, root: worktrees.root, run: run.id },
      base: run.base ?? 'HEAD',
      retryCommand: this.#retryCommand,
      checkedCommits: this.#checkedCommits,
      readWork: () => readResultWork(context, store),
      remote: settings.worktrees?.remote,
      environment: context.environment,
      stateDir: context.project.state,
      verifyJobs: settings.roster.verifyJobs,
      onNotice: (notice) => this.#notices.add(notice),
      ...{ hasEnded, onEvent, signal, store, worktrees },
    };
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

  /** The commits that the head builds on and `branch` lacks. */
  async #baseLackedBy(branch: NamedCommit | undefined): Promise<readonly LogEntry[]> {
    const { context, store, worktrees } = this.#options;
    const head = (await store.queue())?.head;
    if (branch === undefined || head === undefined) return [];
    return (await divideResult(worktrees, { head, target: branch.commit }, await readResultWork(context, store))).base;
  }

  /** With the options that the run does not store. */
  get #retryCommand(): string {
    const { run, worktrees } = this.#options;
    const { into = null, pullRequest, withBase } = worktrees;
    const isStoredTarget = pullRequest === undefined && into === run.into;
    const command = isStoredTarget ? `raft-manager land ${run.id}` : landCommand(worktrees);
    return typeof withBase === 'boolean' ? `${command} --${withBase ? '' : 'no-'}with-base` : command;
  }
}

/** A failed clean-up must not hide that the result has landed. Throws `error` unless it is operational. */
function cleanUpWarning(error: unknown): string[] {
  ifSwarmError(error);
  return [plain(`warning: cannot clean up: ${messageOf(error)}; run "raft-manager worktrees clean"`)];
}

/** The lines of a landing for an error: its outcome, and then the notices that precede that in a report. */
export function withOutcomeFirst({ lines }: Landing): string[] {
  const outcomeAt = lines.findIndex((line) => line.startsWith('merged '));
  return outcomeAt === -1 ? [...lines] : [...lines.slice(outcomeAt), ...lines.slice(0, outcomeAt)];
}
