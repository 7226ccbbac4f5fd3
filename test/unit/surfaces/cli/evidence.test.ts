import { expect, test } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import { evidenceSummaryLines, labelledLines } from '#surfaces/cli/view/evidence.ts';
import { runPage } from '#surfaces/cli/view/run-page.ts';
import { reportLines } from '#surfaces/cli/view/run-report.ts';
import { runAnswer } from '#surfaces/mcp/run-view.ts';
import { evidenceLines } from '#views/evidence-text.ts';
import { describeTask } from '#views/history.ts';
import { RUN, TASK } from '../../../support/domain/ended-task.ts';
import { mergedTask, REVIEW, taskSaying, VERIFICATION } from '../../../support/domain/evidence.ts';

const REPORT = { run: RUN, swarm: 's', coordinator: 'n1', term: 1, elections: 1, durationMs: 1, exhausted: null };
const { tests: _tests, parentTests: _parentTests, ...UNCOUNTED } = VERIFICATION;
const EDITED = { outcome: 'passed', files: ['a.test.js'], failing: [] } as const;
const UNVERIFIED = { ...TASK, id: 'docs', branch: 'b', merged: true };

const linesOf = (task: TaskJson) => labelledLines(evidenceLines(task));
const reportOf = (tasks: readonly TaskJson[], columns = 200) =>
  reportLines({ ...REPORT, run: { ...RUN, state: 'needs-review' }, tasks }, { columns, command: 'raft-manager' });

test('a task shows what verified it, what was found, and who accepted that', () => {
  const holds = [{ kind: 'earlier-tests', text: '1 earlier test fails: adds' }] as const;
  const comments = [{ file: 'sum.js', line: 3, text: 'Handle NaN.' }];
  const task = mergedTask(
    'sum',
    {
      verification: { ...VERIFICATION, flaky: 'exit code 1' },
      earlierTests: { outcome: 'failed', files: ['sum.test.js'], failing: ['adds'] },
      holds,
      reviews: [{ ...REVIEW, verdict: 'escalate', summary: 'Unsure.', comments, model: 'gpt', holds }],
      approvals: [{ by: 'ann', at: 0, commit: REVIEW.commit, holds }],
    },
    { result: { status: 'done', summary: 'Rounded.\nverify  none', testChanges: 'Sums are rounded now.' } },
  );
  expect(linesOf(task)).toEqual([
    'done            Rounded.',
    '                verify  none',
    'verify          npm test',
    `tree            ${VERIFICATION.tree}`,
    'batch           verified in a batch of 3 tasks',
    'tests           12 passed, 1 skipped (before: 10 passed)',
    'flaky           exit code 1, then passed on the same files',
    'earlier tests   failed in sum.test.js: adds',
    'agent on tests  Sums are rounded now.',
    'reviewer        escalated cccccccccccc (reviewer, codex, gpt): Unsure.',
    'comment         sum.js:3: Handle NaN.',
    'approved        cccccccccccc by ann, waiving: 1 earlier test fails: adds',
  ]);
});

test.each([
  { why: 'a command that is no test runner', task: mergedTask('a', { verification: UNCOUNTED }), says: 'by exit code' },
  { why: 'no verify', task: UNVERIFIED, says: 'no verify command was set' },
  {
    why: 'an unverified claim that no change is needed',
    task: { ...TASK, result: { status: 'no-change', summary: 'Fixed already.' } as const },
    says: 'no verify command was set',
  },
  {
    why: 'a waiver',
    task: mergedTask('a', { earlierTests: { outcome: 'waived', files: ['a.test.js'], failing: [] } }),
    says: 'not run (testChanges: allow): a.test.js',
  },
  { why: 'edited tests', task: mergedTask('a', { earlierTests: EDITED }), says: 'not judged for strength' },
  {
    why: 'a partial review',
    task: mergedTask('a', { reviews: [{ ...REVIEW, coverage: 'partial' }] }),
    says: 'a partial review',
  },
  {
    why: 'an unknown coverage',
    task: mergedTask('a', { reviews: [{ ...REVIEW, coverage: 'unknown' }] }),
    says: 'may be partial',
  },
  { why: 'a narrow review', task: mergedTask('a', { reviews: [{ ...REVIEW, scope: 'holds' }] }), says: 'holds only' },
  {
    why: 'a failed second pass',
    task: mergedTask('a', {}, { secondPass: { state: 'not-done', reason: 'no shell' } }),
    says: 'no shell',
  },
  {
    why: 'what a second pass has not searched',
    task: mergedTask('a', {}, { secondPass: { state: 'done', authorCommit: 'a', commit: 'b', notSearched: 'IPv6' } }),
    says: 'IPv6',
  },
  { why: 'a dropped review', task: mergedTask('a', { reviewDropped: true }), says: 'review dropped' },
  {
    why: 'fewer tests than before',
    task: mergedTask('a', { verification: { ...VERIFICATION, tests: { passed: 2, failed: 0, skipped: 0 } } }),
    says: '2 passed (before: 10 passed)',
  },
])('every view discloses $why', ({ says, task }) => {
  for (const view of [linesOf(task), reportOf([task]), [runPage({ ...REPORT, name: 'plan', tasks: [task] })]]) {
    expect(view.join('\n')).toContain(says);
  }
});

test('a shell command in the shared checkout, and a task that an earlier release verified, have no evidence', () => {
  const tasks = [TASK, { ...UNVERIFIED, verified: true }];
  expect([...tasks.flatMap(linesOf), ...evidenceSummaryLines(tasks)]).toEqual([]);
});

