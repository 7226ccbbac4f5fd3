import { describe, expect, test } from 'vitest';
import { markParked } from '#domain/task/attempt-outcome.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { reportJson } from '#runs/host/report.ts';
import { agendaLines } from '#surfaces/cli/view/agenda.ts';
import { listedLines } from '#surfaces/cli/view/review.ts';
import { reportLines } from '#surfaces/cli/view/run-report.ts';
import { recordLines } from '#surfaces/cli/view/task-record.ts';
import { HOOK, RUN, TASK } from '../../../support/domain/ended-task.ts';

const SHOWN = { command: 'raft-manager' };

test('the report says what was used up, and what to do when there is no budget left', () => {
  const usage = { ...NO_USAGE, turns: 2, inputTokens: 100, costMicros: 500_000 };
  const report = {
    run: { ...RUN, state: 'interrupted', budget: { ...RUN.budget, maxCostUsd: 0.5 } } as const,
    swarm: 'release',
    coordinator: 'n2',
    term: 3,
    elections: 1,
    durationMs: 12_400,
    tasks: [
      { ...TASK, usage },
      { ...TASK, id: 'sbom', state: 'queued' as const },
    ],
    exhausted: '$0.5000 of $0.5000 are spent',
  };
  const lines = reportLines(report, SHOWN);
  expect(lines.slice(-5)).toEqual([
    '  run release is interrupted: the budget is exhausted: $0.5000 of $0.5000 are spent',
    '',
    'used 2 turns, 100 tokens, $0.5000',
    '',
    'next: raft-manager runs resume release --budget-usd AMOUNT',
  ]);
  expect(reportJson(report)).toMatchObject({ usage, budgetExhausted: '$0.5000 of $0.5000 are spent' });
});

const STOPPED_EARLY = 'coders stopped early to keep $1.00 of $5.00 for the goal check';

test.each([
  { why: 'stopped the run', state: 'interrupted', exhausted: STOPPED_EARLY, isSpent: false },
  { why: 'was used up', state: 'interrupted', exhausted: '$5.00 of $5.00 are spent', isSpent: true },
  { why: 'let the run finish', state: 'finished', exhausted: null, isSpent: false },
] as const)('the report names a reserve once if it $why', ({ exhausted, isSpent, state }) => {
  const budget = { ...RUN.budget, exhausted, reserve: { of: 'cost', reason: STOPPED_EARLY, isSpent } } as const;
  const lines = reportLines({ run: { ...RUN, state, budget }, durationMs: 1, tasks: [TASK] }, SHOWN);
  expect(lines.filter((line) => line.includes(STOPPED_EARLY))).toHaveLength(1);
});

test('the record of a task has its work, whole, and the end of its output', () => {
  const limits = { timeoutMs: null, model: null, maxTurns: null, maxTokens: null, maxCostUsd: null, worktree: null };
  const task = { ...TASK, ...limits, prompt: 'Pack it\r\nwell', run: null, output: 'one\ntwo\nthree' };
  expect(recordLines(task, 1).join('\n')).toMatch(
    /\n\nprompt\n {2}Pack it\n {2}well\n(.*\n)*output\n {2}… 2 earlier lines omitted; see raft-manager task show pack \| less\n {2}three$/,
  );
});

test('the record of a task that was tried again has every attempt', () => {
  const limits = { timeoutMs: null, model: null, maxTurns: null, maxTokens: null, maxCostUsd: null, worktree: null };
  const usage = { ...NO_USAGE, inputTokens: 1, costMicros: 1_500_000 };
  const first = {
    fence: 1,
    agent: 'n1',
    outcome: 'failed',
    startedAt: 0,
    endedAt: 4_000,
    code: 'OVERLOADED',
    usage,
  } as const;
  const last = { ...first, fence: 2, agent: 'n2', outcome: null, endedAt: null, code: null, usage: null };
  const linesOf = (history: readonly (typeof first | typeof last)[]): string =>
    recordLines({ ...TASK, ...limits, prompt: null, run: 'true', history }).join('\n');
  expect(linesOf([first, last])).toContain('\n\nattempts\n  n1, failed, OVERLOADED, 4.0s, $1.50\n  n2, running\n');
  expect(linesOf([last])).not.toContain('\nattempts\n');
});

