/** Turns the calls of a task's coder into those of its second pass, while the log says that one is due or done. */

import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import { shortened } from '#base/values/text.ts';
import { isCustomExecutor, isExecutorName, isPlainProgram } from '#definitions/agents/executor-name.ts';
import { concernsIn, joinedConcerns } from '#definitions/agents/final-message.ts';
import { withSecondPassMethod } from '#definitions/agents/roles.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { findingsOfTask } from '#domain/findings/collect.ts';
import { type FindingReport, isOpenFinding } from '#domain/findings/finding.ts';
import { reportOfConcern } from '#domain/findings/reports.ts';
import { joinClaims } from '#domain/item/item.ts';
import type { AgentResult } from '#domain/task/evidence.ts';
import { isPrompt } from '#domain/task/task.ts';
import type { PassBrief } from '#prompts/second-pass.ts';
import { CommandWatch } from '../../executors/calls/command-watch.ts';
import { withHistoryListener } from '../../executors/history.ts';
import { hasShell } from '../../executors/permissions/denials.ts';
import type { Execution, ExecutionResult, Executor, PassSearch } from '../../executors/port.ts';
import { claimsIn } from '../../executors/results/item-answer.ts';
import { readPassSearch } from '../../executors/results/pass-answer.ts';
import { asSuspicions, sendPassUpdate } from '../delivery/second-pass.ts';
import { resultIn } from '../endings/worktree-ending.ts';
import type { ActiveAttempt } from '../open-attempt.ts';
import type { AgentRounds } from './agent-rounds.ts';
import type { AttemptOptions } from './attempt-options.ts';
import { executeWithRunInstructions } from './pass-instructions.ts';

/** Why this worker cannot do the second pass of a task, as a clause; undefined if it can. */
export function whyNoPass(spec: TaskSpec, { definition, executor }: AttemptOptions): string | undefined {
  if (!isPrompt(spec)) return 'the task is a script';
  if (spec.worktree?.reverts !== undefined) return 'the task is a revert';
  if (!isExecutorName(executor.name)) return 'a function does the task';
  return hasShell({ agent: definition }) ? undefined : 'the coder has no shell';
}

/** The calls of one attempt at a task with `secondPass`. Those of the author keep their prompts. */
export class PassCalls {
  readonly #attempt: ActiveAttempt;
  readonly #base: string;
  /** Undefined while the author works, and after a pass has failed. */
  #brief: PassBrief | undefined;
  #hasRun = false;
  /** Whether the pass is still to begin. */
  #isAhead = false;
  #search: PassSearch = { findings: [] };
  /** The claims of the author and the pass. The author may have worked on another machine. */
  #items: AgentResult['items'];
  /** Present once the pass has run a command. Settles when that is in the log. */
  #ranCommand: Promise<unknown> | undefined;

  /** `base` is the commit at which the run began. */
  constructor(attempt: ActiveAttempt, base: string) {
    this.#attempt = attempt;
    this.#base = base;
  }

