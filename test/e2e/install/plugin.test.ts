import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openProject, type Project, ROOT } from '../../support/process/harness.ts';
import { copyRepository, openPlugin } from './claude-plugin.ts';

/** What `npm run build:plugin` makes. */
function copyOfBuild(project: Project): string {
  const root = join(project.folder, 'plugin');
  const { status, stderr } = spawnSync(process.execPath, ['scripts/build-plugin.js', root], {
    cwd: ROOT,
    encoding: 'utf8',
  });
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
  return root;
}

test('the plugin works straight from git, with nothing but Node', async () => {
  const project = openProject();
  const root = join(project.folder, 'plugin');
  copyRepository(root);
  const { ask, hook, run } = openPlugin(project, root);
  // The first two that need it come at once.
  const [{ stdout: version }, server] = await Promise.all([
    run(`"${root}/bin/raft-manager" --version`),
    ask('initialize', {
      protocolVersion: '2025-11-25',
      capabilities: {},
      clientInfo: { name: 'test', version: '1' },
    }),
  ]);
  expect(server).toMatchObject({ serverInfo: { name: 'raft-manager', version: version.trim() } });
  expect(await run(`"${root}/bin/raft-manager" up --agents 1`)).toMatchObject({ exitCode: 0, stderr: '' });

  const started = await hook('SessionStart');
  expect(started).toMatchObject({ exitCode: 0, stderr: '' });
  expect(started.stdout).toContain('coordinator raft-manager-1');
  expect(await hook('TaskCreated')).toMatchObject({ exitCode: 0, stdout: '', stderr: '' });
  // The hooks of the agents that it brings along call the command that it brings along.
  expect(await hook('PreToolUse', { tool_name: 'Agent', tool_input: agentCall() })).toMatchObject({
    exitCode: 0,
    stderr: '',
  });
  expect((await hook('SubagentStart')).stdout).toContain('You are raft-manager-a520786ce790.');
  expect(await hook('SubagentStop')).toMatchObject({ exitCode: 0, stderr: '' });
  expect(await hook('TaskCompleted')).toMatchObject({ exitCode: 0, stderr: '' });
  const { stdout } = await run(`"${root}/bin/raft-manager" task list --json`);
  expect(JSON.parse(stdout)).toMatchObject([{ title: 'Elect', state: 'completed', agent: 'claude-7bc84685' }]);

  await run(`"${root}/bin/raft-manager" reserve --as alice "src/**"`);
  const edit = { tool_name: 'Write', tool_input: { file_path: join(project.folder, 'src/a.ts') } };
  expect((await hook('PreToolUse', edit)).stdout).toContain('"permissionDecision":"deny"');
  expect(await hook('SessionEnd')).toMatchObject({ exitCode: 0, stdout: '', stderr: '' });
  expect(await run(`"${root}/bin/raft-manager" down`)).toMatchObject({ exitCode: 0 });
});

test('dist/plugin works from any folder, and its agents are trusted', async () => {
  const project = openProject();
  const root = copyOfBuild(project);
  expect(readdirSync(join(root, 'agents'))).toEqual(readdirSync(join(ROOT, 'agents')));
  // Without a swarm the agent's own hook fails. It ran without being allowed: the package's own agents are trusted.
  const refused = await openPlugin(project, root).hook('PreToolUse', {
    tool_name: 'Agent',
    tool_input: agentCall(),
  });
  expect(refused).toMatchObject({ exitCode: 2, stdout: '' });
  expect(refused.stderr).toContain('pre hook of raft-manager');
});

test.each(['dist/bin', 'vendor/packages'])('%s names the terms of what it bundles', (folder) => {
  const notices = readFileSync(join(ROOT, folder, 'LICENSES.txt'), 'utf8');
  for (const name of ['ws', 'zod', 'yaml', 'execa']) expect(notices).toMatch(new RegExp(`^${name} \\d+\\.`, 'm'));
});

function agentCall() {
  return { prompt: 'start an election', subagent_type: 'raft-manager:raft-manager' };
}
