import { expect } from 'vitest';
import type { Usage } from '#domain/task/usage.ts';
import type { AgentClient } from '#work/executors/agent-cli/client.ts';
import { codex } from '#work/executors/agent-cli/codex/client.ts';
import { gemini } from '#work/executors/agent-cli/gemini/client.ts';
import { openCode } from '#work/executors/agent-cli/opencode/client.ts';
import type { Answer } from './setup.ts';

// What the clients print, recorded with scripted APIs and shortened: Codex 0.177.3, Gemini CLI 0.72.0, OpenCode 1.19.5.

const THREAD = '01a2a2ed-41be-7853-90ce-8749983bacdb';
const SESSION = 'ses_d5d0e6d2cffeJJZ0QYG4uFh56W';

const codexFails = (message: string): Answer => ({
  lines: [
    { type: 'thread.started', thread_id: THREAD },
    { type: 'turn.started' },
    { type: 'error', message },
    { type: 'turn.failed', error: { message } },
  ],
  exit: 1,
});

const geminiFails = (message: string, exit: number): Answer => ({
  lines: [
    { type: 'init', session_id: 'x', model: 'gemini-2.5-flash' },
    { type: 'message', role: 'user', content: 'Say hello\n' },
    {
      type: 'result',
      status: 'error',
      error: { type: 'Error', message: `[API Error: ${message}]` },
      stats: { total_tokens: 0, input_tokens: 0, output_tokens: 0, cached: 0, input: 0 },
    },
  ],
  stderr: 'Error when talking to Gemini API Full report available at: /tmp/gemini-client-error.json\n',
  exit,
});

/** Gemini CLI stops its model with `event`, and reports a success. */
const geminiStops = (event: object): Answer => ({
  lines: [
    { type: 'message', role: 'assistant', content: 'First the red ones.' },
    event,
    { type: 'result', status: 'success' },
  ],
});

const openCodeFails = (name: string, data: object): Answer => ({
  lines: [{ type: 'error', sessionID: SESSION, error: { name, data } }],
  exit: 1,
});

const step = (reason: string, cost: number): object => ({
  type: 'step_finish',
  sessionID: SESSION,
  part: { reason, tokens: { total: 110, input: 100, output: 10, cache: { write: 2, read: 3 } }, cost },
});

interface Recorded {
  readonly client: AgentClient;
  /** A task that ends well. */
  readonly work: Answer & Required<Pick<Answer, 'lines'>>;
  /** Of that task. */
  readonly usage: Usage;
  readonly progress: string;
  /** The last arguments of a call that continues its session. */
  readonly resumesWith: readonly unknown[];
  readonly unknownSession: Answer;
  readonly failures: readonly { readonly answer: Answer; readonly is: object }[];
}

