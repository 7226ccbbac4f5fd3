/** Plays the state machine of an attempt against scripted values of its steps. */

import type { Rejection } from '#domain/commands/queue-command.ts';
import { next } from '#work/attempt/machine/next.ts';
import { resume } from '#work/attempt/machine/resume.ts';
import type { AttemptEvent, AttemptFacts, AttemptStep } from '#work/attempt/machine/state.ts';
import type { MergeVerdict } from '#work/merge-queue/merger.ts';

type Kind = AttemptEvent['kind'];
type Value<K extends Kind> = Extract<AttemptEvent, { readonly kind: K }>['value'];
type StepOf<K extends Kind> = Extract<AttemptStep, { readonly kind: K }>;

/** The values of each kind of step in turn, of which the last one repeats. Other steps succeed. */
export type Script = { readonly [K in Kind]?: readonly Value<K>[] };

export type GivenFacts = Partial<Omit<AttemptFacts, 'spec' | 'task'>> & {
  readonly spec?: Partial<AttemptFacts['spec']>;
  readonly task?: Partial<AttemptFacts['task']>;
};

export const TIP = 'tip';
export const WORK = { branch: 'task', commit: TIP, merged: false, verified: false };
export const MERGED: MergeVerdict = { kind: 'merged', work: { ...WORK, merged: true }, output: '' };
export const COMPLETE_CLAIM = { kind: 'complete-claim', report: { output: 'DONE' } } as const;
export const CLEAN = { holds: [], details: '' } as const;

export function rejected(code: Rejection['code'], more: Partial<Rejection> = {}): MergeVerdict {
  return {
    kind: 'rejected',
    work: WORK,
    rejection: { code, reason: 'it fails', output: 'not ok', head: 'head', ...more },
  };
}

export function committed(commit: string | undefined): Value<'commit'> {
  return { commit };
}

const MAX_STEPS = 1_000;

/** Plays until the attempt ends. A claimant's call also ends at the agent's turn. */
export function play(given: GivenFacts, script: Script = {}) {
  const facts: AttemptFacts = {
    entry: { kind: 'run', last: undefined },
    record: {},
    branch: WORK.branch,
    isNew: given.tip === undefined,
    ...given,
    spec: { run: 'r1', base: 'base', verify: 'test', ...given.spec },
    task: { id: 'a', prompt: 'work', source: undefined, ...given.task },
  };
  const steps: AttemptStep[] = [];
  const all = <K extends Kind>(kind: K) => steps.filter((one): one is StepOf<K> => one.kind === kind);
  let { state, step } = resume(facts);
  while (step.kind !== 'end' && (step.kind !== 'runAgent' || facts.entry.kind === 'run')) {
    if (steps.push(step) > MAX_STEPS) throw new Error(`the attempt does not end: ${step.kind}`);
    const values: readonly unknown[] = script[step.kind] ?? [usualValue(step)];
    const value = values[Math.min(all(step.kind).length, values.length) - 1];
    ({ state, step } = next(state, { ...step, value } as AttemptEvent));
  }
  const outcome = step.kind === 'end' ? step.outcome : undefined;
  return { all, outcome, state, last: step, kinds: steps.map(({ kind }) => kind).join(' ') };
}

function usualValue(step: Exclude<AttemptStep, { readonly kind: 'end' }>): unknown {
  switch (step.kind) {
    case 'updateWorktree':
      return { conflicts: [], missing: undefined };
    case 'runAgent':
      return { output: 'DONE' };
    case 'recordRound':
      return { result: step.round.result, isDeclared: true };
    case 'commit':
      return committed(TIP);
    case 'listIgnored':
      return [];
    case 'noChangeRequest':
      return { commit: 'head', start: 'head' };
    case 'screen':
      return { start: 'base', commit: step.tip };
    case 'publish':
      return { ...step, work: { ...WORK, commit: step.commit } };
    case 'abandonPass':
      return { commit: 'author', round: { output: '' } };
    case 'inspect':
      return CLEAN;
    case 'prepareSubmission':
      return {};
    case 'enqueue':
      return { ...MERGED, work: { ...step.work, merged: step.work.commit !== undefined } };
    case 'showEarlierVerdict':
      return step.verdict;
    case 'archive':
      return step.work;
    case 'findOtherWork':
    case 'catchUp':
      return false;
    case 'recordLostTests':
      return { wasAsked: false, onTold: async () => undefined };
    case 'beginRevision':
      return { message: step.cause.message };
    default:
      return undefined;
  }
}
