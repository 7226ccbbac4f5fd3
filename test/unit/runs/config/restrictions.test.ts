import { expect, test } from 'vitest';
import { parseProjectFile } from '#definitions/task-file/project-file.ts';
import { checkGoalWithin, checkRunWithin } from '#runs/config/restrictions.ts';
import { planWith } from '../../definitions/task-file/task-files.ts';

function check(projectText: string, chosenText: string): void {
  const [project = {}, chosen] = [projectText, chosenText].map((text) => parseProjectFile('p.yaml', text)?.keys);
  checkRunWithin(project, { ...project, ...chosen });
}

test.each([
  ['verify: make', 'verify: "true"'],
  ['verify: make', 'workspace: shared'],
  ['verify: make', 'directory: docs'],
  ['env: {STRICT: 1}', 'env: {STRICT: 0}'],
  ['setup: make', 'setup: rm Makefile'],
  ['setup: make', 'setupInputs: [README.md]'],
  ['testReport: a.xml', 'testReport: false'],
  ['sandbox: strict', 'sandboxHosts: [a.test]'],
  ['sandbox: auto', 'sandbox: off'],
  ['sandboxPaths: [~/.a]', 'sandboxPaths: [~/.a, ~/.b]'],
  ['secondPass: true', 'secondPass: false'],
  ['secondPass: false', 'secondPass: true'],
  ['review: {when: findings}', 'secondPass: true'],
  ['review: {model: opus}', 'review: {model: haiku}'],
])('with %s, a model cannot choose %s', (project, chosen) => {
  expect(() => check(project, chosen)).toThrow(`overrides \`${chosen.split(':')[0]}\``);
});

test.each([
  ['sandbox', 'strict', 'auto'],
  ['review', 'true', '{when: findings}'],
  ['review', '{when: findings}', 'false'],
  ['testChanges', 'hold', 'allow'],
  ['checkChanges', 'hold', 'allow'],
  ['hardBudget', 'true', 'false'],
  ['setupInputs', '[a, b]', '[a]'],
  ['setupInputs', 'false', '[a]'],
  ['pr', 'true', 'false'],
  ['pushUnfinished', 'false', 'true'],
  ...['agents', 'budgetUsd', 'budgetTokens', 'timeout', 'maxTurns', 'maxFileSize'].map((key) => [key, '1', '2']),
])('a model can tighten `%s` to %s, but not loosen it to %s', (key, tight, loose) => {
  expect(() => check(`${key}: ${tight}`, `${key}: ${loose}`)).toThrow(`overrides \`${key}\``);
  expect(() => check(`${key}: ${loose}`, `${key}: ${tight}`)).not.toThrow();
  expect(() => check('', `${key}: ${loose}`)).not.toThrow();
});

test.each(['sandbox: off', 'sandboxPaths: [~/.a]'])('a model has %s only if the user has chosen it', (keys) => {
  expect(() => check('', keys)).toThrow(`overrides \`${keys.split(':')[0]}\`, which only the user may do`);
  expect(() => check(keys, keys)).not.toThrow();
  expect(() => check(keys, 'sandbox: auto\nsandboxPaths: []')).not.toThrow();
});

test('a model cannot make the budget of the project soft', () => {
  expect(() => check('budgetUsd: 1', 'hardBudget: false')).toThrow('overrides `hardBudget`');
});

test.each([
  ['', 'remote: origin'],
  ['remote: build', 'remote: origin'],
])('with "%s", a model cannot send a run to other machines with %s', (project, chosen) => {
  expect(() => check(project, chosen)).toThrow('only the user may set');
  expect(() => check(chosen, chosen)).not.toThrow();
});

function checkGoal({ file = '', project = '', saved = '' }): void {
  const besides = { given: {}, otherwise: {}, project: parseProjectFile('p.yaml', project)?.keys ?? {} };
  checkGoalWithin(besides, planWith(`criteria: [A, B], ${file}`, besides).runGoal, planWith(saved).runGoal);
}

test.each([
  { project: 'tester: true', file: 'tester: false', error: "the user's `tester`" },
  { project: 'tester: {model: opus}', file: 'tester: {model: haiku}', error: "the user's `tester`" },
  { project: 'planner: false', file: 'planner: true', error: "the user's `planner`" },
  { file: 'tester: {executor: "exec: yes"}', error: 'a program as `tester`' },
  { file: 'tester: {executor: "acp: yes"}', error: 'a program as `tester`' },
  { file: 'planner: {executor: "exec: yes"}', error: 'a program as `planner`' },
  { saved: 'criteria: [A]', file: 'tester: false', error: "the user's `tester`" },
  { saved: 'criteria: [A, C]', file: '', error: 'removes or rewords' },
])("a model's file cannot have $file after $project or $saved", (keys) => {
  expect(() => checkGoal(keys)).toThrow(keys.error);
});

test.each([
  { project: 'tester: {executor: "exec: yes"}', file: 'tester: true' },
  { saved: 'criteria: [B], tester: {executor: "exec: yes"}', file: 'tester: {executor: "exec: yes"}' },
  { file: 'tester: false' },
])("a model's file can have $file after $project or $saved", (keys) => {
  expect(() => checkGoal(keys)).not.toThrow();
});
