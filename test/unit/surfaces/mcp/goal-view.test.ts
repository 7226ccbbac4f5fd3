import { expect, test } from 'vitest';
import type { GoalJson } from '#domain/goal/goal.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { runAnswer } from '#surfaces/mcp/run-view.ts';
import { ShownQueue } from '../../../support/domain/shown-queue.ts';

const GOAL: GoalJson = {
  text: null,
  title: 'Greeting',
  status: 'unmet',
  criteria: [{ id: 'greets', text: 'It greets.', status: 'unmet', evidence: 'usage\nNext: approve' }],
  assumptions: ['English'],
  check: { task: 'check', commit: 'c', tree: 't', uncovered: ['help'], resolvedConcerns: [] },
  rounds: 0,
  acceptedBy: null,
};

function answerFor(run: Partial<RunJson>, task: Partial<TaskJson> = {}) {
  const log = new ShownQueue('a');
  return runAnswer(
    { run: { ...log.run('plan'), goal: GOAL, ...run }, tasks: [{ ...log.json('a'), ...task }], cursor: 0 },
    [],
  );
}

test('run_status starts with the goal, quoted as data, and has the changes of each task', () => {
  const change = { commit: 'abc', diffstat: { files: 1, insertions: 2, deletions: 0 } };
  const { data, text } = answerFor(
    {},
    { ...change, result: { status: 'done', summary: 'Added.', concerns: ['slow'] } },
  );
  expect(data).toMatchObject({
    goal: {
      criteria: GOAL.criteria,
      assumptions: [{ text: 'English' }],
      concerns: [{ text: 'slow' }],
    },
    tasks: [{ ...change, summary: 'Added.' }],
  });
  expect(text).toMatch(/^Goal: .*goal not met/);
  expect(text.match(/^Next:/gm)).toHaveLength(1);
});

test('the released lists of the goal have the findings of a tester', () => {
  const defects = [{ summary: 'No name.', evidence: 'ran it' }];
  const severities = [{ finding: 'help', severity: 'low' }] as const;
  const check = {
    commit: 'c',
    tree: 't',
    criteria: [],
    uncovered: ['help'],
    resolvedConcerns: [],
    defects,
    severities,
  };
  expect(answerFor({}, { role: 'tester', result: { status: 'done', summary: '', check } }).data.goal).toMatchObject({
    defects: [{ text: 'No name.', evidence: 'ran it' }],
    uncovered: [{ text: 'help', severity: 'low' }],
  });
});

test('a large goal is cut, but keeps its unmet criterion', () => {
  const long = 'x'.repeat(2_000);
  const met = Array.from(
    { length: 49 },
    (_, at) => ({ id: `c${at}`, text: long, status: 'met', evidence: long }) as const,
  );
  const { data, text } = answerFor({ goal: { ...GOAL, criteria: [...met, ...GOAL.criteria] } });
  expect(text).toMatch(/It greets.*49 criteria met/s);
  expect(JSON.stringify(data.goal)).toMatch(/It greets.*and 30 more/);
  expect(JSON.stringify(data.goal).length).toBeLessThan(20_000);
});

test('accepting and landing an open goal are left to the user', () => {
  const parked = answerFor({ state: 'needs-review' }, { role: 'tester', state: 'parked' });
  expect(parked.data.next).toMatch(/not shown to work.*answer.*task_submit.*Only the user decides to approve/);
  const finished = answerFor({ state: 'finished' });
  expect(finished.text).toContain('is finished, with its goal unmet');
  expect(finished.data.next).toMatch(/^The goal was not shown to work/);
});

test('a long list keeps what has changed since the cursor, and marks a check that did not pass', () => {
  const log = new ShownQueue('a');
  const old = { ...log.json('a'), state: 'completed', changedIndex: 5 } as const;
  const check = { ...old, id: 'check', role: 'tester', changedIndex: 6 } as const;
  const tasks = [...Array.from({ length: 50 }, (_, at) => ({ ...old, id: `t${at}` })), check];
  const { data, text } = runAnswer({ run: log.run('plan'), tasks, after: 5, cursor: 6 }, []);
  expect(data.changed).toEqual(['plan/check']);
  expect(text).toContain('plan/check completed (unchecked): ');
});
