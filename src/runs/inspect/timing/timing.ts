/** Tells where the time of a run went. No swarm needs to be running. */
import { ifSwarmError, orElse } from '#base/errors/errors.ts';
import { readTimeline, timelinePath } from '#base/state/timeline.ts';
import type { TaskJson } from '#domain/task/task.ts';
import type { RunTiming } from '#views/timing.ts';
import type { NamedRun } from '../../project/run.ts';
import { settingsOf } from '../../record/settings.ts';
import { adviceFor, type SpeedSettings } from './advice.ts';
import { breakDown } from './breakdown.ts';
import { criticalPathOf, HANDOVER_MS } from './critical-path.ts';
import { closeTimeline, type RecordedRun } from './periods.ts';

/**
 * Reads the timeline of a run, and analyses where its time went. Null until a task has started, and if this machine has
 * no timeline of the run.
 */
export function readTiming(
  { context: { project }, record: run }: NamedRun,
  tasks: readonly TaskJson[],
): RunTiming | null {
  const settings = orElse(() => settingsOf(project, run), ifSwarmError);
  if (settings === undefined) return null;
  const { nodes, verifyJobs = 1 } = settings.roster;
  const recorded = { run, tasks, periods: readTimeline(timelinePath(project.state, run.key)), now: Date.now() };
  const [batch, usesMembers] = [settings.merging?.effective.batch, run.sharing?.helpers === 'all'];
  return timingOf(recorded, { agents: nodes.length, batch, usesMembers, verifyJobs });
}

/** The pure part of `readTiming`. */
export function timingOf(recorded: RecordedRun, settings: SpeedSettings): RunTiming | null {
  const timeline = closeTimeline(recorded);
  const critical = criticalPathOf(recorded.tasks, timeline);
  // A host on another machine records nothing here.
  const isRecorded = critical.legs.every((leg) =>
    timeline.hosts.some(({ from, to }) => from - HANDOVER_MS <= leg.from && leg.from <= to),
  );
  if (critical.legs.length === 0 || !isRecorded) return null;
  const breakdown = breakDown(recorded, timeline, critical);
  const { commands, model } = breakdown.delaysMs;
  return {
    elapsedMs: timeline.to - timeline.from,
    path: critical.legs.map(({ task }) => task.id).filter((id, index, ids) => id !== ids[index - 1]),
    partsMs: breakdown.partsMs,
    ...(model + commands > 0 && { agentMs: { model, commands } }),
    advice: adviceFor({ ...recorded, ...critical, ...breakdown, ...settings }),
  };
}
