import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { customClient } from '#work/executors/agent-cli/custom/client.ts';
import { splitWords } from '#work/executors/agent-cli/custom/split-words.ts';
import { CLIENT, setUpClient } from '../setup.ts';

describe('a command line', () => {
  test('is split as a shell splits it', async () => {
    const piece = fc.constantFrom(
      'a',
      ' ',
      '  ',
      '\t',
      "'b c'",
      '"d  e"',
      '"\\" \\x"',
      '\\ ',
      "\\'",
      '{folder}',
      '=',
      '-',
      '""',
    );
    const samples = await fc.sample(fc.array(piece, { maxLength: 9 }), { numRuns: 200, seed: 19 });
    const lines = samples.map((all) => all.join(''));
    // One shell for all of them: each line becomes its words, one a line, and an empty line.
    const script = lines.map((line) => `set -- ${line}\nfor word; do printf '<%s>\\n' "$word"; done; echo`).join('\n');
    const split = execFileSync('sh', ['-c', script], { encoding: 'utf8' });
    expect(lines.map((line) => [...splitWords(line).map((word) => `<${word}>`), '\n'].join('\n')).join('')).toBe(split);
  });

  test.each([
    { line: 'exec: agent "open', why: /quote/ },
    { line: 'exec: agent > log', why: /">" is not supported because the command does not run in a shell/ },
    { line: 'exec: agent "$HOME"', why: /"\$"/ },
    { line: 'exec: ~/bin/agent', why: /"~"/ },
    { line: 'exec: ', why: /does not specify a program/ },
    { line: 'exec: agent {prompt}', why: /\{prompt\}.*\{promptFile\}, \{folder\}, \{model\}, \{session\}/ },
  ] as const)('is refused with the reason: $line', ({ line, why }) => {
    expect(() => customClient(line)).toThrow(why);
  });
});

describe('any other agent', () => {
  test('is blocked although a long log follows its marker', async () => {
    const lines = ['Tried.', 'BLOCKED: no database', '```', ...Array(100).fill('refused '.repeat(100)), '```'];
    const { result } = await setUpClient(customClient(`exec: ${CLIENT}`), [{ lines }]).execute({});
    expect(result).toMatchObject({ status: 'blocked', summary: expect.stringMatching(/^no database\n.*…$/s) });
  });

  test('gets its prompt in a file, and prints its result', async () => {
    const client = customClient(`exec: ${CLIENT} --prompt-file={promptFile} --in "{folder}" --model {model}`);
    const setup = setUpClient(client, [{ lines: ['I look.', 'The roses are pruned.'] }]);
    const model = 'my model; touch x';
    expect(await setup.execute({ model })).toEqual({
      outcome: 'completed',
      exitCode: 0,
      reason: undefined,
      output: 'I look.\nThe roses are pruned.',
      durationMs: expect.any(Number),
    });
    const [call] = setup.calls();
    expect(call?.args.slice(1)).toEqual(['--in', setup.folder, '--model', model]);
    expect(call?.files[call.args[0] ?? '']).toMatch(/^task: {"prompt":"prune the roses"}$/m);
    expect(call?.stdin).toBe('');
  });

  test('reads it from standard input otherwise, and fails with its exit code', async () => {
    const setup = setUpClient(customClient(`exec: ${CLIENT}`), [{ stderr: 'no roses here\n', exit: 3 }]);
    expect(await setup.execute()).toMatchObject({
      outcome: 'failed',
      exitCode: 3,
      next: 'retry',
      reason: expect.stringMatching(/exit code 3: no roses here/),
    });
    expect(setup.calls()[0]?.stdin).toContain('prune the roses');
  });

  test('is blocked even if further output follows its marker', async () => {
    const setup = setUpClient(customClient(`exec: ${CLIENT}`), [{ lines: ['I look.', 'BLOCKED: no shears', 'Bye.'] }]);
    expect((await setup.execute()).result).toEqual({ status: 'blocked', summary: 'no shears\nBye.' });
  });

  test.each([
    { line: 'BLOCKED: no access', end: { outcome: 'completed', result: { status: 'blocked', summary: 'no access' } } },
    { line: 'QUESTION: Which?', end: { outcome: 'completed', result: { status: 'question', summary: 'Which?' } } },
    { line: 'DONE', end: { outcome: 'failed', next: 'retry' } },
    { line: 'NO CHANGES: pruned already', end: { outcome: 'failed', next: 'retry' } },
  ])('that exits with 1 after "$line" has the outcome $end.outcome', async ({ end, line }) => {
    const setup = setUpClient(customClient(`exec: ${CLIENT}`), [{ lines: ['I look.', line], exit: 1 }]);
    expect(await setup.execute()).toMatchObject({ ...end, exitCode: 1 });
  });

  test('that exits with 1 as a reviewer has failed, whatever it prints', async () => {
    const setup = setUpClient(customClient(`exec: ${CLIENT}`), [{ lines: ['BLOCKED: no access'], exit: 1 }]);
    const consultation = { rules: ['Review.'], message: 'the diff' };
    expect(await setup.execute({ consultation })).toMatchObject({ outcome: 'failed' });
  });

  test('can continue its session', async () => {
    const work = { lines: ['done'] };
    const setup = setUpClient(customClient(`exec: ${CLIENT} {session}`), [work, work]);
    const worktree = { verify: undefined };
    await setup.execute({ worktree });
    await setup.execute({ worktree, followUp: 'one more' });
    const [first, second] = setup.calls();
    expect(second?.args).toEqual(first?.args);
    expect(second?.stdin).toMatch(/^The task is not finished/);
  });

  test('is not started without a model that it needs', async () => {
    const setup = setUpClient(customClient(`exec: ${CLIENT} {model}`), []);
    expect(await setup.execute()).toMatchObject({ next: 'park', reason: expect.stringContaining('--model') });
  });
});

test.each([
  {
    why: 'a usage limit pauses the account',
    stderr: 'Error: 429 The usage limit has been reached',
    hold: 'USAGE_LIMIT',
  },
  { why: 'a rejected key does not, because no way to log in is known', stderr: 'API Error: 401', hold: undefined },
  { why: 'a test about limits does not', stderr: 'FAIL enforces the usage limit', hold: undefined },
])('$why', async ({ stderr, hold }) => {
  const lines = ['Error: 429 The usage limit has been reached'];
  const result = await setUpClient(customClient(`exec: ${CLIENT}`), [{ lines, stderr, exit: 1 }]).execute({});
  expect([result.outcome, result.hold?.code]).toEqual(['failed', hold]);
});
