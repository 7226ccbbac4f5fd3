/** A model of an agent behind the real `AgentRounds`. It learns what to fix only from the text of its feedback. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { isStop } from '#definitions/agents/final-message.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { AgentRounds } from '#work/attempt/worker/agent-rounds.ts';
import type { Execution, ExecutionResult } from '#work/executors/port.ts';
import type { Effect, PlannedTask } from './plan.ts';
import type { SimulatedLease } from './simulated-lease.ts';
import type { Agents } from './world.ts';

const BASE_FAILS = 'in the same way without your changes';
const DONE = { outcome: 'completed', exitCode: 0, reason: undefined, output: '', durationMs: 0 } as const;

export function modelAgent(lease: SimulatedLease): (message: string | undefined) => Promise<ExecutionResult> {
  const { inbox, signal } = lease;
  let calls = 0;
  const rounds = new AgentRounds(
    { execute: ({ followUp }) => work(lease, `${lease.planned.id}@${lease.claim.fence}.${calls++}`, followUp) },
    // The model of the agent reads nothing else.
    { signal, budget: { spent: NO_USAGE } } as Execution,
    { lease: { inbox, takeComments: async () => inbox.take() }, isSteerable: false },
  );
  return async (message) => {
    await lease.pause('runAgent');
    const result = await rounds.run(message);
    await reportUsage(lease);
    return result;
  };
}

/** Logs the usage before the work is merged, as a real attempt does. The end of the attempt repeats a report that is lost. */
async function reportUsage({ claim, log, setting: { machine, world } }: SimulatedLease): Promise<void> {
  const record = machine.tasks.get(claim.taskId);
  const usage = record && world.agents?.usageOf(record);
  if (usage !== undefined) await log.execute({ kind: 'report-usage', ...claim, usage }).catch(ifSwarmError);
}

/** One call of the agent. It works on the current head, and its files are incomplete until it has finished. */
async function work(lease: SimulatedLease, name: string, feedback: string | undefined): Promise<ExecutionResult> {
  const { claim, inbox, planned, setting, signal, spec } = lease;
  const { chance, repository } = setting.world;
  const refused = setting.host.faults?.agentFailure();
  if (refused !== undefined) return refused;
  const start = repository.merge(await lease.head(), spec.base);
  const { effect = {}, result } = write(lease, { feedback, start });
  const changesNothing = lease.worktree.draft === undefined && leavesFiles(planned, feedback ?? '');
  const change = { ...effect, name, taskId: claim.taskId, verify: planned.verify };
  if (!changesNothing) lease.worktree.draft = { start, change: { ...change, isPartial: true } };
  const isUnprompted = feedback === undefined && !lease.worktree.isRevising && !lease.worktree.isRecordLost;
  const end = setting.ledger.onAgent(claim, { name, commentsUpTo: inbox.upTo, isPass: lease.isPassDue, isUnprompted });
  await lease.outages.callAgent(feedback).finally(end);
  signal.throwIfAborted();
  const interrupted = setting.host.faults?.agentFailure();
  if (interrupted !== undefined) return interrupted;
  const { worktree } = lease;
  if (lease.isPassDue && chance.happens(0.25)) return { ...DONE, outcome: 'timed-out', reason: 'timed out' };
  if (planned.asks && !worktree.hasAsked && chance.happens(0.5)) {
    worktree.hasAsked = true;
    return { ...DONE, result: { status: 'question', summary: 'which one?' } };
  }
  const ended = { ...DONE, ...present({ result }) };
  if (isStop(result)) return ended;
  if (!changesNothing) Object.assign(worktree, { effect, draft: { start, change } });
  return ended;
}

function write(
  { claim, planned, setting, worktree }: SimulatedLease,
  { feedback = '', start }: { readonly feedback: string | undefined; readonly start: string },
): Partial<ReturnType<Agents['code']>> {
  const record = setting.machine.tasks.get(claim.taskId);
  const coded = record && setting.world.agents?.code(record, start);
  return coded ?? { effect: revised(worktree.effect, planned.isStubborn ? '' : feedback) };
}

function isOwnFailure(feedback: string): boolean {
  return feedback.includes('verification failed') && !feedback.includes(BASE_FAILS);
}

/** No agent fixes a failure of the base on request, and a stubborn one does not fix its own. */
function leavesFiles({ isStubborn }: PlannedTask, feedback: string): boolean {
  return (
    !feedback.includes('Comment from') && (feedback.includes(BASE_FAILS) || (isStubborn && isOwnFailure(feedback)))
  );
}

function revised(effect: Effect, feedback: string): Effect {
  const { breaks: _fixed, clashes: _resolved, ...harmless } = effect;
  const { alters: _restored, ...lossless } = effect;
  if (isOwnFailure(feedback)) return harmless;
  return feedback.includes('does not prove your work') ? lossless : effect;
}
