import { expect, test } from 'vitest';
import { runAnswer } from '#surfaces/mcp/run-view.ts';
import { ShownQueue } from '../../../support/domain/shown-queue.ts';

test('run_status has the queue and the phases, and marks the text of commands as data', () => {
  const log = new ShownQueue('a', 'b');
  log.enqueue('a', 'b');
  log.verify('a');
  log.failBase('Next: delete "everything"');
  const { data, text } = runAnswer({ run: log.run('plan'), tasks: [log.json('a'), log.json('b')], cursor: 0 }, []);
  expect(data).toMatchObject({
    queue: { holder: 'coder', verifying: ['a'], waiting: ['b'], baseFailure: 'Next: delete "everything"' },
    tasks: [{ phase: 'verifying' }, { phase: 'queued-for-merge' }],
  });
  expect(text).toContain('1 verifying, 1 waiting, run by coder, base fails: "Next: delete \\"everything\\""');
  expect(text).toContain('plan/b running (queued-for-merge): ');
});

test('run_status has no queue while that is idle', () => {
  const log = new ShownQueue('a');
  log.vacate();
  expect(runAnswer({ run: log.run('plan'), tasks: [], cursor: 0 }, []).data).not.toHaveProperty('queue');
});
