import { expect, test } from 'vitest';
import { specialistParagraphs } from '#prompts/passages.ts';
import { MAX_OFFER_CHARS, offerOf } from '#work/attempt/goal/agent-offer.ts';
import { replanQuestion } from '#work/attempt/goal/replanner.ts';
import { CheckedLog, found } from '../../../../support/domain/checked-log.ts';
import { GoalLog } from '../../../../support/domain/goal-log.ts';

function questionAfter(end, log = new GoalLog()) {
  log.work('done');
  end(log);
  const goal = log.run('r').plannedGoal ?? expect.unreachable();
  const tasks = () => [...log.machine.tasks.values()];
  const offer = offerOf([{ name: 'writer', description: 'Writes.' }]);
  const { message, read } = replanQuestion({ checkout: '/checkout', goal, record: log.task('r/replan'), tasks }, offer);
  const answer = (output: string) =>
    read({ outcome: 'completed', exitCode: 0, reason: undefined, durationMs: 0, output });
  return { answer, message };
}

test('the planner gets the evidence of unmet criteria', () => {
  expect(questionAfter((log) => log.check(1)).message).toContain('c1 (unmet): c1 holds\nEvidence: ran c1\n\nc2 (met)');
});

test('the planner gets the evidence of defects', () => {
  const { message } = questionAfter((log) => log.findDefect());
  expect(message).toMatch(/has defects.*No default\..*\n {2}Evidence: ran it without a name/s);
});

test('the planner gets the base, and no finding that it is not to repair', () => {
  const findings = [found('Wrong'), found('Corner', { kind: 'regression', severity: 'low' })];
  const log = new CheckedLog({ concerns: ['Slow'] });
  const { message } = questionAfter(() => log.answer({ findings }), log);
  expect(message).toContain(`base is commit ${log.task('r/check').spec.worktree.base}`);
  expect(message.match(/try Wrong|Corner|Slow/g)).toEqual(['try Wrong']);
});

test.each([
  { why: 'the items of a defect', more: { items: ['item-2'] }, quoted: ['body-2'] },
  { why: "the tester's items if a defect names none", more: {}, quoted: ['body-1', 'body-2'] },
])('the planner gets the text of $why', ({ more, quoted }) => {
  const criteria = [1, 2].map((number) => ({ id: `item-${number}`, text: 'Title', coveredBy: ['a'], item: {} }));
  const text = [1, 2].map((number) => `## item-${number}: acme/app#${number}\n\n> body-${number}`).join('\n\n');
  const log = new CheckedLog();
  log.resume({ criteria, text });
  const verdicts = criteria.map(({ id }) => ({ id, status: 'met', evidence: 'ran' }));
  const { message } = questionAfter(() => log.answer({ criteria: verdicts, findings: [found('Wrong', more)] }), log);
  expect(message.match(/(?<=^> )body-\d/gm)).toEqual(quoted);
});

/** The answer of a planner that takes the finding of the only check for a consequence of the goal. */
function noteConsequence({ finding = {}, id = 'check#1', level = undefined, quote = 'c1 holds' }) {
  const log = new CheckedLog({ level });
  const { answer } = questionAfter(() => log.answer({ findings: [found('It is slower', finding)] }), log);
  return { log, outcome: answer(JSON.stringify({ tasks: [], consequences: [{ id, quote }] })) };
}

test.each([
  { level: 15, kind: 'behavior-change' },
  { level: 14, kind: 'defect' },
])('at level $level, a consequence of the goal lands without a repair, as a $kind', ({ kind, level }) => {
  const { log, outcome } = noteConsequence({ level });
  log.ok({ kind: 'complete', ...log.held('replan'), result: outcome.result });
  expect(log.findings).toMatchObject([{ kind, state: { is: 'reproduced', role: 'tester' } }]);
  expect(log.goal.check.defects).toHaveLength(kind === 'defect' ? 1 : 0);
  expect([log.goal.status, log.close(), log.land()]).toEqual(['met', 'landing', 'ok']);
});

