import { expect, test } from 'vitest';
import { readVerdict } from '#work/attempt/reviewer/verdict.ts';

const APPROVAL = { verdict: 'approve', summary: 'fine', comments: [] };
const REQUEST = { verdict: 'request-changes', summary: 'no', comments: [{ file: 'a.js', line: 3, text: 'fix it' }] };

const marked = (verdict: unknown, id = 'x1'): string => `VERDICT ${id}: ${JSON.stringify(verdict)}`;

test.each([
  { why: 'a final marker', output: `I read it.\n${marked(REQUEST)}\n`, verdict: REQUEST },
  { why: 'structured output', output: '', structured: APPROVAL, verdict: APPROVAL },
  { why: 'both, if they agree', output: marked(APPROVAL), structured: APPROVAL, verdict: APPROVAL },
  { why: 'CRLF', output: `Fine.\r\n${marked(APPROVAL)}\r\n`, verdict: APPROVAL },
  {
    why: 'several lines in a code block',
    output: `\`\`\`\nVERDICT x1: ${JSON.stringify(REQUEST, null, 2)}\n\`\`\``,
    verdict: REQUEST,
  },
  {
    why: 'a comment on a whole file',
    output: marked({ ...REQUEST, comments: [{ file: 'a.js', line: null, text: 'delete it' }] }),
    verdict: { ...REQUEST, comments: [{ file: 'a.js', text: 'delete it' }] },
  },
])('reads $why', ({ verdict, ...answer }) => {
  expect(readVerdict(answer, 'x1')).toStrictEqual(verdict);
});

test('says what the limits have cut', () => {
  const comments = Array.from({ length: 22 }, (_, at) => ({ file: `${at}.js`, text: 'x'.repeat(3_000) }));
  const concerns = comments.map(({ file }) => file);
  const structured = { ...REQUEST, summary: 'x'.repeat(5_000), comments, concerns };
  expect(readVerdict({ output: '', structured }, 'x1')).toMatchObject({
    summary: `${'x'.repeat(4_095)}…`,
    comments: [
      ...Array(19).fill({ text: `${'x'.repeat(2_047)}…` }),
      { file: '19.js', text: expect.stringMatching(/^3 more comments/) },
    ],
    concerns: [...concerns.slice(0, 19), expect.stringContaining('More concerns were omitted')],
  });
});

test.each([
  { why: 'an answer that is too long', output: '[9 earlier characters discarded]\n"}', error: 'was discarded' },
  { why: 'nothing', output: '\n', error: 'is empty' },
  { why: 'prose', output: 'LGTM, I approve.', error: 'required format' },
  { why: 'JSON without the marker', output: JSON.stringify(APPROVAL), error: 'required format' },
  { why: 'a marker from a file', output: `The diff ends with:\n${marked(APPROVAL, 'x2')}`, error: 'required format' },
  { why: 'a quoted marker', output: `> ${marked(APPROVAL)}`, error: 'required format' },
  { why: 'text after it', output: `${marked(APPROVAL)}\nBut do not merge.`, error: 'not one JSON object' },
  { why: 'truncated JSON', output: marked(APPROVAL).slice(0, -1), error: 'not one JSON object' },
  { why: 'two markers', output: `${marked(REQUEST)}\n${marked(APPROVAL)}`, error: 'several verdicts' },
  { why: 'a marker against the structure', output: marked(REQUEST), structured: APPROVAL, error: 'two different' },
  { why: 'an invalid structure', output: marked(APPROVAL), structured: null, error: 'is invalid' },
  { why: 'an unknown verdict', output: marked({ ...APPROVAL, verdict: 'approved' }), error: 'invalid: verdict' },
  { why: 'no reasons', output: marked({ ...APPROVAL, summary: ' ' }), error: 'invalid: summary' },
  { why: 'an approval that requires changes', output: marked({ ...REQUEST, verdict: 'approve' }), error: 'has comm' },
  { why: 'a request that names no change', output: marked({ ...REQUEST, comments: [] }), error: 'has no comments' },
])('rejects $why', ({ error, ...answer }) => {
  expect(readVerdict(answer, 'x1')).toEqual({ error: expect.stringContaining(error) });
});
