import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import type { Decision } from '#domain/task/decision.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import { checkChoice, checkDecision, checkMayDecide } from '#runs/act/decide.ts';
import { type ReviewTerminal, reviewTasks } from '#surfaces/cli/review-dialogue.ts';
import { decidedLines, listedLines } from '#surfaces/cli/view/review.ts';
import { TASK } from '../../../support/domain/ended-task.ts';

const LONG = `make\u202E ${'x'.repeat(3_000)}`;

const DENIED: TaskDetail = {
  ...TASK,
  ...{ id: 'pack', runId: 'r', state: 'parked', code: 'PERMISSION_DENIED', isPrompt: true, commit: null },
  ...{ prompt: 'Pack it', run: null, timeoutMs: null, model: null, worktree: null },
  ...{ maxTurns: null, maxTokens: null, maxCostUsd: null },
  deniedCommands: [LONG, 'git push', 'npm ci'],
  ungrantable: [{ command: 'git push', cause: 'a deny rule forbids it' }],
};

test.each([
  { why: 'one of two commands, for the run', keys: 'gnyr', decided: [{ commands: ['npm ci'], scope: 'run' }] },
  { why: 'both, for the task', keys: 'gyyt', decided: [{ commands: [LONG, 'npm ci'], scope: 'task' }] },
  { why: 'nothing if each is declined', keys: 'gnns', decided: [] },
  { why: 'nothing after going back', keys: 'gyybs', decided: [] },
  { why: 'nothing after Ctrl-C', keys: 'gy', decided: [] },
  { why: 'nothing with Enter', keys: 'g\n\ngyy\ns', decided: [] },
])('the dialogue grants $why', async ({ decided, keys }) => {
  const [typed, printed, decisions] = [[...keys], [] as string[], [] as Decision[]];
  const terminal: ReviewTerminal = {
    print: (lines) => printed.push(...lines),
    choose: async (_message, [first]) => typed.shift()?.replace('\n', first?.key ?? ''),
    ask: async () => undefined,
  };
  await reviewTasks(terminal, Readable.from([{ task: DENIED }]), {
    show: () => undefined,
    decide: async (_item, decision) => [`${decisions.push(decision)}`],
  });
  expect(decisions).toEqual(decided.map((one) => ({ choice: 'grant', ...one })));
  expect(printed).toContain(`  $'make\\u202e ${'x'.repeat(3_000)}'`);
});

test('the list has each command in full, the cause if it cannot be granted, and the next step', () => {
  const text = listedLines(DENIED, undefined).join('\n');
  expect(text).toContain(
    `${'x'.repeat(3_000)}'\n  $ git push\n    cannot be granted: a deny rule forbids it\n  $ npm ci\n`,
  );
  expect(text).toContain('raft-manager task grant pack');
  const answered = decidedLines(DENIED, { choice: 'answer', text: 'yes' }, { dependents: [], work: undefined });
  expect(answered.at(-1)).toContain('an answer allows no command');
});

test("the agent's words are not repeated as its last note", () => {
  const result = { status: 'blocked', summary: 'no network' } as const;
  const shown = (text: string) =>
    listedLines({ ...DENIED, result, notes: [{ at: 0, index: 1, agent: 'coder', text }] }, undefined);
  expect(shown('blocked: no network')).not.toContain('last note');
  expect(shown('tried a mirror')).toContain('last note');
});

test('a grant is rejected with its cause', () => {
  const grant = (command: string) => () =>
    checkDecision(DENIED, { choice: 'grant', commands: [command], scope: 'task' }, 'user');
  expect(grant('git push')).toThrow('cannot grant git push to pack: a deny rule forbids it');
  expect(grant('npm *')).toThrow('not denied exactly this command');
  expect(() => checkChoice({ ...DENIED, deniedCommands: ['git push'] }, 'grant')).toThrow('a deny rule forbids it');
});

test.each([
  { why: 'its own agent', environment: { RAFT_MANAGER_WORK: 'mark', RAFT_MANAGER_RUN: 'r' } },
  { why: 'an agent of another run', environment: { RAFT_MANAGER_WORK: 'mark', RAFT_MANAGER_RUN: 'other' } },
  { why: 'a command task', environment: { FENCE: '1', RAFT_MANAGER_DIR: '/d', TASK_ID: 'helper' } },
])('$why cannot grant a command', ({ environment }) => {
  expect(() => checkMayDecide(DENIED, 'grant', environment)).toThrow('a task cannot grant commands');
});

test('a task that returns is marked as changed just above its menu', async () => {
  const printed: string[] = [];
  const terminal = { print: (lines) => printed.push(...lines), choose: async () => 'r' };
  const items = [DENIED, { ...DENIED, runId: 'other' }, DENIED].map((task) => ({ task }));
  await reviewTasks(terminal, Readable.from(items), { show: () => printed.push('diff'), decide: async () => [] });
  expect(printed).toEqual(['diff', 'diff', 'diff', expect.stringContaining('your decision was not applied')]);
});
