import { expect, test } from 'vitest';
import { checkRunWithin } from '../../../../src/runs/config/restrictions.ts';
import { parseProjectFile } from '../../../../src/task-file/project-file.ts';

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
  ['review: {model: opus}', 'review: {model: haiku}'],
])('with %s, a model cannot choose %s', (project, chosen) => {
  expect(() => check(project, chosen)).toThrow(`overrides \`${chosen.split(':')[0]}\``);
});

test.each([
  ['sandbox', 'strict', 'auto'],
  ['sandbox', 'auto', 'off'],
  ['review', 'true', '{when: findings}'],
  ['review', '{when: findings}', 'false'],
  ['testChanges', 'hold', 'allow'],
  ['checkChanges', 'hold', 'allow'],
  ['hardBudget', 'true', 'false'],
  ['setupInputs', '[a, b]', '[a]'],
  ['setupInputs', 'false', '[a]'],
  ['pr', 'true', 'false'],
  ...['agents', 'budgetUsd', 'budgetTokens', 'timeout', 'maxTurns', 'maxFileSize'].map((key) => [key, '1', '2']),
])('a model can tighten `%s` to %s, but not loosen it to %s', (key, tight, loose) => {
  expect(() => check(`${key}: ${tight}`, `${key}: ${loose}`)).toThrow(`overrides \`${key}\``);
  expect(() => check(`${key}: ${loose}`, `${key}: ${tight}`)).not.toThrow();
  expect(() => check('', `${key}: ${loose}`)).not.toThrow();
});
