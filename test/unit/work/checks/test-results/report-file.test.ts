import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readReportFile } from '#work/checks/test-results/report-file.ts';
import { RecordedCheckout, recorded } from './recorded.ts';

const directory = mkdtempSync(join(tmpdir(), 'reports-'));
afterAll(() => rmSync(directory, { recursive: true }));

async function read(content: string | Buffer) {
  writeFileSync(join(directory, 'report'), content);
  return (await readReportFile(join(directory, 'report'), new RecordedCheckout())).run;
}

test.each([
  ['report-node', 'math > division > rounds #1 (down)'],
  ['report-vitest', 'test/math.test.mjs > math > division > rounds #1 (down)'],
  ['report-mocha', 'test/math.test.js > math division > rounds #1 (down)'],
  ['report-pytest', 'tests.test_math.TestMath > test_rounds'],
  ['node20-tap-failed', 'math > division > rounds #1 (down)'],
])('%s, also with a byte order mark, CRLF or UTF-16', async (name, failure) => {
  const text = recorded(name);
  const run = await read(text);
  expect(run.counts).toEqual({ passed: 2, failed: 1, skipped: 1 });
  expect(run.tests).toContainEqual({ status: 'failed', name: failure });
  expect(await read(`\uFEFF${text.replaceAll('\n', '\r\n')}`)).toEqual(run);
  expect(await read(Buffer.from(`\uFEFF${text}`, 'utf16le'))).toEqual(run);
});

test('a file without tests is no test in the report of node:test', async () => {
  expect((await read(recorded('report-node-blank-file'))).counts).toEqual({ passed: 0, failed: 0, skipped: 0 });
});

test('a failure message may be long, and output may look like a test', async () => {
  const failure = `<failure message="${'x'.repeat(300_000)}"/><system-out><![CDATA[<testcase name="b"/>]]></system-out>`;
  const run = await read(`<testsuite><testcase name="a">${failure}</testcase></testsuite>`);
  expect(run.tests).toEqual([{ status: 'failed', name: 'a' }]);
});

test('a failure may have the references that mocha writes for colours and broken text, also across chunks', async () => {
  const failure = `<failure>${'&#x1B;&#xD83D;x'.repeat(10_000)}</failure>`;
  const run = await read(`<testsuite><testcase name="a">${failure}</testcase></testsuite>`);
  expect(run.tests).toEqual([{ status: 'failed', name: 'a' }]);
});

test('the report of jest lists a file that does not load as a failure', async () => {
  const assertionResults = ['passed', 'pending'].map((status) => ({ ancestorTitles: ['cart'], status, title: status }));
  const testResults = [
    { name: '/checkout/a.test.js', status: 'passed', assertionResults },
    { name: '/checkout/b.test.js', status: 'failed', assertionResults: [] },
  ];
  expect((await read(JSON.stringify({ numFailedTestSuites: 1, testResults }))).tests).toEqual([
    { status: 'passed', name: 'a.test.js > cart > passed' },
    { status: 'skipped', name: 'a.test.js > cart > pending' },
    { status: 'failed', name: 'b.test.js' },
  ]);
});

test.each([
  ['\n', 'the file is empty'],
  ['{"tests": 3}', 'neither JUnit XML nor TAP'],
  ['<?xml version="1.0"?>\n<coverage/>', 'line 2: expected <testsuites> or <testsuite>, got <coverage>'],
  ['<?xml version="1.0"?>', 'no <testsuites> or <testsuite> element'],
  ['<testsuite>\n<testcase name="a"/>', 'line 2: Unclosed root tag'],
  ['<!DOCTYPE t [<!ENTITY e "x">]><testsuite><testcase name="&e;"/></testsuite>', 'Invalid character entity'],
  ['1..3\nok 1\n', 'it plans 3 tests but has 1'],
  ['TAP version 13\nok 1\n', 'it has no plan'],
  ['1..2\nok 1\nBail out! no database\n', 'aborted: Bail out! no database'],
])('rejects %j', (content, cause) => expect(read(content)).rejects.toThrow(cause));
