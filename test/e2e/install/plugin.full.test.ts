import { cpSync, existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { copyRepository, openPlugin } from '../../support/claude-code/plugin.ts';
import { ROOT } from '../../support/process/harness.ts';
import { expectBoard, NPM_ENVIRONMENT, openIsolatedProject, outputOf } from './installation.ts';

const INITIALIZE = { protocolVersion: '2025-11-25', capabilities: {}, clientInfo: { name: 'test', version: '1' } };

test('a plugin whose installation timed out is repaired by concurrent first starts, and then works', async () => {
  const project = openIsolatedProject();
  const root = join(project.folder, 'plugin');
  // Claude Code copies the targets of the links. Its npm was killed after the first package.
  copyRepository(join(project.folder, 'clone'));
  await outputOf(project, ['cp', '-RL', 'clone/plugin', root]);
  cpSync(join(ROOT, 'node_modules/commander'), join(root, 'node_modules/commander'), { recursive: true });
  const { hook, run } = openPlugin(project, root, NPM_ENVIRONMENT);
  // In another project, because the MCP server may create a swarm before its input ends.
  const { ask } = openPlugin(openIsolatedProject(), root, NPM_ENVIRONMENT);
  const [{ stdout: version }, server, early] = await Promise.all([
    run(`"${root}/bin/raft-manager" --version`),
    ask('initialize', INITIALIZE),
    hook('SessionStart'),
  ]);
  expect(early).toMatchObject({ exitCode: 0, stderr: '' });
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

test('dist/plugin works in any directory without an installation, and its agents are trusted', async () => {
  const project = openIsolatedProject();
  const root = join(project.folder, 'plugin');
  await outputOf(project, [process.execPath, join(ROOT, 'scripts/build-plugin.js'), root]);
  expect(readdirSync(join(root, 'agents'))).toEqual(readdirSync(join(ROOT, 'agents')));
  const { ask, hook } = openPlugin(project, root);
  // Without a swarm the agent's own hook fails. It ran without being allowed: the package's own agents are trusted.
  const rejected = await hook('PreToolUse', { tool_name: 'Agent', tool_input: agentCall() });
  expect(rejected).toMatchObject({ exitCode: 2, stdout: '' });
  expect(rejected.stderr).toContain('pre hook of raft-manager');

  const executable = join(root, 'bin/raft-manager');
  await outputOf(project, [executable, 'up', '--agents', '1']);
  expect((await hook('SessionStart')).stdout).toContain('coordinator raft-manager-1');
  expect(await ask('initialize', INITIALIZE)).toMatchObject({ serverInfo: { name: 'raft-manager' } });
  await expectBoard(project, executable);
  await outputOf(project, [executable, 'down']);
  expect(existsSync(join(root, '.setup'))).toBe(false);
});

function agentCall() {
  return { prompt: 'start an election', subagent_type: 'raft-manager:raft-manager' };
}
