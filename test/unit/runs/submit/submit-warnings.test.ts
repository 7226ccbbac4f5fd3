import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import type { SubmitTarget } from '#runs/submit/submit-target.ts';
import { warningsAbout } from '#runs/submit/submit-warnings.ts';
import { createSwarmFolder } from '#swarm/data-dir/roster.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import { BOOTSTRAP_DEFAULTS, planFromOptions } from '#swarm/hosting/bootstrap.ts';
import { overviewOf } from '#swarm/server/queries.ts';
import { Log } from '../../../support/domain/log.ts';
import { readInlineTasks } from '../../definitions/task-file/task-files.ts';

const OWN = 'raft-manager-1';

/** The first line of each warning about tasks with these requirements, in a swarm whose roster lists `OWN`. */
async function reasons(
  requirements: readonly (readonly string[])[],
  overview: () => unknown,
  work: { run: string } | { prompt: string } = { run: 'true' },
): Promise<unknown> {
  const cwd = mkdtempSync(join(tmpdir(), 'raft-manager-warnings-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  writeFileSync(join(cwd, '.mcp.json'), '{"mcpServers": {"db": {}}}');
  const environment = { HOME: cwd, RAFT_MANAGER_CLAUDE: process.execPath, RAFT_MANAGER_NO_SANDBOX: '1' };
  const project = openProject({ cwd, environment });
  const swarm = { project, environment, name: 'swarm', secured: false, warn: () => undefined };
  const folder = createSwarmFolder(
    project.standing,
    await planFromOptions(
      { ...BOOTSTRAP_DEFAULTS, agents: 1, ...('prompt' in work && { executor: 'claude-code' as const }) },
      swarm,
    ),
  );
  const target = { folder, run: undefined, client: { query: async () => overview() } } as unknown as SubmitTarget;
  const tasks = readInlineTasks(
    requirements.map((requires, at) => ({ id: `t${at}`, ...work, requires })),
    {},
  );
  const context = { cwd, environment, project, identity: { name: 'test', version: '0' } };
  const warnings = await warningsAbout(
    tasks.map(({ spec }) => spec),
    target,
    context,
  );
  return warnings.map((warning) => warning.split('\n')[0]);
}

test.each<{ why: string; instances: Record<string, Record<string, unknown>>; requires: string[][]; says: string[] }>([
  { why: 'a worker that is still starting counts', instances: {}, requires: [[]], says: [] },
  {
    why: 'an instance that only claims is no worker',
    instances: { [OWN]: { capacity: 0 } },
    requires: [[]],
    says: ['t0 will stay queued: there are no workers.'],
  },
  {
    why: 'the worker of a run does not count',
    instances: { crew: { capabilities: ['gpu'], runKey: 'key' } },
    requires: [['gpu']],
    says: ['t0 will stay queued: no worker has the capability "gpu".'],
  },
  {
    why: 'one worker must have all capabilities',
    instances: { a: { capabilities: ['gpu'] }, b: { capabilities: ['arm'] } },
    requires: [['gpu'], ['gpu', 'arm']],
    says: ['t1 will stay queued: no single worker has the capability "gpu" and has the capability "arm".'],
  },
  {
    why: 'tasks with the same reason share a warning',
    instances: {},
    requires: Array.from({ length: 7 }, () => ['gpu']),
    says: ['t0, t1, t2, t3, t4 and 2 more will stay queued: no worker has the capability "gpu".'],
  },
])('$why', async ({ instances, requires, says }) => {
  const log = new Log();
  log.ok({ kind: 'raise-level', level: 6 });
  for (const [id, more] of Object.entries(instances)) log.register(id, more);
  expect(await reasons(requires, () => overviewOf(log.machine, 0))).toEqual(says);
});

test('a swarm that stops after the submission does not fail it', async () => {
  expect(await reasons([['gpu']], () => Promise.reject(new SwarmError('NOT_RUNNING', 'gone')))).toEqual([]);
});

test("an added prompt gets the notices about the user's setup", async () => {
  const warnings = await reasons([[]], () => overviewOf(new Log().machine, 0), { prompt: 'Go.' });
  expect(warnings).toEqual([expect.stringMatching(/MCP servers.*`db`$/)]);
});
