import { expect, test } from 'vitest';
import type { RunJson, RunState } from '#domain/run/run.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { chooseRun, entryOf } from '#surfaces/board/run-list.ts';

/** The runs that refer to an earlier one, by id. */
const ORIGINS: Readonly<Record<string, object>> = {
  answer: { itemsOf: 'night' },
  revert: { itemsOf: 'night', revertsIn: 'night' },
  'revert-answer': { revertsIn: 'answer' },
  'revert-a': { revertsIn: 'a' },
};

/** `b:running a:finished`, newest first. Only `night` is a backlog. */
function runsOf(text: string): readonly RunJson[] {
  return (text.match(/\S+/g) ?? []).map((word) => {
    const [id = '', state] = word.split(':');
    const goal = id === 'night' ? { items: [] } : undefined;
    return { id, key: id, state, goal, settings: JSON.stringify(ORIGINS[id] ?? {}) } as unknown as RunJson;
  });
}

test.each([
  { why: 'nothing exists', runs: '', shown: null },
  { why: 'under up, whatever else runs', runs: 'a:running', isServing: true, shown: null },
  { why: 'a running run before a newer one that has ended', runs: 'b:finished a:running', shown: 'a' },
  { why: 'else the latest run', runs: 'b:finished a:needs-review', shown: 'b' },
  {
    why: 'a running run stays when another starts',
    runs: 'b:running a:running',
    before: 'a:running',
    was: 'a',
    shown: 'a',
  },
  { why: 'and when up starts', runs: 'a:running', isServing: true, before: 'a:running', was: 'a', shown: 'a' },
  { why: 'its end stays', runs: 'b:finished a:finished', before: 'b:finished a:running', was: 'a', shown: 'a' },
  { why: 'until the next run starts', runs: 'b:running a:finished', before: 'a:finished', was: 'a', shown: 'b' },
  { why: 'even if that has ended already', runs: 'b:finished a:finished', before: 'a:finished', was: 'a', shown: 'b' },
  { why: 'the default run stays after down', runs: 'a:finished', before: 'a:finished', was: null, shown: null },
  { why: 'a deleted run gives way', runs: 'a:finished', before: 'b:finished a:finished', was: 'b', shown: 'a' },
  { why: 'the night of the latest revert', runs: 'revert:finished a:finished night:finished', shown: 'night' },
  { why: 'or of a reverted follow-up', runs: 'revert-answer:finished answer:finished night:finished', shown: 'night' },
  {
    why: 'a night stays when its follow-up starts',
    runs: 'answer:running night:finished',
    before: 'night:finished',
    was: 'night',
    shown: 'night',
  },
  { why: 'a follow-up whose night is deleted', runs: 'answer:finished a:finished', shown: 'answer' },
  { why: 'a revert in a run without issues', runs: 'revert-a:finished a:finished', shown: 'revert-a' },
])('the board shows $shown: $why', ({ before, isServing = false, runs, shown, was = null }) => {
  const previous = before === undefined ? undefined : { runs: runsOf(before), shown: was };
  expect(chooseRun({ isServing, runs: runsOf(runs) }, previous)).toBe(shown);
});

const RUN = {
  id: 'a',
  into: null,
  branch: 'raft/a/result',
  result: null,
  usage: NO_USAGE,
  counts: { completed: 1, failed: 2, parked: 1 },
};

test.each<{ why: string; state: RunState; run?: object; actions: string[]; needsReview: number }>([
  { why: 'has workers', state: 'running', actions: ['cancel'], needsReview: 3 },
  { why: 'has stopped', state: 'needs-review', actions: ['resume', 'cancel'], needsReview: 3 },
  { why: 'lost its host', state: 'interrupted', actions: ['resume', 'cancel'], needsReview: 3 },
  { why: 'keeps its merged work', state: 'cancelled', actions: ['land'], needsReview: 0 },
  { why: 'failed to land', state: 'finished', run: { result: { into: null } }, actions: ['land'], needsReview: 0 },
  { why: 'has landed', state: 'finished', run: { result: { into: 'main' } }, actions: [], needsReview: 0 },
  { why: 'has no worktrees', state: 'finished', run: { branch: null }, actions: [], needsReview: 0 },
  { why: 'completed nothing', state: 'cancelled', run: { counts: { completed: 0 } }, actions: [], needsReview: 0 },
])('a run that is $state and $why offers $actions', ({ actions, needsReview, run, state }) => {
  expect(entryOf({ ...RUN, ...run, state } as RunJson, undefined)).toMatchObject({
    id: 'a',
    state,
    actions,
    needsReview,
  });
});

test('an entry has the progress of its run, and the start of its goal on one line', () => {
  const entry = entryOf({ ...RUN, state: 'running' } as RunJson, `Handle\n  dates ${'x'.repeat(9_000)}`);
  expect(entry).toMatchObject({ total: 4, completed: 1, goal: expect.stringMatching(/^Handle dates x{186}…$/) });
});
