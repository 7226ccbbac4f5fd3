import { expect, test } from 'vitest';
import type { Note, NoteKind } from '#domain/task/note.ts';
import { type ReviewBrief, reviewMessage } from '#prompts/reviewer.ts';
import type { ReviewOrder } from '#work/attempt/reviewer/port.ts';

const NO_DIFF = { files: [], omitted: [], parts: { prefix: '/review/diff', count: 0 } };

function messageOf(
  order: Partial<ReviewOrder>,
  spec: ReviewBrief['spec'] = {},
  task: object = {},
  more: Partial<ReviewBrief> = {},
): string {
  return reviewMessage({
    order: { start: 'a', commit: 'b', holds: [], output: '', ...order },
    spec,
    task: { id: 't', title: 'Parse', prompt: 'Parse dates.', run: null, notes: [], ...task },
    diff: NO_DIFF,
    findings: [],
    checkout: '/review',
    restored: [],
    error: undefined,
    ...more,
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
    diff: NO_DIFF,
    findings: [],
    checkout: '/review',
    restored: [],
    error: undefined,
  });
  expect(message.split('\n')[0]).toBe('goal-of-all-tasks: "one\\ntwo"');
});

test('names only the checks that ran or will run', () => {
  expect(messageOf({})).toContain('Automatic checks:\n- The task has no verify command');
  const message = messageOf({ checked: { earlierTests: 'deferred' } }, { verify: 'make', checkChanges: 'allow' });
  expect(message).toMatch(
    /weaken tests.\n- There are no holds.\n.*have not run yet.*\n- After your approval, "make" must pass/,
  );
});

test('has an answer together with its question', () => {
  const note = (text: string, kind: NoteKind): Note => ({ at: 0, index: 0, agent: 'ann', text, kind });
  const answers = ['Yes', 'Hurry'].map((text): Note => ({ ...note(text, 'message'), isAnswer: true }));
  expect(
    messageOf({}, {}, { notes: [note('question: UTC?', 'stop'), note('a remark', 'remark'), ...answers] }),
  ).toContain('[{"inReplyTo":"question: UTC?","by":"ann","text":"Yes"},{"by":"ann","text":"Hurry"}]');
});

test("says that a user's comments override the task, if there are any", () => {
  const notes = [{ at: 0, index: 0, agent: 'ann', text: 'Also parse times.', isAnswer: true }];
  expect(messageOf({}, {}, { notes })).toContain('overrides the task, the plan and its assumptions');
  expect(messageOf({})).not.toContain('user-comments');
});

const reviewed = (...verdicts: string[]) => ({
  evidence: { reviews: verdicts.map((verdict, index) => ({ index, verdict })) },
});
const requested = (count: number) => reviewed(...Array(count).fill('request-changes'));

test.each([
  { why: 'the first review', task: {}, round: '1 of at most 3' },
  { why: 'an approval costs no round', task: reviewed('approve', 'request-changes'), round: '2 of at most 3' },
  { why: 'the third request stops the task', task: requested(2), round: '3, the last' },
  { why: 'the planner gives two more', task: { ...requested(3), unresolvedReviewIndex: 3 }, round: '1 of at most 2' },
  { why: 'the second of those', task: { ...requested(4), unresolvedReviewIndex: 3 }, round: '2, the last' },
  { why: 'a command cannot make changes', task: { run: 'make' }, round: '1, the last' },
])('names round $round: $why', ({ round, task }) => {
  expect(messageOf({}, {}, task)).toContain(`This is round ${round}.`);
});

test.each([
  { why: 'a first review', task: {}, isWhole: true },
  { why: 'after a request', task: requested(1), revision: NO_DIFF, isWhole: false },
  { why: 'the reviewed commit is gone', task: requested(1), isWhole: true },
  {
    why: 'after a partial review',
    task: { evidence: { reviews: [{ coverage: 'partial' }] } },
    revision: NO_DIFF,
    isWhole: true,
  },
  {
    why: 'after a review of holds',
    task: { evidence: { reviews: [{ scope: 'holds' }] } },
    revision: NO_DIFF,
    isWhole: true,
  },
  { why: 'after an escalation', task: reviewed('escalate'), revision: NO_DIFF, isWhole: true },
])('asks for the whole diff unless an earlier review has covered it: $why', ({ isWhole, revision, task }) => {
  const message = messageOf({}, {}, task, { diff: { ...NO_DIFF, parts: { prefix: '/d', count: 9 } }, revision });
  expect(message).toMatch(/\/d-N\.txt.*from 1 to 9/);
  expect([message.includes('to its end'), message.includes('something serious')]).toEqual([isWhole, !isWhole]);
});

test.each([
  { why: 'a model', more: {}, labels: ['earlier-reviews', 'holds'] },
  { why: 'a program', more: { isProgram: true }, labels: ['earlier-reviews', 'findings'] },
])('lists findings and holds for $why', ({ labels, more }) => {
  const raisedBy = { task: 't', role: 'reviewer' } as const;
  const state = { ...raisedBy, is: 'suspected' } as const;
  const findings = [{ id: 't#1', kind: 'defect', severity: 'low', summary: 'Racy.', raisedBy, state }] as const;
  const result = { status: 'done', summary: '', concerns: ['Slow.'] } as const;
  const message = messageOf({ holds: [{ kind: 'weakened', text: 'skips' }], result }, {}, requested(1), {
    findings,
    ...more,
  });
  expect(message.match(/^[a-z-]+(?=: \[)/gm)).toEqual(labels);
  expect(message).toContain(`in the line "${labels.at(-1)}:"`);
  expect(message).toContain('- t#1: Racy.');
  expect(message).toContain('- "answers"');
});
