import { expect, onTestFinished, test } from 'vitest';
import type { TaskSpec } from '#domain/commands/command.ts';
import { taskAfter } from '#runs/inspect/progress.ts';
import { Project } from '#runs/project/project.ts';
import { idle, stand } from '../../../support/swarm/instances.ts';
import { testContext } from '../../surfaces/board/context.ts';

test('a watch of the default run keeps the changes that happen while its caller is busy, and ends on abort', async () => {
  const { folder } = await stand({ instances: 1, executor: idle });
  const run = await new Project(testContext(folder.root)).defaultRun();
  const spec: Partial<TaskSpec> = { id: 'a', run: 'true', requires: ['gpu'] };
  await run.execute({ kind: 'submit', key: 'a', tasks: [spec as TaskSpec] });
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const seen: string[] = [];
  for await (const change of run.watch(stop.signal)) {
    const task = await taskAfter(run, 'a', change);
    if (task === undefined) continue;
    seen.push(`${change.type}: ${task.state}`);
    if (task.state === 'queued') await run.execute({ kind: 'cancel', taskId: 'a', reason: '' });
    else stop.abort();
  }
  expect(seen).toEqual(['resync: queued', 'applied: cancelled']);
  for await (const change of run.watch(stop.signal)) expect.unreachable(change.type);
});
