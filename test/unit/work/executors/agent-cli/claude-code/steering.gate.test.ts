import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Steering } from '#work/executors/agent-cli/claude-code/steering.ts';
import { line, openGarden, WORK } from '../../../../../support/executors/agent-cli/claude-code/stand-in.ts';
import { openInbox } from '../../../../../support/executors/inbox.ts';

test('the input is closed for a wrapper that reads it to the end', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'], shouldAdvanceTime: true });
  onTestFinished(() => void vi.useRealTimers());
  const { inbox } = openInbox();
  const watch = inbox.watch.bind(inbox);
  const watched = new Promise<void>((resolve) => {
    inbox.watch = (listener) => {
      resolve();
      return watch(listener);
    };
  });
  const output: string[] = [];
  const onOutput = (text: string) => void output.push(text);
  const running = openGarden().execute({ begun: WORK, readsToEnd: true }, { inbox, onOutput });
  await watched;
  vi.advanceTimersByTime(8_000);
  expect(await running).toMatchObject({ outcome: 'completed' });
  expect(output[0]).toContain('RAFT_MANAGER_STEERING=off');
});

test('messages that arrive together are one line after one interrupt, and its echo acknowledges all', async () => {
  const { inbox, received, tell } = openInbox();
  const [steering, input] = [new Steering(inbox), new PassThrough({ encoding: 'utf8' })];
  tell('first');
  steering.attach(input);
  tell('second', { interrupt: true });
  await once(input, 'readable');
  const lines = String(input.read())
    .trim()
    .split('\n')
    .map((text) => JSON.parse(text));
  expect(lines).toMatchObject([
    { request: { subtype: 'interrupt' } },
    { message: { content: expect.stringMatching(/first.*second/s) } },
  ]);
  steering.onEcho(lines[1].uuid);
  expect(received).toEqual(['first', 'second']);
});

test('RAFT_MANAGER_STEERING=off passes the prompt as text, and leaves messages for the next call', async () => {
  const garden = openGarden({ RAFT_MANAGER_STEERING: 'off' });
  const { inbox, tell } = openInbox();
  tell('only the red ones');
  await garden.execute({ begun: WORK, readsToEnd: true }, { inbox });
  expect(garden.calls()[0]?.stdin).toMatch(/^You are .*\n\nComplete the following task/s);
  expect(inbox.take()).toBe('Comment from ann: only the red ones');
});

test('a client that exits after an interrupt has not failed, and its message is still waiting', async () => {
  const { inbox, tell } = openInbox();
  tell('STOP', { interrupt: true });
  const aborted = line.result({ subtype: 'error_during_execution', is_error: true, terminal_reason: 'aborted_tools' });
  const result = await openGarden().execute({ begun: [line.init, aborted, { exit: 1 }] }, { inbox });
  expect(result.outcome).toBe('completed');
  expect(inbox.take()).toBe('Comment from ann (interrupt): STOP');
});

test('an edit that was denied before a message still parks the task', async () => {
  const { inbox, tell } = openInbox();
  tell('only the red ones');
  const denied = [{ tool_name: 'Write', tool_use_id: 't', tool_input: { file_path: 'roses' } }];
  const begun = [line.init, line.result({ permission_denials: denied }), ...WORK];
  expect(await openGarden().execute({ begun }, { inbox })).toMatchObject({
    code: 'PERMISSION_DENIED',
    usage: { inputTokens: 60, costMicros: 12_346 },
  });
});
