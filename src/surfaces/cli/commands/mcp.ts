import { resolve } from 'node:path';
import { type Command, Option } from 'commander';
import { present } from '#base/values/present.ts';
import type { WorkerChoice } from '#runs/delegate/delegated-plan.ts';
import type { CompactOptions } from '#swarm/data-dir/etcd-retention.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import { compactOption } from '../compact-etcd.ts';
import { collect, dirOption, engineOption, type PlaceOptions, parseExecutor } from '../options.ts';
import { packageVersion } from '../own-package.ts';
import { printLine } from '../reach.ts';

/** Defines the `mcp` command, a server for programs that speak the Model Context Protocol, such as Claude Code. */
export function defineMcp(command: Command): void {
  const session = new Option('--session <id>', 'session id');
  const capabilities = new Option('--capabilities <list>', 'comma-separated capabilities of the session');
  command
    .addOption(session.env('CLAUDE_CODE_SESSION_ID'))
    .addOption(capabilities.env('RAFT_MANAGER_CAPABILITIES'))
    .addOption(
      new Option('--tools <set>', 'tools to expose; "work" has only those for runs, tasks, files and status')
        .choices(['all', 'work'])
        .default('all'),
    )
    .addOption(
      new Option('--executor <kind>', 'executor for the runs that the session starts (default: claude-code)').argParser(
        parseExecutor,
      ),
    )
    .addOption(new Option('--agent-file <file>', 'agent file for these runs; repeatable').argParser(collect))
    .addOption(engineOption())
    .addOption(compactOption())
    .option('--print-tools', 'print the tool definitions and their size in tokens, then exit')
    .addOption(dirOption())
    .addHelpText(
      'after',
      `
Starts this project's swarm if it is not running, and connects to it under a
separate session name until stdin is closed.

Example, for .mcp.json:
  { "mcpServers": { "raft-manager": { "command": "raft-manager", "args": ["mcp"] } } }`,
    )
    .action(executeMcp);
}

interface McpOptions extends PlaceOptions, CompactOptions, WorkerChoice {
  readonly session?: string;
  readonly capabilities?: string;
  readonly engine?: string;
  readonly tools: 'all' | 'work';
  readonly printTools?: true;
}

async function executeMcp(options: McpOptions): Promise<void> {
  if (options.printTools) return printTools(options.tools);
  // Claude Code names the project in this variable, and may start servers in another folder.
  const { CLAUDE_PROJECT_DIR: cwd = process.cwd() } = process.env;
  const where = { dir: options.dir, cwd };
  const { serveMcp } = await import('../../mcp/main.ts');
  await serveMcp({
    open: () => openProject(where),
    cwd,
    environment: process.env,
    workers: present({ executor: options.executor, agentFile: options.agentFile?.map((file) => resolve(cwd, file)) }),
    sessionId: options.session === '' ? undefined : options.session,
    capabilities: (options.capabilities ?? '').split(',').flatMap((one) => one.trim() || []),
    version: packageVersion(),
    tools: options.tools,
    async start() {
      const { bringUp } = await import('./up.ts');
      await bringUp(where, present({ engine: options.engine, compactEtcd: options.compactEtcd }));
    },
  });
}

async function printTools(set: McpOptions['tools']): Promise<void> {
  const { priceOfTools } = await import('../../mcp/main.ts');
  const { characters, tokens, tools } = await priceOfTools(set);
  printLine(JSON.stringify({ tools }, undefined, 2));
  printLine(`${tools.length} tools, ${characters} characters of JSON, at most about ${tokens} tokens`);
}