export const CODEX: Recorded = {
  client: codex,
  work: {
    lines: [
      { type: 'thread.started', thread_id: THREAD },
      { type: 'item.completed', item: { id: 'item_0', type: 'error', message: 'Model metadata not found.' } },
      { type: 'turn.started' },
      {
        type: 'item.started',
        item: { id: 'item_1', type: 'command_execution', command: "/bin/bash -lc 'ls roses'", status: 'in_progress' },
      },
      {
        type: 'item.completed',
        item: {
          id: 'item_1',
          type: 'command_execution',
          command: "/bin/bash -lc 'ls roses'",
          aggregated_output: 'red\n',
          exit_code: 0,
        },
      },
      { type: 'item.completed', item: { id: 'item_2', type: 'agent_message', text: 'The roses are pruned.' } },
      {
        type: 'turn.completed',
        usage: { input_tokens: 200, cached_input_tokens: 50, cache_write_input_tokens: 0, output_tokens: 20 },
      },
    ],
    stderr: 'WARNING: proceeding, even though we could not create PATH aliases\n',
  },
  usage: {
    turns: 2,
    inputTokens: 150,
    outputTokens: 20,
    cacheReadTokens: 50,
    cacheWriteTokens: 0,
    costMicros: 0,
    unpricedTokens: 220,
  },
  progress: 'Model metadata not found.\n→ shell: ls roses\nThe roses are pruned.\n',
  resumesWith: ['resume', THREAD, '-'],
  unknownSession: { stderr: `Error: thread/resume failed: no rollout found for thread id ${THREAD}\n`, exit: 1 },
  failures: [
    {
      answer: { lines: [{ type: 'error', message: 'Reconnecting... waiting for network (Connection failed)' }] },
      is: { code: 'UNREACHABLE' },
    },
    {
      answer: codexFails('exceeded retry limit, last status: 429 Too Many Requests'),
      is: { code: 'RATE_LIMITED', hold: { code: 'USAGE_LIMIT' } },
    },
    {
      answer: codexFails('You’ve hit your usage limit. Upgrade to Pro, or try again later.'),
      is: { code: 'USAGE_LIMIT', hold: { code: 'USAGE_LIMIT' } },
    },
    {
      answer: codexFails('unexpected status 401 Unauthorized: Incorrect API key provided, url: http://127.0.0.1/v1'),
      is: {
        code: 'API_KEY',
        hold: { code: 'LOGIN', reason: expect.stringMatching(/Incorrect API key.*codex login/) },
      },
    },
    {
      answer: { stderr: 'Error: Not logged in. Run `codex login` or set CODEX_API_KEY.\n', exit: 1 },
      is: { code: 'API_KEY', hold: { code: 'LOGIN' } },
    },
    {
      answer: codexFails("Codex ran out of room in the model's context window. Start a new thread."),
      is: { code: 'CONTEXT_FULL', next: 'final' },
    },
    {
      answer: codexFails('Incomplete response returned, reason: max_output_tokens'),
      is: { code: 'MAX_TOKENS', next: 'retry' },
    },
    {
      answer: codexFails('Your workspace is out of credits. Add credits to continue.'),
      is: { code: 'BILLING', next: 'park' },
    },
    {
      answer: codexFails('Selected model is at capacity. Please try a different model.'),
      is: { code: 'OVERLOADED', next: 'retry' },
    },
  ],
};

export const GEMINI: Recorded = {
  client: gemini,
  work: {
    lines: [
      { type: 'init', session_id: 'x', model: 'gemini-2.5-flash' },
      { type: 'message', role: 'user', content: 'prune the roses' },
      { type: 'message', role: 'assistant', content: 'I look', delta: true },
      { type: 'message', role: 'assistant', content: ' first.', delta: true },
      { type: 'tool_use', tool_name: 'write_file', tool_id: 'w', parameters: { file_path: 'roses', content: 'x' } },
      { type: 'tool_result', tool_id: 'w', status: 'success', output: 'written' },
      { type: 'message', role: 'assistant', content: 'The roses', delta: true },
      { type: 'message', role: 'assistant', content: ' are pruned.', delta: true },
      {
        type: 'result',
        status: 'success',
        stats: { total_tokens: 220, input_tokens: 200, output_tokens: 20, cached: 50, input: 150, tool_calls: 1 },
      },
    ],
    stderr: 'Ripgrep is not available. Falling back to GrepTool.\n',
  },
  usage: {
    turns: 2,
    inputTokens: 150,
    outputTokens: 20,
    cacheReadTokens: 50,
    cacheWriteTokens: 0,
    costMicros: 0,
    unpricedTokens: 220,
    model: 'gemini-2.5-flash',
  },
  progress: 'I look first.\n→ write_file: roses\nThe roses are pruned.\n',
  resumesWith: [expect.stringMatching(/^--resume=[0-9a-f-]{36}$/)],
  unknownSession: { stderr: 'Error resuming session: Invalid session identifier "x".\n', exit: 42 },
  failures: [
    {
      answer: geminiFails('You have exhausted your daily quota on this model.', 173),
      is: { code: 'USAGE_LIMIT', hold: { code: 'USAGE_LIMIT' } },
    },
    {
      answer: geminiFails('You exceeded your current quota, please check your plan and billing details.', 173),
      is: { code: 'RATE_LIMITED', hold: { code: 'USAGE_LIMIT' } },
    },
    {
      answer: geminiStops({ type: 'error', severity: 'warning', message: 'Loop detected, stopping execution' }),
      is: { code: 'BROKEN_ANSWER', next: 'retry', reason: 'gemini: Loop detected, stopping execution' },
    },
    {
      answer: geminiStops({ type: 'error', severity: 'error', message: 'Maximum session turns exceeded' }),
      is: { code: 'MAX_TURNS', next: 'park' },
    },
    {
      answer: geminiStops({ type: 'error', severity: 'warning', message: 'Agent execution blocked: frost' }),
      is: { code: 'PERMISSION_DENIED', next: 'park', reason: expect.stringMatching(/a hook .*frost/) },
    },
    {
      answer: geminiStops({ type: 'tool_result', status: 'error', error: { type: 'stop_execution', message: 'hail' } }),
      is: { code: 'PERMISSION_DENIED', next: 'park', reason: expect.stringMatching(/a hook .*hail/) },
    },
    { answer: geminiFails('Only the exit code has the status.', 247), is: { code: 'OVERLOADED', next: 'retry' } },
    {
      answer: {
        lines: [
          {
            type: 'error',
            severity: 'error',
            message: 'Model response was truncated because it exceeded the token limit.',
          },
          { type: 'result', status: 'error' },
        ],
      },
      is: { code: 'MAX_TOKENS', next: 'retry' },
    },
    {
      answer: geminiFails('API key not valid. Please pass a valid API key.', 144),
      is: { code: 'API_KEY', hold: { code: 'LOGIN' } },
    },
    {
      answer: geminiFails('The input token count (1200000) exceeds the maximum number of tokens allowed.', 144),
      is: { code: 'CONTEXT_FULL', next: 'final' },
    },
  ],
};

