import { expect, test } from 'vitest';
import { systemClock } from '#base/time/clock.ts';
import type { Message } from '#integrations/notifications/message.ts';
import { Notifier } from '#integrations/notifications/notify.ts';
import { RunMonitor } from '#runs/host/monitor.ts';
import type { Query } from '#swarm/port.ts';
import { overviewOf } from '#swarm/server/queries.ts';
import { valueFilter } from '#work/checks/held/filter.ts';
import { FAILURE, ShownQueue } from '../../../support/domain/shown-queue.ts';

async function follow(log: ShownQueue) {
  const [messages, notices]: [Message[], string[]] = [[], []];
  const send = async (message: Message): Promise<void> => void messages.push(message);
  const notifier = new Notifier({
    run: 'plan',
    startedAt: 0,
    send,
    openFilter: async () => valueFilter([]),
    warn: expect.unreachable,
  });
  const query = async ({ kind }: Query) => {
    if (kind === 'overview') return overviewOf(log.machine, log.at);
    return kind === 'runs' ? [log.run('plan')] : [log.json('a')];
  };
  const monitor = new RunMonitor({
    clock: systemClock,
    client: { query: query as never, execute: expect.unreachable as never },
    key: 'key-plan',
    notifier,
    onEvent(event) {
      if (event.type !== 'notice' || event.notice.type !== 'applied') return;
      notices.push(...event.notice.events.flatMap((one) => (one.type === 'queue' && one.notice) || []));
    },
  });
  await monitor.begin({ runId: 'plan', fence: log.run('plan').fence });
  await monitor.follow();
  const sent = async () => {
    await notifier.end({ state: 'finished', summary: 'done' });
    return messages.flatMap(({ events }) => events).filter(({ type }) => type === 'base-fails');
  };
  return { monitor, notices, sent };
}

test('a failing base is reported and sent once, also after a reconnection', async () => {
  const log = new ShownQueue('a');
  const { monitor, notices, sent } = await follow(log);
  log.failBase();
  log.failBase();
  for (const notice of log.takeNotices()) monitor.onNotice(notice);
  await monitor.follow();
  expect(notices).toEqual([expect.stringContaining(FAILURE)]);
  expect(await sent()).toEqual([{ type: 'base-fails', reason: FAILURE }]);
});

test('a notice that was missed is reported after the reconnection, and one of an earlier execution is not', async () => {
  const log = new ShownQueue('a');
  log.failBase('earlier');
  const { monitor, notices, sent } = await follow(log);
  log.failBase();
  await monitor.follow();
  expect(notices).toEqual([expect.stringContaining(FAILURE)]);
  expect(await sent()).toEqual([{ type: 'base-fails', reason: FAILURE }]);
});
