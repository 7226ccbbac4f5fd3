/**
 * The decisions of a run's host.
 *
 * ```
 * starting → queueing → working → (draining) → closing → landing → finishing → stopping → end
 * a step fails → (failing) → (abandoning) → stopping → end, or lost
 * lost, returning → starting if the run is underway, or delivering → end if it has ended
 * ```
 */

import {
  asSwarmError,
  hasCode,
  hasKind,
  invariant,
  isCode,
  reworded,
  SwarmError,
  unreachable,
} from '#base/errors/errors.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { isRetriable } from '#base/time/request-retry.ts';
import { clip } from '#base/values/text.ts';
import type { RunFence } from '#domain/commands/command.ts';
import type { FoundRun, HostStepValue } from '../steps.ts';
import type {
  Alarm,
  AlarmEffect,
  Holding,
  HostEvent,
  HostOutcome,
  HostPhase,
  HostState,
  HostStep,
  HostStepEnd,
  HostTransition,
  Lost,
  Stopping,
} from './state.ts';

type Identity = Pick<HostState, 'machine' | 'origin' | 'role' | 'runName'>;
type In<Kind extends Holding['kind']> = Extract<Holding, { readonly kind: Kind }>;

/** The first transition of a host. A host with the duty to `deliver` is started for a run that a stand-in has finished. */
export function begin(identity: Identity, duty: 'host' | 'deliver'): HostTransition {
  const state = fresh(identity);
  return duty === 'deliver' ? enter(state, { kind: 'returning' }, { kind: 'find' }) : start(state);
}

/** Advances the host. The result of a step leads to the next step; an alarm can only cut the current one short. */
export function next(state: HostState, event: HostStepEnd): HostTransition;
export function next(state: HostState, event: Alarm): HostTransition<AlarmEffect>;
export function next(state: HostState, event: HostEvent): HostTransition<HostStep | AlarmEffect> {
  switch (event.kind) {
    case 'interrupted':
    case 'obstructed':
    case 'replaced':
    case 'cut-off':
    case 'swarm-failed':
      return onAlarm(state, event);
    case 'failed':
      return onFailure(state, event.error);
    default:
      return onDone(state, event);
  }
}

function onDone(state: HostState, done: HostStepValue): HostTransition {
  const { phase } = state;
  switch (phase.kind) {
    case 'starting':
      return stepStarting(state, done);
    case 'queueing':
      return enter(state, { ...phase, kind: 'working' }, { kind: 'watch' });
    case 'working':
      return stepWorking(state, phase);
    case 'draining':
      return close(state, phase);
    case 'closing':
      return stepClosing(state, phase, done);
    case 'landing':
      return stepLanding(state, phase, done);
    case 'finishing':
      return shutDown(state, { kind: 'report', report: valueIn(done, 'finish') });
    case 'failing':
      return stepFailing(state, phase, done);
    case 'abandoning':
      return giveUp(state, phase);
    case 'stopping':
      return stepStopping(state, phase);
    case 'lost':
      return stepLost(state, phase, done);
    case 'returning':
      return reclaim(state, valueIn(done, 'find'));
    case 'delivering':
      return end(state, { kind: 'report', report: valueIn(done, 'deliver') });
    default:
      return unreachable(phase);
  }
}

function stepStarting(state: HostState, done: HostStepValue): HostTransition {
  const { held, isShared } = valueIn(done, 'start');
  const granted = isShared ? state : { ...state, role: 'local' as const, mayReturn: false };
  return enter(granted, { kind: 'queueing', held }, { kind: 'queue' });
}

function stepWorking(state: HostState, { held }: In<'working'>): HostTransition {
  // Draining pauses the run, which a host that has lost it must not do.
  const drains = state.stop !== undefined && state.stop.dismissal === undefined;
  return drains ? enter(state, { kind: 'draining', held }, { kind: 'drain' }) : close(state, { held });
}

function stepClosing(state: HostState, { held }: In<'closing'>, done: HostStepValue): HostTransition {
  const { isComplete, isStoppedByOther, run, tasks } = valueIn(done, 'close');
  // The log refuses a stale fence in the same way whether the run has stopped or has another host.
  const isReplaced = state.role !== 'local' && run.fence !== held.fence;
  const dismissal = state.stop?.dismissal ?? (isReplaced ? replacedError(held) : undefined);
  if (dismissal !== undefined) return onFailure(dismiss(state, dismissal).state, dismissal);
  // Only a shared run is stopped through the log. For other runs, such a stop means that their workers have gone.
  const isHalted = run.state === 'cancelled' || (run.sharing !== undefined && isStoppedByOther);
  return enter(state, { kind: 'landing', held, isComplete }, { kind: 'land', isComplete, isHalted, tasks });
}