test('the history has the summary and the verification of a task that needed no change', () => {
  const result = { status: 'no-change', summary: 'Fixed already.' } as const;
  const task = mergedTask('a', {}, { merged: false, verified: false, output: 'NO CHANGES: Fixed already.', result });
  expect(describeTask(task)).toMatchObject({ summary: 'Fixed already.', verify: 'passed' });
});

test('the report says once what 200 tasks have in common', () => {
  const tasks = Array.from({ length: 200 }, (_, at) => {
    const counts = (passed: number) => ({ passed, failed: 0, skipped: 0 });
    const flaky = at < 7 ? { flaky: 'exit code 1' } : {};
    const verification = { ...VERIFICATION, parentTests: counts(at + 5), tests: counts(at + 6), ...flaky };
    return mergedTask(`t${at}`, { verification, reviews: [REVIEW] }, { endedAt: at });
  });
  const idle = { merged: false, result: { status: 'no-change', summary: 'Fixed\nalready.' } } as const;
  expect(
    evidenceSummaryLines([...tasks.toReversed(), UNVERIFIED, mergedTask('idle', { verification: UNCOUNTED }, idle)]),
  ).toEqual([
    'verified 200 tasks in batches of up to 3: npm test',
    '  205 tests passed (before: 5 passed)',
    'verified 1 task in batches of up to 3: npm test',
    '  passed by exit code; no test count was found in the output',
    '200 tasks approved by the reviewer',
    't6, t5, t4, t3, t2 and 2 more: flaky: exit code 1, then passed on the same files',
    'idle: no change needed: Fixed already.',
  ]);
});

test('the report names the tasks that edited tests, however many other exceptions precede them', () => {
  const others = Array.from({ length: 30 }, (_, at) => taskSaying(`text ${at}`, `t${at}`));
  const editing = [...'abcdefg'].map((id) => mergedTask(id, { earlierTests: { ...EDITED, files: [`${id}.test.js`] } }));
  expect(evidenceSummaryLines([...others, ...editing]).filter((line) => line.includes('edited tests'))).toEqual([
    expect.stringMatching(/^a, b, c, d, e and 2 more: edited tests: not judged for strength/),
  ]);
});

test('a task whose review was dropped does not count as approved', () => {
  const lines = evidenceSummaryLines([mergedTask('a', { reviews: [REVIEW], reviewDropped: true })]);
  expect(lines.slice(2)).toEqual([expect.stringMatching(/^a: review dropped: /)]);
});

test('the exceptions of many tasks are limited, and counted', () => {
  const lines = evidenceSummaryLines(Array.from({ length: 200 }, (_, at) => taskSaying(`text ${at}`, `t${at}`)));
  expect(lines.length).toBeLessThan(35);
  expect(lines.at(-1)).toMatch(/^… and \d+ more; see "raft-manager task show TASK"/);
});

test('a narrow terminal has the whole question and the exact denied commands', () => {
  const summary = 'Should the parser accept trailing commas, or reject them as before?';
  const deniedCommands = ['npm install --save-dev a-package-with-a-long-name', 'ls\rrm -r src\u001B[2K'];
  const ungrantable = [{ command: deniedCommands[1] ?? '', cause: 'the agent file forbids it' }];
  const result = { status: 'question', summary } as const;
  const task = { ...TASK, state: 'parked', reason: `asks: ${summary}`, result, deniedCommands, ungrantable } as const;
  expect(reportOf([task], 40).slice(-10)).toEqual([
    '  pack (parked): asks: Should the parser',
    '    accept trailing commas, or reject',
    '    them as before?',
    `    denied         ${deniedCommands[0]}`,
    "    denied         $'ls\\rrm -r src\\u001b[2K'",
    '    not grantable  the agent file',
    '                     forbids it',
    '',
    'next: raft-manager review',
    '  or allow the denied commands: raft-manager task grant release/pack [--for run]',
  ]);
  expect(reportOf([task]).filter((line) => line.includes(summary))).toHaveLength(1);
});

test('the words of agents and tests stay text in a terminal and in HTML', () => {
  const task = taskSaying('<img src=x>\u001B[2J\u202Eevil');
  const tasks = [task, { ...task, id: 'held', state: 'parked' as const }];
  expect([...linesOf(task), ...reportOf(tasks)].join('')).not.toMatch(/[\p{Cc}\p{Cf}]/u);
  const page = runPage({ ...REPORT, name: 'plan', tasks });
  expect(page).toContain('<dt>no change needed</dt><dd>&lt;img src=x&gt;');
  expect(page).not.toMatch(/<img|\u202E/);
});

test('a model gets the test counts, and a bounded list of what is notable', () => {
  const tasks = [mergedTask('a'), taskSaying('x'.repeat(5_000))];
  const [plain, notable] = runAnswer({ run: RUN, tasks, cursor: 1 }, []).data.tasks;
  expect(plain?.evidence).toEqual(['tests: 12 passed, 1 skipped (before: 10 passed)']);
  expect(notable?.evidence?.join().length).toBeLessThan(1_000);
});

test('Go packages are not shown as tests, and the report says once how to count those', () => {
  const counted = (command: string, passed: number, packages: number) =>
    mergedTask(command, {
      verification: { ...UNCOUNTED, command, tests: { passed, failed: 0, skipped: 0, packages } },
    });
  const [go, mixed] = [counted('go test', 1, 1), counted('make', 14, 2)];
  expect(linesOf(go)).toContainEqual(expect.stringMatching(/^tests +1 package passed \(before: unknown\)$/));
  const report = reportOf([go, mixed]).join('\n');
  expect(report).toContain('12 tests and 2 packages passed');
  expect(report.match(/go test -v counts single tests/g)).toHaveLength(1);
});
