import type { Execution, Executor } from '../../executors/port.ts';
import { type HookContext, hookEnvironment, inheritedEnvironment, lackingVariable } from '../../hooks/environment.ts';
import { type HookPhase, type HookReport, type HookRun, runHook } from '../../hooks/runner.ts';
import { hasCode, messageOf } from '../../protocol/errors.ts';
import { DEFAULT_TASK_TIMEOUT_MS } from '../../protocol/limits.ts';
import { present } from '../../protocol/present.ts';
import type { AccountHold, AttemptResult, FailCommand, HookRecord } from '../../tasks/command.ts';
import { grantsFor } from '../../tasks/grant.ts';
import { STEERING_LEVEL } from '../../tasks/messages.ts';
import { planContextOf } from '../../tasks/plan-context.ts';
import { spentByAgent } from '../../tasks/review.ts';
import { budgetOver, budgetOwner } from '../../tasks/run.ts';
import type { RunRecord } from '../../tasks/run-record.ts';
import { sandboxSpecOf } from '../../tasks/sandbox.ts';
import { isPrompt, pendingReviewOf, type TaskRecord } from '../../tasks/task.ts';
import { bareId } from '../../tasks/task-id.ts';
import { limitsOf, type Usage } from '../../tasks/usage.ts';
import type { WorktreeSpec } from '../../tasks/worktree.ts';
import { closeWorktree } from '../../workspace/clean-up.ts';
import { recentSubjects } from '../../workspace/commit.ts';
import type { Confinement } from '../../workspace/confinement.ts';
import { enterDirectory } from '../../workspace/directory.ts';
import { executorEnvironment } from '../../workspace/isolation/environment.ts';
import { guardSharedState } from '../../workspace/shared-state/guard.ts';
import type { TaskWorktree } from '../../workspace/worktree.ts';
import { withGitWrapper } from '../../workspace/wrapper-path.ts';
import { mergeDirectly } from '../merge-queue/direct-merge.ts';
import { Merger } from '../merge-queue/merger.ts';
import type { LocalQueues } from '../merge-queue/queue-log.ts';
import { ReviewerOnHold } from '../reviewer/task-reviewer.ts';
import type { AttemptTrace, Measure } from '../telemetry/task-tracer.ts';
import { AgentRounds } from './agent-rounds.ts';
import type { AttemptContext } from './attempt-context.ts';
import { AttemptDenials } from './attempt-denials.ts';
import { AttemptHistory } from './attempt-history.ts';
import type { AttemptOptions } from './attempt-options.ts';
import { reviewerOf } from './attempt-reviewer.ts';
import { type AttemptSandbox, openSandbox } from './attempt-sandbox.ts';
import { AttemptInbox, followUpOf, untrackedFollowUpOf } from './comments.ts';
import { instanceVariables, workspaceOf } from './queue-workspace.ts';
import { parkIfStopped } from './stops.ts';
import { confinementOfAttempt, hookLauncher, whyNotConfined } from './strict-attempt.ts';
import { taskEnvironment } from './task-environment.ts';
import { type AttemptOutcome, openTaskWorktree, WorktreeAttempt } from './worktree-attempt.ts';
import { missingIncludeText } from './worktree-feedback.ts';

/** How one attempt ended, for the log. `lost`: the lease is over, and nothing is reported. */
export type AttemptEnd =
  | {
      readonly kind: 'completed';
      readonly result: AttemptResult;
      /** The log index up to which its agent has received messages. Absent for a command. */
      readonly commentsUpTo?: number;
      /** To be called when the end is in the log, or cannot be recorded any more. */
      afterReport?(outcome: 'recorded' | 'lost'): Promise<void>;
    }
  | {
      readonly kind: 'failed';
      readonly result: AttemptResult;
      readonly reason: string;
      readonly next: FailCommand['next'];
      readonly code?: string;
    }
  | {
      readonly kind: 'handed-back';
      readonly reason: string;
      readonly usage?: Usage;
      /** The account of the executor cannot work for now. */
      readonly hold?: AccountHold;
    }
  | { readonly kind: 'lost' };