function stepLanding(state: HostState, { held, isComplete }: In<'landing'>, done: HostStepValue): HostTransition {
  const { isInterrupted, ...delivery } = valueIn(done, 'land');
  const finishing = { kind: 'finishing', held } as const;
  if (!isComplete) return enter(state, finishing, { kind: 'finish', command: undefined, delivery });
  if (state.stop?.dismissal !== undefined) return onFailure(state, state.stop.dismissal);
  return enter(state, finishing, { kind: 'finish', command: isInterrupted ? 'stop-run' : 'finish-run', delivery });
}

function stepFailing(state: HostState, { error, held }: In<'failing'>, done: HostStepValue): HostTransition {
  const abandoning = { kind: 'abandoning', error, held, ...valueIn(done, 'explain') } as const;
  // Other machines continue a shared run whose host is cut off. A failure after a takeover may be that of this machine,
  // so the next member tries.
  const isLeftToOthers = state.origin.kind === 'takeover' || (state.role !== 'local' && isRetriable(error));
  if (isLeftToOthers && state.stop === undefined) return giveUp(state, abandoning);
  return enter(state, abandoning, { kind: 'abandon' });
}

function stepStopping(state: HostState, { held, outcome }: Stopping): HostTransition {
  if (outcome.kind === 'report' || !state.mayReturn) return end(state, outcome);
  const fence = held?.fence ?? (state.origin.kind === 'takeover' ? state.origin.fence : undefined);
  return enter(state, { kind: 'lost', error: outcome.error, fence }, { kind: 'awaitLog' });
}

function stepLost(state: HostState, { error, fence }: Lost, done: HostStepValue): HostTransition {
  const found = valueIn(done, 'awaitLog');
  const { run } = found;
  const standsInFor = run.sharing?.standsInFor;
  // Without a fence, the run has ended just before a user could resume it, which matters only if a stand-in has ended it.
  if (fence === undefined)
    return standsInFor === undefined ? end(state, { kind: 'error', error }) : reclaim(state, found);
  if (run.fence === fence || standsInFor === state.machine) return reclaim(state, found);
  return end(state, { kind: 'error', error: replacedError({ runId: run.id, fence }) });
}

/** A step has thrown. */
function onFailure(state: HostState, cause: unknown): HostTransition {
  const { phase, stop } = state;
  switch (phase.kind) {
    case 'failing':
    case 'abandoning':
      return shutDown({ ...state, mayReturn: false }, { kind: 'error', error: cause });
    case 'lost':
      return end(state, { kind: 'error', error: isRetriable(cause) ? phase.error : cause });
    case 'stopping':
    case 'returning':
    case 'delivering':
      return end(state, { kind: 'error', error: cause });
    default: {
      const failed = { ...state, mayReturn: state.mayReturn && isLoss(state, cause) };
      if (phase.kind === 'starting' || stop?.dismissal !== undefined)
        return shutDown(failed, { kind: 'error', error: stop?.dismissal ?? cause });
      return enter(failed, { kind: 'failing', held: phase.held, error: cause }, { kind: 'explain' });
    }
  }
}

/** Whether a shared run may be continuing elsewhere after this error: its host was replaced or cut off, or came too late. */
function isLoss({ origin, phase, stop }: HostState, error: unknown): boolean {
  if (stop?.dismissal !== undefined) return true;
  if (phase.kind !== 'starting' || origin.kind === 'takeover')
    return isRetriable(error) || hasCode(error, 'STALE_FENCE');
  return origin.kind === 'resumed' && hasCode(error, 'WRONG_STATE');
}

