import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import type { Message } from '#integrations/notifications/message.ts';
import { Notifier, openNotifier } from '#integrations/notifications/notify.ts';
import { type Send, senderTo } from '#integrations/notifications/senders.ts';
import { valueFilter } from '#work/checks/held/filter.ts';
import { TASK } from '../../../support/domain/ended-task.ts';
import { STATUS } from '../../../support/forge/readings.ts';

const WAITING = { ...TASK, state: 'parked', reason: 'tests fail', code: 'VERIFY_FAILED' } as const;
const OVER = { state: 'finished', summary: 'over' } as const;
const openFilter = async () => valueFilter([{ value: 'm4deUpPassw0rd', source: '.env' }]);

function notifier(send?: Send) {
  const sent: Message[] = [];
  const warnings: string[] = [];
  const deliver = async (message: Message): Promise<void> => void sent.push(message);
  const options = {
    run: 'r1',
    items: [{ id: 'item-12' }],
    openFilter,
    startedAt: 5_000,
    send: send ?? deliver,
    warn: (line: string) => void warnings.push(line),
  };
  return { told: new Notifier(options), sent, warnings };
}

test('the text has the name of an item, and the events for programs have its id', async () => {
  const { sent, told } = notifier();
  await told.end({ state: 'finished', summary: 'item-12 is done' });
  expect(sent).toMatchObject([{ text: expect.stringContaining('#12 is'), events: [{ summary: 'item-12 is done' }] }]);
});

test('each change is told once, and all that come together as one message', async () => {
  const { sent, told } = notifier();
  const limit = { code: 'USAGE_LIMIT', until: new Date(2100, 0, 2, 14).getTime(), reason: 'limit reached' } as const;
  told.onTasks([WAITING, { ...TASK, id: 'done' }]);
  told.onTasks([WAITING]);
  told.onTasks([{ ...WAITING, id: 'old', endedAt: 4_000 }]);
  told.onAccount('codex@here', limit);
  told.onAccount('codex@here', { ...limit, until: limit.until + 1_000 });
  await told.end({ state: 'needs-review', summary: '1 parked in 3s' });
  expect(sent).toEqual([
    {
      title: 'raft-manager: r1',
      text: [
        'pack needs review: tests fail',
        'codex@here is paused until 2100-01-02 14:00: limit reached',
        'run stopped and needs review: 1 parked in 3s',
      ].join('\n'),
      events: [
        { type: 'task-waits', task: 'pack', title: 'Pack it', code: 'VERIFY_FAILED', reason: 'tests fail' },
        { type: 'account-waits', account: 'codex@here', ...limit },
        { type: 'run-ended', state: 'needs-review', summary: '1 parked in 3s' },
      ],
    },
  ]);
});

test('a task that waits again after another attempt is told again', async () => {
  const { sent, told } = notifier();
  told.onTasks([WAITING, { ...WAITING, attempts: 2 }]);
  await told.end(OVER);
  expect(sent[0]?.events).toHaveLength(3);
});

test('a login that is tried again and again is told once', async () => {
  const { sent, told } = notifier();
  for (const until of [1e12, 2e12, 3e12]) told.onAccount('codex', { code: 'LOGIN', until, reason: 'log in' });
  await told.end(OVER);
  expect(sent[0]?.events).toHaveLength(2);
});

test('who has interrupted the run is not told that it has ended', async () => {
  const { sent, told } = notifier();
  told.onTasks([WAITING]);
  await told.end(undefined);
  expect(sent).toEqual([]);
});

/**
 * A server on loopback that responds with `statuses` in turn and repeats the last. 0 closes the connection. It requests a
 * wait of 30 s with status 502, and of 5 s otherwise.
 */
