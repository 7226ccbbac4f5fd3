import { hasCode } from '#base/errors/errors.ts';
import { MAX_TURN_STATE_BYTES } from '#base/limits/tasks.ts';
import type { Clock } from '#base/time/clock.ts';
import { pause } from '#base/time/clock.ts';
import type { Millis } from '#base/values/ids.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import type { Execution, ExecutionResult, Executor } from '#work/executors/port.ts';
import type { Count } from '../clients.ts';
import { mentionsOutage, type Outages, type Waiter } from '../outages.ts';
import { Violation } from '../violation.ts';

/** What the attempts at a simulated task do: the JSON in its `run`. */
export interface Script {
  readonly turns: number;
  readonly turnMs: Millis;
  /** So many attempts fail before one succeeds. */
  readonly failures: number;
  /** Reserved before the last turn. */
  readonly path: string | undefined;
  /** The state of each turn is too large for the log. */
  readonly isLarge: boolean;
  /** Default: none. */
  readonly tokensPerTurn?: number;
}

/** The agent of all simulated instances. */
export const AGENT = {
  name: 'simulated',
  source: { path: '/simulated.md', sha256: '' },
  hooks: { pre: [], post: [], claudeCode: {}, other: {} },
  extra: {},
} as unknown as AgentDefinition;

/** Does the scripted work of all instances, and knows which attempts there were. */
export class Attempts {
  readonly #count: Count;
  readonly #onViolation: (violation: Violation) => void;
  readonly #outages: Outages | undefined;
  /** Who made each attempt, by task and fence. */
  readonly #begun = new Map<string, Waiter & { readonly life: string }>();
  readonly #completed = new Set<string>();

  /** `onViolation`: an exception would only fail the attempt. */
  constructor(count: Count, onViolation: (violation: Violation) => void, outages?: Outages) {
    this.#outages = outages;
    this.#count = count;
    this.#onViolation = onViolation;
  }

  /** `life`: the process. `runKey`: the run that it works for. */
  executorOf(life: string, clock: Clock, runKey?: string): Executor {
    return {
      name: 'simulated',
      refuse: () => undefined,
      execute: (execution) => {
        const { RAFT_MANAGER_RUN: runId, SWARM_ID: key } = execution.environment;
        if (runKey !== (runId === undefined ? undefined : key)) {
          const message = `${life} works for ${runKey ?? 'no run'}, and executes ${execution.taskId} of ${key}`;
          this.#onViolation(new Violation('Own tasks only', message));
        }
        if (runId !== undefined) this.#count('attempts in runs', 1);
        const taskId = runId === undefined ? execution.taskId : `${runId}/${execution.taskId}`;
        return this.#execute({ ...execution, taskId }, life, clock);
      },
    };
  }

  /** An outside agent has done its task. */
  onClaimDone(taskId: string, fence: number): void {
    this.#completed.add(`${taskId} ${fence}`);
  }

  /** The log has accepted a completion. @throws Violation if no attempt came to that end */
  checkCompletion(taskId: string, fence: number): void {
    if (this.#completed.has(`${taskId} ${fence}`)) return;
    throw new Violation('Done is proven', `${taskId} is completed under fence ${fence}, but no agent did its work`);
  }

  async #execute(execution: Execution, life: string, clock: Clock): Promise<ExecutionResult> {
    const { attempt, checkpoint, fence, onOutput, run = '{}', signal, swarm, taskId } = execution;
    const key = `${taskId} ${fence}`;
    const waiter = this.#admit(execution, life);
    const script = JSON.parse(run) as Script;
    const [first, usage] = [await this.#savedTurn(execution), { ...NO_USAGE, turns: 0, inputTokens: 0 }];
    if (first > 0) this.#count('attempts that continue', 1);
    for (let turn = 1; turn <= script.turns; turn += 1) {
      await pause(clock, script.turnMs, signal);
      if (signal.aborted) return over('cancelled', 'told to stop');
      const failure = this.#outages?.tryModel(waiter);
      if (failure !== undefined) return { ...failure, usage };
      onOutput?.(`turn ${turn}\n`);
      usage.turns = turn;
      usage.inputTokens += script.tokensPerTurn ?? 0;
      const state = Buffer.from(`${taskId} ${first + turn}`.padEnd(script.isLarge ? MAX_TURN_STATE_BYTES + 1 : 0));
      await checkpoint.save({ turn: first + turn, usage: { ...usage }, state });
    }
    if (script.path !== undefined) await this.#reserve(swarm, script.path);
    if (signal.aborted) return over('cancelled', 'told to stop');
    if (attempt <= script.failures) return over('failed', 'as its script says');
    this.#completed.add(key);
    return { ...over('completed', undefined), exitCode: 0, output: key };
  }

  /** 0 if none was saved. */
  async #savedTurn({ checkpoint, taskId }: Execution): Promise<number> {
    const saved = await checkpoint.load();
    const text = saved === undefined ? '' : Buffer.from(saved.state).toString('latin1', 0, 100).trimEnd();
    if (saved !== undefined && text !== `${taskId} ${saved.turn}`) {
      const message = `${taskId} continues from [${text}], and turn ${saved.turn} was saved`;
      this.#onViolation(new Violation('Saved turns', message));
    }
    return saved?.turn ?? 0;
  }

  /** Checks a call of the executor, and returns its attempt. */
  #admit({ fence, followUp, isRepeated, notes, prompt, taskId }: Execution, life: string): Waiter {
    const key = `${taskId} ${fence}`;
    const begun = this.#begun.get(key);
    if (begun !== undefined && !(isRepeated && begun.life === life)) {
      const message = `${begun.life} and ${life} both work on ${taskId} under fence ${fence}`;
      this.#onViolation(new Violation('One attempt a lease', message));
    }
    if (mentionsOutage([followUp, notes, prompt])) {
      this.#onViolation(new Violation('An outage reaches no agent', `the agent of ${taskId} is told of one`));
    }
    const waiter = begun ?? { life, role: 'attempt', jobs: 1 };
    this.#begun.set(key, waiter);
    this.#count(isRepeated ? 'calls repeated after an outage' : 'attempts', 1);
    return waiter;
  }

  async #reserve(swarm: Execution['swarm'], path: string): Promise<void> {
    try {
      await swarm.release(await swarm.reserve([path], 'exclusive'));
      this.#count('reservations of attempts', 1);
    } catch (error) {
      if (!hasCode(error, 'RESERVED', 'UNKNOWN_RESERVATION')) throw error;
    }
  }
}

function over(outcome: ExecutionResult['outcome'], reason: string | undefined): ExecutionResult {
  return { outcome, reason, exitCode: undefined, output: '', durationMs: 0 };
}
