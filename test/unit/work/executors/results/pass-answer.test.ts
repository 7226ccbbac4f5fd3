import { expect, test } from 'vitest';
import { endingOf } from '#work/executors/results/agent-result.ts';

const asked = { secondPass: { findings: [{ id: 'a#1' }] } } as never;
const FINDING = { summary: 'Zero is lost', evidence: 'run 0', kind: 'regression', severity: 'high', state: 'repaired' };
const FIELDS = { status: 'done', summary: 'Ran it.', findings: [FINDING] };
const LINE = JSON.stringify(FINDING);

test.each([
  { why: 'structured output', answer: { text: '', structured: FIELDS } },
  { why: 'the same object as text', answer: { text: JSON.stringify(FIELDS), hasSchema: true } },
  { why: 'a line', answer: { text: `Ran it.\nFINDING: ${LINE}\nDONE` } },
  { why: 'a line after a required marker', answer: { text: `Ran it.\nDONE\nFINDING: ${LINE}`, needsMarker: true } },
  { why: 'Markdown and CRLF', answer: { text: `Ran it.\r\n- **FINDING:** \`${LINE}\`\r\nDONE` } },
])('a finding is read from $why', ({ answer }) => {
  expect(endingOf(answer, asked)).toMatchObject({
    result: { status: 'done', summary: 'Ran it.' },
    search: { findings: [{ is: 'repaired', summary: 'Zero is lost', kind: 'regression' }] },
  });
});

test.each([
  {
    why: 'a finding in words is a suspicion',
    text: 'FINDING: It hangs',
    findings: [{ is: 'suspected', summary: 'It hangs' }],
  },
  {
    why: 'an answer names a given id',
    text: 'ANSWER: {"id":"a#1","state":"absent","of":null}',
    findings: [{ id: 'a#1', is: 'absent' }],
  },
  { why: "another task's finding cannot be closed", text: 'ANSWER: {"id":"b#1","state":"absent"}', findings: [] },
  { why: 'an invalid answer closes nothing', text: 'ANSWER: a#1 is fine', findings: [] },
  { why: '"none" is no item', text: 'FINDING: none\nNOT SEARCHED: Nothing.', findings: [] },
])('$why', ({ findings, text }) => {
  expect(endingOf({ text }, asked).search).toEqual({ findings });
});
