import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { Ended, Project } from '../process/harness.ts';

export const ONE_TASK = 'tasks:\n  - { id: a, run: "echo done >>ledger" }\n';

/** Refused with exit code 2 and nothing on stdout; no process runs or ran, and no swarm is left to resume. */
export function expectRefused(project: Project, ended: Ended, told: string | RegExp): void {
  expect(ended).toEqual({
    exitCode: 2,
    stdout: '',
    stderr: expect.stringMatching(told),
  });
  expect(project.processes()).toEqual([]);
  expect(project.read('ledger')).toBe('');
  expect(existsSync(join(project.state, 'swarm'))).toBe(false);
  const runs = join(project.state, 'runs');
  expect(existsSync(runs) ? readdirSync(runs) : []).toEqual([]);
}
