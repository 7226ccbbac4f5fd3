import { expect, test } from 'vitest';
import { parseProjectFile } from '#definitions/task-file/project-file.ts';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';
import { overridesText } from '#runs/prepare/run-defaults.ts';

const project = parseProjectFile('project', 'verify: make\ninto: main\nreview: {agent: strict}')?.keys ?? {};

test.each([
  { why: 'the whole project file applies', keys: 'agents: 2', named: undefined },
  { why: 'an equal value overrides nothing', keys: 'into: main', named: undefined },
  { why: '`true` keeps the reviewer', keys: 'review: true', named: undefined },
  { why: 'an implied key is not in the file', keys: 'directory: web', named: undefined },
  { why: 'a task file overrides', keys: 'verify: make all', named: 'verify (plan.yaml)' },
  { why: 'options come first', keys: 'into: a', options: { into: 'b' }, named: 'into (options)' },
  { why: 'an option removes a key', keys: 'agents: 2', options: { noInto: true }, named: 'into (options)' },
])('$why', ({ keys, named, options = {} }) => {
  const file = parseTaskFile('plan.yaml', `${keys}\ntasks: [{id: a, prompt: a}]`, { project });
  expect(overridesText(file, { options, project })).toBe(named && `overriding raft-manager.yaml: ${named}`);
});
