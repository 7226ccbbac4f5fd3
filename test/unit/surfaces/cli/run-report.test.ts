import { describe, expect, test } from 'vitest';
import type { TaskJson } from '#consensus/tasks/task/task.ts';
import { NO_USAGE } from '#consensus/tasks/task/usage.ts';
import { reportJson } from '#runs/host/report.ts';
import { reportLines } from '#surfaces/cli/view/run-report.ts';
import { recordLines } from '#surfaces/cli/view/task-record.ts';
import { HOOK, RUN, TASK } from '../../../support/tasks/ended-task.ts';

const SHOWN = { resume: 'again', outputFile: (taskId: string): string => `/run/${taskId}.txt` };

test('the report says what was used up, and what to do when there is no budget left', () => {
  const usage = { ...NO_USAGE, turns: 2, inputTokens: 100, costMicros: 500_000 };
  const report = {
    run: RUN,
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
  expect(lines).toContain('used 2 turns, 100 tokens, $0.5000');
  expect(lines).toContain(
    'budget exhausted ($0.5000 of $0.5000 are spent); raise it with --budget-usd or --budget-tokens',
  );
  expect(reportJson(report)).toMatchObject({ usage, budgetExhausted: '$0.5000 of $0.5000 are spent' });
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
  const history = ['QUESTION', 'NEEDS_APPROVAL', 'OVERLOADED'].map((code) => ({ ...attempt, code }));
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
  const resume = 'raft-manager run release.yaml --resume';

  test('of a cancelled run does not suggest resuming it', () => {
    const cancelled = { ...run, run: { ...RUN, state: 'cancelled' } } as const;
    const lines = reportLines({ ...cancelled, tasks: [{ ...TASK, state: 'failed' }] }, SHOWN);
    expect(lines.at(-1)).toBe('run release was cancelled');
    expect(lines.join('\n')).not.toContain('resume');
  });

  test('of a run in which all went well', () => {
    expect(
      reportLines({ ...run, tasks: [TASK, { ...TASK, id: 'sbom', agent: 'n2', attempts: 2 }] }, { ...SHOWN, resume }),
    ).toEqual([
      'TASK  STATE      AGENT  ATTEMPTS  SECONDS',
      'pack  completed  n1            1      1.5',
      'sbom  completed  n2            2      1.5',
      '',
      '2 completed in 12s (coordinator n2, term 3)',
    ]);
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
    expect(reportLines({ ...run, tasks: [failed, blocked] }, { ...SHOWN, resume })).toEqual([
      'TASK   STATE    AGENT  ATTEMPTS  SECONDS',
      'pack   failed   n1            3      1.5',
      'stage  blocked  -             0        -',
      '',
      '1 failed, 1 blocked in 12s (coordinator n2, term 3)',
      '',
      'pack failed: exit code 1',
      '  no disk',
      '',
      `→ fix the cause, then resume: ${resume}`,
      `→ or finish without pack: raft-manager task drop ${run.run.id}/pack`,
    ]);
  });

  test.each([
    { why: 'the only agent program has failed', isPrompt: true, others: [], isOffered: true },
    { why: 'the executor has completed another task', isPrompt: true, others: [{ ...TASK, isPrompt: true }] },
    { why: 'a command has no executor', isPrompt: false, others: [] },
  ])('offers another executor only if that may be the cause: $why', ({ isOffered = false, isPrompt, others }) => {
    const failed: TaskJson = { ...TASK, id: 'a', state: 'failed', exitCode: 127, isPrompt };
    const lines = reportLines({ ...run, tasks: [failed, ...others] }, { ...SHOWN, resume });
    expect(lines.includes(`→ or correct the executor: ${resume} --executor EXECUTOR`)).toBe(isOffered);
  });

  test('shows the hook that failed, and of much output the end', () => {
    const hooks = [{ ...HOOK, hook: 'pre', outcome: 'failed', stderr: 'not allowed\n' }] as const;
    const failed: TaskJson = { ...TASK, state: 'failed', reason: 'the pre hook failed', hooks, output: '' };
    const noisy: TaskJson = {
      ...TASK,
      state: 'failed',
      output: Array.from({ length: 99 }, (_, line) => `line ${line}`).join('\n'),
    };
    const text = reportLines({ ...run, tasks: [failed, noisy] }, { ...SHOWN, resume }).join('\n');
    expect(text).toContain('pack failed: the pre hook failed\n  pre hook failed\n  not allowed\n');
    expect(text).toContain('pack failed\n  … 89 earlier lines omitted; see /run/pack.txt\n  line 89\n');
  });

  test('of an interrupted run has the tasks that someone must see, and counts the others', () => {
    const tasks = (['completed', 'queued', 'queued', 'running'] as const).map((state) => ({ ...TASK, state }));
    expect(reportLines({ ...run, tasks }, { ...SHOWN, resume })).toEqual([
      'TASK  STATE        AGENT  ATTEMPTS  SECONDS',
      'pack  interrupted  n1            1      1.5',
      '',
      '1 completed, 1 interrupted, 2 queued in 12s (coordinator n2, term 3)',
      '',
      `→ to resume: ${resume}`,
    ]);
  });

  test.each([
    { why: 'stopped by a person', task: { state: 'queued' }, hint: `→ to resume: ${resume}` },
    {
      why: 'parked',
      task: { state: 'parked', reason: 'lost five workers' },
      hint: '→ pack needs review: lost five workers',
    },
  ] as const)('of a run that was $why', ({ task, hint }) => {
    expect(reportLines({ ...run, coordinator: null, tasks: [{ ...TASK, ...task }] }, { ...SHOWN, resume })).toContain(
      hint,
    );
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
    const report = reportLines({ ...run, tasks: [...done, red, later], landing }, { ...SHOWN, columns: 80, resume });
    for (const line of report) expect(line.length).toBeLessThanOrEqual(80);
    expect(report.slice(9)).toEqual([
      '5 completed, 1 parked, 1 queued in 12s (coordinator n2, term 3)',
      'used 5 turns, 50 tokens, $6.25',
      '  coder-1 $1.25 · coder-2 $1.25 · coder-3 $1.25 · coder-4 $1.25 · coder-5 $1.25',
      '5 tasks not verified: no verify command was set',
      ...lines,
      '',
      '→ red needs review: "npm test" did not pass: 1 of 90 tests failed; 1 of 90 test…',
      '→ to review and resume: raft-manager review',
    ]);
  });

  test('for machines', () => {
    const { exhausted, ...facts } = run;
    expect(reportJson({ ...run, tasks: [TASK, { ...TASK, state: 'failed' }] })).toEqual({
      ...facts,
      run: 'release',
      state: 'finished',
      goal: null,
      concerns: [],
      budgetExhausted: exhausted,
      usage: NO_USAGE,
      tasks: [
        { ...TASK, costUsd: null },
        { ...TASK, state: 'failed', costUsd: null },
      ],
      summary: { completed: 1, failed: 1, cancelled: 0, blocked: 0, parked: 0 },
    });
  });
});