export const OPENCODE: Recorded = {
  client: openCode,
  work: {
    lines: [
      { type: 'step_start', sessionID: SESSION, part: { type: 'step-start' } },
      {
        type: 'tool_use',
        sessionID: SESSION,
        part: {
          tool: 'write',
          callID: 'w',
          state: { status: 'completed', input: { filePath: 'roses', content: 'x' }, output: 'written' },
        },
      },
      step('tool-calls', 0.25),
      { type: 'step_start', sessionID: SESSION, part: { type: 'step-start' } },
      { type: 'text', sessionID: SESSION, part: { type: 'text', text: 'The roses are pruned.' } },
      step('stop', 0.5),
    ],
  },
  usage: {
    turns: 2,
    inputTokens: 200,
    outputTokens: 20,
    cacheReadTokens: 6,
    cacheWriteTokens: 4,
    costMicros: 750_000,
  },
  progress: '→ write: roses\nThe roses are pruned.\n',
  resumesWith: [`--session=${SESSION}`],
  unknownSession: { stderr: '\u001B[91m\u001B[1mError: \u001B[0mSession not found\n', exit: 1 },
  failures: [
    {
      answer: openCodeFails('APIError', {
        message: 'scripted usage limit',
        statusCode: 429,
        responseBody: '{"error":{"type":"usage_limit_reached","resets_at":4102444800}}',
      }),
      is: { code: 'USAGE_LIMIT', hold: { code: 'USAGE_LIMIT', until: 4_102_444_800_000 } },
    },
    {
      answer: openCodeFails('APIError', { message: 'Incorrect API key provided', statusCode: 401 }),
      is: { code: 'API_KEY', hold: { code: 'LOGIN' } },
    },
    {
      answer: openCodeFails('ContextOverflowError', { message: 'Your input exceeds the context window.' }),
      is: { code: 'CONTEXT_FULL', next: 'final' },
    },
    { answer: { lines: [step('length', 0)] }, is: { code: 'MAX_TOKENS', next: 'retry' } },
    {
      answer: openCodeFails('UnknownError', { message: 'Unexpected server error' }),
      is: { next: 'retry', reason: expect.stringContaining('--print-logs') },
    },
  ],
};
