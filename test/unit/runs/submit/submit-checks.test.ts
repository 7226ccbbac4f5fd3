import { expect, test } from 'vitest';
import type { TaskDefaults } from '#definitions/task-file/fields.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { checkNotLoosened, defaultsFor } from '#runs/submit/submit-checks.ts';
import type { SubmitContext, SubmitTarget } from '#runs/submit/submit-target.ts';

const SCRIPT = { RAFT_MANAGER_DIR: '/project/state/swarm', FENCE: '7', TASK_ID: 'parent' };
const AGENT = { ...SCRIPT, RAFT_MANAGER_WORK: 'w' };
const RUN: TaskDefaults = { verify: 'npm test', review: true, checkChanges: 'allow' };
const USUAL = { verify: 'npm test', review: {}, checkChanges: 'allow' };

const contextOf = (environment: object) => ({ environment, project: { state: '/project/state' } }) as SubmitContext;
const targetOf = (answer: object) =>
  ({ client: { query: async () => answer }, run: undefined }) as unknown as SubmitTarget;

function submit(worktree: object | undefined, environment: object, defaults = RUN): () => void {
  return () => checkNotLoosened([{ id: 'child', worktree } as TaskSpec], defaults, contextOf(environment));
}

test.each([
  ['review', { ...USUAL, review: undefined }],
  ['review', { ...USUAL, review: { executor: 'exec: echo approve' } }],
  ['testChanges', { ...USUAL, testChanges: 'allow' }],
  ['testReport', { ...USUAL, testReport: 'mine.xml' }],
  ['secondPass', { ...USUAL, secondPass: true }],
  ['workspace', undefined],
])('only the user chooses %s', (key, worktree) => {
  expect(submit(worktree, AGENT)).toThrow(`a task cannot choose \`${key}\` for task child`);
  expect(submit(worktree, SCRIPT)).toThrow(expect.objectContaining({ code: 'OWN_WORK' }));
  expect(submit(worktree, {})).not.toThrow();
  expect(submit(worktree, { ...AGENT, RAFT_MANAGER_DIR: '/project/state-of-another' })).not.toThrow();
});

test.each([
  ['verify', { ...USUAL, verify: 'true' }],
  ['setupInputs', { ...USUAL, setupInputs: ['README.md'] }],
  ['maxFileSize', { ...USUAL, maxFileBytes: 2 ** 40 }],
])('a script chooses %s, but an agent does not', (key, worktree) => {
  expect(submit(worktree, AGENT)).toThrow(`\`${key}\``);
  expect(submit(worktree, SCRIPT)).not.toThrow();
});

test('a task can keep or drop a waiver, but cannot bring a reviewer that would decide for the user', () => {
  expect(submit(USUAL, AGENT)).not.toThrow();
  expect(submit({ ...USUAL, checkChanges: undefined }, AGENT)).not.toThrow();
  expect(submit(undefined, AGENT, {})).not.toThrow();
  expect(submit({ review: {} }, AGENT, {})).toThrow('`review`');
});

test("without a run's reviewer, a task passes on its own, but not its waivers", async () => {
  const target = targetOf({ worktree: { review: { model: 'opus' }, testChanges: 'allow' } });
  expect(await defaultsFor(target, contextOf(AGENT))).toEqual({ review: { model: 'opus' }, workspace: 'worktree' });
  expect(await defaultsFor(target, contextOf({}))).toEqual({});
});

test('a task passes its second pass on, and cannot avoid it', async () => {
  const defaults = await defaultsFor(targetOf({ worktree: { secondPass: true } }), contextOf(AGENT));
  expect(defaults).toEqual({ secondPass: true, workspace: 'worktree' });
  expect(submit({}, AGENT, defaults)).toThrow('`secondPass`');
  expect(submit(undefined, AGENT, defaults)).toThrow('`workspace`');
});

test('a task passes its sandbox on, and cannot widen it', async () => {
  const own = { sandbox: 'strict', sandboxHosts: ['a.example', 'b.example'], sandboxPaths: ['~/.a'] };
  const defaults = await defaultsFor(targetOf(own), contextOf(AGENT));
  expect(defaults).toEqual(own);
  const add = (keys: object) => () =>
    checkNotLoosened([{ id: 'child', ...defaults, ...keys } as TaskSpec], defaults, contextOf(SCRIPT));
  expect(add({ sandboxHosts: ['a.example'] })).not.toThrow();
  expect(add({ sandbox: 'auto' })).toThrow('`sandbox`');
  expect(add({ sandbox: undefined })).toThrow('`sandbox`');
  expect(add({ sandboxHosts: ['c.example'] })).toThrow('`sandboxHosts`');
  expect(add({ sandboxPaths: ['~/.a', '~/.b'] })).toThrow('`sandboxPaths`');
});
