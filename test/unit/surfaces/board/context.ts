import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import type { RunContext } from '#runs/record/context.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';

/** A project in a temporary directory. `dir`: the data directory of its swarm; default: it has none. */
export function testContext(dir?: string): RunContext {
  const cwd = mkdtempSync(join(tmpdir(), 'raft-manager-board-'));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  return {
    project: openProject({ dir: dir ?? join(cwd, 'state'), cwd, environment: {} }),
    cwd,
    environment: {},
    identity: { name: 'board', version: 'test' },
    warn: expect.unreachable,
    removeLog: () => Promise.reject(new Error('the log is not in etcd')),
  };
}