interface Attempt {
  readonly record: TaskRecord;
  readonly fence: number;
  /** Aborted with reason `lost` (cancelled, expired, taken over) or `stopping`. */
  readonly signal: AbortSignal;
  /** Dispatches `note` when the task's notes may have changed. */
  readonly changes: EventTarget;
  readonly context: AttemptContext;
  readonly queues: Pick<LocalQueues, 'logOf'>;
}

/** Runs one attempt from pre hook to post hook. Never throws. */
export type AttemptRunner = (attempt: Attempt) => Promise<AttemptEnd>;

export function createAttemptRunner(options: AttemptOptions): AttemptRunner {
  // Whatever went wrong on this machine is a failed attempt, not a task that hangs until its lease ends.
  const failed = (error: unknown): AttemptEnd => {
    return { kind: 'failed', result: { output: '', hooks: [] }, reason: messageOf(error), next: 'retry' };
  };
  return (attempt) => {
    const agent = attempt.record.spec.worktree === undefined ? undefined : options.worktreeAgent;
    return new AttemptRun({ ...options, ...agent }, attempt).runRecorded(failed);
  };
}

/** One attempt: pre hook, executor, post hook, in this order and each at most once. */
class AttemptRun {
  readonly #options: AttemptOptions;
  readonly #attempt: Attempt;
  readonly #hooks: HookRecord[] = [];
  readonly #denials = new AttemptDenials(() => this.#granted);
  readonly #trace: AttemptTrace | undefined;
  readonly #measure: Measure;
  readonly #confinement: Confinement | undefined;
  readonly #inbox: AttemptInbox;
  #history: AttemptHistory | undefined;
  #worktree: TaskWorktree | undefined;
  #merger: Merger | undefined;
  #sandbox: AttemptSandbox | undefined;
  /** Its worktree is removed when that is recorded. */
  #isMerged = false;

