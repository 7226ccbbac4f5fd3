import { spawn } from 'node:child_process';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { MAIN, openProject, type Project } from '../../support/process/harness.ts';
import { mcpEnvironment } from '../../support/process/mcp-client.ts';
import { bringUp } from '../../support/process/submissions.ts';
import { waitFor } from '../../support/waits.ts';

const require = createRequire(import.meta.url);
const INSPECTOR = require.resolve('@modelcontextprotocol/inspector-cli');

/**
 * Runs one method through the inspector's command line, which starts a server for it, and returns what it prints. It looks
 * for its own package.json from the current folder.
 */
async function inspect(project: Project, ...args: readonly string[]): Promise<unknown> {
  const inspector = spawn(
    process.execPath,
    [INSPECTOR, '--cli', process.execPath, MAIN, 'mcp', '--dir', project.state, ...args],
    { cwd: dirname(INSPECTOR), env: mcpEnvironment(project), stdio: ['ignore', 'pipe', 'pipe'] },
  );
  let stdout = '';
  let stderr = '';
  inspector.stdout.setEncoding('utf8').on('data', (text: string) => {
    stdout += text;
  });
  inspector.stderr.setEncoding('utf8').on('data', (text: string) => {
    stderr += text;
  });
  const exitCode = await waitFor(
    () => `the exit of the inspector: ${stderr}`,
    new Promise((resolve) => inspector.once('close', resolve)),
  );
  if (exitCode !== 0) throw new Error(`the inspector ended with ${exitCode}: ${stderr}`);
  return JSON.parse(stdout);
}

test('the inspector lists the tools, calls one, and reads a resource', async () => {
  const project = openProject();
  await bringUp(project, 1);
  const listed = (await inspect(project, '--method', 'tools/list')) as { readonly tools: readonly object[] };
  expect(listed.tools).toHaveLength(19);
  const tasks = JSON.stringify([{ id: 'one', prompt: 'p' }]);
  const submit = ['--tool-name', 'task_submit', '--tool-arg', `tasks=${tasks}`, 'key=k'];
  expect(await inspect(project, '--method', 'tools/call', ...submit)).toMatchObject({
    structuredContent: { taskIds: ['one'], repeated: false },
    content: [{ text: expect.stringMatching(/^submitted: one\nWarning: .*no worker executes prompts/) }],
  });
  const { contents } = (await inspect(project, '--method', 'resources/read', '--uri', 'swarm://tasks/one')) as {
    readonly contents: readonly { readonly text: string }[];
  };
  expect(contents.map(({ text }) => JSON.parse(text))).toMatchObject([{ state: 'queued' }]);
});
