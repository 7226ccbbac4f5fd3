import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { says, use, wants } from '../../support/anthropic-api/script.ts';
import { type Step, startClaudeApi } from '../../support/anthropic-api/server.ts';
import { openPlugin } from '../../support/claude-code/plugin.ts';
import { type Project, ROOT } from '../../support/process/harness.ts';
import { commitAll, commitRepository, expectBoard, openIsolatedProject, outputOf } from './installation.ts';

/** The program `claude`, which `.ci/run` installs. */
const CLIENT = process.env.CLAUDE_CLIENT ?? 'claude';
/** The client rejects file URLs, so git replaces this prefix with the project directory. */
const GIT_HOST = 'https://git.invalid/';
const PLUGIN = 'raft-manager@raft-manager';
const STATUS_TOOL = 'mcp__plugin_raft-manager_raft__swarm_status';

const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));

/** A project in which the client has a separate home directory and sends no telemetry. */
function openClientProject(): Project {
  const project = openIsolatedProject();
  const home = join(project.folder, 'client');
  mkdirSync(home);
  writeFileSync(join(home, '.gitconfig'), `[url "file://${project.folder}/"]\n  insteadOf = ${GIT_HOST}\n`);
  const env = { ...project.env, HOME: home, CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1', DISABLE_TELEMETRY: '1' };
  return { ...project, env };
}

function plugin(project: Project, ...args: readonly string[]): Promise<string> {
  return outputOf(project, [CLIENT, 'plugin', ...args]);
}

/** The directory from which the client runs the installed plugin. */
async function pluginRoot(project: Project): Promise<string> {
  const installed = JSON.parse(await plugin(project, 'list', '--json')).find(({ id }: { id: string }) => id === PLUGIN);
  expect(installed).toMatchObject({ version, enabled: true });
  expect(installed).not.toHaveProperty('errors');
  return installed.readFromFolder ?? installed.installPath;
}

/** Runs a session whose scripted model calls the status tool, and returns the messages of the model's two requests. */
async function runSession(project: Project): Promise<{ readonly beforeCall: string; readonly toolResult: string }> {
  const seen = { beforeCall: '', toolResult: '' };
  const step: Step = ({ body: { messages } }) => {
    const called = messages.findIndex(({ role }) => role === 'assistant');
    if (called === -1) seen.beforeCall = JSON.stringify(messages);
    else seen.toolResult = JSON.stringify(messages.slice(called + 1));
    return called === -1 ? wants(use(STATUS_TOOL, {})) : says('done');
  };
  const api = await startClaudeApi(Array(10).fill(step), () => undefined);
  const env = { ...project.env, ANTHROPIC_BASE_URL: api.url, ANTHROPIC_API_KEY: 'made-up' };
  const session = [CLIENT, '--print', 'go', '--permission-mode=default', `--allowedTools=${STATUS_TOOL}`];
  await outputOf({ ...project, env }, session);
  return seen;
}

async function expectWorkingPlugin(project: Project): Promise<void> {
  const root = await pluginRoot(project);
  const executable = join(root, 'bin/raft-manager');
  const { hook } = openPlugin(project, root);
  // Builds the plugin. On a busy machine the client's npm may have timed out; then this also installs the packages.
  await outputOf(project, [executable, '--version']);
  // The hook of the plugin's agent is trusted, so it runs, and fails without a swarm.
  const call = { tool_name: 'Agent', tool_input: { prompt: 'elect', subagent_type: 'raft-manager:raft-manager' } };
  expect((await hook('PreToolUse', call)).stderr).toContain('pre hook of raft-manager');

  await outputOf(project, [executable, 'up', '--agents', '1']);
  const { beforeCall, toolResult } = await runSession(project);
  expect(beforeCall).toContain('coordinator raft-manager-1');
  expect(toolResult).toMatch(/tool_result.*raft-manager-1/);
  expect(toolResult).not.toContain('"is_error":true');
  await expectBoard(project, executable);
  await outputOf(project, [executable, 'down']);
}

test('Claude Code accepts the marketplace and the plugin', async () => {
  expect(await plugin(openClientProject(), 'validate', '--strict', ROOT)).toContain('Validation passed');
});

test.each([
  { why: 'from git', source: () => `${GIT_HOST}repository.git` },
  { why: 'in place, from a fresh checkout', source: (repository: string) => repository },
])('Claude Code installs the plugin $why, and its hook, MCP server and board work', async ({ source }) => {
  const project = openClientProject();
  await plugin(project, 'marketplace', 'add', source(commitRepository(project)));
  await plugin(project, 'install', PLUGIN);
  await expectWorkingPlugin(project);
});

test('Claude Code updates a plugin that was installed from the root of the repository', async () => {
  const project = openClientProject();
  const manifests = join(project.folder, 'repository.git/.claude-plugin');
  cpSync(join(ROOT, '.claude-plugin'), manifests, { recursive: true });
  const edit = (name: string, [from, to]: readonly [string, string]): void =>
    writeFileSync(join(manifests, name), readFileSync(join(manifests, name), 'utf8').replace(from, to));
  edit('marketplace.json', ['"./plugin"', '"./"']);
  edit('plugin.json', [version, '0.1.0']);
  commitAll(join(manifests, '..'));
  await plugin(project, 'marketplace', 'add', `${GIT_HOST}repository.git`);
  await plugin(project, 'install', PLUGIN);

  commitRepository(project);
  await plugin(project, 'marketplace', 'update', 'raft-manager');
  await plugin(project, 'update', PLUGIN);
  expect(await outputOf(project, [join(await pluginRoot(project), 'bin/raft-manager'), '--version'])).toBe(
    `${version}\n`,
  );
});