  constructor(options: AttemptOptions, attempt: Attempt) {
    this.#options = options;
    this.#attempt = attempt;
    this.#confinement = confinementOfAttempt(attempt.record.spec, options);
    this.#inbox = new AttemptInbox({
      initial: attempt.record.notes,
      notes: () => options.machine.tasks.get(attempt.record.id)?.notes ?? [],
      changes: attempt.changes,
      recordDelivery: (upTo) => attempt.context.recordDelivery(upTo, attempt.signal),
      onSteered: (text) => this.#history?.record({ type: 'feedback', text }),
    });
    this.#trace = options.tracer?.attemptOf(attempt.record, attempt.fence);
    this.#measure = this.#trace?.measure ?? ((_part, work) => work());
  }

  /** Runs the attempt and writes its transcript. `failed` converts an error to its end. */
  async runRecorded(failed: (error: unknown) => AttemptEnd): Promise<AttemptEnd> {
    const { executor, history, instanceId: agent } = this.#options;
    const { fence, record } = this.#attempt;
    const key = this.#context().SWARM_ID;
    this.#history = history && new AttemptHistory(history, { record, fence, key, agent, executor: executor.name });
    const end = await this.#runAndRelease().catch(failed);
    await this.#history?.close('reason' in end ? end.reason : undefined);
    return end;
  }

  async #runAndRelease(): Promise<AttemptEnd> {
    try {
      return await this.#run();
    } catch (error) {
      // Work in a worktree was interrupted, for example while it waited for others.
      if (this.#attempt.signal.aborted) return this.#aborted();
      throw error;
    } finally {
      if (!this.#isMerged) this.#worktree?.release();
      await this.#sandbox?.release();
    }
  }

  async #run(): Promise<AttemptEnd> {
    const { hooks } = this.#options;
    const refused = await this.#refusal();
    if (refused !== undefined) return refused;
    await this.#openWorktree();
    this.#sandbox = await openSandbox(this.#options, this.#attempt.record.spec, this.#worktree?.path);
    const { pre: before, post: after } = this.#options.definition.hooks;
    if (hooks.kind === 'denied' && before.length + after.length > 0) {
      this.#hooks.push({ hook: 'pre', outcome: 'denied', durationMs: 0, stdout: '', stderr: hooks.reason });
      if (hooks.required) return this.#failed(hooks.reason, { next: 'final' });
    }
    const pre = await this.#runPhase('pre');
    if (pre !== undefined && pre.outcome !== 'succeeded') {
      await this.#runPhase('post', 'false');
      if (this.#attempt.signal.aborted) return this.#aborted();
      return this.#failed(`pre hook: ${pre.reason ?? pre.outcome}`, { exitCode: pre.exitCode });
    }
    const execution = await this.#execute();
    const isDone = execution !== 'over' && execution.outcome === 'completed';
    await this.#runPhase('post', isDone ? 'true' : 'false');
    return execution === 'over' ? this.#aborted() : this.#endOf(execution);
  }

  /** The end of an attempt that this worker cannot start. */
  async #refusal(): Promise<AttemptEnd | undefined> {
    const { environment, executor } = this.#options;
    const { id, spec } = this.#attempt.record;
    const impossible = executor.refuse({ id: bareId(id), run: spec.run, prompt: spec.prompt });
    if (impossible !== undefined) return this.#failed(impossible, { next: 'final' });
    const lacking = lackingVariable(environment, spec.envFrom ?? []);
    // Another machine may have it.
    if (lacking !== undefined) return this.#failed(lacking, { code: 'MISSING_VARIABLE' });
    const unconfined = await whyNotConfined(spec, this.#options);
    return unconfined === undefined ? undefined : this.#failed(unconfined, { code: 'SANDBOX_UNAVAILABLE' });
  }

  /** Where the task and its hooks work. */
  get #cwd(): string {
    if (this.#worktree === undefined) return this.#options.workspace;
    return enterDirectory(this.#worktree, this.#attempt.record.spec.worktree?.directory);
  }

  async #openWorktree(): Promise<void> {
    const { workspace: cwd, worktrees } = this.#options;
    const { context, record, signal } = this.#attempt;
    const { worktree: spec } = record.spec;
    if (spec === undefined) return;
    const merger = this.#mergerFor(spec);
    const location = { confinement: this.#confinement, cwd, merger, worktrees, taskId: bareId(record.id), signal };
    const open = () => openTaskWorktree(spec, location);
    this.#merger = merger;
    this.#worktree = await this.#measure(
      'worktree',
      () => merger.patiently(open),
      () => ({}),
    );
    for (const pattern of this.#worktree.missing) {
      context.reportProgress(missingIncludeText(pattern));
    }
  }

  #mergerFor(spec: WorktreeSpec): Merger {
    const { instanceId: holder, machine } = this.#options;
    const { context, fence, queues, record, signal } = this.#attempt;
    const {
      attempts,
      id: taskId,
      spec: { env, envFrom },
    } = record;
    const task = { taskId, attempts, env, worktree: spec, lease: { holder, fence }, ...present({ envFrom }) };
    return new Merger({
      log: queues.logOf(spec.run),
      claim: { taskId, fence },
      level: async () => machine.level,
      measure: this.#measure,
      signal,
      spec,
      mergeDirectly: (place, submission) =>
        mergeDirectly(place, {
          hasComments: async () => this.#inbox.hasMessages,
          mergeLock: context.mergeLock,
          onOutput: (text) => context.reportProgress(text),
          workspace: workspaceOf(this.#options, async () => place),
          signal,
          submission,
          task: { ...task, ...sandboxSpecOf(record.spec) },
        }),
    });
  }

  async #runPhase(phase: HookPhase, success?: 'true' | 'false'): Promise<HookReport | undefined> {
    const { definition, environment, hooks } = this.#options;
    const scripts = definition.hooks[phase];
    if (hooks.kind === 'denied' || scripts.length === 0) return undefined;
    const context = success === undefined ? this.#context() : { ...this.#context(), SUCCESS: success };
    const worktree = this.#worktree;
    const inherited = inheritedEnvironment(environment);
    const hook: HookRun = {
      phase,
      scripts,
      environment: hookEnvironment(context, worktree === undefined ? inherited : withGitWrapper(inherited, worktree)),
      cwd: this.#cwd,
      launch: hookLauncher(this.#confinement, { workspace: this.#options.workspace, worktree }),
      // A post hook cleans up, so it runs whatever happened, also when the task was cancelled or its lease was lost.
      signal: phase === 'pre' ? this.#attempt.signal : new AbortController().signal,
    };
    const report = await this.#measure(
      phase,
      () => (worktree === undefined ? runHook(hook) : guardSharedState(worktree, 'command', () => runHook(hook))),
      ({ reason }) => ({ error: reason }),
    );
    this.#hooks.push(recordOf(report));
    return report;
  }

  async #execute(): Promise<AttemptOutcome | 'over'> {
    const { context, signal } = this.#attempt;
    const result = await this.#work();
    await this.#inbox.settled();
    await context.close({ signal, output: result === 'over' ? '' : result.output });
    return result;
  }

  /** `over`: the log has ended the lease, and the executor noticed it first. */
  async #work(): Promise<AttemptOutcome | 'over'> {
    const begun = performance.now();
    try {
      const hasPrompt = this.#attempt.record.spec.prompt !== undefined;
      const execution = this.#execution(hasPrompt && this.#worktree ? await recentSubjects(this.#worktree) : []);
      const agent = new AgentRounds(this.#executor, execution, {
        inbox: this.#inbox,
        isSteerable: () => this.#options.machine.level >= STEERING_LEVEL,
        otherFollowUp: () => this.#denials.followUp,
      });
      const { context, record, signal } = this.#attempt;
      const { worktree: spec } = record.spec;
      const note = (text: string): Promise<void> => context.swarm.note(text);
      if (this.#worktree === undefined || this.#merger === undefined || spec === undefined) {
        return await parkIfStopped(await agent.run(), { note, taskId: record.id });
      }
      const shared = {
        confinement: this.#confinement,
        measure: this.#measure,
        commentsUpTo: () => this.#inbox.upTo,
        report: (text: string): void => {
          this.#history?.record({ type: 'check', text });
          context.reportProgress(text);
        },
      };
      const [log, { place }] = [this.#attempt.queues.logOf(spec.run), this.#worktree];
      const reviewer = reviewerOf(this.#options, { ...shared, execution, history: this.#history, log, place, record });
      return await new WorktreeAttempt({
        ...shared,
        ...present({ reviewer }),
        task: {
          id: record.id,
          title: record.spec.title,
          prompt: isPrompt(record.spec) ? record.spec.prompt : undefined,
          source: record.spec.source,
          approvedCommit: record.approvedCommit,
          approvals: record.approvals ?? [],
          pendingReview: pendingReviewOf(record),
          answer: followUpOf(record).followUp,
        },
        last: record.merge?.result ?? record.last,
        runAgent: (message) => agent.run(message),
        takeComments: async () => agent.takeComments(),
        signal,
        spec,
        worktree: this.#worktree,
        environment: execution.environment,
        verifyJobs: this.#options.verifyJobs,
        merger: this.#merger,
        hooks: this.#hooks,
        record: (text) => this.#history?.record({ type: 'check', text }),
        mergeLock: context.mergeLock,
        note,
      }).run();
    } catch (error) {
      if (hasCode(error, 'STALE_FENCE', 'BUDGET_EXHAUSTED')) return 'over';
      const durationMs = performance.now() - begun;
      const hold = error instanceof ReviewerOnHold && { hold: error.hold };
      return { outcome: 'failed', exitCode: undefined, reason: messageOf(error), output: '', durationMs, ...hold };
    }
  }

  get #executor(): Pick<Executor, 'execute'> {
    const { executor } = this.#options;
    return {
      execute: async (round) => {
        // An earlier round may have deleted the directory.
        const command = { ...round, cwd: this.#cwd };
        const environment = this.#worktree && (await executorEnvironment(this.#worktree, this.#confinement, command));
        const execution = { ...command, ...present({ environment }) };
        return this.#measure(
          'work',
          () =>
            this.#denials.execute(execution, (one) => this.#history?.execute(executor, one) ?? executor.execute(one)),
          ({ reason: error, usage }) => ({ error, usage }),
        );
      },
    };
  }

  get #granted(): readonly string[] {
    const { machine } = this.#options;
    return grantsFor(machine, machine.tasks.get(this.#attempt.record.id) ?? this.#attempt.record);
  }

  #execution(subjects: readonly string[] = []): Execution {
    const { definition, environment, instanceId, maxTurns, machine, model, status } = this.#options;
    const { record, fence, signal, context: attempt } = this.#attempt;
    const { spec } = record;
    const { TASK: _text, ...context } = this.#context();
    const root = spec.worktree?.directory === undefined ? undefined : this.#worktree?.path;
    return {
      taskId: bareId(record.id),
      title: spec.title,
      run: spec.run,
      prompt: spec.prompt,
      ...planContextOf(record, machine.tasks),
      agent: definition,
      instanceId,
      fence,
      attempt: record.attempts,
      notes: record.notes,
      coordinator: status().leaderId,
      model: spec.model ?? model,
      maxTurns: spec.maxTurns ?? maxTurns,
      budget: {
        maxTokens: spec.maxTokens ?? null,
        maxCostMicros: spec.maxCostMicros ?? null,
        spent: spentByAgent(record),
      },
      swarmBudget: { ...limitsOf(budgetOver(this.#runRecord, machine.settings)), ...budgetOwner(this.#runRecord) },
      checkpoint: attempt.checkpoint,
      swarm: attempt.swarm,
      environment: {
        ...taskEnvironment(spec, environment, this.#worktree),
        ...context,
        TASK_ATTEMPT: String(record.attempts),
      },
      cwd: this.#cwd,
      ...(spec.worktree === undefined
        ? {}
        : { worktree: { verify: spec.worktree.verify, recentSubjects: subjects, ...present({ root }) } }),
      ...present({ sandbox: this.#sandbox?.policy }),
      ...untrackedFollowUpOf(record),
      timeoutMs: spec.timeoutMs ?? DEFAULT_TASK_TIMEOUT_MS,
      signal,
      onOutput: (text) => attempt.reportProgress(text),
    };
  }

  get #runRecord(): RunRecord | undefined {
    const { runId } = this.#attempt.record;
    return runId === undefined ? undefined : this.#options.machine.runs.get(runId);
  }

  #context(): HookContext {
    const { record, fence } = this.#attempt;
    return {
      TASK: record.spec.prompt ?? record.spec.title,
      TASK_ID: bareId(record.id),
      FENCE: String(fence),
      ...instanceVariables(this.#options, record.runId),
      ...present({ TRACEPARENT: this.#trace?.traceparent }),
    };
  }

  #endOf(execution: AttemptOutcome): AttemptEnd {
    const { hold, outcome, output, reason, usage } = execution;
    // An executor that was told to stop may end in any way.
    if (outcome !== 'completed' && this.#attempt.signal.aborted) return this.#aborted(usage);
    if (outcome === 'completed') {
      const received = isPrompt(this.#attempt.record.spec) && { commentsUpTo: this.#inbox.upTo };
      return {
        kind: 'completed',
        result: this.#result(output, execution),
        ...received,
        ...this.#afterReport(execution),
      };
    }
    if (hold !== undefined) return { kind: 'handed-back', reason: hold.reason, hold, ...present({ usage }) };
    return this.#failed(reason ?? outcome, execution);
  }

  #afterReport({ work }: AttemptOutcome): Pick<Extract<AttemptEnd, { kind: 'completed' }>, 'afterReport'> {
    const worktree = this.#worktree;
    if (worktree === undefined || work?.merged !== true) return {};
    this.#isMerged = true;
    return {
      afterReport: async (outcome) => {
        if (outcome === 'recorded') await closeWorktree(worktree);
        else worktree.release();
      },
    };
  }

  /** A stopping instance hands the task back. A lost lease is not reported. */
  #aborted(usage?: Usage): AttemptEnd {
    if (this.#attempt.signal.reason !== 'stopping') return { kind: 'lost' };
    return { kind: 'handed-back', reason: 'the instance is stopping', ...(usage === undefined ? {} : { usage }) };
  }

  #failed(reason: string, end: Partial<AttemptOutcome>): AttemptEnd {
    const { output = '', next = 'retry', code } = end;
    return { kind: 'failed', result: this.#result(output, end), reason, next, ...(code === undefined ? {} : { code }) };
  }

  #result(output: string, { denied, exitCode, result, usage, work }: Partial<AttemptOutcome>): AttemptResult {
    return {
      output,
      hooks: this.#hooks,
      ...present({ exitCode, usage, work, result, denied }),
      ...this.#denials.report,
    };
  }
}

function recordOf({ phase, outcome, exitCode, durationMs, stdout, stderr }: HookReport): HookRecord {
  return {
    hook: phase,
    outcome: outcome === 'cancelled' ? 'failed' : outcome,
    durationMs,
    stdout,
    stderr,
    ...(exitCode === undefined ? {} : { exitCode }),
  };
}
