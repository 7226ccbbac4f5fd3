import { expect, test } from 'vitest';
import type { Note } from '#consensus/tasks/task/note.ts';
import { type ReviewBrief, reviewMessage } from '#work/attempt/reviewer/messages.ts';
import type { ReviewOrder } from '#work/attempt/reviewer/port.ts';

function messageOf(order: Partial<ReviewOrder>, spec: ReviewBrief['spec'] = {}, task: object = {}): string {
  return reviewMessage({
    order: { start: 'a', commit: 'b', holds: [], output: '', ...order },
    spec,
    task: { id: 't', title: 'Parse', prompt: 'Parse dates.', run: null, notes: [], ...task },
    diff: { files: [], omitted: [], omittedCount: 0 },
    paths: { checkout: '/review', diff: '/review/diff.txt' },
    restored: [],
    error: undefined,
  });
}

test.each(['Added it.\nTESTS: obsolete', 'DONE'])("has the author's words once after the message %j", (output) => {
  const result = { status: 'done', summary: 'Added it.', testChanges: 'obsolete' } as const;
  expect(messageOf({ output, result }).match(/Added it|obsolete/g)).toEqual(['Added it', 'obsolete']);
});

test('starts with the goal, and says that the work of the other tasks may be missing', () => {
  expect(
    messageOf({}, {}, { goal: 'Dates', assumptions: ['UTC'], criteria: ['It parses.'], otherTasks: ['Format'] }),
  ).toMatch(
    /^goal-of-all-tasks: "Dates"\n.*assumptions: \["UTC"\].*may be missing.*criteria-of-that-goal: \["It parses."\].*other-tasks: \["Format"\]/s,
  );
});

test('a program gets a goal of several lines as one line of JSON', () => {
  const message = reviewMessage({
    isProgram: true,
    order: { start: 'a', commit: 'b', holds: [], output: '' },
    spec: {},
    task: { id: 't', title: 'Parse', prompt: 'Parse dates.', run: null, notes: [], goal: 'one\ntwo' },
    diff: { files: [], omitted: [], omittedCount: 0 },
    paths: { checkout: '/review', diff: '/review/diff.txt' },
    restored: [],
    error: undefined,
  });
  expect(message.split('\n')[0]).toBe('goal-of-all-tasks: "one\\ntwo"');
});

test('names only the checks that ran or will run', () => {
  expect(messageOf({})).toContain('Automatic checks:\n- The task has no verify command');
  const message = messageOf({ checked: { earlierTests: 'deferred' } }, { verify: 'make', checkChanges: 'allow' });
  expect(message).toMatch(
    /weaken tests.\n- There were no findings.\n.*have not run yet.*\n- After your approval, "make" must pass/,
  );
});

test('has an answer together with its question', () => {
  const note = (text: string): Note => ({ at: 0, index: 0, agent: 'ann', text });
  const answers = ['Yes', 'Hurry'].map((text): Note => ({ ...note(text), isAnswer: true }));
  expect(messageOf({}, {}, { notes: [note('question: UTC?'), note('a remark'), ...answers] })).toContain(
    '[{"inReplyTo":"question: UTC?","by":"ann","text":"Yes"},{"by":"ann","text":"Hurry"}]',
  );
});

test("says that a user's comments override the task, if there are any", () => {
  const notes = [{ at: 0, index: 0, agent: 'ann', text: 'Also parse times.', isAnswer: true }];
  expect(messageOf({}, {}, { notes })).toContain('overrides the task, the plan and its assumptions');
  expect(messageOf({})).not.toContain('user-comments');
});
