import { hasCode, ifSwarmError, messageOf } from '#base/errors/errors.ts';
import { outageOfError } from '#base/errors/outage.ts';
import { fullDiskError } from '#base/shell/full-disk.ts';
import { present } from '#base/values/present.ts';
import type { HookPhase, HookReport } from '#definitions/hooks/runner.ts';
import type { HookRecord } from '#domain/commands/command.ts';
import { baseMessagesOf, listTaskItems } from '#domain/machine/plan-context.ts';
import { budgetOver, budgetOwner } from '#domain/run/run.ts';
import type { RunRecord } from '#domain/run/run-record.ts';
import { allowedAttempts } from '#domain/task/lease.ts';
import { hasMessageAfter } from '#domain/task/note.ts';
import { isPrompt, type TaskRecord } from '#domain/task/task.ts';
import { toDetail } from '#domain/task/task-json.ts';
import { limitsOf, type Usage } from '#domain/task/usage.ts';
import { withRecovery } from '../../executors/calls/recovery.ts';
import type { Execution, ExecutionResult, Executor } from '../../executors/port.ts';
import { mayHelp } from '../../executors/results/failures.ts';
import { type Measure, unmeasured } from '../../merge-queue/measure.ts';
import { closeWorktree } from '../../worktree/cleanup/remove-worktree.ts';
import { enterDirectory } from '../../worktree/files/directory.ts';
import { executorEnvironment } from '../../worktree/isolation/environment.ts';
import type { TaskWorktree } from '../../worktree/open/worktree.ts';
import { withOutputCopies } from '../../worktree/steps/output-copies.ts';
import { driveAttempt } from '../driver.ts';
import { parkIfStopped } from '../endings/stops.ts';
import { type ActiveAttempt, beginAttempt, type OpenedAttempt, openAttempt } from '../open-attempt.ts';
import { type AttemptOutcome, failed } from '../outcome.ts';
import type { AttemptHost } from '../port.ts';
import { ReviewerUnavailable } from '../reviewer/task-reviewer.ts';
import { withSnapshots } from '../snapshot/pusher.ts';
import { AgentRounds } from './agent-rounds.ts';
import type { AttemptContext } from './attempt-context.ts';
import type { AttemptOptions, InstanceServices } from './attempt-options.ts';
import { type AttemptSandbox, openSandbox } from './attempt-sandbox.ts';
import { type CoderHints, coderHints } from './coder-hints.ts';
import { openConsultedCoder } from './consulted-coder.ts';
import { Effort } from './effort.ts';
import { createExecution } from './execution.ts';
import { pushUnfinished, pushUnfinishedSetting, UNFINISHED_NOTE } from './handover.ts';
import { withoutHookFiles } from './hook-files.ts';
import { runHookPhase, toHookRecord } from './hook-phase.ts';
import { type AssignedTask, LocalLease } from './local-lease.ts';
import { OtherClients } from './other-clients.ts';
import { withOvertime } from './overtime.ts';
import { PassCalls, whyNoPass } from './pass-calls.ts';
import { instanceVariables } from './queue-workspace.ts';
import { refuseAttempt } from './refusal.ts';
import { runRole } from './role-attempt.ts';
import { confinementOfAttempt } from './strict-attempt.ts';
import { recoveryOf, superviseExecutor } from './supervise.ts';
import { agentOfTask } from './task-agent.ts';

/** Runs one attempt from pre hook to post hook. Never throws. */
export type AttemptRunner = (assigned: AssignedTask) => Promise<AttemptOutcome & AttemptCleanup>;

export interface AttemptCleanup {
  /** Cleans up the worktree. Must be called when the completion is in the log, or cannot be recorded any more. */
  afterReport?(report: 'recorded' | 'lost'): Promise<void>;
}

export function createAttemptRunner(options: AttemptOptions & InstanceServices): AttemptRunner {
  return async (assigned) => {
    const { spec } = assigned.record;
    const worker = spec.worktree === undefined ? options : { ...options, ...options.worktreeAgent };
    const agent = await agentOfTask(spec, worker);
    if (!('kind' in agent)) return new WorkerAttempt({ ...worker, ...agent }, assigned).run();
    // The reason goes to the operator's log, because the task forgets it once another machine has done the work.
    options.onTrouble(new Error(`declined task ${assigned.record.id} ${agent.reason}`));
    return agent;
  };
}

