import { describe, expect, test } from 'vitest';
import type { ProgramResult } from '#base/shell/program.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { claudeCode } from '#work/executors/agent-cli/claude-code/client.ts';
import { readEvent, Transcript } from '#work/executors/agent-cli/claude-code/events.ts';
import type { ClientCall } from '#work/executors/agent-cli/client.ts';
import { verdictOf } from '#work/executors/agent-cli/outcome.ts';
import { line, type Step } from '../../../../../support/executors/agent-cli/claude-code/stand-in.ts';
import { executionOf } from '../../../../../support/executors/execution.ts';

const EXITED: ProgramResult = {
  end: { kind: 'exited', exitCode: 1 },
  stdout: '',
  stderr: '',
  output: '',
  durationMs: 5,
};

function verdict(
  steps: readonly Step[],
  run: Partial<ProgramResult> = {},
  changed: Partial<ClientCall['execution']> = {},
): object {
  const session = { kind: 'new', id: 'id', turns: 0, spent: NO_USAGE } as const;
  const execution = executionOf(changed);
  const call = {
    execution,
    session,
    processEnv: {},
    environment: {},
    earlier: NO_USAGE,
    tempDir: '/',
    query: async () => '',
  };
  const transcript = claudeCode.createTranscript(call, { args: ['--permission-mode=acceptEdits'] });
  for (const step of steps) if ('line' in step) transcript.parseLine(JSON.stringify(step.line));
  const options = { client: claudeCode, transcript, stop: undefined, exhausted: undefined, timeoutMs: 10 };
  return verdictOf({ ...EXITED, ...run }, options);
}

const apiError = (text: string, changed: object = {}): Step =>
  line.result({ is_error: true, result: text, ...changed });