test('an attempt that waits for a decision is shown and counted as parked', () => {
  const attempt = { fence: 1, agent: 'n1', outcome: 'failed', startedAt: 0, endedAt: 1_000, usage: null } as const;
  const history = ['QUESTION', 'NEEDS_APPROVAL', 'OVERLOADED'].map((code) => markParked({ ...attempt, code }));
  const limits = { timeoutMs: null, model: null, maxTurns: null, maxTokens: null, maxCostUsd: null, worktree: null };
  const task = { ...TASK, ...limits, prompt: 'Pack.', run: null, attempts: 3, history };
  expect(recordLines(task).filter((line) => /^attempts |^ {2}n1/.test(line))).toEqual([
    'attempts   3 (1 failed, 0 lost, 2 parked)',
    '  n1, parked, QUESTION, 1.0s',
    '  n1, parked, NEEDS_APPROVAL, 1.0s',
    '  n1, failed, OVERLOADED, 1.0s',
  ]);
  expect(recordLines({ ...task, attempts: 40, failures: 2 })).toContain('attempts   40 (2 failed, 0 lost)');
});

describe('the report', () => {
  const run = {
    run: RUN,
    swarm: 'release',
    coordinator: 'n2',
    term: 3,
    elections: 1,
    durationMs: 12_400,
    exhausted: null,
  };
  const resume = 'raft-manager runs resume release';
  const stopped = { ...run, run: { ...RUN, state: 'needs-review' } } as const;
  const interrupted = { ...run, run: { ...RUN, state: 'interrupted' } } as const;

  test('of a cancelled run does not suggest resuming it', () => {
    const cancelled = { ...run, run: { ...RUN, state: 'cancelled' } } as const;
    const lines = reportLines({ ...cancelled, tasks: [{ ...TASK, state: 'failed' }] }, SHOWN);
    expect(lines).toContain('run release: cancelled');
    expect(lines.join('\n')).not.toContain('resume');
  });

  test('of a run in which all went well', () => {
    expect(reportLines({ ...run, tasks: [TASK, { ...TASK, id: 'sbom', agent: 'n2', attempts: 2 }] }, SHOWN)).toEqual([
      'TASK  STATE      AGENT  ATTEMPTS  SECONDS',
      'pack  completed  n1            1      1.5',
      'sbom  completed  n2            2      1.5',
      '',
      'run release: finished',
      '2 completed in 12s',
      '',
      'next: raft-manager runs show release',
    ]);
    expect(reportLines({ ...run, tasks: [TASK] }, { ...SHOWN, showsCluster: true })).toContain(
      '1 completed in 12s (coordinator n2, term 3)',
    );
  });

  test('of a resumed run has the time of the whole run, and its JSON that of this host', () => {
    const resumed = { ...run, run: { ...RUN, endedAt: RUN.createdAt + 274_000 }, durationMs: 3_200, tasks: [TASK] };
    expect(reportLines(resumed, SHOWN)).toContain('1 completed in 4:34');
    expect(reportJson(resumed)).toMatchObject({ durationMs: 3_200 });
  });

  test('does not count the seconds that a dropped task was parked', () => {
    const attempt = { fence: 7, agent: 'n1', outcome: 'parked', code: null, usage: null } as const;
    const history = [{ ...attempt, startedAt: 10_000, endedAt: 29_600 }];
    const dropped: TaskJson = { ...TASK, state: 'cancelled', endedAt: 282_100, history };
    expect(reportLines({ ...run, tasks: [dropped] }, SHOWN)).toContain('pack  cancelled  n1            1     19.6');
  });

  test('says why something failed and what to do', () => {
    const failed: TaskJson = {
      ...TASK,
      state: 'failed',
      attempts: 3,
      reason: 'exit code 1',
      output: 'no\u001B[2J disk\n',
    };
    const blocked: TaskJson = {
      ...TASK,
      id: 'stage',
      state: 'blocked',
      agent: null,
      attempts: 0,
      startedAt: null,
      endedAt: null,
    };
    expect(reportLines({ ...stopped, tasks: [failed, blocked] }, SHOWN)).toEqual([
      'TASK   STATE    AGENT  ATTEMPTS  SECONDS',
      'pack   failed   n1            3      1.5',
      'stage  blocked  -             0        -',
      '',
      'run release: needs-review',
      '1 failed, 1 blocked in 12s',
      '',
      'needs you',
      '  pack (failed): exit code 1',
      '    no disk',
      '',
      `next: fix the cause, then resume: ${resume}`,
      '  or finish without pack: raft-manager task drop release/pack',
    ]);
  });

  test.each([
    { why: 'the only agent program has failed', isPrompt: true, others: [], isOffered: true },
    { why: 'the executor has completed another task', isPrompt: true, others: [{ ...TASK, isPrompt: true }] },
    { why: 'a command has no executor', isPrompt: false, others: [] },
  ])('offers another executor only if that may be the cause: $why', ({ isOffered = false, isPrompt, others }) => {
    const failed: TaskJson = { ...TASK, id: 'a', state: 'failed', exitCode: 127, isPrompt };
    const lines = reportLines({ ...stopped, tasks: [failed, ...others] }, SHOWN);
    expect(lines.includes(`  or correct the executor: ${resume} --executor EXECUTOR`)).toBe(isOffered);
  });

  test('shows the hook that failed, and of much output the end', () => {
    const hooks = [{ ...HOOK, hook: 'pre', outcome: 'failed', stderr: 'not allowed\n' }] as const;
    const failed: TaskJson = { ...TASK, state: 'failed', reason: 'the pre hook failed', hooks, output: '' };
    const noisy: TaskJson = {
      ...TASK,
      state: 'failed',
      output: Array.from({ length: 99 }, (_, line) => `line ${line}`).join('\n'),
    };
    const text = reportLines({ ...stopped, tasks: [failed, noisy] }, SHOWN).join('\n');
    expect(text).toContain('pack (failed): the pre hook failed\n    pre hook failed\n    not allowed\n');
    expect(text).toContain(
      'pack (failed)\n    … 89 earlier lines omitted; see raft-manager task show release/pack\n    line 89\n',
    );
  });

  test('of an interrupted run has the tasks that someone must see, and counts the others', () => {
    const tasks = (['completed', 'queued', 'queued', 'running'] as const).map((state) => ({ ...TASK, state }));
    expect(reportLines({ ...interrupted, tasks }, SHOWN)).toEqual([
      'TASK  STATE        AGENT  ATTEMPTS  SECONDS',
      'pack  interrupted  n1            1      1.5',
      '',
      'run release: interrupted',
      '1 completed, 1 interrupted, 2 queued in 12s',
      '',
      'needs you',
      '  run release is interrupted',
      '',
      `next: ${resume}`,
    ]);
  });

  const result = { status: 'question', summary: 'Which suffix?\r\nDots or none?' } as const;
  const asking: TaskJson = {
    ...TASK,
    runId: RUN.id,
    state: 'parked',
    code: 'QUESTION',
    reason: 'question: Which suffix? Do…',
    result,
  };

  test('has a question once and in full, and so has the list of `review`', () => {
    const limits = { timeoutMs: null, model: null, maxTurns: null, maxTokens: null, maxCostUsd: null, worktree: null };
    const detail = { ...asking, ...limits, prompt: 'Ask.', run: null, output: `QUESTION: ${result.summary}\n` };
    for (const lines of [reportLines({ ...stopped, tasks: [asking] }, SHOWN), listedLines(detail, undefined)])
      expect(lines.join('\n').match(/Which suffix\?|Dots or none\?/g)).toEqual(['Which suffix?', 'Dots or none?']);
  });

  test.each([
    { why: 'a question', stop: stopped, task: asking },
    { why: 'a failure', stop: stopped, task: { ...TASK, runId: RUN.id, state: 'failed' as const } },
    { why: 'an interrupt', stop: interrupted, task: { ...TASK, state: 'queued' as const } },
  ])('ends as `status` does after $why', ({ stop, task }) => {
    const needs = (lines: readonly string[]) => lines.slice(lines.indexOf('needs you'));
    const agenda = { runs: [stop.run], waiting: task.state === 'queued' ? [] : [task] };
    const status = agendaLines(agenda, { ...SHOWN, hasNewPlan: false, now: 0 });
    expect(needs(reportLines({ ...stop, tasks: [task] }, SHOWN))).toEqual(needs(status));
  });

  test('of 200 failed tasks fits the screen', () => {
    const tasks = Array<TaskJson>(200).fill({ ...TASK, state: 'failed', output: 'no\n'.repeat(99) });
    const lines = reportLines({ ...stopped, tasks }, { ...SHOWN, columns: 100, rows: 24 });
    expect(lines.length).toBeLessThan(24);
    expect(lines).toContain('  … and 197 more');
  });

  test('of work in worktrees: what was merged, who has cost what, what needs a person, and the next command', () => {
    const agents = ['coder-1', 'coder-2', 'coder-3', 'coder-4', 'coder-5'];
    const usage = { ...NO_USAGE, turns: 1, inputTokens: 10, costMicros: 1_250_000 };
    const done = agents.map((agent) => ({ ...TASK, id: agent, agent, usage, merged: true }));
    const reason = `"npm test" did not pass: ${'1 of 90 tests failed; '.repeat(9)}`;
    const red = { ...TASK, id: 'red', state: 'parked' as const, reason };
    const later = { ...TASK, id: 'later', state: 'queued' as const, agent: null, dependsOn: ['red'] };
    const lines = ['merged 5 of 7 tasks into raft/r1/result', 'to merge the result: git merge raft/r1/result'];
    const landing = { result: 'raft/r1/result', into: null, lines };
    const report = reportLines({ ...stopped, tasks: [...done, red, later], landing }, { ...SHOWN, columns: 80 });
    expect(report.slice(9)).toEqual([
      'run release: needs-review',
      '5 completed, 1 parked, 1 queued in 12s',
      ...lines,
      '',
      'needs you',
      '  red (parked): "npm test" did not pass: 1 of 90 tests failed; 1 of 90 tests',
      '    failed; 1 of 90 tests failed; 1 of 90 tests failed; 1 of 90 tests failed; 1',
      '    of 90 tests failed; 1 of 90 tests failed; 1 of 90 tests failed; 1 of 90',
      '    tests failed;',
      '',
      'not checked',
      '  - 5 tasks not verified: no verify command was set',
      '',
      'used 5 turns, 50 tokens, $6.25',
      '  coder-1 $1.25 · coder-2 $1.25 · coder-3 $1.25 · coder-4 $1.25 · coder-5 $1.25',
      '',
      'next: raft-manager review',
    ]);
  });

  test('for machines', () => {
    const { exhausted, ...facts } = run;
    const nothing = { costUsd: 0, usage: NO_USAGE };
    expect(reportJson({ ...run, tasks: [TASK, { ...TASK, state: 'failed' }] })).toEqual({
      ...facts,
      run: 'release',
      state: 'finished',
      goal: null,
      findings: [],
      budgetExhausted: exhausted,
      usage: NO_USAGE,
      wholeCost: { planning: nothing, repairs: nothing, total: nothing },
      tasks: [
        { ...TASK, costUsd: null },
        { ...TASK, state: 'failed', costUsd: null },
      ],
      summary: { completed: 1, failed: 1, cancelled: 0, blocked: 0, parked: 0 },
    });
  });
});
