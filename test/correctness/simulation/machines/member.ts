/** What the faults of a plan do to one worker. */

import { NO_USAGE } from '#domain/task/usage.ts';
import type { AttemptOutcome } from '#work/attempt/outcome.ts';
import { outcomeOfRound } from '#work/attempt/outcome.ts';
import { Effort } from '#work/attempt/worker/effort.ts';
import type { AttemptRunner } from '#work/attempt/worker/worker-attempt.ts';
import { AccountPauses } from '#work/executors/calls/account-pauses.ts';
import type { ExecutionResult } from '#work/executors/port.ts';
import { checkGoal, countUnmet, FIX } from '../merge-queue/goal.ts';
import { QUEUE } from '../merge-queue/plan.ts';
import type { Host, MachineFaults, World } from '../merge-queue/world.ts';
import type { Fault, MachinesPlan, PlannedWorker } from './plan.ts';

const FAILED = { outcome: 'failed', exitCode: 1, output: '', durationMs: 0 } as const;
const AGENT_FAULTS: Partial<Record<Fault['kind'], Partial<ExecutionResult>>> = {
  'broken agent': {},
  'failing agent': { usage: { ...NO_USAGE, outputTokens: 1 } },
  'usage limit': { code: 'USAGE_LIMIT' },
  'expired login': { code: 'API_KEY' },
};

export class MemberFaults implements MachineFaults {
  readonly #world: World;
  readonly #worker: PlannedWorker;
  readonly #faults: readonly Fault[];
  readonly #pauses: AccountPauses;

  constructor(world: World, { faults }: MachinesPlan, worker: PlannedWorker) {
    this.#world = world;
    this.#worker = worker;
    this.#faults = faults.filter(({ machine }) => machine === worker.machine);
    this.#pauses = new AccountPauses({ login: 'log in', now: () => world.time.now });
  }

  get #current(): readonly Fault[] {
    const { now } = this.#world.time;
    return this.#faults.filter(({ from, until }) => from <= now && now < until);
  }

  isVerifyBroken(): boolean {
    const isBroken = this.#current.some(({ kind }) => kind === 'broken verify');
    if (isBroken) this.#world.note(this.#worker.id, 'broken verify');
    return isBroken;
  }

  agentFailure(): ExecutionResult | undefined {
    const { executor, id } = this.#worker;
    const fault = this.#current.find((one) => one.executor === executor && one.kind in AGENT_FAULTS);
    if (fault === undefined) return undefined;
    this.#world.note(id, fault.kind);
    return this.#pauses.apply({ ...FAILED, reason: fault.kind, ...AGENT_FAULTS[fault.kind] });
  }

  /** A tester that finds the truth and a planner that proposes a fix for each unmet criterion, if their agent works. */
  role(host: Host): AttemptRunner {
    return async ({ fence, queues, record, signal }): Promise<AttemptOutcome> => {
      const world = this.#world;
      const commit = (await queues.logOf(QUEUE).read()).view?.head ?? world.repository.base;
      await host.step(3_000, signal);
      if (signal.aborted) return signal.reason === 'stopping' ? { kind: 'handed-back', reason: '' } : { kind: 'lost' };
      const [effort, failure] = [new Effort(), this.agentFailure()];
      if (failure !== undefined)
        return effort.judge(outcomeOfRound(await effort.observe('agent', async () => failure)));
      if (record.spec.role?.name === 'tester') return checkGoal(world, record, commit);
      const ids = Array.from({ length: countUnmet(world, commit) }, (_, at) => `${FIX}-${fence}-${at}`);
      const proposed = ids.map((id) => ({ id, title: id, prompt: 'work', dependsOn: [] }));
      return { kind: 'completed', result: { status: 'done', summary: '', proposed } };
    };
  }
}
