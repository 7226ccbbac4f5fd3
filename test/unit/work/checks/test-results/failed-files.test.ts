import { expect, test } from 'vitest';
import { Checkout } from '#work/checks/test-results/checkout.ts';
import { FailedFileReader } from '#work/checks/test-results/failed-files.ts';

const REQUIRE = "Error: Cannot find module '../a.js'\nRequire stack:\n- /checkout/t/a.js\n- /checkout/mocha.js";

test.each([
  { why: 'vitest', tests: 1, output: ' FAIL  t/a.js [ t/a.js ]', files: ['t/a.js'] },
  { why: 'jest', tests: 1, output: 'FAIL t/a.js\n  ● Test suite failed to run', files: ['t/a.js'] },
  { why: 'pytest', tests: 1, output: 'ERROR t/test_a.py', files: ['t/test_a.py'] },
  { why: 'Go', tests: 1, output: './a_test.go:6:2: undefined: C\n    b_test.go:6: wrong', files: ['a_test.go'] },
  {
    why: 'rustc',
    tests: 0,
    output: 'warning: x\n --> t/b.rs:1:1\nerror[E0425]: y\n --> t/a.rs:2:9',
    files: ['t/a.rs'],
  },
  { why: 'mocha', tests: 0, output: REQUIRE, files: ['t/a.js'] },
  { why: 'a test that logs an error', tests: 1, output: REQUIRE, files: [] },
  { why: 'a linter', tests: 0, output: '/checkout/t/a.js\n  1:1  error  Missing semicolon', files: [] },
])('the output of $why has the failed files $files', ({ files, output, tests }) => {
  const reader = new FailedFileReader(new Checkout('/checkout'));
  reader.write(output);
  expect(reader.end(tests)).toEqual(files);
});
