// usage: node read-report.js REPORT CHECKOUT TIMES
// Prints "<passed> <failed>" from the JSON report of the test runner, and then each failure. Appends the duration of each
// test file to TIMES. Paths are relative to CHECKOUT, in which the tests ran.
import { appendFileSync, readFileSync, realpathSync } from 'node:fs';
import { relative } from 'node:path';

/** Of each end of a long message. The last lines have the command that repeats the test. */
const KEPT_LINES = 20;

const [reportPath, checkout, timesPath] = process.argv.slice(2);
const pathOf = (file) => relative(realpathSync(checkout), file.name);
const report = JSON.parse(readFileSync(reportPath, 'utf8'));
const failures = report.testResults.flatMap((file) => {
  const tests = file.assertionResults
    .filter(({ status }) => status === 'failed')
    .map(({ fullName, failureMessages }) => ({ name: fullName, message: failureMessages.join('\n') }));
  // A file that breaks before its first test (a bad import, a failing hook) has no failed test.
  const broken = file.status === 'failed' && tests.length === 0 ? [{ name: 'the file', message: file.message }] : [];
  return [...tests, ...broken].map((failure) => ({ ...failure, path: pathOf(file) }));
});

for (const file of report.testResults) {
  const seconds = Math.round((file.endTime - file.startTime) / 1_000);
  appendFileSync(timesPath, `${String(seconds).padStart(5)} s  ${pathOf(file)}\n`);
}

console.log(`${report.numPassedTests} ${failures.length}`);
for (const { path, name, message } of failures) {
  console.log(`FAILED: ${path}: ${name}`);
  for (const line of shorten(message)) console.log(`  ${line}`);
}

function shorten(message) {
  const lines = message.split('\n').filter((line) => !/^\s+at .*(\/node_modules\/|node:|<anonymous>\)$)/.test(line));
  return lines.length <= 2 * KEPT_LINES ? lines : [...lines.slice(0, KEPT_LINES), '...', ...lines.slice(-KEPT_LINES)];
}
