import { expect } from 'vitest';
import { loadAgentFile } from '#definitions/agents/load.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { openProject } from '../process/harness.ts';
import { runFolder } from '../process/swarm-view.ts';
import type { AgentWithHooks } from './with-hooks.ts';

const agentFiles = (paths: readonly string[]): string[] => paths.flatMap((path) => ['--agent-file', path]);

/**
 * Runs one swarm of these agent files, and expects that each has an instance with this id and does one task.
 * Returns the stderr of the run.
 */
export async function expectOneInstanceEach(
  agents: readonly { readonly path: string; readonly id: string }[],
): Promise<string> {
  const project = openProject();
  const ids = agents.map(({ id }) => id);
  // Each task waits until all of them are running, so no instance can take two.
  const script = `echo "$AGENT_ID" >>agents; until [ "$(wc -l <agents)" -ge ${ids.length} ]; do sleep 0.05; done`;
  const tasks = ids.map((_, at) => ({ id: `task-${at}`, run: script }));
  const file = project.write('tasks.yaml', JSON.stringify({ tasks }));
  const files = agentFiles(agents.map(({ path }) => path));
  const { exitCode, stdout, stderr } = await project.run(['run', file, ...files, '--json', '--keep']);
  expect(exitCode, stderr).toBe(0);
  expect(JSON.parse(stdout).summary).toMatchObject({ completed: ids.length, failed: 0 });
  expect(loadRoster(await runFolder(project)).nodes.map(({ id }) => id)).toEqual(ids);
  expect(project.read('agents').split('\n').slice(0, -1).sort()).toEqual([...ids].sort());
  return stderr;
}

/** Runs one swarm of these agents, and expects that each gets the task that requires its capabilities, with its hooks. */
export async function expectRoutingByCapability(agents: readonly AgentWithHooks[]): Promise<void> {
  const project = openProject();
  const paths = agents.map(({ path }) => path);
  const lint = await project.run(['agents', 'lint', ...paths, '--json']);
  expect(lint).toMatchObject({ exitCode: 0, stderr: '' });
  expect(JSON.parse(lint.stdout)).toEqual({ files: agents.length, agents: agents.length, diagnostics: [] });
  expect(await project.run(['trust', ...paths])).toMatchObject({ exitCode: 0, stderr: '' });
  const specs = await Promise.all(
    agents.map(async ({ name, path, word }) => {
      const { capabilities } = await loadAgentFile(path);
      return { id: name, title: `about ${word}`, run: 'echo "by $AGENT_ID"', requires: capabilities };
    }),
  );
  const file = project.write('tasks.yaml', JSON.stringify({ tasks: specs }));
  const run = ['run', file, '--agents', String(agents.length), ...agentFiles(paths), '--require-hooks', '--json'];
  const { exitCode, stdout, stderr } = await project.run(run);
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
  expect(JSON.parse(stdout).tasks as TaskJson[]).toMatchObject(
    agents.map(({ name, post, pre, word }) => ({
      id: name,
      output: `by ${name}-1\n`,
      hooks: [
        { hook: 'pre', outcome: 'succeeded', stdout: `${pre[0]}about ${word}\n${pre[1]}\n` },
        { hook: 'post', outcome: 'succeeded', stdout: `${post.join('\n')}\n` },
      ],
    })),
  );
}
