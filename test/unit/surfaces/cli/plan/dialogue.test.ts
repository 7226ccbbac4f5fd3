import { expect, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { confirmPlan } from '#surfaces/cli/plan/dialogue.ts';

/** An answer, or what another window writes to the file before the next answer. */
type Input = string | { readonly file: string };

/** The editor writes `edits` in turn, and a revision appends its words. A file that contains "bad" is invalid. */
async function converse(inputs: readonly Input[], edits: readonly string[] = []) {
  const [answers, remaining] = [[...inputs], [...edits]];
  const screen: string[] = [];
  let file = 'first';
  const ask = async (): Promise<string | undefined> => {
    const next = answers.shift();
    if (typeof next !== 'object') return next;
    ({ file } = next);
    return ask();
  };
  const confirmed = await confirmPlan(
    { print: (lines) => screen.push(...lines.filter(Boolean)), ask },
    {
      check: async () => {
        if (file.includes('bad')) throw new SwarmError('BAD_INPUT', `invalid: ${file}`);
        return { text: file, overview: [file], details: [`prompts of ${file}`] };
      },
      edit: async () => {
        file = remaining.shift() ?? file;
      },
      revise: async (text) => {
        if (text === 'fail') throw new SwarmError('BAD_INPUT', 'no answer');
        file += ` ${text}`;
      },
      report: ({ message }) => screen.push(message),
    },
  );
  return { runs: confirmed?.text, screen };
}

test.each([
  { why: 'runs', inputs: [' Run '], runs: 'first', screen: ['first'] },
  { why: 'quits', inputs: ['q', 'r'], screen: ['first'] },
  { why: 'starts nothing on Enter, stray text or the end of input', inputs: ['', 'y', 'rr'], screen: ['first'] },
  { why: 'shows the prompts', inputs: ['s', 'q'], screen: ['first', 'prompts of first'] },
  { why: 'shows a revision', inputs: ['v', 'more', 'r'], runs: 'first more', screen: ['first', 'first more'] },
  { why: 'returns from an empty revision', inputs: ['v', ' ', 'r'], runs: 'first', screen: ['first'] },
  {
    why: 'keeps the plan if a revision fails',
    inputs: ['v', 'fail', 'r'],
    runs: 'first',
    screen: ['first', 'no answer', 'first'],
  },
  {
    why: 'does not run an invalid edit',
    inputs: ['e', 'r', 'e', 'r'],
    edits: ['bad', 'fixed'],
    runs: 'fixed',
    screen: ['first', 'invalid: bad', 'invalid: bad', 'fixed'],
  },
  {
    why: 'does not run what it has not shown',
    inputs: [{ file: 'other' }, 'r', 'q'],
    screen: ['first', 'The file has changed since it was shown.', 'other'],
  },
])('the dialogue $why', async ({ edits, inputs, runs, screen }) => {
  expect(await converse(inputs, edits)).toEqual({ runs, screen });
});
