import { execFileSync, spawn } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isCode } from '#base/errors/errors.ts';
import { type Ended, type Project, ROOT } from '../process/harness.ts';
import { waitFor } from '../waits.ts';

const RECORDED = join(ROOT, 'test/fixtures/claude-code/hook-events.json');

/** A plugin folder in a project, used as Claude Code uses it. */
export interface Plugin {
  /** Runs a command through a shell, with `input` on its standard input. */
  run(command: string, input?: string): Promise<Ended>;
  /** Calls the hook for a recorded event, with `changes`. */
  hook(event: string, changes?: Readonly<Record<string, unknown>>): Promise<Ended>;
  /** Starts the MCP server and sends it one request. Returns its answer. */
  ask(method: string, params: object): Promise<unknown>;
}

interface HooksFile {
  readonly hooks: Record<string, { matcher?: string; hooks: { command: string }[] }[]>;
}

interface Manifest {
  readonly mcpServers: Record<string, { command: string; args: string[] }>;
}

/** `more`: additional environment variables of the plugin's processes. */
export function openPlugin(project: Project, root: string, more: NodeJS.ProcessEnv = {}): Plugin {
  mkdirSync(join(project.folder, '.git'), { recursive: true });
  const env = {
    PATH: process.env.PATH,
    RAFT_MANAGER_NO_SANDBOX: process.env.RAFT_MANAGER_NO_SANDBOX ?? '',
    HOME: join(project.folder, 'home'),
    LANG: 'C.UTF-8',
    NO_COLOR: '1',
    CLAUDE_PROJECT_DIR: project.folder,
    CLAUDE_PLUGIN_ROOT: root,
    RAFT_MANAGER_DIR: project.state,
    RAFT_MANAGER_TRUST_DIR: join(project.folder, 'trust'),
    ...more,
  };
  const run: Plugin['run'] = (command, input = '') => {
    const child = spawn('sh', ['-c', command], { cwd: project.folder, env, stdio: 'pipe' });
    child.stdin.end(input);
    return endOf(child);
  };
  const hooks = commandsOf(readJson<HooksFile>(join(root, 'hooks/hooks.json')));
  return {
    run,
    hook(event, changes = {}) {
      const recorded = readJson<Record<string, Record<string, unknown>[]>>(RECORDED)[event]?.at(-1);
      const tool = String(changes.tool_name ?? recorded?.tool_name);
      const command = hooks.find((one) => one.event === event && (one.matches?.test(tool) ?? true))?.command;
      if (command === undefined) throw new Error(`the plugin has no hook for ${event} ${tool}`);
      return run(command, JSON.stringify({ ...recorded, cwd: project.folder, ...changes }));
    },
    async ask(method, params) {
      const { mcpServers } = readJson<Manifest>(join(root, '.claude-plugin/plugin.json'));
      const [server] = Object.values(mcpServers);
      if (server === undefined) throw new Error('the plugin has no MCP server');
      const request = { jsonrpc: '2.0', id: 1, method, params };
      const words = [server.command, ...server.args].map((word) => `"${word}"`).join(' ');
      const { stdout, stderr } = await run(words, `${JSON.stringify(request)}\n`);
      if (stdout === '') throw new Error(`the MCP server does not answer: ${stderr}`);
      return JSON.parse(stdout).result;
    },
  };
}

/** Copies what a clone of this repository would hold after a commit of all changes, without its tests. */
export function copyRepository(folder: string): void {
  const list = ['ls-files', '-z', '--cached', '--others', '--exclude-standard', '--', ':!test'];
  const files = execFileSync('git', list, { cwd: ROOT, encoding: 'utf8' }).split('\0');
  for (const file of files.filter((name) => name !== '' && existsSync(join(ROOT, name)))) {
    cpSync(join(ROOT, file), join(folder, file), { recursive: true, verbatimSymlinks: true });
  }
}

function readJson<T>(path: string): T {
  return JSON.parse(readFileSync(path, 'utf8')) as T;
}

function commandsOf({ hooks }: HooksFile) {
  return Object.entries(hooks).flatMap(([event, groups]) =>
    groups.flatMap(({ matcher, hooks: list }) =>
      list.map(({ command }) => {
        return { event, command, matches: matcher === undefined ? undefined : new RegExp(`^(${matcher})$`) };
      }),
    ),
  );
}

/** The exit code and the output of a process that was started with pipes. */
export function endOf(child: ReturnType<typeof spawn>): Promise<Ended> {
  let [stdout, stderr] = ['', ''];
  child.stdout?.setEncoding('utf8').on('data', (text: string) => {
    stdout += text;
  });
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    stderr += text;
  });
  const ended = new Promise<Ended>((resolve, reject) => {
    child.once('error', reject);
    // A process that does not read its input may exit before that is written.
    child.stdin?.on('error', (error) => isCode(error, 'EPIPE') || reject(error));
    child.once('close', (exitCode) => resolve({ exitCode, stdout, stderr }));
  });
  return waitFor(() => `the exit of ${child.spawnargs.join(' ')}: ${stderr}`, ended);
}
