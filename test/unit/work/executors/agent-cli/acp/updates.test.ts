import type { SessionUpdate } from '@agentclientprotocol/sdk/unstable';
import { expect, test } from 'vitest';
import { Updates } from '#work/executors/agent-cli/acp/updates.ts';
import { showing } from '../../../../../support/executors/acp.ts';
import { executionOf } from '../../../../../support/executors/execution.ts';

const start = (fields = {}): SessionUpdate => ({ sessionUpdate: 'tool_call', toolCallId: 'c', title: 't', ...fields });
const change = (fields = {}): SessionUpdate => ({ sessionUpdate: 'tool_call_update', toolCallId: 'c', ...fields });
const TEXT: SessionUpdate = { sessionUpdate: 'agent_message_chunk', content: { type: 'text', text: 'a' } };

test.each<{ why: string; steps: readonly (SessionUpdate | 'allowed' | 'denied')[]; isBusy: boolean }>([
  { why: 'a call with only the required fields', steps: [start()], isBusy: true },
  { why: 'input that the model has yet to write', steps: [start({ rawInput: {} })], isBusy: false },
  { why: 'the same in the content', steps: [start(showing('{"pa'))], isBusy: false },
  { why: 'an allowed call without input', steps: [start({ rawInput: {} }), 'allowed'], isBusy: true },
  { why: 'a denied call', steps: [start(), 'denied'], isBusy: false },
  { why: 'a denied call beside another', steps: [start({ toolCallId: 'd' }), start(), 'denied'], isBusy: true },
  { why: 'text during a call', steps: [start({ status: 'in_progress' }), TEXT], isBusy: true },
  {
    why: 'a call whose end only text shows',
    steps: [start(), TEXT, start({ toolCallId: 'd', status: 'failed' })],
    isBusy: false,
  },
  { why: 'output that follows the end', steps: [start({ status: 'completed' }), change(showing('a'))], isBusy: false },
])('after $why, the agent is busy: $isBusy', ({ isBusy, steps }) => {
  const updates = new Updates(executionOf({}), () => undefined);
  for (const step of steps) {
    if (typeof step === 'string') updates.addAnswer({ toolCallId: 'c' }, step);
    else updates.add(step);
  }
  expect(updates.isBusy).toBe(isBusy);
});
