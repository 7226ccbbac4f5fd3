import { Client } from '@modelcontextprotocol/client';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { expect, onTestFinished, test } from 'vitest';
import { MAIN, ok, openProject } from '../../support/process/harness.ts';
import { mcpEnvironment } from '../../support/process/mcp-client.ts';

test("a server finds the task of a client that withholds its variables, if it is of the server's project", async () => {
  const project = openProject();
  await ok(project, ['up', '--agents', '1']);
  const toolsInTaskOf = async (swarm: string): Promise<readonly string[]> => {
    const server = `env -u RAFT_MANAGER_WORK RAFT_MANAGER_DIR="${project.state}" "${process.execPath}" "${MAIN}" mcp`;
    const env = { ...mcpEnvironment(project), RAFT_MANAGER_WORK: 'mark', RAFT_MANAGER_DIR: swarm };
    const client = new Client({ name: 'test', version: '1' });
    onTestFinished(() => client.close());
    await client.connect(new StdioClientTransport({ command: 'bash', args: ['-c', `${server}; exit`], env }));
    return (await client.listTools()).tools.map(({ name }) => name).filter((name) => /^run_|review/.test(name));
  };
  expect(await toolsInTaskOf(`${project.state}/swarm`)).toEqual(['run_status']);
  expect(await toolsInTaskOf(`${project.state}-other/swarm`)).toContain('run_land');
});
