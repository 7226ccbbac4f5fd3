import { appendFileSync, copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import { expectOneInstanceEach } from '../../support/agents/mixed-agents.ts';
import { openProject, type Project, ROOT } from '../../support/process/harness.ts';

const FIXTURES = join(ROOT, 'test/fixtures/agents');
/** Names with spaces and dots, invalid YAML, documents that happen to be agents, tools and maps of all kinds. */
const UNUSUAL = [
  { file: 'colon-in-description.md', id: 'seed-counter-1' },
  { file: 'documentation.md', id: 'greenhouse-notes-1' },
  { file: 'nested-maps.md', id: 'soil-tester-1' },
  { file: 'name-with-spaces.md', id: 'compost-turner-1' },
  { file: 'claude-code-hooks.md', id: 'bed-inspector-1' },
  { file: 'outdented-bracket.agent.md', id: 'raingauge-1' },
  { file: 'model-list.agent.md', id: 'plot-self-seeding-planner-1' },
];

test('unusual agent files work side by side, one instance each', async () => {
  const agents = UNUSUAL.map(({ file, id }) => ({ id, path: join(FIXTURES, 'unusual', file) }));
  expect(await expectOneInstanceEach(agents)).toMatch(/outdented-bracket\.agent\.md:4:8: .*RainGauge\/\*/);
});

describe('hooks of a file that comes from elsewhere', () => {
  /** An agent with hooks, copied into the project, and one task for it. */
  function withAgent(project: Project): { readonly agent: string; readonly args: readonly string[] } {
    const agent = join(project.folder, 'head-gardener.md');
    copyFileSync(join(FIXTURES, 'with-hooks/head-gardener.md'), agent);
    const file = project.write('tasks.yaml', 'tasks:\n  - { id: a, title: Plan the planting, run: "echo worked" }\n');
    return { agent, args: ['run', file, '--agents', '1', '--agent-file', agent, '--json'] };
  }

  async function runOneTask(
    project: Project,
    args: readonly string[],
  ): Promise<{ readonly task: TaskJson; readonly stderr: string }> {
    const { exitCode, stdout, stderr } = await project.run(args);
    expect(exitCode, stderr).toBe(0);
    const [task] = JSON.parse(stdout).tasks as TaskJson[];
    if (task === undefined) throw new Error('the report has no task');
    expect(task).toMatchObject({ state: 'completed', output: 'worked\n' });
    return { task, stderr };
  }

  test('not allowed: the task runs without them, and its record says so', async () => {
    const project = openProject();
    const { agent, args } = withAgent(project);
    const { task, stderr } = await runOneTask(project, args);
    expect(stderr).toContain(
      `running tasks without hooks: the hooks of head-gardener have not been allowed on this machine`,
    );
    expect(stderr).toContain(`raft-manager trust ${agent}`);
    expect(task.hooks).toEqual([
      expect.objectContaining({
        outcome: 'denied',
        stdout: '',
        stderr: expect.stringContaining('trust'),
      }),
    ]);
  });

  test('not allowed but required: no task starts', async () => {
    const project = openProject();
    const { args } = withAgent(project);
    const { exitCode, stdout, stderr } = await project.run([...args, '--require-hooks']);
    expect({ exitCode, stdout, stderr }).toEqual({
      exitCode: 2,
      stdout: '',
      stderr: expect.stringMatching(/trust .*\[HOOK_DENIED\]/),
    });
    expect(project.processes()).toEqual([]);
  });

  test('they are allowed, run as written, and are asked for again after an edit', async () => {
    const project = openProject();
    const { agent, args } = withAgent(project);
    expect(await project.run(['trust', agent])).toMatchObject({ exitCode: 0 });
    const { task, stderr } = await runOneTask(project, [...args, '--require-hooks']);
    expect(stderr).toBe('');
    expect(task.hooks).toEqual([
      expect.objectContaining({
        hook: 'pre',
        outcome: 'succeeded',
        stdout: '🗺️  Head gardener takes on: Plan the planting\n🌱 Fetching the seed trays\n',
      }),
      expect.objectContaining({
        hook: 'post',
        outcome: 'succeeded',
        stdout: expect.stringContaining('Garden diary updated'),
      }),
    ]);

    appendFileSync(agent, '\nOne more word.\n');
    const changed = await runOneTask(project, args);
    expect(changed.stderr).toContain('the file has changed since they were last allowed or denied');
    expect(changed.task.hooks).toEqual([expect.objectContaining({ outcome: 'denied' })]);
  });
});