  /** Runs a round of `rounds`, whose executor must come from `wrap`. A pass that is blocked or has run no command fails. */
  async run(rounds: AgentRounds, message: string | undefined): Promise<ExecutionResult> {
    const [before, brief] = [this.#brief, await this.#readBrief()];
    if ((before === undefined) !== (brief === undefined)) {
      if (this.#hasRun) rounds.changeAgent();
      rounds.continueSummary((brief ?? before)?.result.summary ?? '');
    }
    [this.#brief, this.#hasRun] = [brief, true];
    const round = await rounds.run(message);
    if (brief === undefined || brief.isDone) return round;
    if (round.outcome !== 'completed' || resultIn(round)?.status === 'question') await this.#saveFindings();
    const reason = round.outcome === 'completed' ? this.#whyFailed(resultIn(round)) : undefined;
    return { ...round, search: this.#search, ...(reason !== undefined && { outcome: 'failed', reason }) };
  }

  /** Logs what the pass has found so far, because this attempt may end before the pass does. */
  async #saveFindings(): Promise<void> {
    const findings = asSuspicions(this.#search);
    if (findings.length === 0 || this.#attempt.signal.aborted) return;
    const { secondPass: pass } = await this.#attempt.lease.task();
    if (pass !== undefined) await sendPassUpdate(this.#attempt, { pass, findings });
  }

  #whyFailed(result: AgentResult | undefined): string | undefined {
    if (result?.status === 'blocked') return `it was blocked: ${result.summary}`;
    return result?.status === 'question' || this.#ranCommand !== undefined ? undefined : 'it ran no command';
  }

  async #readBrief(): Promise<PassBrief | undefined> {
    const task = await this.#attempt.lease.task();
    const { authorWork, secondPass: pass } = task;
    this.#isAhead = pass === undefined;
    if (authorWork === undefined || pass === undefined || pass.state === 'not-done') return undefined;
    const isDone = pass.state === 'done';
    if (isDone || pass.hasRunCommand) this.#ranCommand ??= Promise.resolve();
    const findings = findingsOfTask(task).filter(isOpenFinding);
    return { ...authorWork, authorCommit: pass.authorCommit, base: this.#base, findings, isDone };
  }

  /** The executor with the method and the brief of the pass. All else about a call stays, such as permissions and limits. */
  wrap(executor: Executor): Pick<Executor, 'execute' | 'name' | 'streams'> {
    return {
      name: executor.name,
      ...present({ streams: executor.streams }),
      execute: (call) =>
        this.#brief === undefined
          ? executor.execute({ ...call, isBeforePass: this.#isAhead })
          : this.#call(executor, call, this.#brief),
    };
  }

  async #call(executor: Executor, call: Execution, brief: PassBrief): Promise<ExecutionResult> {
    const commands = new CommandWatch();
    const history = withHistoryListener(call.history, (entry) => {
      commands.record(entry);
      if (this.#ranCommand === undefined && commands.hasExecuted({ mayBeRefused: true })) this.#logCommand(brief);
    });
    const agent = await withSecondPassMethod(call.agent);
    // Conversations pass between tasks only from author to author, because a client may keep a session's method.
    const own = { agent, secondPass: brief, history: { ...history, earlier: () => undefined, keep: () => undefined } };
    const end = await executeWithRunInstructions(executor, { ...call, ...own }, this.#attempt);
    const mayBeRefused = (end.denied ?? end.blockedTools) !== undefined || isCustomExecutor(executor.name);
    // The commands of a plain program cannot be seen.
    if (isPlainProgram(executor.name) || commands.hasExecuted({ mayBeRefused })) this.#logCommand(brief);
    await this.#ranCommand;
    const concerns = joinedConcerns(end.result?.concerns, concernsIn(end.output)) ?? [];
    // A call that has crashed has no answer, but may have printed findings.
    const search = end.search ?? readPassSearch(end.output, undefined, brief.findings);
    const findings = [...concerns.map((text) => reportOfConcern(text)), ...this.#search.findings, ...search.findings];
    this.#search = { ...this.#search, ...search, findings };
    const items = joinClaims(brief.result.items, this.#items, claimsIn(end));
    this.#items = items;
    const result = end.result && { ...jointResult(end.result, brief, search.findings), ...present({ items }) };
    return { ...end, ...present({ result }) };
  }

  /** Logs the first command for an attempt that continues the pass. Without the entry, that one needs a command of its own. */
  #logCommand({ authorCommit }: PassBrief): void {
    const pass = { state: 'due', authorCommit, hasRunCommand: true } as const;
    this.#ranCommand ??= Promise.allSettled([sendPassUpdate(this.#attempt, { pass })]);
  }
}

/**
 * The result of a call as an account of both agents' work: "no change" accepts the author's, whose reason for changing tests
 * stays. After the search, open `findings` are concerns, as those of any coder.
 */
function jointResult(own: AgentResult, brief: PassBrief, findings: readonly FindingReport[]): AgentResult {
  const reasons = new Set([brief.result.testChanges, own.testChanges].flatMap((text) => text ?? []));
  const testChanges = own.testChanges && shortened([...reasons].join('\nSecond pass: '), MAX_NOTE_CHARS);
  const late = brief.isDone ? findings.filter(({ id, is }) => id === undefined && is !== 'repaired') : [];
  const labelled = late.map(
    ({ kind = 'unclassified', severity = 'unrated', summary }) => `[${kind}, ${severity}] ${summary}`,
  );
  const status = own.status === 'no-change' && !brief.isDone ? 'done' : own.status;
  return { ...own, status, ...present({ testChanges, concerns: joinedConcerns(own.concerns, labelled) }) };
}
