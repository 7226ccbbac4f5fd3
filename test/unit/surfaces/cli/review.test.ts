import { Readable } from 'node:stream';
import { describe, expect, test } from 'vitest';
import { choicesOf, type Decision, dependentsOf, waitsForPerson } from '#domain/task/decision.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import { type ReviewTerminal, reviewTasks } from '#surfaces/cli/review-dialogue.ts';
import { decidedLines, headerLines, listedLines } from '#surfaces/cli/view/review.ts';
import { recordLines } from '#surfaces/cli/view/task-record.ts';
import { ANNOUNCEMENTS, lastVerifyOutput } from '#views/check-output.ts';
import { TASK } from '../../../support/domain/ended-task.ts';

const WAITING: TaskDetail = {
  ...TASK,
  state: 'parked',
  code: 'NEEDS_APPROVAL',
  reason: 'a test was deleted',
  commit: 'b8da8c332caf0001',
  branch: 'b',
  isPrompt: true,
  prompt: 'Pack it well',
  run: null,
  timeoutMs: null,
  model: null,
  maxTurns: null,
  maxTokens: null,
  maxCostUsd: null,
  worktree: null,
};

/** Reviews tasks as a user who presses `keys` and types `lines`. */
async function review(tasks: readonly TaskDetail[], keys: string, lines: readonly string[] = []) {
  const typed = [...keys];
  const answers = [...lines];
  const printed: string[] = [];
  const decided: [string, Decision][] = [];
  const terminal: ReviewTerminal = {
    print: (text) => printed.push(...text),
    choose: async (message, options) => {
      printed.push(`${message}: ${options.map(({ key, label }) => `${key} ${label}`).join(', ')}`);
      return typed.shift();
    },
    ask: async () => answers.shift(),
  };
  const end = await reviewTasks<{ task: TaskDetail }>(terminal, Readable.from(tasks.map((task) => ({ task }))), {
    show: ({ task }) => void printed.push(`shown ${task.id}`),
    async decide({ task }, decision) {
      decided.push([task.id, decision]);
      return [`${decision.choice} ${task.id}`];
    },
  });
  return { end, decided, printed };
}

describe('a person who reviews', () => {
  const tasks = ['one', 'two', 'three'].map((id) => ({ ...WAITING, id }));

  test('decides on one task after the other', async () => {
    const { decided, end, printed } = await review(tasks, 'asd');
    expect({ decided, end }).toEqual({
      end: 'done',
      decided: [
        ['one', { choice: 'approve' }],
        ['three', { choice: 'drop' }],
      ],
    });
    expect(printed.slice(0, 3)).toEqual([
      'shown one',
      'Review one: v view, a approve, n answer, r retry, d drop, s skip, q quit',
      'approve one',
    ]);
  });

  test.each([
    { why: 'quits', keys: 'rq', end: 'quit', ids: ['one'] },
    { why: 'presses Ctrl-C', keys: 'r', end: 'interrupted', ids: ['one'] },
    { why: 'views the task again first', keys: 'vrq', end: 'quit', ids: ['one'] },
  ])('$why', async ({ keys, end, ids }) => {
    const result = await review(tasks, keys);
    expect({ end: result.end, ids: result.decided.map(([id]) => id) }).toEqual({ end, ids });
  });

  test('answers, and may change their mind by typing nothing', async () => {
    const { decided } = await review(tasks.slice(0, 1), 'nn', ['  ', 'Keep the code. ']);
    expect(decided).toEqual([['one', { choice: 'answer', text: 'Keep the code.' }]]);
  });
});

test.each<{ why: string; task: Partial<TaskDetail>; choices: readonly string[] }>([
  { why: 'work of an agent with a commit', task: {}, choices: ['approve', 'answer', 'retry', 'drop'] },
  { why: 'without a commit', task: { commit: null }, choices: ['answer', 'retry', 'drop'] },
  { why: 'a command, which cannot read', task: { isPrompt: false }, choices: ['approve', 'retry', 'drop'] },
  { why: 'a gate', task: { attempts: 0, commit: null }, choices: ['approve', 'drop'] },
  { why: 'a failure', task: { state: 'failed' }, choices: ['answer', 'retry'] },
  { why: 'a failure in a run', task: { state: 'failed', runId: 'r' }, choices: ['answer', 'retry', 'drop'] },
])('what can be decided: $why', ({ choices, task }) => {
  expect(choicesOf({ ...WAITING, ...task })).toEqual(choices);
});

