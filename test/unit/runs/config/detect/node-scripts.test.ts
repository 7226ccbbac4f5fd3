import { expect, test } from 'vitest';
import { testScriptOf } from '#runs/config/detect/node-scripts.ts';

test.each([
  'vitest',
  'jest --watchAll=false',
  'jest --watchman',
  'ng test --watch=false',
  'npm test -w packages/a',
  'echo "use --watch to watch" && mocha',
  'npm test',
])('%s runs once', (script) => {
  const scripts = { test: script, 'test:watch': 'jest --watch' };
  expect(testScriptOf({ scripts })).toMatchObject({ kind: 'found', name: 'test', needsCi: false });
});

test.each([
  ['echo "Error: no test specified" && exit 1', 'placeholder'],
  ['echo no tests', 'placeholder'],
  ['', 'placeholder'],
  ['jest --watch', 'watches'],
  ['tsc && node --test --watch', 'watches'],
  ['vitest watch', 'watches'],
  ['mocha -w', 'watches'],
  ['ng test', 'watches'],
  ['npm run test:watch', 'watches'],
])('%s is not used, and another script is', (script, problem) => {
  const scripts = { test: script, 'test:watch': 'jest --watchAll' };
  expect(testScriptOf({ scripts })).toMatchObject({ problem: expect.stringContaining(problem) });
  expect(testScriptOf({ scripts: { ...scripts, 'test:ci': 'jest' } })).toMatchObject({ name: 'test:ci' });
});

test('react-scripts runs once only in CI', () => {
  expect(testScriptOf({ scripts: { test: 'react-scripts test' } })).toMatchObject({ needsCi: true });
});

test.each([null, 'test', ['test'], { test: 1 }])('scripts of %j have no test', (scripts) => {
  expect(testScriptOf({ scripts }).kind).toBe('missing');
});
