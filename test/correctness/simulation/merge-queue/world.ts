/** What the parts of one simulation share. */

import type { Clock } from '#base/time/clock.ts';
import type { Millis } from '#base/values/ids.ts';
import type { AgentResult } from '#domain/task/evidence.ts';
import type { TaskRecord } from '#domain/task/task.ts';
import type { Usage } from '#domain/task/usage.ts';
import type { AttemptOutcome } from '#work/attempt/outcome.ts';
import type { AttemptRunner } from '#work/attempt/worker/worker-attempt.ts';
import type { ExecutionResult } from '#work/executors/port.ts';
import type { Chance } from '../../../support/simulation/chance.ts';
import type { VirtualTime } from '../../../support/simulation/virtual-time.ts';
import type { Outages } from '../outages.ts';
import type { Effect, QueuePlan } from './plan.ts';
import type { Repository } from './repository.ts';

export interface World {
  readonly plan: QueuePlan;
  readonly time: VirtualTime;
  readonly chance: Chance;
  readonly repository: Repository;
  readonly outages: Outages;
  /** Replaces the agents that the plan describes. */
  readonly agents?: Agents;
  /** Counts an event, and adds it to the trace. */
  note(who: string, event: string, details?: () => string): void;
  /** Ends the simulation after the current event. */
  fail(error: unknown): void;
}

/** Models of agents that read their task and the files, for a run whose tasks no plan can foresee. */
export interface Agents {
  /** One round of a coder on the commit `start`. Without an effect, it stops with `result`. */
  code(task: TaskRecord, start: string): { effect?: Effect; result: AgentResult };
  /** The attempt of a tester or a planner on the result `commit`. `tasks` are those in the replica of its worker. */
  consult(task: TaskRecord, result: { commit: string; tasks: readonly TaskRecord[] }): AttemptOutcome;
  /** What an attempt of the task uses. */
  usageOf(task: TaskRecord): Usage;
}

/** What is broken on the machine of a worker. */
export interface MachineFaults {
  isVerifyBroken(): boolean;
  /** How a call of the agent ends now; undefined if it works. */
  agentFailure(): ExecutionResult | undefined;
  /** Replaces the models of the tester and the planner, which sometimes fail for no reason. */
  role(host: Host): AttemptRunner;
}

/** One process of a worker, as its attempts and its workspaces see it. */
export interface Host {
  readonly id: string;
  readonly clock: Clock;
  readonly faults?: MachineFaults | undefined;
  /** Lets some time pass, during which any fault may occur. Never resolves if the process is killed. */
  step(maxMs: Millis, signal?: AbortSignal): Promise<void>;
  /** As `step`. @throws SwarmError TIMEOUT during an outage of the remote, or while a ref is locked. */
  git(signal?: AbortSignal): Promise<void>;
}
