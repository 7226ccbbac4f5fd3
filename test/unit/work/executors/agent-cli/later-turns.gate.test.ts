import { expect, test } from 'vitest';
import { AgentRounds } from '#work/attempt/worker/agent-rounds.ts';
import { claudeCode } from '#work/executors/agent-cli/claude-code/client.ts';
import { codex } from '#work/executors/agent-cli/codex/client.ts';
import { customClient } from '#work/executors/agent-cli/custom/client.ts';
import { gemini } from '#work/executors/agent-cli/gemini/client.ts';
import { openCode } from '#work/executors/agent-cli/opencode/client.ts';
import { endingOf } from '#work/executors/results/agent-result.ts';
import { EarlierMessages } from '#work/executors/results/earlier-messages.ts';
import { proposedMessage } from '#work/worktree/commit/commit-message.ts';
import { text as said, says, use, wants } from '../../../../support/anthropic-api/script.ts';
import { executionOf } from '../../../../support/executors/execution.ts';
import { openGarden } from '../anthropic-api/garden.ts';
import { CLIENT, setUpClient } from './setup.ts';

const TOOL = 'a tool call';
const BLOCKED = 'Half is written.\n\nBLOCKED: no key';
const REMARK = 'Nothing to note.';
const DONE = 'Pruned.\n\nCONCERN: aphids\nDONE\nTESTS: renamed\nCOMMIT: Prune';
const STOPPED = { result: { status: 'blocked', summary: 'no key' } };
const WHOLE = { commitMessage: 'Prune', result: { status: 'done', concerns: ['aphids'], testChanges: 'renamed' } };

function answerOf(steps: readonly string[]) {
  const messages = new EarlierMessages();
  for (const text of steps.filter(Boolean)) {
    messages.add(text === TOOL ? { type: 'tool-call', id: '', name: '', input: {} } : { type: 'text', text });
  }
  const text = steps.at(-1) ?? '';
  return { text, isSilent: text === '', earlier: messages.before({ text }) };
}

test.each([
  { why: 'a hook speaks after each block', first: [BLOCKED, REMARK], reply: [BLOCKED, REMARK], is: STOPPED },
  { why: 'the reply has no result', first: [BLOCKED, TOOL, REMARK], reply: [REMARK], is: STOPPED },
  { why: 'silence follows a block', first: [BLOCKED, TOOL, ''], reply: [REMARK], is: STOPPED },
  { why: "only the hook's request is done", first: [BLOCKED, TOOL, 'DONE'], reply: [BLOCKED, 'DONE'], is: STOPPED },
  { why: 'the block is overcome', first: [BLOCKED, TOOL, REMARK], reply: [DONE, REMARK], is: WHOLE },
  { why: 'the hook cannot be satisfied', first: [DONE, 'Lint still fails.'], reply: [BLOCKED], is: STOPPED },
  { why: 'a block follows the result', first: [DONE, BLOCKED], is: STOPPED },
  { why: 'a remark stays out of the commit', first: [DONE, REMARK], reply: ['DONE', REMARK], is: WHOLE },
  { why: 'a repeated remark stays out of the commit', first: [DONE, REMARK], reply: [REMARK], is: WHOLE },
  { why: 'a remark with a marker stays out of the commit', first: [DONE, `${REMARK}\nDONE`], is: WHOLE },
  { why: 'a bare marker follows the details', first: [DONE, TOOL, 'DONE'], is: WHOLE },
  { why: 'the reply has a new subject', first: [DONE, REMARK], reply: ['COMMIT: Cut'], is: { commitMessage: 'Cut' } },
  { why: 'two turns are one text', first: [`${BLOCKED}\nDONE`], reply: [`${BLOCKED}\nDONE`], is: STOPPED },
  { why: 'a remark follows such a text', first: [`${BLOCKED}\nDONE`, REMARK], reply: [REMARK], is: STOPPED },
  {
    why: 'the reply to such a text is clear',
    first: [`${BLOCKED}\nDONE`],
    reply: [DONE],
    is: { result: WHOLE.result },
  },
  {
    why: 'a block in JSON',
    first: ['{"status": "blocked", "reason": "no key"}', REMARK],
    reply: [REMARK],
    is: STOPPED,
  },
  { why: 'other JSON', first: ['{"status": 404}', REMARK], is: { output: REMARK } },
  { why: 'a plain question', first: ['Which key?', REMARK], reply: [REMARK], is: { result: { status: 'question' } } },
  {
    why: 'thinking aloud',
    first: ['Which key?', TOOL, 'DONE: step 1\nNow more.', TOOL, REMARK],
    is: { output: REMARK },
  },
])('a later turn does not erase the result: $why', async ({ first, is, reply }) => {
  const calls = reply ? [first, reply] : [first];
  let count = 0;
  const execute = async () => {
    const ending = endingOf(answerOf(calls[count++] ?? []), {});
    return { ...ending, outcome: 'completed', exitCode: 0, reason: undefined, durationMs: 0 } as const;
  };
  const nothing = () => undefined;
  const lease = { inbox: { take: nothing, confirm: nothing, notes: () => [] }, takeComments: nothing } as never;
  const execution = executionOf({ prompt: 'Prune.', worktree: { verify: undefined } });
  const end = await new AgentRounds({ execute }, execution, { lease, isSteerable: false }).run();
  expect({ ...end, commitMessage: proposedMessage(end.output, end.commitMessage) }).toMatchObject(is);
  expect(count).toBe(calls.length);
});

