import { expect, test } from 'vitest';
import { collectFindings } from '#consensus/tasks/findings/collect.ts';
import { checkSchema, readCheck } from '#work/attempt/goal/tester-answer.ts';
import { keptAnswer } from '#work/executors/results/agent-result.ts';

const CHECK_SCHEMA = checkSchema({ criteria: [] });

const AUTHOR = { id: 'x', result: { concerns: ['slow'] } };
const after = (check) => collectFindings([AUTHOR, { id: 'check', submittedIndex: 1, result: { check } }]);

const ASKED = {
  id: 'f00',
  commit: 'c',
  tree: 't',
  criteria: [{ id: 'a', text: 'It works.' }],
  task: 'check',
  isModel: true,
  findings: collectFindings([AUTHOR]),
  whyUnproven: undefined,
} as const;
const MET = { id: 'a', status: 'met', evidence: 'ran it' };
const line = (...criteria: readonly object[]): string => `VERDICT f00: ${JSON.stringify({ criteria })}`;

test('only known criteria and concerns are reported, with the text of the plan', () => {
  const criteria = [
    { ...MET, text: 'Anything.' },
    { ...MET, id: 'b' },
  ];
  const structured = { criteria, uncovered: ['docs', ' '], resolvedConcerns: ['x#1', 'y#1'] };
  expect(readCheck({ output: '', structured }, ASKED)).toMatchObject({
    kind: 'completed',
    output: 'a: met\n  ran it\nnot covered by a criterion: docs',
    result: { check: { criteria: [{ ...MET, text: 'It works.' }], uncovered: ['docs'], resolvedConcerns: ['x#1'] } },
  });
});

const SLOW = { summary: 'It is slow.', evidence: 'ran it' };
const NOTHING = { uncovered: [], resolvedConcerns: [] };

test.each([
  { why: 'a defect', findings: [{ ...SLOW, status: 'defect' }], lists: { defects: [SLOW] } },
  {
    why: 'a concern that is a defect',
    findings: [{ ...SLOW, status: 'defect', concerns: ['x#1'] }],
    lists: { defects: [{ ...SLOW, concerns: ['x#1'] }] },
  },
  {
    why: 'a problem outside the goal',
    findings: [{ ...SLOW, status: 'outside-goal', concerns: ['unknown#1'] }],
    lists: { uncovered: ['It is slow.\nran it'] },
  },
  {
    why: 'a concern outside the goal',
    findings: [{ ...SLOW, status: 'outside-goal', concerns: ['x#1'] }],
    lists: { confirmedConcerns: [['x#1']] },
  },
  {
    why: 'a resolved concern',
    findings: [{ status: 'resolved', concerns: ['x#1'] }],
    lists: { resolvedConcerns: ['x#1'] },
  },
  {
    why: 'a concern with two findings, as the worse one',
    findings: ['resolved', 'defect'].map((status) => ({ ...SLOW, status, concerns: ['x#1'] })),
    lists: { defects: [{ ...SLOW, concerns: ['x#1'] }] },
  },
])('the findings report $why', ({ findings, lists }) => {
  const criteria = [{ ...ASKED.criteria[0], coveredBy: ['x'] }];
  const { result } = readCheck({ output: '', structured: { criteria: [MET], findings } }, { ...ASKED, criteria });
  const verdicts = [{ ...MET, text: 'It works.' }];
  expect(result.check).toEqual({ commit: 'c', tree: 't', criteria: verdicts, ...NOTHING, ...lists });
});

