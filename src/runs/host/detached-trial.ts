/**
 * The trial of the base for a run that will be detached. A command that is running cannot move to another process, so the trial
 * starts in the process that later hosts the run. The caller follows it through messages.
 */

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { join } from 'node:path';
import { asSwarmError, type ErrorCode, SwarmError } from '#base/errors/errors.ts';
import { rmSync } from '#base/shell/files.ts';
import { sendToParent } from '#base/shell/parent-channel.ts';
import { type BaseTrial, followTrial, startBaseTrial, type TrialListener } from '../planning/base-trial.ts';
import type { BaseVerdict, TrialOrder } from '../planning/check-search.ts';
import type { RunContext } from '../record/context.ts';
import type { RunJob } from './detach.ts';
import { type HostProcess, spawnHost } from './detached-process.ts';

export interface TrialJob {
  readonly trial: TrialOrder;
  /** The file with the output of the process. It moves to the run's directory, which does not exist yet. */
  readonly logFile: string;
}

/** A trial, and the process to which its run must be sent if it is detached. */
export interface HostedTrial extends BaseTrial {
  readonly host?: HostProcess;
}

type TrialMessage =
  | { readonly type: 'trial-phase' | 'trial-warning'; readonly text: string }
  | ({ readonly type: 'trial-open' } & Pick<BaseVerdict, 'choices'>)
  | { readonly type: 'trial-ended'; readonly verdict: BaseVerdict }
  | { readonly type: 'trial-error'; readonly code: ErrorCode; readonly message: string };

/** Starts the trial in a new `run-host`. `stop` ends that process, unless it has received its run. */
export async function startDetachedTrial(
  order: TrialOrder,
  listener: TrialListener,
  context: RunContext,
): Promise<HostedTrial> {
  const logFile = join(context.project.state, `host-${randomUUID()}.log`);
  const host = await spawnHost(logFile, context);
  const { child } = host;
  const trial = followTrial(({ onOpen, onPhase, signal, warn }) => {
    const { promise, reject, resolve } = Promise.withResolvers<BaseVerdict>();
    child.on('message', (message: TrialMessage) => {
      if (message.type === 'trial-phase') onPhase(message.text);
      else if (message.type === 'trial-warning') warn(message.text);
      else if (message.type === 'trial-open') onOpen(message.choices);
      else if (message.type === 'trial-ended') resolve(message.verdict);
      else if (message.type === 'trial-error') reject(new SwarmError(message.code, message.message));
    });
    void host.exited.then(reject);
    signal.addEventListener('abort', () => reject(signal.reason));
    host.send({ trial: order, logFile } satisfies TrialJob);
    return promise;
  }, listener);
  const stop = async (): Promise<void> => {
    await trial.stop();
    if (!child.connected) return;
    child.disconnect();
    await host.exited;
  };
  return { ...trial, host, stop };
}

/** Runs the trial in the process that `startDetachedTrial` has started, until its run arrives. Undefined if none does. */
export async function awaitRunAfterTrial(
  { logFile, trial: order }: TrialJob,
  context: RunContext,
): Promise<(RunJob & { readonly trial: BaseTrial }) | undefined> {
  const send = (message: TrialMessage): void => sendToParent(message);
  const listener: TrialListener = {
    onPhase: (text) => send({ type: 'trial-phase', text }),
    warn: (text) => send({ type: 'trial-warning', text }),
  };
  const trial = startBaseTrial(order, listener, context);
  const onError = (error: unknown): void => {
    const { code, message } = asSwarmError(error, 'STOPPED');
    send({ type: 'trial-error', code, message });
  };
  trial
    .current()
    .then((verdict) => verdict?.kind === 'open' && send({ type: 'trial-open', choices: verdict.choices }), onError);
  trial.ended.then((verdict) => verdict && send({ type: 'trial-ended', verdict }), onError);
  const [job] = process.connected ? await Promise.race([once(process, 'message'), once(process, 'disconnect')]) : [];
  if (job !== undefined) return { ...(job as RunJob), trial };
  await trial.stop();
  rmSync(logFile, { force: true });
  return undefined;
}
