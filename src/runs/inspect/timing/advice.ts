/** Chooses the setting that would shorten a run most. No advice removes a check. Pure. */

import { MAX_LOCAL_INSTANCES } from '#base/limits/local.ts';
import { elapsed } from '#base/values/duration.ts';
import type { Millis } from '#base/values/ids.ts';
import type { RunTiming } from '#views/timing.ts';
import type { TimeBreakdown } from './breakdown.ts';
import type { CriticalPath } from './critical-path.ts';
import type { RecordedRun } from './periods.ts';

export interface SpeedSettings {
  readonly agents: number;
  readonly verifyJobs: number;
  readonly batch: number | undefined;
  /** Whether members do all the work, so that the options for the workers of a run have no effect. */
  readonly usesMembers?: boolean;
}

type Analysis = RecordedRun & CriticalPath & TimeBreakdown & SpeedSettings;

/** A change that could shorten the run. `share` is how much of the time at stake the change is assumed to save. */
type Option = readonly [setting: string, atStakeMs: Millis, share: number, action: string];

/** The share of its time that faster work is assumed to save. Work can only be made faster, whereas a wait can be removed. */
const FASTER = 0.25;
const MIN_STAKE_MS: Millis = 1_000;
const MIN_SAVED_SHARE = 0.05;

export function adviceFor(analysis: Analysis): RunTiming['advice'] {
  const { outage: _outage, person: _person, stopped: _stopped, ...active } = analysis.partsMs;
  const activeMs = Object.values(active).reduce((sum, ms) => sum + ms, 0);
  const savingOf = ([, ms, share]: Option): Millis => (ms < MIN_STAKE_MS ? 0 : ms * share);
  const [best] = optionsOf(analysis, activeMs).toSorted((a, b) => savingOf(b) - savingOf(a));
  if (best === undefined || savingOf(best) <= activeMs * MIN_SAVED_SHARE) return null;
  const [setting, atStakeMs, , action] = best;
  return { setting, atStakeMs, text: `to go faster, ${action} (saves up to ${elapsed(atStakeMs)})` };
}

function optionsOf(analysis: Analysis, activeMs: Millis): readonly Option[] {
  const { agents, batch, delaysMs, legs, longestChainMs, partsMs, periods, tasks, usesMembers, verifyJobs } = analysis;
  const pathMs = Math.min(activeMs, (legs.at(-1)?.to ?? 0) - (legs[0]?.from ?? 0));
  const agentsMs = Math.min(delaysMs.agentsBusy, pathMs - longestChainMs + partsMs.freeAgent);
  // One run of `setup` remains.
  const firstSetup = periods.find(({ activity, to }) => activity === 'unknown-inputs' && to !== undefined);
  const repeatedSetupMs = firstSetup?.to === undefined ? 0 : delaysMs.unknownInputs - (firstSetup.to - firstSetup.from);
  // The first task is often verified alone in any case.
  const isBatchFull =
    batch !== undefined &&
    tasks.length > batch + 1 &&
    tasks.some((task) => task.evidence?.verification?.batchSize === batch);
  const links = legs.filter(({ task }, index) => task.dependsOn.includes(legs[index - 1]?.task.id ?? '')).length;
  const isMostlyChain = agents > 1 && links + 1 > tasks.length / 2;
  const otherLegsMs = pathMs - legs.reduce((most, { from, to }) => Math.max(most, to - from), 0);
  const hasRoomFor = (delay: keyof typeof delaysMs): boolean =>
    !usesMembers && analysis.saturatedMs[delay] < delaysMs[delay] / 2;
  const options: readonly (Option | false)[] = [
    hasRoomFor('agentsBusy') &&
      agents < MAX_LOCAL_INSTANCES && ['--agents', agentsMs, 1, `raise --agents above ${agents}`],
    ['setupInputs', repeatedSetupMs, 1, 'list the files that setup reads in setupInputs'],
    isBatchFull && ['batch', delaysMs.behindVerify, 1, `raise batch above ${batch}`],
    hasRoomFor('behindVerify') &&
      verifyJobs === 1 && [
        '--verify-jobs',
        delaysMs.behindVerify,
        1,
        'use --verify-jobs 2 if verify can run twice at once',
      ],
    isMostlyChain &&
      links > 0 && ['dependsOn', otherLegsMs, 2 * FASTER, 'keep only the dependsOn that these tasks need'],
    ['verify', partsMs.verify, FASTER, 'speed up the verify command'],
    ['setup', partsMs.setup, FASTER, 'speed up the setup command'],
    ['review', partsMs.review - delaysMs.reviewCommands, FASTER, 'choose a faster model or executor in review'],
    ['model', delaysMs.model, FASTER, 'choose a faster model for these tasks'],
    ['commands', delaysMs.commands + delaysMs.reviewCommands, FASTER, 'speed up the commands that the agents run'],
  ];
  return options.filter((option) => option !== false);
}