test.each([
  { why: 'survives a remark', steps: ['{"a": 1}', REMARK], output: `${REMARK}\n\n{"a": 1}` },
  { why: 'is a draft if work follows', steps: ['{"a": 1}', TOOL, REMARK], output: REMARK },
  { why: 'can be replaced', steps: ['{"a": 1}', '{"a": 2}'], output: '{"a": 2}' },
])('a verdict $why', ({ output, steps }) => {
  expect(endingOf(answerOf(steps), { answerSchema: {} })).toEqual({ output });
});

const TEXTS = [BLOCKED, REMARK];

test.each([
  {
    client: claudeCode,
    lines: [
      ...TEXTS.map((text) => ({ type: 'assistant', message: { content: [{ type: 'text', text }] } })),
      { type: 'result', subtype: 'success', result: REMARK },
    ],
  },
  {
    client: codex,
    lines: [
      ...TEXTS.map((text) => ({ type: 'item.completed', item: { type: 'agent_message', text } })),
      { type: 'turn.completed' },
    ],
  },
  {
    client: gemini,
    lines: [
      { type: 'message', role: 'assistant', content: BLOCKED },
      { type: 'error', severity: 'warning', message: 'Agent execution blocked: any notes?' },
      { type: 'message', role: 'assistant', content: REMARK },
      { type: 'result', status: 'success' },
    ],
  },
  {
    client: openCode,
    lines: TEXTS.flatMap((text) => [
      { type: 'step_start' },
      { type: 'text', part: { text } },
      { type: 'step_finish', part: { reason: 'stop' } },
    ]),
  },
])('$client.title keeps a block that a remark follows', async ({ client, lines }) => {
  const { execute } = setUpClient(client, [{ lines }], { RAFT_MANAGER_STEERING: 'off' });
  expect(await execute()).toMatchObject({ ...STOPPED, doubt: 'continued' });
});

test('an exec: agent that reports done after a block is asked again', async () => {
  const { execute } = setUpClient(customClient(`exec: ${CLIENT}`), [{ lines: [BLOCKED, 'DONE'] }]);
  expect(await execute()).toMatchObject({ ...STOPPED, doubt: 'continued' });
});

test('the Messages API executor keeps a block that a remark follows', async () => {
  const garden = await openGarden([wants(said(BLOCKED), use('Glob', { pattern: '*' })), says(REMARK)]);
  expect(await garden.work()).toMatchObject({ ...STOPPED, doubt: 'continued' });
});

test('a task is parked if Claude Code overrules a Stop hook of the type prompt', async () => {
  const lines = [
    { type: 'user', message: { content: [{ type: 'text', text: 'Stop hook feedback:\n[Is it tidy?]: No.' }] } },
    { type: 'result', subtype: 'success', result: 'DONE' },
  ];
  const { execute } = setUpClient(claudeCode, [{ lines }], { RAFT_MANAGER_STEERING: 'off' });
  expect(await execute()).toMatchObject({ next: 'park', reason: expect.stringContaining('tidy') });
});

test('a task is completed if a Stop hook that blocks also ends the session', async () => {
  const lines = [
    { type: 'user', message: { content: [{ type: 'text', text: 'Stop hook feedback:\nEnough.' }] } },
    { type: 'result', subtype: 'success', result: 'DONE', terminal_reason: 'stop_hook_prevented' },
  ];
  const { execute } = setUpClient(claudeCode, [{ lines }], { RAFT_MANAGER_STEERING: 'off' });
  expect(await execute()).toMatchObject({ outcome: 'completed' });
});

test('an earlier question is the final result if Claude Code overrules a Stop hook', async () => {
  const turns = ['QUESTION: Which key?', REMARK].flatMap((text) => [
    { type: 'assistant', message: { content: [{ type: 'text', text }] } },
    { type: 'user', message: { content: [{ type: 'text', text: 'Stop hook feedback:\nNo.' }] } },
  ]);
  const lines = [...turns, { type: 'result', subtype: 'success', result: REMARK }];
  const { doubt, result } = await setUpClient(claudeCode, [{ lines }], { RAFT_MANAGER_STEERING: 'off' }).execute();
  expect({ doubt, result }).toEqual({ doubt: undefined, result: { status: 'question', summary: 'Which key?' } });
});
