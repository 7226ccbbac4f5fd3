import { expect, test } from 'vitest';
import { MAX_WORK_CHARS } from '#base/limits/tasks.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { followUpId, followUpSpec } from '#runs/act/follow-up-task.ts';
import { TASK } from '../../../support/domain/ended-task.ts';

const SETTINGS = {
  requires: ['rust'],
  priority: 'high',
  env: { LEVEL: '1' },
  model: 'opus',
  maxTokens: 5,
  worktree: { run: 'plan', base: 'a'.repeat(40), setup: 'npm ci', verify: 'npm test' },
} as const;
const spec: TaskSpec = { ...SETTINGS, id: 'plan/pack', title: 'Pack', prompt: 'Pack it.', dependsOn: ['plan/build'] };
const finished = { task: TASK, spec: { ...spec, gate: 'ann', source: 'owner/repo#1' }, history: 'default/pack' };
const request = { id: 'next', text: 'Ship it.\nToday.' };

test('a follow-up has the settings of its task, and quotes its prompt and result', () => {
  expect(followUpSpec(finished, request)).toEqual({
    ...SETTINGS,
    id: 'next',
    title: 'Ship it.',
    prompt: expect.stringMatching(/^Ship it\.\nToday\..*task pack, which is completed.*Pack it\..*packed$/s),
    dependsOn: [],
    continues: 'default/pack',
  });
});

test('the follow-up of a failed task says that its changes are missing', () => {
  const task = { ...TASK, state: 'failed', reason: 'timed out' } as const;
  expect(followUpSpec({ ...finished, task }, request).prompt).toContain('(timed out); its changes were not merged');
});

test('the prompt of a follow-up is valid however long the earlier texts are', () => {
  const long = 'x'.repeat(MAX_WORK_CHARS);
  const earlier = { ...finished, spec: { ...spec, prompt: long }, task: { ...TASK, output: long } };
  const { prompt = '' } = followUpSpec(earlier, { id: 'next', text: 'y'.repeat(200_000) });
  expect(prompt.length).toBeLessThanOrEqual(MAX_WORK_CHARS);
});

test.each([
  { why: 'a running task', changed: { task: { ...TASK, state: 'running' } }, text: 'x', error: 'task comment pack' },
  { why: 'a parked task', changed: { task: { ...TASK, state: 'parked' } }, text: 'x', error: 'task answer pack' },
  { why: 'a command', changed: { spec: { ...spec, run: 'make' } }, text: 'x', error: 'has no conversation' },
  { why: 'blank text', changed: {}, text: ' \n', error: 'expected the text of the follow-up' },
] as const)('there is no follow-up for $why', ({ changed, text, error }) => {
  expect(() => followUpSpec({ ...finished, ...changed }, { id: 'next', text })).toThrow(error);
});

test.each([
  { of: 'plan/step-1', taken: [], id: 'step-1-follow-up' },
  { of: 'api', taken: ['api-follow-up'], id: 'api-follow-up-2' },
  { of: 'api-follow-up-2', taken: ['api-follow-up'], id: 'api-follow-up-3' },
  { of: 'x'.repeat(64), taken: [], id: `${'x'.repeat(48)}-follow-up` },
])('the follow-up of $of is $id', ({ of, taken, id }) => {
  expect(followUpId(of, taken)).toBe(id);
});
