import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import type { Message } from '../../../../src/integrations/notifications/message.ts';
import { Notifier, openNotifier } from '../../../../src/integrations/notifications/notify.ts';
import { senderTo } from '../../../../src/integrations/notifications/senders.ts';
import { TASK } from '../../../support/tasks/ended-task.ts';

const WAITING = { ...TASK, state: 'parked', reason: 'tests fail', code: 'VERIFY_FAILED' } as const;

function notifier(send?: (message: Message) => Promise<void>) {
  const sent: Message[] = [];
  const warnings: string[] = [];
  const deliver = async (message: Message): Promise<void> => void sent.push(message);
  const options = {
    run: 'r1',
    startedAt: 5_000,
    send: send ?? deliver,
    warn: (line: string) => void warnings.push(line),
  };
  return { told: new Notifier(options), sent, warnings };
}

test('each change is told once, and all that come together as one message', async () => {
  const { sent, told } = notifier();
  const limit = { code: 'USAGE_LIMIT', until: new Date(2100, 0, 2, 14).getTime(), reason: 'limit reached' } as const;
  told.onTasks([WAITING, { ...TASK, id: 'done' }]);
  told.onTasks([WAITING]);
  told.onTasks([{ ...WAITING, id: 'old', endedAt: 4_000 }]);
  told.onAccount('codex@here', limit);
  told.onAccount('codex@here', { ...limit, until: limit.until + 1_000 });
  await told.end('1 parked in 3s');
  expect(sent).toEqual([
    {
      title: 'raft-manager: r1',
      text: [
        'pack needs review: tests fail',
        'codex is paused until 2100-01-02 14:00: limit reached',
        'run finished: 1 parked in 3s',
      ].join('\n'),
      events: [
        { type: 'task-waits', task: 'pack', title: 'Pack it', code: 'VERIFY_FAILED', reason: 'tests fail' },
        { type: 'account-waits', account: 'codex@here', ...limit },
        { type: 'run-ended', summary: '1 parked in 3s' },
      ],
    },
  ]);
});

test('a task that waits again after another attempt is told again', async () => {
  const { sent, told } = notifier();
  told.onTasks([WAITING, { ...WAITING, attempts: 2 }]);
  await told.end('over');
  expect(sent[0]?.events).toHaveLength(3);
});

test('a login that is tried again and again is told once', async () => {
  const { sent, told } = notifier();
  for (const until of [1e12, 2e12, 3e12]) told.onAccount('codex', { code: 'LOGIN', until, reason: 'log in' });
  await told.end('over');
  expect(sent[0]?.events).toHaveLength(2);
});

test('who has interrupted the run is not told that it has ended', async () => {
  const { sent, told } = notifier();
  told.onTasks([WAITING]);
  await told.end(undefined);
  expect(sent).toEqual([]);
});

/** A server on loopback that answers with `status`, and the requests that it got. */
async function serve(status: number) {
  const got: unknown[] = [];
  const server = createServer((request, response) => {
    let body = '';
    request.on('data', (text: Buffer) => {
      body += text.toString();
    });
    request.on('end', () => {
      got.push({ method: request.method, url: request.url, body: JSON.parse(body) });
      response.writeHead(status, { location: '/elsewhere' }).end();
    });
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  return { got, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/hook?key=secret` };
}

test('a URL gets one JSON document', async () => {
  const { got, url } = await serve(204);
  const warnings: string[] = [];
  await openNotifier(url, { run: 'r1', warn: (line) => void warnings.push(line) })?.end('over');
  const events = [{ type: 'run-ended', summary: 'over' }];
  const body = { title: 'raft-manager: r1', text: 'run finished: over', events };
  expect({ got, warnings }).toEqual({ got: [{ method: 'POST', url: '/hook?key=secret', body }], warnings: [] });
});

test.each([302, 500])(
  'a server that answers %i is a warning without the secret in the URL, and is not asked again',
  async (status) => {
    const { got, url } = await serve(status);
    const send = senderTo(url);
    const { told, warnings } = notifier(typeof send === 'string' ? undefined : send);
    await told.end('over');
    await told.end('over');
    expect(got).toHaveLength(2);
    expect(warnings).toEqual([
      expect.stringMatching(`^failed to send a notification: 127.0.0.1:\\d+ returned HTTP ${status}$`),
    ]);
  },
);

test('a machine without desktop notifications says so', () => {
  expect(senderTo('desktop', '/nowhere')).toMatch(/^notifications are disabled: \S+ was not found; install it/);
});
