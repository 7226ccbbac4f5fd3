import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { RunContext } from '../../../src/runs/context.ts';
import type { RunEvent } from '../../../src/runs/host/events.ts';
import { executeRun } from '../../../src/runs/host/lifecycle.ts';
import type { PlannedRun } from '../../../src/runs/host/plan.ts';
import { planRun } from '../../../src/runs/host/plan.ts';
import { hasSucceeded } from '../../../src/runs/host/report.ts';
import { planResume } from '../../../src/runs/host/resume.ts';
import { takeOverProject } from '../../../src/swarm/hosting/take-over.ts';
import { eventually, openProject } from '../../support/process/harness.ts';

const OPTIONS = { budget: {}, keep: false, withPatches: false, isAttended: false };

async function execute(context: RunContext, run: PlannedRun, signal: AbortSignal) {
  const events: RunEvent['type'][] = [];
  const report = await executeRun(
    run,
    OPTIONS,
    {
      signal,
      haltSignal: new AbortController().signal,
      onEvent: ({ type }) => void (type === 'notice' || type === 'supervisor' || events.push(type)),
    },
    context,
  );
  return { events, report };
}

test('a run is planned, interrupted by a signal and resumed without the command line', async () => {
  const files = openProject();
  const path = (name: string): string => join(files.folder, name);
  const wait = `echo x > ${path('started')}; until [ -e ${path('go')} ]; do sleep 0.05; done`;
  const write = (last: string): unknown =>
    files.write(
      'tasks.json',
      JSON.stringify({
        tasks: [
          { id: 'a', run: wait },
          { id: 'b', run: last, dependsOn: ['a'] },
        ],
      }),
    );
  const project = await takeOverProject({ dir: path('.raft-manager') });
  const context: RunContext = {
    project,
    cwd: files.folder,
    environment: process.env,
    identity: { name: 'test', version: '0.0.0' },
    warn: expect.unreachable,
    removeLog: () => Promise.reject(new Error('the log is not in etcd')),
  };

  write('echo before');
  const planned = await planRun({ path: path('tasks.json') }, { agents: 1, port: 0, lease: 300_000 }, context);
  const interrupt = new AbortController();
  const running = execute(context, planned, interrupt.signal);
  await eventually('the first task to start', () => files.read('started') !== '');
  interrupt.abort();
  const interrupted = await running;
  expect(interrupted.events).toEqual(expect.arrayContaining(['launched', 'draining', 'stopping', 'stopped']));
  expect(hasSucceeded(interrupted.report)).toBe(false);

  write('echo after');
  files.write('go', '');
  const resumed = await execute(context, await planResume({}, {}, context), new AbortController().signal);
  expect(resumed.report.tasks).toMatchObject([
    { id: 'a', state: 'completed' },
    { id: 'b', state: 'completed', output: 'after\n' },
  ]);
  expect(resumed.events).not.toContain('draining');
  expect(existsSync(join(project.runs, planned.key))).toBe(false);
});
