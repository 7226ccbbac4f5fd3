import { expect, test } from 'vitest';
import { Checkout } from '#work/checks/test-results/checkout.ts';
import { withReportRequest } from '#work/checks/test-results/report-request.ts';

const scripts = {
  test: 'nyc --reporter=text mocha --reporter dot',
  all: 'eslint . && npm run unit',
  unit: 'jest',
  linted: 'jest && eslint .',
  loop: 'npm run loop',
};

class Package extends Checkout {
  override read(path: string): string | undefined {
    return path === 'package.json' ? JSON.stringify({ scripts }) : undefined;
  }
}

test.each([
  ['npm test', ' -- --reporter=xunit --reporter-options=output=/r'],
  ['npm run all', ' -- -- --json --outputFile=/r'],
  ['npm run unit -- cart', ' --json --outputFile=/r'],
  ['npm run loop; pnpm unit', ' --json --outputFile=/r'],
  ['pnpm unit', ' --json --outputFile=/r'],
  ['tsc && npx vitest run', ' --reporter=default --reporter=junit --outputFile.junit=/r'],
  ['python3 -m pytest -k "a or (b)"', ' --junitxml=/r -o junit_family=xunit1 --continue-on-collection-errors'],
  ['node --test', ' --test-reporter=tap --test-reporter-destination=/r'],
  ['go vet ./... && go test ./...', ' -json'],
  ['cargo test', ' --no-fail-fast'],
  ...[
    ...['npm run linted', 'npm run loop', 'npm test --workspaces', 'cd web && npm test', 'make test', 'pytest && jest'],
    'npm run linted && npm run unit',
    ...['jest | tee log', 'jest >log', 'jest # all', '(jest)', 'if true; then jest; fi', 'jest --json', ''],
    ...['node --test a.js', 'cargo test -- --nocapture', 'go test . -args x', 'go test $(go list ./...)'],
  ].map((command) => [command, '']),
])('%j gets the arguments %j', (command, added) => {
  expect(withReportRequest(command, { checkout: new Package('/checkout'), file: '/r' })).toBe(command + added);
});