function onAlarm(state: HostState, alarm: Alarm): HostTransition<AlarmEffect> {
  const { phase, role, stop } = state;
  const ignored = { state, step: { kind: 'none' } } as const;
  // Once a step has failed, only an interrupt changes whether the host returns.
  const mayReturn = state.mayReturn && ['failing', 'abandoning', 'stopping'].includes(phase.kind);
  switch (alarm.kind) {
    case 'interrupted':
      // A signal ends only the process of a stand-in, as when its machine shuts down. Users stop its run through the log.
      if (role === 'stand-in') return dismiss(state, resignedError(state));
      return { state: { ...state, stop: stop ?? {}, mayReturn: false }, step: { kind: 'abort' } };
    case 'obstructed': {
      if (stop !== undefined) return ignored;
      const reason = clip(alarm.reason, MAX_LINE_CHARS);
      return { state: { ...state, stop: { reason }, mayReturn }, step: { kind: 'abort', reason } };
    }
    case 'replaced':
      return role !== 'local' && 'held' in phase && phase.held ? dismiss(state, replacedError(phase.held)) : ignored;
    case 'cut-off':
      // A stand-in that cannot reach the log, as after `down`, has been replaced or will be. The host of a user waits.
      return role === 'stand-in' ? dismiss(state, resignedError(state)) : ignored;
    case 'swarm-failed':
      return { state: { ...state, mayReturn }, step: { kind: 'fail', error: alarm.error } };
    default:
      return unreachable(alarm);
  }
}

function dismiss(state: HostState, error: SwarmError): HostTransition<AlarmEffect> {
  return { state: { ...state, stop: { dismissal: error, ...state.stop } }, step: { kind: 'dismiss', error } };
}

function fresh({ machine, origin, role, runName }: Identity): HostState {
  return { machine, origin, role, runName, phase: { kind: 'starting' }, mayReturn: role === 'shared' };
}

function start(state: HostState, takesBack?: FoundRun): HostTransition {
  return enter(state, { kind: 'starting' }, { kind: 'start', takesBack });
}

function close(state: HostState, { held }: { readonly held: RunFence }): HostTransition {
  if (state.stop?.dismissal !== undefined) return onFailure(state, state.stop.dismissal);
  return enter(state, { kind: 'closing', held }, { kind: 'close' });
}

/** Shuts down after a failure. If a resume can overcome it, the error says so. */
function giveUp(state: HostState, { error: cause, held, isCheckoutGone }: In<'abandoning'>): HostTransition {
  const reason = state.stop?.reason;
  // A step that needs the missing checkout fails in git or in the file system.
  const error = isCheckoutGone && isCode(cause, 'ENOENT') ? asSwarmError(cause, 'BAD_INPUT') : cause;
  const isResumable =
    (reason !== undefined && (hasKind(error, 'unavailable') || hasCode(error, 'STOPPED'))) ||
    hasCode(error, 'NO_QUORUM', 'DISK_FULL', 'STALE_VERSION') ||
    (isCheckoutGone && hasCode(error, 'BAD_INPUT'));
  if (!isResumable) return shutDown(state, { kind: 'error', error });
  const remedy = `progress is saved, resume with "raft-manager run --resume" or "raft-manager runs resume ${held.runId}"`;
  return shutDown(state, { kind: 'error', error: reworded(error, `${reason ?? error.message}; ${remedy}`) });
}

function shutDown(state: HostState, outcome: HostOutcome): HostTransition {
  const held = 'held' in state.phase ? state.phase.held : undefined;
  return enter(state, { kind: 'stopping', held, outcome }, { kind: 'shutDown' });
}

/** Continues with a run that still belongs to the user of this machine. */
function reclaim(state: HostState, found: FoundRun): HostTransition {
  const { run } = found;
  if (run.endedAt !== null && !run.sharing?.awaitsStarter)
    return enter(state, { kind: 'delivering' }, { kind: 'deliver' });
  return start(fresh({ ...state, origin: { kind: 'takeover', fence: run.fence } }), found);
}

function end(state: HostState, outcome: HostOutcome): HostTransition {
  return { state, step: { kind: 'end', outcome } };
}

function enter(state: HostState, phase: HostPhase, step: HostStep): HostTransition {
  return { state: { ...state, phase }, step };
}

function valueIn<Kind extends HostStepValue['kind']>(
  done: HostStepValue,
  kind: Kind,
): Extract<HostStepValue, { kind: Kind }>['value'] {
  invariant(done.kind === kind, `expected the result of ${kind}, got that of ${done.kind}`);
  return done.value as never;
}

/** The error for a host that was cut off for so long that a user has resumed its run on another machine. */
function replacedError({ runId }: RunFence): SwarmError {
  const message = `run ${runId} was resumed on another machine, which lands it; see "raft-manager runs show ${runId}"`;
  return new SwarmError('ALREADY_RUNNING', message);
}

function resignedError({ runName }: HostState): SwarmError {
  return new SwarmError('STOPPED', `this machine no longer hosts run ${runName}`);
}
