import { describe, expect, test } from 'vitest';
import { MAX_OUTPUT_CHARS } from '#base/limits/tasks.ts';
import {
  agent,
  line,
  openGarden,
  type Step,
  USAGE,
  WORK,
} from '../../../../../support/executors/agent-cli/claude-code/stand-in.ts';
import { processesWith } from '../../../../../support/processes.ts';
import { hearing } from '../../../../../support/shell/playground.ts';

describe('the executor "claude-code"', () => {
  test('passes the task to the client and returns its answer and usage', async () => {
    const garden = openGarden();
    expect(await garden.execute({ begun: WORK })).toEqual({
      outcome: 'completed',
      exitCode: 0,
      reason: undefined,
      output: 'The roses are pruned.',
      usage: USAGE,
      durationMs: expect.any(Number),
    });
  });

  test('calls it for one task, with the rules in the system prompt and the task as data', async () => {
    const garden = openGarden();
    const notes = [{ agent: 'gardener-2', text: 'the shears are in the shed' }];
    await garden.execute({ begun: WORK }, { notes: notes as never, agent: agent({ model: ['sonnet'] }) });
    const [call] = garden.calls();
    expect(call?.args.slice(0, 3)).toEqual(['-p', '--output-format=stream-json', '--verbose']);
    expect(call?.args).toContain('--model=sonnet');
    const prompt = call?.args.find((arg) => arg.startsWith('--append-system-prompt='));
    expect(call?.stdin).toMatch(/gardener-1.*task roses, attempt 1, fence 17/s);
    expect(prompt).toMatch(/\n\nYou prune roses\.$/);
    expect(call?.stdin).toMatch(/^task: {"title":"Roses","prompt":"prune the roses"}$/m);
    expect(call?.stdin).toMatch(/^notes: \[{"by":"gardener-2","text":"the shears are in the shed"}\]$/m);
    expect(call?.cwd).toBe(garden.folder);
  });

  const retries = (statuses: readonly number[], attempt?: number): readonly Step[] =>
    statuses.map((status, index) => ({
      line: { type: 'system', subtype: 'api_retry', attempt: attempt ?? index + 1, error_status: status },
    }));

  test.each([401, 403])('stops a client whose requests keep failing with status %i', async (status) => {
    const begun = [...WORK.slice(0, 1), ...retries([529, status, status, status, status]), { hang: true } as const];
    expect(await openGarden().execute({ begun })).toMatchObject({
      outcome: 'failed',
      code: 'API_KEY',
      hold: { code: 'LOGIN', reason: expect.stringMatching(/rejected the key or login.*log in/) },
    });
  });

  test.each([
    { why: 'a token refresh', steps: retries([401, 401, 401]) },
    { why: 'other errors', steps: retries([529, 529, 401, 529, 401, 401, 401]) },
    { why: 'one rejection for each subagent', steps: retries([401, 401, 401, 401, 401], 1) },
  ])('lets the client retry after $why', async ({ steps }) => {
    const result = await openGarden().execute({ begun: [...WORK.slice(0, 1), ...steps, ...WORK.slice(1)] });
    expect(result.outcome).toBe('completed');
  });

  test('reports progress', async () => {
    let heard = '';
    const retrying = { type: 'system', subtype: 'api_retry', attempt: 1, error_status: 529, error: 'overloaded' };
    await openGarden().execute(
      { begun: [...WORK.slice(0, 4), { line: retrying }, ...WORK.slice(4)] },
      {
        onOutput: (text) => {
          heard += text;
        },
      },
    );
    expect(heard).toBe(
      [
        'model claude-test-1',
        'I look first.',
        '→ Bash: ls -la roses',
        'request to the model failed: overloaded (status 529); retrying (attempt 1)',
        'The roses are pruned.',
        '',
      ].join('\n'),
    );
  });

  test.each<{ why: string; begun: readonly Step[] }>([
    {
      why: 'unknown events',
      begun: [{ line: { type: 'rate_limit_event' } }, { line: { type: 7 } }],
    },
    { why: 'invalid JSON', begun: [{ raw: 'npm warn something\n\n{"type":\n[1,2]\nnull\n' }] },
    { why: 'messages of another shape', begun: [{ line: { type: 'assistant', message: 'hello' } }] },
    {
      why: 'a line that is too long',
      begun: [{ raw: `{"type":"user","x":"${'y'.repeat(2 ** 21)}"}\n` }],
    },
    {
      why: 'incomplete lines',
      begun: [{ pieces: ['{"type":"sys', 'tem","sub', 'type":"x"}\n{"ty', 'pe":"user"}\n'] }],
    },
  ])('ignores $why', async ({ begun }) => {
    expect(await openGarden().execute({ begun: [...begun, ...WORK] })).toMatchObject({
      outcome: 'completed',
      output: 'The roses are pruned.',
      usage: USAGE,
    });
  });

  test('reads characters and lines that come in pieces', async () => {
    const said = JSON.stringify((line.result({ result: 'größer 🌹' }) as { line: object }).line);
    const pieces = [...said].map((one) => one);
    expect(await openGarden().execute({ begun: [{ pieces: [...pieces, '\n'] }] })).toMatchObject({
      outcome: 'completed',
      output: 'größer 🌹',
    });
  });

  test('accepts a result without a line end', async () => {
    const said = JSON.stringify((line.result() as { line: object }).line);
    expect(await openGarden().execute({ begun: [{ raw: said }] })).toMatchObject({ outcome: 'completed' });
  });

  test('uses the last message when the result has no text', async () => {
    const { output } = await openGarden().execute({
      begun: [...WORK.slice(0, -1), line.result({ result: '' })],
    });
    expect(output).toBe('The roses are pruned.');
  });

  test('counts the usage of subagents but ignores their messages', async () => {
    const subagent = { parent_tool_use_id: 't' };
    const said = line.said('s1', [line.text('I dig.'), line.call('Bash', { command: 'dig' })], subagent);
    const begun = [...WORK.slice(0, 4), said, said, ...WORK.slice(4)];
    let heard = '';
    const { output, usage } = await openGarden().execute(
      { begun },
      {
        onOutput: (text) => {
          heard += text;
        },
      },
    );
    expect(output).toBe('The roses are pruned.');
    expect(heard).not.toContain('dig');
    // Three messages in the stream, of which the client sums up two in its result.
    expect(usage).toMatchObject({ turns: 2, inputTokens: 30, outputTokens: 17, cacheReadTokens: 300 });
  });

  test('says which tools were denied', async () => {
    const denials = [{ tool_name: 'Bash' }, { tool_name: 'Bash' }, { tool_name: 'WebFetch' }];
    const { output } = await openGarden().execute({ begun: [line.result({ permission_denials: denials })] });
    expect(output).toBe('The roses are pruned.\n[permission denied for: Bash, WebFetch]');
  });

  test('works when the client does not read the prompt', async () => {
    const prompt = 'x'.repeat(1_000_000);
    expect(await openGarden().execute({ readsNothing: true, begun: WORK }, { prompt })).toMatchObject({
      outcome: 'completed',
    });
  });

  test('keeps the end of a long answer', async () => {
    const result = `${'y'.repeat(2 * MAX_OUTPUT_CHARS)} the end`;
    const { output } = await openGarden().execute({ begun: [line.result({ result })] });
    expect(output.length).toBeLessThanOrEqual(MAX_OUTPUT_CHARS);
    expect(output.endsWith(' the end')).toBe(true);
  });
});