describe('how the client ended', () => {
  test.each<{ why: string; steps: readonly Step[]; is: object }>([
    {
      why: 'turns used up',
      steps: [line.result({ subtype: 'error_max_turns', is_error: true, result: undefined })],
      is: { code: 'MAX_TURNS', next: 'park', reason: 'claude: error_max_turns' },
    },
    {
      why: 'money used up',
      steps: [
        line.result({
          subtype: 'error_max_budget_usd',
          is_error: true,
          errors: ['Reached maximum budget ($1)'],
        }),
      ],
      is: { code: 'BUDGET', next: 'park', reason: 'claude: Reached maximum budget ($1)' },
    },
    {
      why: 'a hook that stops it between two tools',
      steps: [line.result({ result: '', terminal_reason: 'hook_stopped' })],
      is: { code: 'PERMISSION_DENIED', next: 'park' },
    },
    {
      why: 'a hook that blocks the prompt',
      steps: [line.result({ result: 'no\n\nprompt', num_turns: 0, prompt_ending: { kind: 'blocked_by_hook' } })],
      is: {
        code: 'PERMISSION_DENIED',
        next: 'park',
        reason: expect.stringContaining('finished (no); fix what the hook'),
      },
    },
    {
      why: 'a hook that stops it after its answer',
      steps: [line.result({ terminal_reason: 'stop_hook_prevented' })],
      is: { outcome: 'completed' },
    },
    {
      why: 'a refusal',
      steps: [line.result({ stop_reason: 'refusal', result: 'I cannot help with that.' })],
      is: { code: 'REFUSED', next: 'final', reason: 'claude: I cannot help with that.' },
    },
    {
      why: 'a refusal that only the message tells of',
      steps: [line.said('m', [], { message: { id: 'm', content: [], stop_reason: 'refusal' } }), line.result()],
      is: { code: 'REFUSED', next: 'final' },
    },
    {
      why: 'a limit on requests, by its name',
      steps: [line.said('m', [line.text('…')], { error: 'rate_limit' }), apiError("You've reached it")],
      is: { code: 'RATE_LIMITED', next: 'retry' },
    },
    {
      why: 'a limit on requests, by its status',
      steps: [apiError('so it goes', { api_error_status: 429 })],
      is: { code: 'RATE_LIMITED', next: 'retry' },
    },
    {
      why: 'a limit on requests, by its words',
      steps: [apiError('API Error: rate limit exceeded')],
      is: { code: 'RATE_LIMITED', next: 'retry' },
    },
    {
      why: 'overload',
      steps: [apiError('API Error: 529 {"type":"error","error":{"type":"overloaded_error"}}')],
      is: { code: 'OVERLOADED', next: 'retry' },
    },
    {
      why: 'a server that fails',
      steps: [apiError('API Error: 500 oh')],
      is: { code: 'OVERLOADED', next: 'retry' },
    },
    {
      why: 'a model that is silent',
      steps: [apiError('Request timed out.')],
      is: { code: 'MODEL_TIMEOUT', next: 'retry' },
    },
    {
      why: 'a key that is not valid',
      steps: [
        line.said('m', [], { error: 'authentication_failed' }),
        apiError('Invalid API key · Fix external API key'),
      ],
      is: { code: 'API_KEY', next: 'park' },
    },
    {
      why: 'an account without money',
      steps: [apiError('Credit balance is too low')],
      is: { code: 'BILLING', next: 'park' },
    },
    {
      why: 'a model that does not exist: once more is no use',
      steps: [line.said('m', [], { error: 'model_not_found' }), apiError('There is an issue with the model')],
      is: { code: 'UNKNOWN_MODEL', next: 'final' },
    },
    {
      why: 'anything else',
      steps: [
        line.result({
          subtype: 'error_during_execution',
          is_error: true,
          errors: ['one', 'two'],
          result: undefined,
        }),
      ],
      is: { code: undefined, next: 'retry', reason: 'claude: one; two' },
    },
    {
      why: 'a name that objects have by themselves',
      steps: [line.said('m', [], { error: 'constructor' }), line.result({ subtype: 'toString', is_error: true })],
      is: { code: undefined, next: 'retry' },
    },
    ...['', 'workspace '].map((whose) => ({
      why: `a spend limit that the user has set for the ${whose || 'organisation'}`,
      steps: [
        line.said('m', [], { error: 'unknown' }),
        apiError(
          `API Error: 400 You have reached your specified ${whose}API usage limits. You will regain access on …`,
          {
            api_error_status: 400,
          },
        ),
      ],
      is: { code: 'BILLING', next: 'park' },
    })),
    {
      why: 'a spend limit that is reported as a limit on requests',
      steps: [
        line.said('m', [], { error: 'rate_limit' }),
        apiError('API Error: Request rejected (429) · You have reached your specified workspace API usage limits.'),
      ],
      is: { code: 'BILLING', next: 'park' },
    },
    {
      why: 'a conversation that is too long: the same again is as long',
      steps: [
        line.said('m', [], { error: 'invalid_request' }),
        apiError('Prompt is too long · the request is ~250000 tokens', { api_error_status: 400 }),
      ],
      is: { code: 'CONTEXT_FULL', next: 'final' },
    },
    {
      why: 'a request that is not valid',
      steps: [line.said('m', [], { error: 'invalid_request' }), apiError('Image was too large')],
      is: { code: 'BAD_REQUEST', next: 'final' },
    },
    {
      why: 'a request that is not valid, by its status',
      steps: [line.said('m', [], { error: 'unknown' }), apiError('API Error: 400 messages.1: something is odd')],
      is: { code: 'BAD_REQUEST', next: 'final' },
    },
    {
      why: 'an answer that is too long, again and again',
      steps: [line.said('m', [], { error: 'max_output_tokens' }), apiError('API Error: the response exceeded …')],
      is: { code: 'MAX_TOKENS', next: 'retry' },
    },
    {
      why: 'a success whose answer was cut off',
      steps: [line.result({ stop_reason: 'max_tokens', result: 'First I will' })],
      is: { code: 'MAX_TOKENS', next: 'retry' },
    },
    {
      why: 'throttling by Bedrock',
      steps: [apiError('API Error: Request rejected (429) · Too many tokens', { api_error_status: 429 })],
      is: { code: 'RATE_LIMITED', next: 'retry' },
    },
    {
      why: 'a crash after the model has written about errors',
      steps: [
        line.said('m', [line.text('I handle "prompt is too long" now.')]),
        line.result({ subtype: 'error_during_execution', result: undefined }),
      ],
      is: { code: undefined, next: 'retry' },
    },
    {
      why: 'denied edits',
      steps: [
        line.result({
          permission_denials: [
            { tool_name: 'Bash', tool_use_id: 't1', tool_input: { command: 'npm test' } },
            { tool_name: 'Edit', tool_use_id: 't2', tool_input: { file_path: '/garden/roses' } },
            { tool_name: 'NotebookEdit', tool_use_id: 't3', tool_input: { notebook_path: '/garden/plan.ipynb' } },
          ],
        }),
      ],
      is: {
        code: 'PERMISSION_DENIED',
        next: 'park',
        reason: expect.stringMatching(
          /permission denied: Edit \/garden\/roses, NotebookEdit \/garden\/plan\.ipynb.*acceptEdits/,
        ),
      },
    },
  ])('$why', ({ steps, is }) => {
    const { code, next, ...rest } = { code: undefined, next: undefined, ...verdict(steps) };
    expect({ code, next, ...rest }).toMatchObject({ outcome: 'failed', exitCode: 1, ...is });
  });

  test('a request that failed and was tried again is none', () => {
    const steps = [line.said('m1', [], { error: 'rate_limit' }), line.said('m2', [line.text('done')]), line.result()];
    expect(verdict(steps, { end: { kind: 'exited', exitCode: 0 } })).toEqual({
      outcome: 'completed',
      exitCode: 0,
      reason: undefined,
    });
  });

  test.each([
    { why: 'a limit is a failure although the client exits without an error', words: "You've hit your session limit" },
    { why: 'so is one in older words', words: 'Claude AI usage limit reached|1760000000' },
    { why: 'and one of a plan', words: "You've reached your weekly limit · resets 3am" },
  ])('$why', ({ words }) => {
    const end = { kind: 'exited', exitCode: 0 } as const;
    expect(verdict([apiError(words)], { end })).toMatchObject({ outcome: 'failed', code: 'USAGE_LIMIT', exitCode: 0 });
  });

  test.each([
    { why: 'a command, for which there are other ways', denied: { tool_name: 'Bash', tool_use_id: 't' }, by: {} },
    { why: 'an edit by a hook', denied: { tool_name: 'Edit', tool_use_id: 't' }, by: { refused_by: 'hook' } },
    { why: 'an edit by a rule', denied: { tool_name: 'Edit', tool_use_id: 't' }, by: { refused_by: 'rule' } },
  ])('a task is completed although the client denied $why', ({ denied, by }) => {
    const answer = { line: { type: 'user', parent_tool_use_id: null, tool_result_meta: [{ id: 't', ...by }] } };
    const steps = [answer, line.result({ permission_denials: [denied] })];
    expect(verdict(steps)).toMatchObject({ outcome: 'completed' });
  });

  test.each([
    {
      why: 'the event of the limit says when it ends',
      steps: [
        { line: { type: 'rate_limit_event', rate_limit_info: { status: 'rejected', resetsAt: 1_798_033_542 } } },
        apiError("You've hit your 5-hour limit · resets 1:45pm (UTC)", { api_error_status: 429 }),
      ],
      resetsAt: 1_798_033_542_000,
    },
    {
      why: 'a warning about a limit is none',
      steps: [
        { line: { type: 'rate_limit_event', rate_limit_info: { status: 'allowed_warning', resetsAt: 1_798_033_542 } } },
        apiError("You've hit your 5-hour limit"),
      ],
      resetsAt: undefined,
    },
    {
      why: 'older releases say it in their message',
      steps: [apiError('Claude AI usage limit reached|1760000000')],
      resetsAt: 1_760_000_000_000,
    },
  ])('$why', ({ steps, resetsAt }) => {
    expect({ resetsAt: undefined, ...verdict(steps) }).toMatchObject({ code: 'USAGE_LIMIT', resetsAt });
  });

  test.each([
    { why: 'outside its worktree is no reason to stop', file: '/elsewhere/roses', is: { outcome: 'completed' } },
    {
      why: 'inside its worktree is one',
      file: '/garden/.claude/settings.json',
      is: { code: 'PERMISSION_DENIED', next: 'park', reason: expect.stringContaining('commit the change yourself') },
    },
  ])('an edit that was denied $why', ({ file, is }) => {
    const denials = [{ tool_name: 'Write', tool_use_id: 't', tool_input: { file_path: file } }];
    const steps = [line.result({ permission_denials: denials })];
    expect(verdict(steps, {}, { cwd: '/garden', worktree: { verify: undefined } })).toMatchObject(is);
  });

  test('a long explanation is cut', () => {
    const { reason } = verdict([apiError('x'.repeat(10_000))]) as { reason: string };
    expect(reason).toHaveLength('claude: '.length + 500);
  });
});

test.each([
  { why: 'five minutes by default', kinds: undefined, micros: 2_500 },
  { why: 'an hour where the message says so', kinds: { ephemeral_1h_input_tokens: 1_000 }, micros: 4_000 },
])('the estimated cost prices cache writes for $why', ({ kinds, micros }) => {
  const usage = { cache_creation_input_tokens: 1_000, cache_creation: kinds };
  const event = readEvent(JSON.stringify({ type: 'assistant', message: { model: 'claude-sonnet-5-6', usage } }));
  const transcript = new Transcript();
  if (event !== undefined) transcript.add(event);
  expect(transcript.usage.costMicros).toBe(micros);
});
