import { expect, test } from 'vitest';
import type { TaskDetail } from '#domain/task/task.ts';
import { endingLines, taskNeed } from '#surfaces/cli/view/ending.ts';
import { decidedLines, headerLines, listedLines, outputLines, reminderLines } from '#surfaces/cli/view/review.ts';
import { wrapLines } from '#surfaces/cli/view/wrap.ts';
import { stopOf } from '#work/attempt/endings/stops.ts';
import { TASK } from '../../../support/domain/ended-task.ts';

const PARKED: TaskDetail = {
  ...TASK,
  ...{ id: 'bump', runId: 'r', state: 'parked', isPrompt: true, commit: null, branch: 'b' },
  ...{ prompt: 'Bump it. '.repeat(20).trim(), run: null, timeoutMs: null, model: null, worktree: null },
  ...{ maxTurns: null, maxTokens: null, maxCostUsd: null },
};

const COMMAND = `perl -pi ${'-e s/a/b/ '.repeat(10)}pyproject.toml`;
const CAUSE = 'a hook in your settings blocks it';
const RESULT = { status: 'blocked', summary: `Forbidden. ${'The task needs that edit. '.repeat(20)}Sorry.` } as const;

function denied(reported: Parameters<typeof stopOf>[0]): TaskDetail {
  const { denied: deniedCommands = [], result = RESULT, ungrantable = [] } = reported;
  const { cause, code = null, reason = '' } = stopOf({ ...reported, result }, 'bump') ?? {};
  const output = result === RESULT ? `BLOCKED: ${RESULT.summary}\n[a hook blocked: Bash]` : '';
  return { ...PARKED, cause, code, reason, deniedCommands, ungrantable, result, output };
}

const REFUSAL = { denied: [COMMAND], ungrantable: [{ command: COMMAND, cause: CAUSE }] };
const HOOKED = denied(REFUSAL);

function ending(task: TaskDetail, columns = Number.POSITIVE_INFINITY): readonly string[] {
  const needs = [taskNeed(task, { command: 'raft-manager', run: undefined })];
  return endingLines({ happened: () => [], needs, otherwise: undefined }, { command: 'raft-manager', columns });
}

const countIn = (lines: readonly string[], text: string): number => lines.join('\n').split(text).length - 1;

test.each([
  { why: 'a hook blocks a command', task: HOOKED, facts: [CAUSE, COMMAND] },
  {
    why: 'a hook blocks a tool',
    task: denied({ deniedTools: ['Edit'], blockedTools: ['Edit'], result: { ...RESULT, status: 'no-change' } }),
    facts: ['a hook blocked Edit'],
  },
  {
    why: 'the agent says that it is done',
    task: denied({ ...REFUSAL, result: { ...RESULT, status: 'done' } }),
    facts: [CAUSE, COMMAND],
  },
  { why: 'a command can be granted', task: denied({ denied: [COMMAND] }), facts: ['permission denied'] },
])('the cause comes first, and the whole explanation once, if $why', ({ facts, task }) => {
  for (const lines of [ending(task), listedLines(task, undefined)]) {
    for (const fact of [...facts, 'Forbidden.', 'Sorry.']) expect(countIn(lines, fact), fact).toBe(1);
    expect(lines.find((line) => /hook|denied|Forbidden/.test(line))).toContain(facts[0]);
  }
});

test('the reason of a denied edit is kept if a command was denied too', () => {
  const problem = 'permission denied: Edit a';
  expect(ending({ ...HOOKED, reason: problem, cause: { kind: 'denied', problem } })).toContain(
    '  bump (parked): permission denied: Edit a',
  );
});

test('a finding is repeated only after changes that push it off the screen', () => {
  const held: TaskDetail = {
    ...PARKED,
    ...{ code: 'NEEDS_APPROVAL', commit: 'c', reason: 'tests were lost; the agent says: As asked.' },
    result: { status: 'done', summary: 'Skipped one', testChanges: 'As asked.' },
    evidence: { holds: [{ kind: 'test-loss', text: 'tests were lost' }] },
    diffstat: { files: 1, insertions: 1, deletions: 0 },
  };
  const shown = (rows: number) => [...headerLines(held, 0), ...reminderLines(held, { rows })];
  expect([countIn(shown(20), 'tests were lost'), countIn(shown(20), 'As asked')]).toEqual([1, 1]);
  expect(shown(5).at(-1)).toBe(held.reason);
});

test('only commands are wider than the terminal', () => {
  const review = [
    ...headerLines(HOOKED, 0, { columns: 80 }),
    ...outputLines({ ...HOOKED, output: 'so '.repeat(50) }, undefined, 80),
  ];
  expect(review.filter((line) => line.length > 80)).toEqual([`  $ ${COMMAND}`]);
  expect(ending(HOOKED, 80).filter((line) => line.length > 80)).toEqual([`    denied   ${COMMAND}`]);
  expect(wrapLines(['to allow it, run "raft-manager task grant a"; or  not'], 30)).toEqual([
    'to allow it, run',
    '  "raft-manager task grant a";',
    '  or  not',
  ]);
});

test.each([
  { why: 'no commit', start: null, commit: null, isKept: false },
  { why: 'the commit at which it started', start: 'a', commit: 'a', isKept: false },
  { why: 'a commit of its own', start: 'a', commit: 'b', isKept: true },
])('a dropped task with $why has changes to keep: $isKept', ({ commit, isKept, start }) => {
  const work = { repository: '/r', folder: null, start, commit };
  const kept = ['its changes are kept on branch b; to delete them:', '  git -C /r branch -D b'];
  expect(decidedLines(PARKED, { choice: 'drop' }, { dependents: [], work })).toEqual([
    'dropped bump',
    ...(isKept ? kept : []),
  ]);
});