test('in the fields of earlier releases, defects are merged by summary, need evidence, and take their concerns with them', () => {
  const findings = ['x#1', 'x#2', 'x#3', 'x#4'].map((id) => ({ ...ASKED.findings[0], id }));
  const structured = {
    criteria: [MET],
    defects: [
      { summary: 'No default.', evidence: 'ran it', concerns: ['x#1', 'y#1'] },
      { summary: 'No default.', evidence: 'ran it again' },
      { summary: 'A guess.' },
    ],
    confirmedConcerns: [['x#1', 'x#2', 'x#3'], 'x#4'],
    resolvedConcerns: ['x#1', 'x#4'],
  };
  const check = {
    defects: [{ summary: 'No default.', evidence: 'ran it\nran it again', concerns: ['x#1'] }],
    uncovered: ['A guess.'],
    confirmedConcerns: [['x#2', 'x#3'], ['x#4']],
    resolvedConcerns: [],
  };
  expect(readCheck({ output: '', structured }, { ...ASKED, findings })).toMatchObject({
    kind: 'completed',
    result: { summary: '1 of 1 criteria met, but with 1 defect', check },
  });
});

test('the report says what the limits have cut', () => {
  const uncovered = Array.from({ length: 25 }, (_, at) => `gap ${at}`);
  const structured = { criteria: [{ ...MET, evidence: 'x'.repeat(3_000) }], uncovered };
  const check = {
    criteria: [{ evidence: `${'x'.repeat(2_047)}…` }],
    uncovered: [...uncovered.slice(0, 19), '6 more findings were omitted'],
  };
  expect(readCheck({ output: '', structured }, ASKED)).toMatchObject({ result: { check } });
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
  expect(CHECK_SCHEMA.additionalProperties).not.toBe(false);
  expect(CHECK_SCHEMA).toMatchObject({
    required: ['criteria'],
    properties: {
      criteria: { items: { additionalProperties: false, required: ['id', 'status', 'evidence'] } },
      findings: { items: { required: ['summary', 'evidence'] } },
      answers: { items: { additionalProperties: false, required: ['id', 'state'] } },
    },
  });
});

const checkWith = (findings, asked = {}) =>
  readCheck({ output: '', structured: { criteria: [{ ...MET, status: 'blocked' }], findings } }, { ...ASKED, ...asked })
    .result.check;

test('the limit of defects keeps the serious ones, and an unknown severity counts as none', () => {
  const defect = (summary, severity) => ({ summary, severity, evidence: 'ran it', status: 'defect' });
  const many = Array.from({ length: 20 }, (_, at) => defect(`d${at}`, 'major'));
  const { defects, severities, uncovered } = checkWith([...many, defect('loses data', 'high')]);
  expect([defects[0].summary, uncovered]).toEqual(['loses data', ['d19\nran it']]);
  expect(severities).toEqual([{ finding: 'loses data', severity: 'high' }]);
});

const CORNER = { summary: 'Corner', evidence: 'ran it', status: 'outside-goal', severity: 'low' };
const RESOLVED = { status: 'resolved', concerns: ['check#1'] };

test.each([
  { why: 'stays if it is not mentioned', findings: [], uncovered: ['Corner\nran it'] },
  { why: 'goes if it is resolved', findings: [RESOLVED], uncovered: [] },
  { why: 'stays if nothing was executed', findings: [RESOLVED], whyUnproven: 'idle', uncovered: ['Corner\nran it'] },
  { why: 'appears once if it is repeated', findings: [{ ...CORNER, evidence: 'again' }], uncovered: ['Corner\nagain'] },
])('a finding of the earlier check $why', ({ findings, uncovered, whyUnproven }) => {
  const earlier = after(checkWith([CORNER]));
  expect(checkWith(findings, { findings: earlier, whyUnproven }).uncovered).toEqual(uncovered);
});

test('a later check keeps confirmed concerns and severities', () => {
  const first = checkWith([CORNER, { ...CORNER, summary: 'Slow', severity: 'high', concerns: ['x#1'] }]);
  expect(first.severities).toEqual([
    { finding: 'x#1', severity: 'high' },
    { finding: 'Corner', severity: 'low' },
  ]);
  expect(checkWith([], { findings: after(first) })).toEqual(first);
});