/** What a worker adds to an attempt: pre hook, executor, post hook, in this order and each at most once. */
class WorkerAttempt {
  readonly #options: AttemptOptions & InstanceServices;
  readonly #record: TaskRecord;
  readonly #lease: LocalLease;
  readonly #host: AttemptHost;
  readonly #hooks: HookRecord[] = [];
  /** The opened attempt. Undefined for a task without a worktree. */
  #attempt: OpenedAttempt | undefined;
  #sandbox: AttemptSandbox | undefined;
  readonly #effort = new Effort();
  readonly #others: OtherClients;

  constructor(options: AttemptOptions & InstanceServices, assigned: AssignedTask) {
    const { executor, instanceId: agent, machine } = options;
    const { fence, record } = assigned;
    const variables = () => instanceVariables(options, record.runId);
    const transcript = options.openTranscript?.({
      record,
      fence,
      key: variables().SWARM_ID,
      agent,
      executor: record.spec.role?.executor ?? executor.name,
    });
    this.#options = options;
    this.#record = record;
    this.#others = new OtherClients(options, record);
    this.#lease = new LocalLease(options, assigned, transcript);
    this.#host = {
      ...options,
      transcript,
      variables,
      confinement: confinementOfAttempt(record.spec, options),
      hooks: this.#hooks,
      hasPostHook: options.hooks.kind !== 'denied' && options.definition.hooks.post.length > 0,
      trace: options.tracer?.attemptOf(record, fence),
      hardBudget: { changes: assigned.changes, left: () => machine.hardBudgetLeft(record.runId, record) },
      mayLeaveBase: () => machine.mayLeaveBase(agent, record.runId),
      hasOtherReviewer: () => this.#others.mayReview(),
      machines: {
        mayTakeOver: () => machine.hasUntriedMachine(agent, record.id, Date.now()),
        isBaseFailing: () => machine.queues.get(record.spec.worktree?.run ?? '')?.failure !== undefined,
        awaitedFor: (commit) => machine.awaitedMachine(record.id, commit),
      },
      swarmBudget: () => ({ ...limitsOf(budgetOver(this.#run, machine.settings)), ...budgetOwner(this.#run) }),
    };
  }

  async run(): Promise<AttemptOutcome & AttemptCleanup> {
    // Whatever went wrong on this machine is a failed attempt, not a task that hangs until its lease ends.
    const outcome = await this.#runAndRelease().catch(
      (error: unknown) => this.#onFullDisk(error) ?? failed(messageOf(error)),
    );
    await this.#host.transcript?.close('reason' in outcome ? outcome.reason : undefined);
    return this.#others.offer(this.#effort.judge(outcome));
  }

  get #run(): RunRecord | undefined {
    return this.#options.machine.runs.get(this.#record.runId ?? '');
  }

  get #context(): AttemptContext {
    return { options: this.#options, host: this.#host, lease: this.#lease, record: this.#record };
  }

  /**
   * Runs the attempt, and releases its worktree and sandbox. A worktree whose work is merged stays locked, and is
   * removed when the completion is recorded.
   */
  async #runAndRelease(): Promise<AttemptOutcome & AttemptCleanup> {
    let isMerged = false;
    try {
      const outcome = { ...(await this.#runWithHooks()), hooks: this.#hooks, ...this.#lease.denials.report };
      const worktree = this.#worktree;
      isMerged = outcome.kind === 'completed' && outcome.work?.merged === true;
      if (!isMerged || worktree === undefined) return outcome;
      return {
        ...outcome,
        afterReport: async (report) => {
          if (report === 'recorded')
            await (this.#options.spares?.recycle(this.#record, worktree) ?? closeWorktree(worktree));
          else worktree.release();
        },
      };
    } catch (error) {
      // Work in a worktree was interrupted, for example while it waited for others.
      if (this.#lease.signal.aborted) return this.#aborted();
      throw error;
    } finally {
      if (!isMerged) this.#worktree?.release();
      await this.#sandbox?.release();
    }
  }

  /**
   * The end of a message that names the file of the hooks. Empty unless the task names its agent, and so has other
   * hooks than its worker.
   */
  get #fileOfHooks(): string {
    return this.#record.spec.agentName === undefined ? '' : `, in ${this.#options.definition.source.path}`;
  }

  async #runWithHooks(): Promise<AttemptOutcome> {
    const { hooks } = this.#options;
    const refused = await refuseAttempt(this.#context, this.#others);
    if (refused !== undefined) return refused;
    const { env, envFrom, role, worktree } = this.#record.spec;
    const items = listTaskItems(this.#record, this.#options.machine);
    const task = worktree && { ...toDetail(this.#record), env, worktree, ...present({ envFrom, items }) };
    if (role !== undefined && task !== undefined) {
      const attempt = { ...this.#context, role, task, execution: this.#execution() };
      return this.#finish(runRole({ ...attempt, supervise: (one) => this.#supervised(one) }));
    }
    this.#attempt = task && (await openAttempt(this.#lease, this.#host, task));
    this.#sandbox = await openSandbox(this.#options, this.#record.spec, this.#worktree?.path);
    if (hooks.kind === 'denied') {
      this.#hooks.push({ hook: 'pre', outcome: 'denied', durationMs: 0, stdout: '', stderr: hooks.reason });
      if (hooks.required) return failed(hooks.reason, { next: 'final' });
    }
    const pre = await this.#runPhase('pre');
    if (pre !== undefined && pre.outcome !== 'succeeded') {
      await this.#runPhase('post', 'false');
      if (this.#lease.signal.aborted) return this.#aborted();
      return failed(`pre hook: ${pre.reason ?? pre.outcome}${this.#fileOfHooks}`, present({ exitCode: pre.exitCode }));
    }
    for (const { stderr, stdout } of this.#hooks) this.#lease.showProgress(`${stdout}\n${stderr}\n`, 'pre');
    return this.#finish(this.#work());
  }

  /** Waits for the work, and runs the post hook. */
  async #finish(work: Promise<AttemptOutcome>): Promise<AttemptOutcome> {
    const outcome = await work.catch((error: unknown) => this.#onFullDisk(error) ?? outcomeOfError(error));
    await this.#handOver(outcome);
    await this.#lease.close(outcome.output ?? '');
    await this.#runPhase('post', outcome.kind === 'completed' ? 'true' : 'false');
    // An executor that was told to stop may end in any way.
    if (outcome.kind !== 'completed') return this.#lease.signal.aborted ? this.#aborted(outcome.usage) : outcome;
    return isPrompt(this.#record.spec) ? { ...outcome, commentsUpTo: this.#lease.commentsUpTo } : outcome;
  }

  /**
   * Notes and pushes unfinished work after an account hold or a failure, so that another client or another machine can
   * continue it.
   */
  async #handOver(outcome: AttemptOutcome): Promise<void> {
    const { spec } = this.#record;
    if (this.#lease.signal.aborted || !isPrompt(spec) || spec.role !== undefined) return;
    // Work that is declined at this point is finished, and has been pushed.
    if (outcome.kind === 'failed' && outcome.isDeclined) return;
    const isOnHold = outcome.kind === 'handed-back' && outcome.hold !== undefined;
    const mayContinue = outcome.kind === 'failed' && (outcome.next === 'retry' || mayHelp('another-client', outcome));
    if (!isOnHold && !(mayContinue && this.#effort.hasWorked)) return;
    const { instanceId, machine } = this.#options;
    // Work that waits for its reviewer is finished, and has been pushed.
    if (machine.tasks.get(this.#record.id)?.stage === 'review') return;
    if (!isOnHold && machine.takersElsewhere(instanceId, this.#record).length === 0) return;
    const isNoted = this.#record.notes.some(({ text }) => text === UNFINISHED_NOTE);
    if (!isNoted) await this.#lease.note(UNFINISHED_NOTE).catch(ifSwarmError);
    if (this.#attempt !== undefined) await pushUnfinished(this.#attempt, this.#run);
  }

  /** Where the task and its hooks work. */
  get #cwd(): string {
    if (this.#worktree === undefined) return this.#options.workspace;
    return enterDirectory(this.#worktree, this.#record.spec.worktree?.directory);
  }

  get #measure(): Measure {
    return this.#attempt?.measure ?? this.#host.trace?.measure ?? unmeasured;
  }

  get #worktree(): TaskWorktree | undefined {
    return this.#attempt?.worktree;
  }

  async #runPhase(phase: HookPhase, success?: 'true' | 'false'): Promise<HookReport | undefined> {
    const { definition, hooks } = this.#options;
    const scripts = definition.hooks[phase];
    if (hooks.kind === 'denied' || scripts.length === 0 || this.#record.spec.role !== undefined) return undefined;
    const attempt = { ...this.#context, worktree: this.#worktree, cwd: this.#cwd, measure: this.#measure };
    const report = await runHookPhase(attempt, phase, success);
    this.#hooks.push(toHookRecord(report));
    return report;
  }

  async #work(): Promise<AttemptOutcome> {
    const { last, merge, notes, spec } = this.#record;
    const hints = this.#worktree && (await coderHints(this.#worktree, spec));
    const attempt = this.#attempt && beginAttempt(this.#attempt);
    const passObstacle = whyNoPass(spec, this.#options);
    const pass = attempt?.spec.secondPass && new PassCalls(attempt, this.#run?.plan.base ?? attempt.spec.base);
    const execution = this.#execution(hints);
    const rounds = new AgentRounds(this.#executorFor(attempt, pass), execution, {
      baseMessages: (upTo) => baseMessagesOf(this.#record, this.#options.machine, upTo),
      lease: this.#lease,
      isSteerable: true,
    });
    if (attempt === undefined) return parkIfStopped(await rounds.run(), this.#lease);
    return driveAttempt(attempt, {
      passObstacle,
      coder: openConsultedCoder(attempt, {
        clock: this.#options.clock,
        execution,
        executor: this.#options.executor,
        rounds,
      }),
      hasRetryLeft: this.#record.failures + 1 < allowedAttempts(this.#record, this.#options.machine.settings),
      last: merge?.result ?? last,
      submitted: merge === undefined || hasMessageAfter(notes, merge.index) ? undefined : merge.work.commit,
      run: (message) => {
        const round = pass?.run(rounds, message) ?? rounds.run(message);
        this.#options.spares?.prepareDuring(round, this.#record, attempt.worktree);
        return round;
      },
    });
  }

  #executorFor(attempt: ActiveAttempt | undefined, pass: PassCalls | undefined): Pick<Executor, 'execute'> {
    const supervised = this.#supervised(
      withRecovery(pass?.wrap(this.#options.executor) ?? this.#options.executor, recoveryOf(this.#context)),
    );
    if (attempt === undefined) return supervised;
    const { clock } = this.#options;
    const { worktree } = attempt;
    const saved = pushUnfinishedSetting(this.#run) ? withSnapshots(supervised, attempt, clock) : supervised;
    const executor = withoutHookFiles(saved, attempt);
    const execute = async (round: Execution): Promise<ExecutionResult> => {
      // An earlier round may have deleted the directory.
      const command = { ...round, cwd: this.#cwd };
      const environment = await executorEnvironment(worktree, this.#host.confinement, command);
      const [prompt, followUp] = [round.prompt, round.followUp].map((text) => text && withOutputCopies(text, command));
      return executor.execute({ ...command, ...present({ environment, followUp, prompt }) });
    };
    return withOvertime({ execute }, { ...this.#options, lease: this.#lease, record: this.#record, worktree });
  }

  #supervised(inner: Pick<Executor, 'execute'>): Pick<Executor, 'execute'> {
    return superviseExecutor(inner, { ...this.#context, effort: this.#effort, measure: this.#measure });
  }

  #execution(hints?: CoderHints): Execution {
    const place = { worktree: this.#worktree, sandbox: this.#sandbox, cwd: this.#cwd };
    return createExecution({ ...this.#context, ...place }, hints);
  }

  /**
   * Hands the task back if `error` is a full disk, which a step could not wait out in place. The next attempt waits for
   * space before it opens the worktree.
   */
  #onFullDisk(error: unknown): AttemptOutcome | undefined {
    const worktree = this.#worktree;
    if (worktree === undefined || outageOfError(error)?.cause !== 'disk') return undefined;
    const full = fullDiskError([worktree.path, worktree.record]);
    return full && { kind: 'handed-back', reason: full.message };
  }

  /** The outcome of an aborted attempt. A stopping instance hands the task back; a lost lease is not reported. */
  #aborted(usage?: Usage): AttemptOutcome {
    if (this.#lease.signal.reason !== 'stopping') return { kind: 'lost' };
    return { kind: 'handed-back', reason: 'the instance is stopping', ...present({ usage }) };
  }
}

function outcomeOfError(error: unknown): AttemptOutcome {
  // The log has ended the lease, and the executor noticed it first.
  if (hasCode(error, 'STALE_FENCE', 'BUDGET_EXHAUSTED')) return { kind: 'lost' };
  return error instanceof ReviewerUnavailable ? error.outcome : failed(messageOf(error));
}