describe('a client without a result', () => {
  test.each<{ why: string; begun: readonly Step[]; end: object }>([
    {
      why: 'it crashes within a line',
      begun: [...WORK.slice(0, 4), { raw: '{"type":"assist' }, { killed: 'SIGKILL' }],
      end: { exitCode: undefined, reason: 'claude exited without a result: killed by SIGKILL', next: 'retry' },
    },
    {
      why: 'it is killed after reporting success',
      begun: [...WORK, { killed: 'SIGKILL' }],
      end: { exitCode: undefined, reason: 'claude exited without a result: killed by SIGKILL', next: 'retry' },
    },
    {
      why: 'it fails at the start',
      begun: [{ stderr: 'one\nerror: unknown option --tools\n' }, { exit: 1 }],
      end: {
        exitCode: 1,
        reason: 'claude exited without a result: exit code 1: error: unknown option --tools',
        next: 'retry',
      },
    },
    {
      why: 'it prints nothing',
      begun: [],
      end: { exitCode: 0, reason: 'claude exited without a result: exit code 0' },
    },
    {
      why: 'no account is logged in',
      begun: [{ stderr: 'Invalid API key · Please run /login\n' }, { exit: 1 }],
      end: { code: 'API_KEY', next: 'park' },
    },
  ])('$why', async ({ begun, end }) => {
    expect(await openGarden().execute({ begun })).toMatchObject({ outcome: 'failed', ...end });
  });

  test('keeps its output and usage', async () => {
    const { output, usage } = await openGarden().execute({ begun: [...WORK.slice(0, 4), { exit: 1 }] });
    expect(output).toBe('model claude-test-1\nI look first.\n→ Bash: ls -la roses\n');
    // One message in two pieces: its tokens count once.
    expect(usage).toEqual({
      partialCalls: 1,
      unpricedTokens: 135,
      turns: 1,
      inputTokens: 10,
      outputTokens: 5,
      cacheReadTokens: 100,
      cacheWriteTokens: 20,
      costMicros: 0,
      model: 'claude-test-1',
    });
  });

  test('is stopped at the timeout', async () => {
    const end = await openGarden().execute({ begun: [...WORK.slice(0, 2), { hang: true }] }, { timeoutMs: 400 });
    expect(end).toMatchObject({ outcome: 'timed-out', reason: 'timed out after 400 ms' });
  });

  test('ends with all its processes when the task is cancelled, after five seconds to clean up', async () => {
    const garden = openGarden();
    const { heard, onOutput } = hearing('The roses');
    const controller = new AbortController();
    const begun: readonly Step[] = [{ deaf: true }, { child: true }, ...WORK.slice(0, 5), { hang: true }];
    const running = garden.execute({ begun }, { onOutput, signal: controller.signal });
    await heard;
    expect(processesWith(garden.folder).length).toBeGreaterThan(2);
    const cancelledAt = performance.now();
    controller.abort('lost');
    expect(await running).toMatchObject({ outcome: 'cancelled', usage: { turns: 2 } });
    expect(performance.now() - cancelledAt).toBeGreaterThan(4_900);
    expect(processesWith(garden.folder)).toEqual([]);
  });
});

describe('a client after its result', () => {
  test('is stopped if it does not exit, and the result counts', async () => {
    const garden = openGarden({}, 100);
    const begun: readonly Step[] = [{ child: true }, ...WORK, { hang: true }];
    expect(await garden.execute({ begun })).toMatchObject({ outcome: 'completed', usage: USAGE });
    expect(processesWith(garden.folder)).toEqual([]);
  });

  test('may exit with an error', async () => {
    expect(await openGarden().execute({ begun: [...WORK, { exit: 7 }] })).toMatchObject({
      outcome: 'completed',
      exitCode: 7,
    });
  });

  test('may report a later result, which replaces the first', async () => {
    const begun = [line.result({ result: 'not yet' }), ...WORK];
    expect(await openGarden().execute({ begun })).toMatchObject({ output: 'The roses are pruned.' });
  });
});
