import { expect, test } from 'vitest';
import { collectFindings } from '#domain/findings/collect.ts';
import { checkSchema, readCheck } from '#work/attempt/goal/tester-answer.ts';
import { keptAnswer } from '#work/executors/results/agent-result.ts';

const CHECK_SCHEMA = checkSchema({ criteria: [] });

const AUTHOR = { id: 'x', result: { concerns: ['slow'] } };

const ASKED = {
  id: 'f00',
  commit: 'c',
  tree: 't',
  criteria: [{ id: 'a', text: 'It works.' }],
  task: 'check',
  findings: collectFindings([AUTHOR]),
  whyUnproven: undefined,
} as const;
const MET = { id: 'a', status: 'met', evidence: 'ran it' };
const line = (...criteria: readonly object[]): string => `VERDICT f00: ${JSON.stringify({ criteria })}`;

const SLOW = { summary: 'It is slow.', evidence: 'ran it' };
const read = (fields: object, asked = {}) =>
  readCheck({ output: '', structured: { criteria: [MET], ...fields } }, { ...ASKED, ...asked });

test('only known criteria and findings are reported, with the text of the plan', () => {
  const criteria = [
    { ...MET, text: 'Anything.' },
    { ...MET, id: 'b' },
  ];
  const answers = ['x#1', 'y#1'].map((id) => ({ id, state: 'absent' }));
  const findings = [{ summary: 'docs', kind: 'older-fault' }];
  expect(read({ criteria, answers, findings })).toMatchObject({
    kind: 'completed',
    output: 'a: met\n  ran it\nnot covered by a criterion: docs',
    result: {
      check: { criteria: [{ ...MET, text: 'It works.' }] },
      findings: [{ id: 'x#1', is: 'absent' }, { summary: 'docs' }],
    },
  });
});

test.each([
  { why: 'a new defect', fields: { findings: [{ ...SLOW, kind: 'defect' }] }, defects: [SLOW] },
  {
    why: 'a concern that is a defect',
    fields: { answers: [{ id: 'x#1', state: 'reproduced', kind: 'defect', evidence: 'ran it' }] },
    defects: [{ ...SLOW, summary: 'slow' }],
  },
  { why: 'no older fault', fields: { findings: [{ ...SLOW, kind: 'older-fault' }] } },
  { why: 'no defect without evidence', fields: { findings: [{ summary: 'A guess.', kind: 'defect' }] } },
  { why: 'nothing for the minimal answer', fields: {} },
])('the defects of a check have $why', ({ defects, fields }) => {
  const criteria = [{ ...MET, text: 'It works.' }];
  expect(read(fields).result.check).toEqual({ commit: 'c', tree: 't', criteria, defects });
});

test.each([
  { why: 'a list of defects', fields: { defects: [SLOW] }, error: /^verdict: .*"defects"/ },
  { why: 'a finding without a kind', fields: { findings: [{ ...SLOW, status: 'defect' }] }, error: /kind: .*"defect"/ },
])('$why is rejected, so that no finding is lost', ({ error, fields }) => {
  expect(read(fields)).toEqual({ errors: [expect.stringMatching(error)] });
});

test('the minimal answer leaves an earlier defect open', () => {
  const state = { is: 'reproduced', task: 'check', role: 'tester', commit: 'b' };
  const findings = [{ ...SLOW, id: 'check#1', kind: 'defect', severity: 'medium', raisedBy: state, state }];
  expect(read({}, { findings })).toMatchObject({
    kind: 'completed',
    result: { findings: [], check: { defects: [SLOW] } },
  });
});

test('the report says what the limits have cut', () => {
  const findings = Array.from({ length: 65 }, (_, at) => ({ summary: `fault ${at}`, kind: 'older-fault' }));
  const { result } = read({ criteria: [{ ...MET, evidence: 'x'.repeat(3_000) }], findings });
  expect(result.check.criteria).toMatchObject([{ evidence: `${'x'.repeat(2_047)}…` }]);
  expect(result.findings.at(-1).summary).toBe('6 more findings were omitted');
});

test('a verdict may have evidence of full size for the most criteria', () => {
  const criteria = Array.from({ length: 50 }, (_, at) => ({ id: `c${at}`, text: 'It works.' }));
  const answer = line(...criteria.map(({ id }) => ({ ...MET, id, evidence: '"'.repeat(2_048) })));
  const output = keptAnswer(`${'log\n'.repeat(200_000)}${answer}`, { answerSchema: CHECK_SCHEMA });
  expect(readCheck({ output }, { ...ASKED, criteria })).toMatchObject({ kind: 'completed' });
});

test.each(['unmet', 'blocked'])('%s parks the task', (status) => {
  const reading = readCheck({ output: line({ ...MET, status }) }, ASKED);
  expect(reading).toMatchObject({ next: 'park', code: 'GOAL_UNMET', reason: `0 of 1 criteria met: a is ${status}` });
});

test.each([
  { why: 'prose', output: 'All met.' },
  { why: 'another marker', output: line(MET).replace('f00', 'f01') },
  { why: 'two verdict lines', output: `${line(MET)}\n${line(MET)}` },
  { why: 'broken JSON', output: line(MET).slice(0, -1) },
  { why: 'an unknown status', output: line({ ...MET, status: 'passed' }) },
])('$why is no answer', ({ output }) => {
  expect(readCheck({ output }, ASKED)).toEqual({ errors: [expect.any(String)] });
});

test.each([
  { why: 'no verdict', output: line() },
  { why: 'several verdicts', output: line(MET, MET) },
  { why: 'no evidence', output: line({ ...MET, evidence: ' ' }) },
])('a criterion with $why is blocked unless that is corrected', ({ output, why }) => {
  expect(readCheck({ output }, ASKED)).toMatchObject({
    errors: [`"a" has ${why}`],
    fallback: { code: 'GOAL_UNMET', result: { check: { criteria: [{ status: 'blocked' }] } } },
  });
});

test('the schema offers findings and answers, and suits strict structured output', () => {
  expect(Object.keys(CHECK_SCHEMA.properties)).toEqual(['criteria', 'findings', 'answers']);
  expect(CHECK_SCHEMA).toMatchObject({
    additionalProperties: false,
    required: ['criteria'],
    properties: {
      criteria: { items: { additionalProperties: false, required: ['id', 'status', 'evidence'] } },
      findings: { items: { additionalProperties: false, required: ['summary', 'evidence', 'kind'] } },
      answers: { items: { additionalProperties: false, required: ['id', 'state'] } },
    },
  });
});

test('the limit of defects keeps the serious ones, and an unknown severity counts as none', () => {
  const defect = (summary, severity) => ({ summary, severity, evidence: 'ran it', kind: 'defect' });
  const many = Array.from({ length: 20 }, (_, at) => defect(`d${at}`, 'major'));
  const { check, findings } = read({ findings: [...many, defect('loses data', 'high')] }).result;
  expect([check.defects.length, check.defects[0].summary]).toEqual([20, 'loses data']);
  expect(findings.flatMap(({ severity }) => severity ?? [])).toEqual(['high']);
});

test('an answer of a tester that has run nothing closes no finding', () => {
  const fields = { criteria: [{ ...MET, status: 'blocked' }], answers: [{ id: 'x#1', state: 'absent' }] };
  expect(read(fields, { whyUnproven: 'idle' }).result.findings).toEqual([]);
});