test.each([
  { why: 'a parked task', task: {}, place: 'service', waits: true },
  { why: 'a failed task of a run', task: { state: 'failed' }, place: 'run', waits: true },
  { why: 'a failed task of a service, which is history', task: { state: 'failed' }, place: 'service', waits: false },
  { why: 'half a submission', task: { reason: 'submission x is not complete' }, place: 'run', waits: false },
  {
    why: 'a gate whose text ends like that of half a submission',
    task: { reason: 'waits for approval: the design is not complete' },
    place: 'run',
    waits: true,
  },
  { why: 'a blocked task', task: { state: 'blocked' }, place: 'run', waits: false },
] as const)('waits for a person, $waits: $why', ({ place, task, waits }) => {
  expect(waitsForPerson({ ...WAITING, ...task }, place)).toBe(waits);
});

test('a task is shown with what was asked, and why it waits', () => {
  expect(headerLines({ ...WAITING, source: 'acme/app#7' }, 2)).toEqual([
    '',
    'pack: Pack it (2 more to review)',
    '',
    'task',
    '  Pack it well',
    '  (from acme/app#7)',
    '',
    'needs review: NEEDS_APPROVAL',
    '  a test was deleted',
    '',
    'changes in commit b8da8c332caf',
  ]);
});

test('a task is shown with its last note that is not an answer', () => {
  const note = { agent: 'coder-1', at: 0, index: 1 };
  const notes = [
    { ...note, text: 'started' },
    { ...note, text: 'Ignored by git: lib/a.js' },
    { ...note, text: 'try again', isAnswer: true as const },
  ];
  expect(headerLines({ ...WAITING, notes }, 0).join('\n')).toContain('last note\n  Ignored by git: lib/a.js\n');
});

test('who drops a task learns what stays, what does not run, and how to delete the work', () => {
  const later = { ...TASK, id: 'later', state: 'queued', dependsOn: ['pack'] } as const;
  const last = { ...TASK, id: 'last', state: 'queued', dependsOn: ['later'] } as const;
  const dependents = dependentsOf('pack', [WAITING, last, later]);
  const work = { repository: "/r's", folder: '/w/pack', start: 'a', commit: 'b' };
  expect(decidedLines(WAITING, { choice: 'drop' }, { dependents, work })).toEqual([
    'dropped pack',
    'dependent tasks will not run: later, last',
    'its changes are kept in /w/pack; to delete them:',
    "  git -C '/r'\\''s' worktree remove --force /w/pack",
    "  git -C '/r'\\''s' branch -D b",
  ]);
});

describe('a task that fails verify', () => {
  const failing: TaskDetail = { ...WAITING, id: 'pack', runId: 'r1', code: 'VERIFY_FAILED' };

  test('is shown with the end of the output, or the command that prints it', () => {
    const output = `${'ok\n'.repeat(50)}not ok 51\n`;
    expect(recordLines(failing, undefined, output).at(-1)).toBe('  not ok 51');
    expect(listedLines(failing, undefined, output)).toEqual(
      expect.arrayContaining(['  … 11 earlier lines omitted; see raft-manager task logs r1/pack', '  not ok 51']),
    );
    expect(recordLines(failing).at(-1)).toContain('raft-manager task logs r1/pack');
    expect(recordLines({ ...failing, code: 'BASE_FAILING' }, undefined, output).at(-1)).toBe('  not ok 51');
    expect(recordLines(WAITING)).not.toContain('verify failed');
  });

  test('is offered a retry first if the base fails', () => {
    const steps = listedLines({ ...failing, code: 'BASE_FAILING' }, undefined).slice(-4);
    expect(steps[0]).toBe('  raft-manager review retry pack  # after you have fixed the base');
  });

  test('is offered an answer first', async () => {
    expect(listedLines(failing, undefined).slice(-4, -2)).toEqual([
      '  raft-manager task answer pack TEXT',
      expect.stringContaining('review approve pack  # only verifies again'),
    ]);
    expect((await review([failing], 's')).printed.join('\n')).toContain('v view, n answer, a approve');
  });

  test('has the output of its own last run, not that of a comparison with the base', () => {
    const last = `${ANNOUNCEMENTS.own}verify: make\nred\n${ANNOUNCEMENTS.base}verify: make\ngreen\n`;
    expect(lastVerifyOutput(['verify: make\nold\n', last], 'make')).toBe('red\n');
    expect(lastVerifyOutput(['installed\n'], 'make')).toBeUndefined();
  });
});
