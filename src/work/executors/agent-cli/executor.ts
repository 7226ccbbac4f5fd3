import { randomUUID } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode, SwarmError } from '#base/errors/errors.ts';
import { makeTemporaryFolder, rm } from '#base/shell/files.ts';
import { failureOf, runProgram } from '#base/shell/program.ts';
import { systemClock } from '#base/time/clock.ts';
import { present } from '#base/values/present.ts';
import { isPlainProgram } from '#definitions/agents/executor-name.ts';
import { isStop } from '#definitions/agents/final-message.ts';
import { shortName } from '#domain/machine/sites.ts';
import { addUsage, NO_USAGE, type Usage, usageSince } from '#domain/task/usage.ts';
import { forSandbox } from '../../sandbox/variables.ts';
import { AccountPauses } from '../calls/account-pauses.ts';
import { unsupportedRuleError } from '../permissions/grants.ts';
import { maxTurnsOf } from '../permissions/restrictions.ts';
import type { Execution, ExecutionResult, Executor } from '../port.ts';
import { answerSchemaOf } from '../results/agent-result.ts';
import { explanationOf } from '../results/causes.ts';
import { BudgetSupport } from './budget-support.ts';
import type { AgentClient, ClientCall, ClientSession, Environment, Launch, QueryStreams } from './client.ts';
import { loginsDirectory, privateDirectory } from './confinement/access.ts';
import { CallSandbox } from './confinement/call-sandbox.ts';
import { strictClientProblem } from './confinement/client-policy.ts';
import { findClient, missingClientError } from './find-client.ts';
import { decodeSession, type SessionScope } from './saved-session.ts';
import { type SessionEnd, SessionRun } from './session-run.ts';

export interface ClientOptions {
  /** The process's own environment, with the client's path and account. */
  readonly environment: Environment;
  /** How long the client may stay silent after its result before it is stopped. Default 10 s. */
  readonly lingerMs?: number;
}

/** How long a client may stay silent after its result by default. Some releases wait for a stuck tool at that point. */
const LINGER_MS = 10_000;

/** Runs tasks with a coding agent's CLI: one invocation per attempt, in a separate process group. */
export function createClientExecutor(client: AgentClient, options: ClientOptions): Executor {
  const { name } = client;
  const pauses = new AccountPauses(client);
  const budgets = new BudgetSupport(client);
  return {
    name,
    ...(!isPlainProgram(name) && { streams: true }),
    account: name,
    ...(client.isSteerable?.(options.environment) && { steering: true }),
    preflight: async (environment) =>
      findClient(client, environment) === undefined ? missingClientError(client, environment) : undefined,
    refuse({ id, prompt, sandbox }) {
      if (prompt === undefined) return `task ${id} has no "prompt" field, which executor "${name}" requires`;
      return sandbox === 'strict' ? strictClientProblem(name, process.platform) : undefined;
    },
    async execute(execution) {
      const { result, resetsAt } = await new Attempt(
        client,
        { ...execution, maxTurns: maxTurnsOf(execution) },
        options,
        budgets,
      ).run();
      return pauses.apply(budgets.apply(execution, result), resetsAt);
    },
  };
}

type AttemptEnd = Pick<SessionEnd, 'result' | 'resetsAt'>;

/** One attempt. Continues the session of an earlier one if there is one. */
class Attempt {
  readonly #client: AgentClient;
  readonly #execution: Execution;
  readonly #options: ClientOptions;
  readonly #budgets: BudgetSupport;

  constructor(client: AgentClient, execution: Execution, options: ClientOptions, budgets: BudgetSupport) {
    this.#budgets = budgets;
    this.#client = client;
    this.#execution = execution;
    this.#options = options;
  }

