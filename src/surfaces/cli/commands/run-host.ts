import { once } from 'node:events';
import type { Command } from 'commander';
import { SwarmError } from '#base/errors/errors.ts';
import type { UsageLimits } from '#domain/task/usage.ts';
import { detachFollower, type FollowJob, followDetached } from '#runs/follow/detach.ts';
import { hostNight } from '#runs/follow/night.ts';
import { afterFollowing } from '#runs/follow/start.ts';
import { hostDetached, type RunJob, UNATTENDED } from '#runs/host/detach.ts';
import { type HostRequest, reportFailure } from '#runs/host/detached-process.ts';
import { awaitRunAfterTrial, type TrialJob } from '#runs/host/detached-trial.ts';
import type { RunHost } from '#runs/host/run-options.ts';
import { planFollowing, planTakeover, type TakeoverJob } from '#runs/machines/takeover.ts';
import type { PlannedRun } from '#runs/prepare/plan.ts';
import { Project } from '#runs/project/project.ts';
import type { RunContext } from '#runs/record/context.ts';
import { followInTerminal } from '../follow-in-terminal.ts';
import { ownCommand } from '../own-package.ts';
import { printLine } from '../reach.ts';
import { runContext } from '../run-context.ts';
import { hostInTerminal } from '../run-in-terminal.ts';
import { followEndLines } from '../view/follow.ts';

/** Hosts a detached run, takes over a shared one, or follows its pull request. Its output goes to `host.log` in the run's directory. */
export function defineRunHost(command: Command): void {
  command.action(async () => {
    if (process.send === undefined) throw new SwarmError('BAD_INPUT', 'use "raft-manager run --detach" instead');
    // A full disk must not stop the run.
    for (const stream of [process.stdout, process.stderr])
      stream.removeAllListeners('error').on('error', () => undefined);
    const [request] = (await once(process, 'message')) as [HostRequest<RunJob | FollowJob | TakeoverJob | TrialJob>];
    const context = { ...(await runContext({ dir: request.dir, timeLimit: request.timeLimit })), cwd: request.cwd };
    const job = await jobFor(request, context).catch(reportFailure);
    if (job === undefined) return;
    if ('follow' in job) {
      const run = await new Project(context).run(job.key);
      const status = await followInTerminal((host) => followDetached(run, job.follow, host), {});
      const record = await afterFollowing(run.record, status, context);
      for (const line of followEndLines(record, status, ownCommand())) printLine(line);
      return;
    }
    const { run, toFollow } = await hostInTerminal(job.run, { context, flags: { verbose: true } }, (host) => {
      const execute = (begun: PlannedRun, budget: UsageLimits) =>
        hostDetached(
          { ...job, run: begun, options: { ...job.options, budget } },
          { ...host, trial: job.trial },
          context,
        );
      const night = { ...host, budget: job.options.budget, execute, isDetached: true, trial: job.trial };
      return hostNight(job.run, night, context).catch(reportFailure);
    });
    // In a new process, because the directory of the run is removed, and with it the file of this one's output.
    if (toFollow !== undefined) await detachFollower(await new Project(context).run(run.key), toFollow);
  });
}

async function jobFor(
  request: RunJob | FollowJob | TakeoverJob | TrialJob,
  context: RunContext,
): Promise<(RunJob & Pick<RunHost, 'trial'>) | FollowJob | undefined> {
  if ('trial' in request) return awaitRunAfterTrial(request, context);
  if (!('takeover' in request)) return request;
  if (request.takeover.duty === 'follow') return planFollowing(request, context);
  return { run: await planTakeover(request, context), options: UNATTENDED };
}
