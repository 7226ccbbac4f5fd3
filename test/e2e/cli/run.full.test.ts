import { describe, expect, test } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { openProject } from '../../support/process/harness.ts';
import { expectEachCompletedOnce, readHistory } from '../../support/process/history.ts';
import { runFolder } from '../../support/process/swarm-view.ts';

test('what a person reads: lines while it runs, a report at the end, nothing left behind', async () => {
  const project = openProject();
  const file = project.write('greet.yaml', 'tasks:\n  - { id: greet, title: Say hello, run: "echo hello" }\n');
  const { exitCode, stdout, stderr } = await project.run(['run', file, '--agents', '1']);
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
  expect(stdout).toMatch(/greet/);
  expect(stdout).toMatch(/1 completed/);
  const resumed = await project.run(['run', '--resume']);
  expect(resumed).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('no unfinished run') });
});

describe('any number of instances', () => {
  test.each([
    { instances: 1, voters: 1, why: 'alone' },
    { instances: 2, voters: 1, why: 'two voters would not survive the loss of one' },
    { instances: 3, voters: 3, why: 'the default' },
    { instances: 6, voters: 5, why: 'the most that vote; one learns' },
  ])('$instances, of which $voters vote ($why)', async ({ instances, voters }) => {
    const project = openProject();
    const ids = Array.from({ length: instances }, (_, at) => `task-${at + 1}`);
    // Each waits until as many are at work as there are instances: no instance can be left out.
    const script = `echo "$AGENT_ID" >>agents; until [ "$(wc -l <agents)" -ge ${instances} ]; do sleep 0.05; done`;
    const file = project.write(
      'all.yaml',
      `tasks:\n${ids.map((id) => `  - { id: ${id}, run: '${script}' }\n`).join('')}`,
    );
    const { exitCode, stdout, stderr } = await project.run([
      'run',
      file,
      '--agents',
      String(instances),
      '--json',
      '--keep',
    ]);
    expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
    expect(JSON.parse(stdout).summary).toMatchObject({ completed: instances });
    const folder = await runFolder(project);
    const { nodes } = loadRoster(folder);
    expect(nodes.filter(({ voter }) => voter)).toHaveLength(voters);
    expect(project.read('agents').split('\n').slice(0, -1).sort()).toEqual(nodes.map(({ id }) => id).sort());
    expectEachCompletedOnce(await readHistory(folder), ids);
  });
});

test('output that is larger in sum than any frame between processes', async () => {
  const project = openProject();
  const ids = Array.from({ length: 90 }, (_, at) => `task-${at + 1}`);
  const script = "printf '€%.0s' {1..65000}";
  const file = project.write(
    'loud.yaml',
    `tasks:\n${ids.map((id) => `  - { id: ${id}, run: "${script}" }\n`).join('')}`,
  );
  const agent = project.write('plain.md', '---\nname: plain\ndescription: Works without hooks\n---\n');
  const { exitCode, stdout, stderr } = await project.run([
    'run',
    file,
    '--agents',
    '1',
    '--agent-file',
    agent,
    '--json',
  ]);
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
  const { tasks } = JSON.parse(stdout) as { tasks: TaskJson[] };
  expect(tasks.map(({ id }) => id)).toEqual(ids);
  expect(tasks.every(({ output }) => output === '€'.repeat(65_000))).toBe(true);
});