  /** The task's usage before this call, over all retries. */
  get #spent(): Usage {
    const { budget, spentBeforeRetry = NO_USAGE } = this.#execution;
    return addUsage(spentBeforeRetry, budget.spent);
  }

  async run(): Promise<AttemptEnd> {
    const { timeoutMs } = this.#execution;
    const { environment } = this.#options;
    const ruleError = this.#client.hasCoarseRules && unsupportedRuleError(this.#execution, this.#client.title);
    const validationError = ruleError ?? this.#client.validate?.(this.#execution, environment);
    if (validationError !== undefined) return refused({ reason: validationError, next: 'park' });
    const unenforced = this.#budgets.errorBefore(this.#execution);
    if (unenforced !== undefined) return refused({ ...unenforced, next: 'park' });
    const program = findClient(this.#client, environment);
    // Another machine may have the client.
    if (program === undefined) return refused({ reason: missingClientError(this.#client, environment), next: 'retry' });
    const startNew = (remainingMs: number): Promise<SessionEnd> =>
      this.#session(program, { kind: 'new', id: randomUUID(), turns: 0, spent: this.#spent }, remainingMs);
    const earlier = (await this.#earlierSession()) ?? this.#followUpSession();
    if (earlier === undefined) return startNew(timeoutMs);
    const startedAt = systemClock.now();
    const end = await this.#session(program, earlier, timeoutMs);
    if (end.sessionFault === undefined) return end;
    const owner = earlier.kind === 'resumed' ? 'attempt' : 'task';
    const fault = end.sessionFault === 'missing' ? 'no longer exists' : `cannot be continued (${end.result.reason})`;
    this.#notify(`the session of the previous ${owner} ${fault}; starting a new session`);
    return startNew(Math.max(1, timeoutMs - (systemClock.now() - startedAt)));
  }

  async #earlierSession(): Promise<ClientSession | undefined> {
    const saved = await this.#execution.checkpoint.load();
    if (saved === undefined) return undefined;
    const session = decodeSession(saved.state, this.#scope());
    if (session === undefined) return undefined;
    // A session keeps the prompt of a failed call, so the tries of a long outage would fill its context.
    const fork = this.#execution.isRepeated ? this.#forkOf(session) : {};
    const spent = addUsage(session.spent, saved.spentAside ?? NO_USAGE);
    return { kind: 'resumed', turns: saved.turn, ...session, spent, ...fork };
  }

  /** The fields that make a call continue a copy of the session `id`. Empty if the client cannot fork. */
  #forkOf({ id }: Pick<ClientSession, 'id'>): Partial<Pick<ClientSession, 'id' | 'parent'>> {
    return this.#client.forks === undefined ? {} : { id: randomUUID(), parent: id };
  }

  /** The session of the task that this one follows up. A fork leaves it unchanged for other follow-ups. */
  #followUpSession(): ClientSession | undefined {
    const { history } = this.#execution;
    const { forks } = this.#client;
    const state = history?.earlier();
    const scope = forks === 'anywhere' ? { ...this.#scope(), cwd: undefined } : this.#scope();
    const found = state && decodeSession(state, scope);
    if (found === undefined) return undefined;
    return { ...found, ...this.#forkOf(found), kind: 'follow-up', turns: 0, spent: this.#spent };
  }

  #scope(): SessionScope {
    const { agent, cwd } = this.#execution;
    const { configDirVariable, name } = this.#client;
    const configFolder = configDirVariable === undefined ? undefined : this.#environment()[configDirVariable];
    // The state is logged, and a command line may contain a key. Stored sessions of `exec:` have the whole line.
    const executor = isPlainProgram(name) ? name : shortName(name);
    return { executor, cwd, configFolder: configFolder ?? '', agent: agent.source.sha256 };
  }

  /**
   * The environment of the client. It omits the variables that identify a parent session, because some clients refuse
   * to run inside another one.
   */
  #environment(): Readonly<Record<string, string>> {
    const { variables } = this.#client;
    const inherited = Object.entries(this.#options.environment).flatMap(([name, value]) =>
      value !== undefined && variables.test(name) ? [[name, value]] : [],
    );
    const { environment, sandbox } = this.#execution;
    return {
      ...Object.fromEntries(inherited),
      ...(sandbox === undefined ? environment : forSandbox(environment)),
    };
  }

  async #session(program: string, session: ClientSession, timeoutMs: number): Promise<SessionEnd> {
    const { environment: processEnv, lingerMs = LINGER_MS } = this.#options;
    const execution = this.#execution;
    if (session.kind !== 'resumed') execution.onNewConversation?.();
    const tempDir = await makeTemporaryFolder();
    const base = { execution, session, processEnv, environment: this.#environment(), tempDir };
    const sandbox = new CallSandbox(this.#client, base);
    let cleanUp: (() => void) | undefined;
    let stopHooks: (() => Promise<void>) | undefined;
    try {
      // A client hides only what exists at its start (`hiddenPaths`), and a strict task may copy a login later.
      if (execution.sandbox?.readable !== undefined) await privateDirectory(loginsDirectory(base));
      const isStructured =
        processEnv.RAFT_MANAGER_STRUCTURED_OUTPUT !== 'off' && (await this.#client.takesSchema?.(base));
      const call: ClientCall = {
        ...base,
        ...present({ schema: isStructured ? answerSchemaOf(execution) : undefined }),
        earlier: addUsage(session.inherited ?? NO_USAGE, usageSince(session.spent, this.#spent)),
        query: async (args, environment = {}, streams = {}) =>
          this.#query(await sandbox.launch(program, { args, environment }), args, { ...streams, tempDir, timeoutMs }),
        confineShell: (rules) => sandbox.shell(rules),
      };
      const prepared = await this.#client
        .command(call)
        .then(async (built) => {
          stopHooks = await built.hooks?.start();
          return { command: built, launch: await sandbox.launch(program, built) };
        })
        .catch((error: unknown) => this.#setupFailure(error));
      if ('result' in prepared) return prepared;
      const { command, launch } = prepared;
      const scope = this.#scope();
      // The transcript depends on the client's own arguments, not on those of the sandbox.
      const client = { ...this.#client, createTranscript: () => this.#client.createTranscript(call, command) };
      cleanUp = command.prepare?.();
      const end = await new SessionRun({
        client,
        call: { ...call, environment: launch.environment },
        program: launch.program,
        command: { ...command, args: launch.args, environment: {} },
        timeoutMs,
        lingerMs,
        scope,
      }).run();
      return this.#withRefusal(end, sandbox.refusal());
    } finally {
      await sandbox.release();
      await rm(tempDir, { recursive: true, force: true });
      cleanUp?.();
      await stopHooks?.();
    }
  }

  /**
   * Reports the connections that the sandbox refused, and adds them to the reason of a failure. A client reports them
   * only as network errors.
   */
  #withRefusal(end: SessionEnd, refusal: string | undefined): SessionEnd {
    const { outcome, reason, result } = end.result;
    // Clients also try hosts that they do not need, such as those for telemetry.
    if (refusal === undefined || (outcome === 'completed' && !isStop(result))) return end;
    this.#notify(refusal);
    return outcome === 'failed' ? { ...end, result: { ...end.result, reason: `${reason} (${refusal})` } } : end;
  }

  #notify(text: string): void {
    this.#execution.history?.record({ type: 'notice', text });
    this.#execution.onOutput?.(`${text}\n`);
  }

  /**
   * Implements `ClientCall.query`. The output goes to a file, because a client may exit without flushing a pipe. The file
   * may contain secrets, so it is removed.
   */
  async #query(
    launch: Launch,
    args: readonly string[],
    { tempDir, timeoutMs, ...streams }: QueryStreams & { readonly tempDir: string; readonly timeoutMs: number },
  ): Promise<string> {
    const { cwd, signal } = this.#execution;
    const file = join(tempDir, 'query.out');
    const { end, stderr } = await runProgram({
      ...streams,
      program: '/bin/sh',
      args: ['-c', streams.onStdout ? ': >"$0"; exec "$@"' : 'exec "$@" >"$0"', file, launch.program, ...launch.args],
      cwd,
      signal,
      timeoutMs,
      environment: launch.environment,
    });
    const failure = failureOf(end, timeoutMs);
    if (failure === undefined) return readFile(file, 'utf8').finally(() => rm(file));
    const cause = [failure.reason, stderr.trim()].filter((part) => part !== '').join(': ');
    const code = end.kind === 'exited' ? 'BAD_INPUT' : 'TIMEOUT';
    throw new SwarmError(code, `"${[this.#client.program, ...args].join(' ')}" failed: ${cause}`);
  }

  /** The result of an attempt whose command could not be built. */
  #setupFailure(error: unknown): AttemptEnd {
    if (!hasCode(error, 'BAD_INPUT', 'SANDBOX_UNAVAILABLE', 'TIMEOUT')) throw error;
    const end = refused({ ...explanationOf(error), next: error.code === 'TIMEOUT' ? 'retry' : 'park' });
    if (!this.#execution.signal.aborted) return end;
    return { ...end, result: { ...end.result, outcome: 'cancelled', next: 'retry' } };
  }
}

/** The result of an attempt that was not started. */
function refused(why: Pick<ExecutionResult, 'cause' | 'reason' | 'next'>): AttemptEnd {
  const result = { ...why, outcome: 'failed', exitCode: undefined, output: '', durationMs: 0 } as const;
  return { result, resetsAt: undefined };
}
