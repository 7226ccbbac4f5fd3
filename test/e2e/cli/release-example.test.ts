import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { openProject, ROOT } from '../../support/process/harness.ts';
import { expectEachCompletedOnce, readHistory } from '../../support/process/history.ts';
import { runFolder } from '../../support/process/swarm-view.ts';

/** In order of their lines in the file. */
const RELEASE = [
  'preflight',
  'metadata',
  'exports',
  'licence-text',
  'dependency-licences',
  'file-sizes',
  'leftovers',
  'links',
  'release-notes',
  'sbom',
  'pack',
  'contents',
  'checksums',
  'stage',
  'verify-staging',
  'ready',
];

test('the release of this repository, from its own folder', async () => {
  const project = openProject();
  const args = ['run', 'examples/release.yaml', '--json', '--keep', '--dir', project.state];
  const { exitCode, stdout, stderr } = await project.run(args, { cwd: ROOT });
  const folder = await runFolder(project);
  const { nodes } = loadRoster(folder);
  const [name = ''] = readdirSync(join(project.state, 'runs'));
  onTestFinished(() => rmSync(join(ROOT, '.raft-manager/work', name), { recursive: true, force: true }));

  const roles = 'raft-manager: roles: raft-manager (.claude/agents/raft-manager.md)\n';
  expect({ exitCode, stderr }, failuresIn(stdout)).toEqual({ exitCode: 0, stderr: roles });
  const report = JSON.parse(stdout);
  expect(report.summary).toEqual({
    completed: RELEASE.length,
    failed: 0,
    cancelled: 0,
    blocked: 0,
    parked: 0,
  });
  expect(report.tasks.map(({ id }: TaskJson) => id)).toEqual(RELEASE);
  expect(report.swarm).toBe(name);
  expect(nodes.map(({ id }) => id)).toContain(report.coordinator);
  for (const { id, hooks } of report.tasks as TaskJson[])
    expect(hooks, id).toMatchObject([{ hook: 'pre', outcome: 'succeeded', stdout: '', stderr: '' }]);
  expect(report.tasks.find(({ id }: TaskJson) => id === 'stage').attempts).toBe(2);
  expectEachCompletedOnce(await readHistory(folder), RELEASE);
  expect(project.processes()).toEqual([]);
});

function failuresIn(stdout: string): string {
  if (stdout === '') return 'no report';
  const { tasks } = JSON.parse(stdout) as { tasks: TaskJson[] };
  return tasks
    .flatMap(({ id, state, output }) => (state === 'completed' ? [] : [`${id} ${state}: ${output}`]))
    .join('\n');
}
