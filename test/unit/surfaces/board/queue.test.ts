import { expect, onTestFinished, test } from 'vitest';
import { Board } from '#surfaces/board/board.ts';
import { Cards } from '#surfaces/board/cards.ts';
import { overviewOfRun } from '#swarm/client/run-view.ts';
import { overviewOf } from '#swarm/server/queries.ts';
import { runEntry } from '../../../support/board/scripted-server.ts';
import { FAILURE, ShownQueue } from '../../../support/domain/shown-queue.ts';

function follow(log: ShownQueue, cards = new Cards('run')) {
  return (id: string) => {
    for (const notice of log.takeNotices()) if (notice.type === 'applied') cards.apply(notice);
    return cards.get(id);
  };
}

test('work in the queue is merging, with or without its attempt', () => {
  const log = new ShownQueue('a', 'b', 'c');
  const card = follow(log);
  log.enqueue('a', 'b');
  log.leave('b');
  log.verify('a');
  log.work('c');
  expect(['a', 'b', 'c'].map(card)).toMatchObject([
    { column: 'merging', state: 'running', phase: 'verifying' },
    { column: 'merging', state: 'queued', phase: 'queued-for-merge' },
    { column: 'at-work', state: 'running', phase: 'working' },
  ]);
});

test('the reason of a rejection replaces the output of verify', () => {
  const log = new ShownQueue('a');
  const card = follow(log);
  log.enqueue('a');
  log.verify('a');
  log.report({ output: '3 passed\n' });
  expect(card('a')).toMatchObject({ activity: '3 passed' });
  log.reject('a');
  expect(card('a')).toMatchObject({ column: 'at-work', activity: null, reason: FAILURE });
});

test('a sampled diffstat is shown only while the worktree can change', () => {
  const log = new ShownQueue('a');
  const cards = new Cards('run');
  const card = follow(log, cards);
  const diffstat = { files: 1, insertions: 2, deletions: 0 };
  log.work('a');
  expect(card('a')?.diffstat).toBe(null);
  expect(cards.editing()).toEqual(['a']);
  cards.recordDiffstat('a', diffstat);
  expect(card('a')?.diffstat).toEqual(diffstat);
  log.leave('a');
  expect(card('a')?.diffstat).toBe(null);
  expect(cards.editing()).toEqual([]);
});

test('a stopped run keeps showing its failing base', async () => {
  const log = new ShownQueue('a');
  log.failBase();
  const source = { live: undefined, storedTasks: async () => [] } as never;
  const board = new Board({
    name: 's',
    runId: 'plan',
    source,
    onTrouble: ({ message }) => expect.unreachable(message),
  });
  onTestFinished(() => board.close());
  board.showRuns([], { ...log.run('plan'), state: 'interrupted' });
  await board.refresh();
  expect(board.foot.queues).toMatchObject([{ holder: null, problems: [`base fails: ${FAILURE}`] }]);
});

test.each([
  {
    runId: 'plan',
    queues: [
      { summary: '1 waiting, run by coder', waiting: ['a'], verifying: [], problems: [`base fails: ${FAILURE}`] },
    ],
  },
  { runId: null, queues: [] },
])('the footer of the run $runId has only its own queue', async ({ queues, runId }) => {
  const log = new ShownQueue('a');
  log.enqueue('a');
  log.failBase();
  const overview = overviewOf(log.machine, log.at);
  const source = {
    live: { query: async () => (runId === null ? overview : overviewOfRun(overview, log.run(runId))) as never },
    status: async () => ({ coordinator: 'n1', nodes: [{ id: 'n1', role: 'leader' }] }) as never,
    storedTasks: async () => [],
    titles: async () => new Map(),
    diffstat: async () => undefined,
  };
  const board = new Board({ name: 's', runId, source, onTrouble: (error) => expect.unreachable(error.message) });
  onTestFinished(() => board.close());
  board.showRuns([runEntry('plan')], undefined);
  await board.refresh();
  expect(board.foot.queues).toMatchObject(queues);
});