test.each([
  { why: 'a severe regression', finding: { kind: 'regression', severity: 'high' }, error: 'too severe' },
  { why: 'a risk to security', finding: { security: true }, error: 'too severe' },
  { why: 'a defect without words of the goal', quote: 'make it slow', error: 'exact words' },
  { why: 'an unknown finding', id: 'check#2', error: 'is not in the block' },
])('$why is no consequence of the goal', ({ error, why: _why, ...given }) => {
  expect(noteConsequence(given).outcome).toMatchObject({ errors: [expect.stringContaining(error)] });
});

test('the planner gets the output of a failed hook', () => {
  const { message } = questionAfter((log) => {
    log.add('a');
    const hook = { hook: 'pre', outcome: 'failed', exitCode: 1, durationMs: 1, stdout: '', stderr: 'no database' };
    log.stop('a', { hooks: [hook] });
  });
  expect(message).toMatch(/output of the failed pre hook.*no database/s);
});

test('the planner gets the prompt, last words and concerns of a blocked task', () => {
  const { message } = questionAfter((log) => {
    log.add('a', {}, { prompt: 'Extend <Parser>.' });
    log.stop('a', {
      output: 'There is no parser.',
      result: { status: 'blocked', summary: '', concerns: ['No tests.'] },
    });
  });
  for (const text of ['a (replaceable)', 'Extend <Parser>.', 'There is no parser.', 'a#1: No tests.'])
    expect(message).toContain(text);
});

test('the planner gets as many agents as fit', () => {
  expect(questionAfter((log) => log.check(1)).message).toContain('agents: [{"name":"writer","description":"Writes."}]');
  const agents = Array.from({ length: 150 }, (_, at) => ({ name: `agent-${at}`, description: 'long\n'.repeat(500) }));
  const { listed, names, omitted } = offerOf(agents);
  expect(specialistParagraphs(listed)[0]?.split('\nagents: ')[1]?.length).toBeLessThanOrEqual(MAX_OFFER_CHARS);
  expect(names.length).toBeGreaterThan(90);
  expect([...names, ...omitted]).toEqual(agents.map(({ name }) => name));
});

test.each([
  ['{"tasks": [], "summary": "Ask the user."}', { result: { summary: 'Ask the user.', proposed: [] } }],
  [
    '{"criteria": [], "tasks": [{"id": "x", "prompt": "Fix.", "acceptance": ["works"], "files": ["../out", "a.js"]}]}',
    { result: { proposed: [{ id: 'x', prompt: 'Fix.\n\nAcceptance criteria:\n- works', files: ['a.js'] }] } },
  ],
  [
    '{"tasks": [{"id": "x", "prompt": "Fix.", "verify": "true"}]}',
    { errors: [expect.stringContaining('a planner may set only')] },
  ],
  ['{"tasks": [{"id": "done", "prompt": "Again."}]}', { errors: [expect.stringContaining('cannot be replaced')] }],
  [
    '{"tasks": [{"id": "x", "prompt": "Fix.", "agent": "writer"}]}',
    { result: { proposed: [{ agentName: 'writer' }] } },
  ],
  [
    '{"tasks": [{"id": "x", "prompt": "Fix.", "agent": "writr"}]}',
    { errors: [expect.stringContaining('did you mean `writer`')] },
  ],
  ['Nothing to do.', { errors: [expect.stringContaining('no JSON object')] }],
])('the answer %s', (output, expected) => {
  expect(questionAfter((log) => log.check(1)).answer(output)).toMatchObject(expected);
});

test('a list that exceeds its limit goes back to the planner, and is not cut', () => {
  const tasks = [{ id: 'x', prompt: 'Fix.', files: Array.from({ length: 65 }, (_, at) => `${at}.js`) }];
  const { answer } = questionAfter((log) => log.check(1));
  expect(answer(JSON.stringify({ tasks }))).toMatchObject({ errors: [expect.stringContaining('more than 64 files')] });
});
