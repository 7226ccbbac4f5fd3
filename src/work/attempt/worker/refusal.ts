import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { clip } from '#base/values/text.ts';
import { lackingVariable } from '#definitions/hooks/environment.ts';
import { UNFIT_FOR_RUN } from '#domain/machine/stand-aside.ts';
import { bareId } from '#domain/task/task-id.ts';
import { whyUnfitForRemoteTask } from '../../sandbox/unconfined-steps.ts';
import { type FailedAttempt, failed } from '../outcome.ts';
import type { AttemptContext } from './attempt-context.ts';
import { foreignModel, whyNoClient, whyUnfitForRun } from './fitness.ts';
import type { OtherClients } from './other-clients.ts';
import { whyNotConfined } from './strict-attempt.ts';

/** The failure of an attempt that this worker cannot start; undefined if it can. */
export async function refuseAttempt(attempt: AttemptContext, others: OtherClients): Promise<FailedAttempt | undefined> {
  return (await refuseAsHelper(attempt)) ?? refuseAsWorker(attempt, others);
}

/**
 * Why a helper cannot start the task, as a failure. Only a helper checks this, because a host has checked its own
 * machine before the run.
 */
async function refuseAsHelper({ lease, options, record }: AttemptContext): Promise<FailedAttempt | undefined> {
  const { instanceId, machine } = options;
  const { runId = '', spec } = record;
  const instance = machine.instances.get(instanceId);
  if (instance === undefined || !machine.runs.has(runId) || instance.runKey !== undefined) return undefined;
  const forRun = await whyUnfitForRun(spec, options, lease.signal);
  if (forRun !== undefined) return failed(clip(forRun, MAX_LINE_CHARS), { code: UNFIT_FOR_RUN, next: 'park' });
  const cause = await whyNoClient(spec, options);
  return cause === undefined ? undefined : failed(cause);
}

async function refuseAsWorker(
  { options, record }: AttemptContext,
  others: OtherClients,
): Promise<FailedAttempt | undefined> {
  const { environment, executor, instanceId, machine } = options;
  const { id, runId, spec } = record;
  const impossible = executor.refuse({ id: bareId(id), run: spec.run, prompt: spec.prompt });
  // A role may have another executor.
  if (impossible !== undefined && spec.role === undefined) return failed(impossible, { next: 'final' });
  const model = foreignModel(spec, executor.name);
  const own = machine.instances.get(instanceId)?.executor;
  const hasOther = () => machine.takersElsewhere(instanceId, record).some((one) => one.executor !== own);
  if (model !== undefined && (hasOther() || others.cause !== undefined))
    return failed(`its executor does not run the model ${model}`, { next: 'park' });
  const lacking = lackingVariable(environment, spec.envFrom ?? []);
  // The task is retried, because another machine may have the variable.
  if (lacking !== undefined) return failed(lacking, { code: 'MISSING_VARIABLE' });
  const unconfined = (await whyNotConfined(spec, options)) ?? whyUnfitForRemoteTask({ ...spec, runId }, environment);
  return unconfined === undefined ? undefined : failed(unconfined, { code: 'SANDBOX_UNAVAILABLE' });
}