async function serve(...statuses: readonly number[]) {
  const keys = new Set<unknown>();
  const got: unknown[] = [];
  const server = createServer((request, response) => {
    let body = '';
    request.on('data', (text: Buffer) => {
      body += text.toString();
    });
    request.on('end', () => {
      got.push({ method: request.method, url: request.url, body: JSON.parse(body) });
      keys.add(request.headers['idempotency-key']);
      const status = statuses[Math.min(got.length, statuses.length) - 1] ?? 0;
      if (status === 0) request.socket.destroy();
      else response.writeHead(status, { location: '/elsewhere', 'retry-after': status === 502 ? '30' : '5' }).end();
    });
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  return { got, keys, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/hook?key=secret` };
}

test('a URL gets one JSON document, without secrets', async () => {
  const { got, url } = await serve(204);
  const warnings: string[] = [];
  await openNotifier(url, { run: 'r1', openFilter, warn: (line) => void warnings.push(line) })?.end({
    ...OVER,
    summary: 'm4deUpPassw0rd',
  });
  const events = [{ type: 'run-ended', ...OVER, summary: '***' }];
  const body = { title: 'raft-manager: r1', text: '`run finished: ***`', events };
  expect({ got, warnings }).toEqual({ got: [{ method: 'POST', url: '/hook?key=secret', body }], warnings: [] });
});

test.each([302, 404])(
  'a server that answers %i is a warning without the secret in the URL, and is not asked again',
  async (status) => {
    const { got, url } = await serve(status);
    const send = senderTo(url);
    const { told, warnings } = notifier(typeof send === 'string' ? undefined : send);
    await told.end(OVER);
    await told.end(OVER);
    expect(got).toHaveLength(2);
    expect(warnings).toEqual([
      expect.stringMatching(`^failed to send a notification: 127.0.0.1:\\d+ returned HTTP ${status}$`),
    ]);
  },
);

/** A notifier for a webhook whose retries do not wait. */
function webhookNotifier(url: string) {
  const send = senderTo(url);
  if (typeof send === 'string') throw new Error(send);
  const delays: number[] = [];
  const wait = async (ms: number): Promise<void> => void delays.push(ms);
  return { ...notifier((message, retry) => send(message, { ...retry, wait, random: () => 0 })), delays };
}

test('retries a webhook with the same idempotency key, and escapes its text', async () => {
  const { got, keys, url } = await serve(0, 429, 204);
  const { delays, told, warnings } = webhookNotifier(url);
  await told.end({ state: 'finished', summary: '<!channel>' });
  expect({ delays, warnings }).toEqual({ delays: [1_000, 5_000], warnings: [] });
  expect([...keys]).toEqual([expect.any(String)]);
  expect(got[2]).toMatchObject({ body: { text: expect.not.stringContaining('<!channel>') } });
});

test.each([
  { status: 500, cause: ' returned HTTP 500' },
  { status: 0, cause: ': other side closed' },
])('warns with the cause when it gives up on a webhook:$cause', async ({ cause, status }) => {
  const { told, warnings } = webhookNotifier((await serve(status)).url);
  await told.end(OVER);
  expect(warnings).toEqual([expect.stringMatching(`127.0.0.1:\\d+${cause} \\(gave up after 5 attempts`)]);
});

test('does not wait for a retry that would follow the shutdown, and states the requested wait', async () => {
  const { delays, told, warnings } = webhookNotifier((await serve(502)).url);
  await told.end(OVER);
  const reason = '(a wait of 30 s is required, which exceeds the time left before shutdown)';
  expect({ delays, warnings }).toEqual({ delays: [], warnings: [expect.stringContaining(reason)] });
});

test('an interrupt ends the retries of a webhook', async () => {
  const { got, url } = await serve(503);
  const { told, warnings } = webhookNotifier(url);
  const sending = told.end(OVER);
  await Promise.resolve();
  await Promise.all([told.end(undefined), sending]);
  expect(got).toHaveLength(1);
  expect(warnings).toEqual([expect.stringMatching(/HTTP 503 \(stopped before the next attempt\)$/)]);
});

test('a machine without desktop notifications says so', () => {
  expect(senderTo('desktop', '/nowhere')).toMatch(/^notifications are disabled: \S+ was not found; install it/);
});

test('a pull request is reported once for each state in which nothing is under way', async () => {
  const { sent, told } = notifier();
  const checks = (counts: object) => ({ ...STATUS, checks: { counts, items: [] } });
  const green = checks({ passed: 2 });
  const states = [
    STATUS,
    checks({ pending: 1, passed: 1 }),
    checks({ repairing: 1 }),
    green,
    { ...green, reason: 'waiting' },
  ];
  for (const status of states) told.onPullRequest(status);
  told.onPullRequest({ ...green, state: 'stopped' });
  told.onPullRequest({ ...green, state: 'needs-review', reason: 'output of a hook' });
  await told.close();
  expect(sent.map(({ text }) => text)).toEqual([
    'pull request 7: followed; checks: 2 passed\npull request 7: needs review; checks: 2 passed',
  ]);
});
