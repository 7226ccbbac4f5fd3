import { expect, test } from 'vitest';
import { findWeakenedCi } from '#work/checks/weakened/ci.ts';
import { comparisonOf } from './findings.ts';

const scripts = (lint: string) => ({ scripts: { lint, other: 'tsc' } });
const FILES = {
  '.github/workflows/ci.yml': `jobs:
  web:
    defaults: { run: { working-directory: web } }
    steps:
      - uses: actions/checkout@v4
      - run: echo \${{ matrix.node }}
      - run: npm run lint
  types:
    steps:
      - run: |
          cd docs
          make
      - run: npx tsc`,
  '.github/workflows/broken.yml': 'jobs: [',
  'web/package.json': scripts('eslint .'),
  'tsconfig.json': { compilerOptions: { strict: true } },
};

test.each([
  { why: 'an edited workflow', edits: { '.github/workflows/ci.yml': '' }, finding: 'the definition of CI is changed' },
  { why: 'a deleted workflow', edits: { '.github/workflows/ci.yml': undefined }, finding: 'the definition of CI' },
  { why: 'another service', edits: { '.circleci/config.yml': 'a' }, finding: '.circleci/config.yml:1' },
  {
    why: 'a script that only CI runs',
    edits: { 'web/package.json': scripts('eslint . || true') },
    finding: 'web/package.json',
  },
  {
    why: 'the settings of its tool',
    edits: { 'tsconfig.json': { compilerOptions: { strict: false } } },
    finding: 'strict',
  },
  { why: 'a script that CI does not run', edits: { 'web/package.json': { scripts: { lint: 'eslint .' } } } },
  { why: 'source and templates', edits: { 'web/a.js': 'a', '.github/ISSUE_TEMPLATE/bug.yml': 'a' } },
])('$why', async ({ edits, finding }) => {
  const expected = finding === undefined ? [] : [{ about: 'checks', text: expect.stringContaining(finding) }];
  expect(await findWeakenedCi(comparisonOf(FILES, edits))).toEqual(expected);
});
