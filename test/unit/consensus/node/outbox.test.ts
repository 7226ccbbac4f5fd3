import { expect, test } from 'vitest';
import type { Message } from '#base/protocol/message.ts';
import { logIndex, nodeId, term } from '#base/values/ids.ts';
import { Outbox } from '#consensus/node/outbox.ts';
import type { Transport } from '#consensus/transport/port.ts';

const to = nodeId('n2');
const head = { from: nodeId('n1'), to, term: term(1) };
const notice = (commitIndex: number): Message => ({
  type: 'commit-notice',
  ...head,
  commitIndex: logIndex(commitIndex),
});
const receipt = (firstIndex: number): Message => ({
  type: 'proposal-receipt',
  ...head,
  batch: 1,
  firstIndex: logIndex(firstIndex),
});
const beat: Message = { type: 'heartbeat', ...head, commitIndex: logIndex(0), round: 1 };
const position = { prevLogIndex: logIndex(0), prevLogTerm: term(0), commitIndex: logIndex(3) };
const append: Message = { type: 'append-request', ...head, ...position, entries: [] };

function outboxAt(now: number) {
  const frames: string[] = [];
  const send = (_peer: unknown, messages: readonly Message[]): void => {
    frames.push(
      messages.map((each) => (each.type === 'commit-notice' ? `commit ${each.commitIndex}` : each.type)).join(),
    );
  };
  return { outbox: new Outbox({ send } as unknown as Transport, () => now), frames };
}

test('the news of a commit waits a little for company, and leaves alone after that', () => {
  const { outbox, frames } = outboxAt(100);
  outbox.add([notice(3)]);
  outbox.add([notice(4)]);
  outbox.flush();
  expect(frames).toEqual([]);
  const deadline = outbox.deadline();
  expect(deadline).toBeGreaterThan(100);
  expect(deadline).toBeLessThan(105);
  outbox.expire(deadline);
  outbox.flush();
  expect(frames).toEqual(['commit 4']);
  expect(outbox.deadline()).toBe(Number.POSITIVE_INFINITY);
});

test.each([
  { why: 'another message takes it along', with: [beat], frame: 'heartbeat,commit 3' },
  { why: 'an append has it already', with: [append], frame: 'append-request' },
])('$why', ({ with: messages, frame }) => {
  const { outbox, frames } = outboxAt(100);
  outbox.add([notice(3), ...messages]);
  outbox.flush();
  expect(frames).toEqual([frame]);
  expect(outbox.deadline()).toBe(Number.POSITIVE_INFINITY);
});

test('a peer whose commands are committed learns it at once, since its clients wait', () => {
  const { outbox, frames } = outboxAt(100);
  outbox.add([receipt(5)]);
  outbox.flush();
  outbox.add([notice(4)]);
  outbox.flush();
  outbox.add([notice(5)]);
  outbox.flush();
  outbox.add([notice(6)]);
  outbox.flush();
  expect(frames).toEqual(['proposal-receipt', 'commit 5']);
});
