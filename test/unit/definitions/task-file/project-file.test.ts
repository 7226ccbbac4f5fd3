import { expect, test } from 'vitest';
import type { KeySources } from '#definitions/task-file/admit.ts';
import { parseProjectFile } from '#definitions/task-file/project-file.ts';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';

const keysOf = (text: string) => parseProjectFile('p.yaml', text)?.keys;
const admit = (project: string, topLevel: string, besides?: KeySources) =>
  parseTaskFile('t.yaml', `${topLevel}\ntasks: [{id: a, prompt: x}]`, { ...besides, project: keysOf(project) });

test.each([
  { why: 'only comments', text: '# later\n', keys: {} },
  { why: 'a task file', text: 'verfy: x\ntasks: []', keys: undefined },
  { why: 'a check', text: 'verify: x', keys: { verify: 'x', workspace: 'worktree', directory: '/' } },
  { why: 'no tests, which no task inherits as a command', text: 'verify: ""', keys: {} },
  { why: 'a disabled key of worktrees', text: 'review: false', keys: { review: false } },
  { why: 'its own workspace', text: 'into: x\nworkspace: shared', keys: { into: 'x', workspace: 'shared' } },
])('the keys of $why', ({ keys, text }) => {
  expect(keysOf(text)).toEqual(keys);
});

test.each([
  ['agents: 1\nverfy: x', /^p.yaml:2:1: .*did you mean `verify`/],
  ['goal: x', /^p.yaml:1:1: .*move it to a task file/],
  ['envFrom: DATABASE_URL', /^p.yaml:1:10: .*must be a list/],
  ['verify: a\nverify: b', /^p.yaml:2:1: duplicate key/],
  ['verify:', /^p.yaml:1:1: `verify` must be a string/],
  ['verify: "a', /^p.yaml:1:/],
  ['- a', /^p.yaml:1:1: the project file must be a map/],
])('%j is rejected at its position', (text, message) => {
  expect(() => keysOf(text)).toThrow(message);
});

test('options replace the task file, which replaces the project file, which replaces an agent file', () => {
  const project = 'setup: project\nverify: project\nretries: 1\ninto: main\nagents: 2\nsandbox: auto\nenv: {A: a}';
  const besides = { given: { retries: 3 }, otherwise: { setup: 'agent', sandbox: 'strict' } } as const;
  expect(admit(project, 'verify: file\nretries: 2\nagents: 4\nenv: {B: b}', besides)).toMatchObject({
    into: 'main',
    agents: 4,
    defaults: { setup: 'project', verify: 'file', retries: 3, sandbox: 'strict', env: { A: 'a', B: 'b' } },
  });
});

test('a task outside a worktree names the checks that it skips', () => {
  expect(admit('verify: x\ninto: main', 'workspace: shared').warnings).toEqual([
    'task a works in your checkout (`workspace: shared`), without `verify`, `into` of raft-manager.yaml',
  ]);
});

test("another executor does not get the project's model", () => {
  const modelWith = (topLevel: string) => admit('executor: claude-code\nmodel: opus', topLevel).defaults.model;
  expect([modelWith(''), modelWith('executor: codex')]).toEqual(['opus', undefined]);
});

test('--sandbox strict keeps the hosts that the user has allowed', () => {
  const { tasks } = admit('sandboxHosts: [db.test]', '', { given: { sandbox: 'strict' } });
  expect(tasks).toMatchObject([{ sandboxHosts: ['db.test'] }]);
});

test('with --sandbox strict, only the project file may list paths', () => {
  const sources = { given: { sandbox: 'strict' } } as const;
  expect(admit('sandboxPaths: [~/.a, .git]', '', sources).tasks).toMatchObject([{ sandboxPaths: ['~/.a', '.git'] }]);
  expect(() => admit('sandboxPaths: [~/.a]', 'sandboxPaths: [~/.b]', sources)).toThrow(
    'cannot add to --sandbox strict',
  );
});

test("a task file cannot add a webhook to the project's strict sandbox", () => {
  const notify = 'notify: http://127.0.0.1:1/';
  expect(() => admit('sandbox: strict', notify)).toThrow('cannot add a webhook');
  expect(admit(`sandbox: strict\n${notify}`, '').notify).toBeDefined();
});
