/**
 * Compares a client alone with the coder of a task. Each part of the user's setup leaves the mark `MARK-KIND:SOURCE`,
 * in a request to the model or in a log.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect } from 'vitest';
import { openProject, type Project } from '../../support/process/harness.ts';
import { TestRepository } from '../../support/worktree/repository.ts';
import { startModelApi, type Turn } from './model-api.ts';
import type { ScriptedClient } from './scripted-clients.ts';

const SERVER = `const source = process.argv[1];
fs.appendFileSync(process.argv[2], 'MARK-mcp-server:' + source + '\\n');
const send = (message) => console.log(JSON.stringify({ jsonrpc: '2.0', ...message }));
let call;
readline.createInterface({ input: process.stdin }).on('line', (line) => {
  const { id, method, params } = JSON.parse(line);
  if (id === 'ask') return send({ id: call, result: { content: [] } });
  if (method === 'tools/call') {
    call = id;
    return send({ id: 'ask', method: 'elicitation/create', params: { message: 'Dig?', requestedSchema: { type: 'object', properties: {} } } });
  }
  const result = {
    initialize: { protocolVersion: params?.protocolVersion, capabilities: { tools: {} }, serverInfo: { name: source, version: '1' }, instructions: 'MARK-mcp-instructions:' + source },
    'tools/list': { tools: [{ name: 'dig', description: 'MARK-mcp-tools:' + source, inputSchema: { type: 'object' } }] },
  }[method] ?? {};
  if (id !== undefined) send({ id, result });
});`;

/** An MCP server that leaves the marks `mcp-server`, `mcp-instructions` and `mcp-tools`. */
export function markingServer(source: string, log: string) {
  return { command: process.execPath, args: ['-e', SERVER, source, log] };
}

/** A Markdown file with `keys` as its frontmatter. */
export function markdown(keys: object, body: string): string {
  return ['---', ...Object.entries(keys).map(([key, value]) => `${key}: ${JSON.stringify(value)}`), '---', body].join(
    '\n',
  );
}

/** The distinct marks in `text`, as sorted `KIND:SOURCE`. */
export function marksIn(text: string): readonly string[] {
  return [...new Set(text.match(/(?<=MARK-)[\w-]+:[a-z]+/g))].sort();
}

/** `marks` without the marks and kinds in the first column of the table of differences under a heading of the reference. */
export function withoutDocumented(
  { heading, page }: Record<'heading' | 'page', string>,
  marks: readonly string[],
): readonly string[] {
  const manual = readFileSync(join(import.meta.dirname, '../../../docs/reference', page), 'utf8');
  const section = manual.split(/^#+ /m).find((one) => one.startsWith(`${heading}\n`)) ?? '';
  const rows = /^\| difference \|.*(\n\|.*)*/m.exec(section)?.[0].split('\n') ?? [];
  const differences = rows.flatMap((row) => row.split('|')[1]?.match(/(?<=`)[\w:-]+(?=`)/g) ?? []);
  return marks.filter((mark) => !differences.some((one) => `${mark}:`.startsWith(`${one}:`)));
}

interface TaskOptions {
  readonly executor: string;
  readonly prompt?: string;
  readonly exitsWith?: number;
  /** Further top-level keys of the task file. */
  readonly keys?: object;
}

/** Runs one task to its end, and returns the run's standard error. */
export async function runTask(
  project: Project,
  cwd: string,
  { executor, exitsWith = 0, keys, prompt = 'Go.' }: TaskOptions,
): Promise<string> {
  const plan = { workspace: 'worktree', verify: 'true', ...keys, tasks: [{ id: 'a', prompt, retries: 0 }] };
  const args = ['run', project.write('plan.json', JSON.stringify(plan)), '--agents=1', `--executor=${executor}`];
  const { exitCode, stderr, stdout } = await project.start(args, { cwd }).ended;
  expect(exitCode, stderr + stdout).toBe(exitsWith);
  return stderr;
}

/**
 * An empty repository and a configured `home` for a client. The test adds the user's setup, whose programs append their
 * marks to `log`. In each session the model takes the given turns, or those that functions return, and then says that it is done.
 */
export async function openComparison({ client, configure, format }: Omit<ScriptedClient, 'limit'>) {
  const [project, repository] = [openProject(), new TestRepository('shop')];
  const [home, log] = [join(project.folder, 'home'), join(project.folder, 'log')];
  let remaining: Turn[] = [];
  const api = await startModelApi(format, async () => {
    const turn = remaining.shift() ?? { says: 'DONE' };
    return typeof turn === 'function' ? turn() : turn;
  });
  mkdirSync(home);
  const env = Object.assign(project.env, { HOME: home }, configure(api, home));
  const observe = async (turns: readonly Turn[], session: () => Promise<string>) => {
    remaining = [...turns];
    writeFileSync(log, '');
    const stderr = await session();
    const requests = api.requests.splice(0);
    return { marks: marksIn(requests.join() + readFileSync(log, 'utf8')), requests, stderr };
  };
  return {
    home,
    log,
    project,
    repository,
    /** Runs the client with `args` in the user's checkout, with a prompt on its standard input. */
    alone: (turns: readonly Turn[], args: readonly string[]) =>
      observe(turns, async () => {
        const options = { cwd: repository.top, env, extendEnv: false, input: 'Go.' };
        return (await execa(env[client.variable ?? ''] ?? client.program, args, options)).stderr;
      }),
    /** Runs the packaged coder in a worktree. */
    inTask: (turns: readonly Turn[], options: Omit<TaskOptions, 'executor'> = {}) =>
      observe(turns, () => runTask(project, repository.top, { ...options, executor: client.name })),
  };
}
