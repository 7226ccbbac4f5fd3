import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { openProject } from '../../support/process/harness.ts';

test('a benchmark makes a swarm, measures it, loses its coordinator, and leaves nothing but its report', async () => {
  const project = openProject();
  const { exitCode, stderr, stdout } = await project.run([
    'bench',
    '--workload',
    'reserve',
    '--in-flight',
    '2',
    '--duration',
    '50ms',
    '--rounds',
    '1',
    '--failovers',
    '1',
    '--tls',
    'on',
    '--report',
    'report.html',
    '--json',
  ]);
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
  const time = expect.any(Number);
  expect(JSON.parse(stdout)).toMatchObject({
    rows: [{ workload: 'reserve', inFlight: 2, voters: 3, tls: true, errors: {}, latencyMs: { p50: time } }],
    failovers: [{ electedMs: time, writeMs: time }],
    transfers: [{ electedMs: time, writeMs: time }],
  });
  expect(project.read('report.html')).toMatch(/^<!doctype html>/);
  expect(existsSync(project.state)).toBe(false);
});
