import { expect, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import { claudeCode } from '#work/executors/agent-cli/claude-code/client.ts';
import type { AgentClient, Transcript } from '#work/executors/agent-cli/client.ts';
import { codex } from '#work/executors/agent-cli/codex/client.ts';
import { gemini } from '#work/executors/agent-cli/gemini/client.ts';
import { failedRequestIn, openCode } from '#work/executors/agent-cli/opencode/client.ts';
import { endingOf } from '#work/executors/results/agent-result.ts';
import { executionOf } from '../../../../support/executors/execution.ts';

function transcriptOf(client: AgentClient, events: readonly object[]): Transcript {
  const session = { kind: 'new', id: 'id', turns: 0, spent: NO_USAGE } as const;
  const place = { processEnv: {}, environment: {}, tempDir: '/nonexistent', query: async () => '' };
  const call = { ...place, session, execution: executionOf({}), earlier: NO_USAGE, schema: {} };
  const transcript = client.createTranscript(call, { args: [] });
  for (const event of events) transcript.parseLine(JSON.stringify(event));
  return transcript;
}

const CLAUDE = {
  says: (text: string) => ({ type: 'assistant', message: { content: [{ type: 'text', text }] } }),
  call: { type: 'assistant', message: { content: [{ type: 'tool_use', id: 't', name: 'Write' }] } },
  end: { type: 'result', subtype: 'success', result: '' },
};
const CODEX = {
  says: (text: string) => ({ type: 'item.completed', item: { type: 'agent_message', text } }),
  command: (type: string, status: string) => ({
    type: `item.${type}`,
    item: { id: 'c', type: 'command_execution', command: "/bin/bash -c 'make gen'", status },
  }),
  edit: { type: 'item.completed', item: { type: 'file_change' } },
  end: { type: 'turn.completed' },
};
const GEMINI = {
  says: (content: string) => ({ type: 'message', role: 'assistant', content }),
  warns: (message: string) => ({ type: 'error', severity: 'warning', message }),
  call: { type: 'tool_use', tool_name: 'write_file' },
  end: { type: 'result', status: 'success' },
};
const OPENCODE = {
  says: (text: string) => ({ type: 'text', part: { text } }),
  start: { type: 'step_start' },
  finish: (reason: string) => ({ type: 'step_finish', part: { reason } }),
};

const SILENT = { doubt: 'silent' };
const STARTED = CODEX.command('started', 'in_progress');

test.each([
  {
    why: 'is silent after a tool',
    client: claudeCode,
    events: [CLAUDE.says('First'), CLAUDE.call, CLAUDE.end],
    is: SILENT,
  },
  {
    why: 'has reported its result before a last tool',
    client: claudeCode,
    events: [CLAUDE.says('DONE'), CLAUDE.call, CLAUDE.end],
    is: { status: 'done' },
  },
  {
    why: 'is silent after a remark in the form of a result',
    client: codex,
    events: [CODEX.says('{"status": "done", "summary": "First"}'), CODEX.edit, CODEX.end],
    is: SILENT,
  },
  {
    why: 'is done while a command runs',
    client: codex,
    events: [STARTED, CODEX.says('DONE'), CODEX.command('completed', 'in_progress'), CODEX.end],
    is: { status: 'done', abandoned: ['make gen'] },
  },
  {
    why: 'is blocked while a command runs',
    client: codex,
    events: [STARTED, CODEX.says('BLOCKED: frost'), CODEX.end],
    is: { status: 'blocked' },
  },
  {
    why: 'is done before it hears that its command has ended',
    client: codex,
    events: [STARTED, CODEX.says('DONE'), CODEX.command('completed', 'completed'), CODEX.end],
    is: { status: 'done' },
  },
  { why: 'has a full context', client: gemini, events: [GEMINI.says('First'), GEMINI.call, GEMINI.end], is: SILENT },
  {
    why: 'is sent back to work by a hook',
    client: gemini,
    events: [
      GEMINI.says('DONE'),
      GEMINI.warns('Agent execution blocked: no'),
      GEMINI.says('BLOCKED: frost'),
      GEMINI.end,
    ],
    is: { status: 'blocked' },
  },
  {
    why: 'is silent in its last step',
    client: openCode,
    events: [OPENCODE.says('First'), OPENCODE.finish('tool-calls'), OPENCODE.start, OPENCODE.finish('stop')],
    is: SILENT,
  },
])('$client.title $why', async ({ client, events, is }) => {
  const transcript = transcriptOf(client, events);
  await transcript.settle?.(0);
  const end = transcript.end?.kind === 'done' ? transcript.end : expect.unreachable();
  const { abandoned, doubt, result } = endingOf({ ...end, text: end.answer }, {});
  expect({ abandoned, doubt, status: result?.status }).toEqual(is);
});

test('a step of OpenCode is no result unless the client exits after it', async () => {
  const transcript = transcriptOf(openCode, [OPENCODE.says('A summary of the context.'), OPENCODE.finish('stop')]);
  expect(transcript.end).toBeUndefined();
  await transcript.settle?.(undefined);
  expect(transcript.end).toBeUndefined();
});

test.each([
  { why: 'a request of the agent', small: false, error: '"AI_APICallError: no \\"luck\\""', notice: 'no "luck"' },
  { why: 'an error of one word', small: false, error: 'Overloaded', notice: 'Overloaded' },
  { why: 'the request for a title', small: true, error: 'Overloaded', notice: undefined },
])("OpenCode's log for $why", ({ error, notice, small }) => {
  const line = `level=ERROR message="stream error" modelID=m small=${small} agent=build error.error=${error}\n`;
  expect(failedRequestIn(line)).toBe(notice);
});
