/** Assigns each moment of a run to one part, by what the task on the critical path was doing. Pure. */

import type { Activity } from '#base/state/timeline.ts';
import type { Millis } from '#base/values/ids.ts';
import { isFinished } from '#domain/task/task.ts';
import { TIME_PARTS, type TimePart } from '#views/timing.ts';
import { type CriticalPath, HANDOVER_MS, type Leg } from './critical-path.ts';
import type { ClosedTimeline, Interval, RecordedRun } from './periods.ts';

/** An activity of the task, one of the host or the merge queue (`run:`), or what the log alone says (`log:`). */
type Fact = Activity | `run:${Activity}` | `log:${TimePart}` | 'agents-busy';
type TimedFact = Interval & { readonly fact: Fact };

/** Time that a setting can remove or shorten. It is included in the parts. */
type Delay = 'agentsBusy' | 'behindVerify' | 'unknownInputs' | 'model' | 'commands' | 'reviewCommands';

export interface TimeBreakdown {
  readonly partsMs: Readonly<Record<TimePart, Millis>>;
  readonly delaysMs: Readonly<Record<Delay, Millis>>;
  /** The part of each delay during which the processors were saturated. More parallel work cannot remove it. */
  readonly saturatedMs: Readonly<Record<Delay, Millis>>;
}

/**
 * The rules that assign a moment to a part and a delay. While the run has a host or the task waits for a person, the
 * first rule whose facts all hold applies.
 */
const RULES: readonly (readonly [readonly Fact[], TimePart, Delay?])[] = [
  [['person'], 'person'],
  [['outage'], 'outage'],
  [['run:outage'], 'outage'],
  [['unknown-inputs'], 'setup', 'unknownInputs'],
  [['setup'], 'setup'],
  [['verify'], 'verify'],
  [['seat'], 'mergeQueue', 'behindVerify'],
  [['review', 'commands'], 'review', 'reviewCommands'],
  [['review'], 'review'],
  [['commands'], 'agent', 'commands'],
  [['model'], 'agent', 'model'],
  [['work'], 'agent'],
  [['hook'], 'hooks'],
  [['returned'], 'freeAgent', 'agentsBusy'],
  [['batch', 'run:verify'], 'verify'],
  [['batch', 'run:unknown-inputs'], 'setup', 'unknownInputs'],
  [['batch', 'run:setup'], 'setup'],
  [['batch', 'run:seat'], 'mergeQueue', 'behindVerify'],
  [['batch', 'log:unrecorded'], 'unrecorded'],
  [['batch'], 'overhead'],
  [['queued', 'run:unknown-inputs'], 'mergeQueue', 'unknownInputs'],
  [['queued', 'run:verify'], 'mergeQueue', 'behindVerify'],
  [['queued'], 'mergeQueue'],
  [['claim'], 'overhead'],
  ...TIME_PARTS.map((part) => [[`log:${part}`], part] as const),
];

export function breakDown(recorded: RecordedRun, timeline: ClosedTimeline, { legs }: CriticalPath): TimeBreakdown {
  const edges = within(timeline, factsOf(recorded, timeline, legs))
    .flatMap(({ fact, from, to }) => [
      { fact, at: from, step: 1 },
      { fact, at: to, step: -1 },
    ])
    .sort((a, b) => a.at - b.at);
  const partsMs = Object.fromEntries(TIME_PARTS.map((part) => [part, 0])) as Record<TimePart, Millis>;
  const delaysMs = { agentsBusy: 0, behindVerify: 0, unknownInputs: 0, model: 0, commands: 0, reviewCommands: 0 };
  const saturatedMs = { ...delaysMs };
  const counts = new Map<Fact, number>();
  const holds = (fact: Fact): boolean => (counts.get(fact) ?? 0) > 0;
  const addDelay = (delay: Delay, ms: Millis): void => {
    delaysMs[delay] += ms;
    if (holds('run:saturated')) saturatedMs[delay] += ms;
  };
  let since = timeline.from;
  for (const { at, fact, step } of edges) {
    const rule = holds('run:host') || holds('person') ? RULES.find(([facts]) => facts.every(holds)) : undefined;
    const [, part = 'stopped', delay] = rule ?? [];
    partsMs[part] += at - since;
    if (delay !== undefined) addDelay(delay, at - since);
    if (holds('agents-busy') && !['stopped', 'person', 'outage', 'freeAgent'].includes(part))
      addDelay('agentsBusy', at - since);
    counts.set(fact, (counts.get(fact) ?? 0) + step);
    since = at;
  }
  return { partsMs, delaysMs, saturatedMs };
}

/** Lists the facts along the critical path, each with its interval. The facts of the log cover the whole run. */
function factsOf({ run, tasks }: RecordedRun, timeline: ClosedTimeline, legs: readonly Leg[]): readonly TimedFact[] {
  const shared = timeline.periods.get(undefined) ?? [];
  const tail = { from: legs.at(-1)?.to ?? timeline.from, to: timeline.to };
  const isLanding = run.base !== null && run.state !== 'cancelled' && tasks.every(({ state }) => isFinished(state));
  const onPath = legs.flatMap((leg, index): readonly TimedFact[] => {
    const gap = { from: legs[index - 1]?.to ?? timeline.from, to: leg.from };
    const periods = (timeline.periods.get(leg.task.id) ?? []).map((one) => ({ ...one, fact: one.activity }));
    const facts = within({ from: gap.from, to: index === legs.length - 1 ? tail.to : leg.to }, periods);
    const isClaim = facts.some(({ fact }) => fact === 'claim');
    // Further agents would be like the present ones.
    const couldStartAt = isClaim || leg.task.requires.length > 0 ? undefined : leg.readyAt;
    return [
      ...facts,
      gapFact(gap),
      { ...leg, fact: isClaim ? 'log:agent' : remainderOf(leg, facts) },
      { from: couldStartAt ?? leg.from, to: leg.from, fact: 'agents-busy' },
    ];
  });
  return [
    // A host records its start just after the log does.
    { from: timeline.from, to: shared[0]?.from ?? 0, fact: 'run:host' },
    ...shared.map((period) => ({ ...period, fact: `run:${period.activity}` as const })),
    ...onPath,
    isLanding ? { ...tail, fact: 'log:landing' } : gapFact(tail),
  ];
}

/** What an attempt of a worker does outside its recorded activities. Only attempts in local worktrees record any. */
function remainderOf({ task }: Leg, facts: readonly TimedFact[]): Fact {
  if (facts.some(({ fact }) => fact === 'worktree')) return 'log:overhead';
  return task.branch === null ? 'log:agent' : 'log:unrecorded';
}

function gapFact(gap: Interval): TimedFact {
  return { ...gap, fact: gap.to - gap.from < HANDOVER_MS ? 'log:overhead' : 'log:otherWait' };
}

function within(limits: Interval, facts: readonly TimedFact[]): readonly TimedFact[] {
  return facts
    .map(({ fact, from, to }) => ({ fact, from: Math.max(from, limits.from), to: Math.min(to, limits.to) }))
    .filter(({ from, to }) => from < to);
}
