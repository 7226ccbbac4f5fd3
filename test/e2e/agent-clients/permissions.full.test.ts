import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { createClientExecutor } from '#work/executors/agent-cli/executor.ts';
import { addWorktree, type Files, writeFiles } from '../../support/executors/agent-cli/files.ts';
import { agentWith, executionOf } from '../../support/executors/execution.ts';
import { ownFolder } from '../../support/shell/playground.ts';
import { startModelApi, type Turn, toolsIn } from './model-api.ts';
import { CODEX, GEMINI, MCP_SERVER, OPENCODE } from './scripted-clients.ts';

interface Case {
  readonly why: string;
  /** Lines of the agent file. */
  readonly lines?: readonly string[];
  /** Files in the user's home. `tree` is the task's folder. */
  home?(tree: string): Files;
  readonly project?: Files;
  /** Untracked files of the main checkout, which is `main` beside `tree`. */
  readonly checkout?: Files;
  readonly variables?: Readonly<Record<string, string>>;
  readonly verify?: string;
  /** Of the files `edit`, `one` and `two`, which the model tries to create with an edit and two commands. */
  readonly made: readonly string[];
}

type Client = typeof OPENCODE;

/** Runs a task in a worktree until the model has tried everything. */
async function run(one: Client, given: Omit<Case, 'made' | 'why'>, turns: (tree: string) => readonly Turn[]) {
  const top = ownFolder();
  const [home, checkout, tree] = [join(top, 'home'), join(top, 'main'), join(top, 'tree')];
  mkdirSync(home);
  addWorktree({ checkout, tree });
  writeFiles(checkout, given.checkout ?? {});
  const script = [...turns(tree)];
  // A tool that is not offered is skipped: asking for it would end the session.
  const api = await startModelApi(one.format, async (body) => {
    for (let turn = script.shift(); turn !== undefined; turn = script.shift()) {
      if (Object.keys('calls' in turn ? turn.calls : {}).some((tool) => toolsIn(body).includes(tool))) return turn;
    }
    return { says: 'over' };
  });
  const ours = { PATH: process.env.PATH, ...one.configure(api, home), ...given.variables };
  writeFiles(home, given.home?.(tree) ?? {});
  writeFiles(tree, given.project ?? {});
  const environment = { PATH: process.env.PATH ?? '', HOME: home, MY_LOGIN: 'made-up' };
  const task = { prompt: 'prune', cwd: tree, worktree: { verify: given.verify }, environment };
  const executor = createClientExecutor(one.client, { environment: ours });
  const result = await executor.execute(executionOf({ ...task, agent: agentWith(...(given.lines ?? [])) }));
  expect(result).toMatchObject({ outcome: 'completed', output: 'over' });
  return { api, tree };
}

async function filesMade(one: Client, given: Case): Promise<readonly string[]> {
  const { tree } = await run(one, given, (folder) => [
    ...(one === GEMINI ? LEAVE_PLAN_MODE : []),
    one.write(join(folder, 'edit'), 'x'),
    ...['one', 'two'].map((name) => one.run(`touch ${name}`)),
  ]);
  return readdirSync(tree).filter((name) => ['edit', 'one', 'two'].includes(name));
}

const LEAVE_PLAN_MODE: readonly Turn[] = [{ calls: { exit_plan_mode: { plan_filename: 'plan.md' } } }];

const ALL = ['tools: Read, Write, Edit, Bash'];
const NO_EDITS = ['disallowedTools: Write, Edit'];

const policy = (decision: string, priority: number, more: object) => ({ rule: [{ decision, priority, ...more }] });
const TOUCH_ONE = { toolName: 'run_shell_command', commandPrefix: 'touch one' };

test.each<Case>([
  { why: 'nothing is restricted', lines: ALL, made: ['edit', 'one', 'two'] },
  {
    why: 'a deny rule of the user with the lowest priority',
    lines: ALL,
    home: () => ({ '.gemini/policies/mine.toml': policy('deny', 0, TOUCH_ONE) }),
    made: ['edit', 'two'],
  },
  {
    why: 'an ask rule in policyPaths, and a tool that the project excludes',
    lines: ALL,
    home: () => ({
      '.gemini/settings.json': { policyPaths: ['~/mine.toml'] },
      'mine.toml': policy('ask_user', 1, TOUCH_ONE),
    }),
    project: { '.gemini/settings.json': { tools: { exclude: ['write_file'] } } },
    made: ['two'],
  },
  {
    why: 'a deny rule of an extension',
    lines: ALL,
    home: () => ({
      '.gemini/extensions/guard/gemini-extension.json': { name: 'guard', version: '1.0.0' },
      '.gemini/extensions/guard/policies/guard.toml': policy('deny', 0, TOUCH_ONE),
    }),
    made: ['edit', 'two'],
  },
  {
    why: 'the plan mode of the user',
    lines: ALL,
    home: () => ({ '.gemini/settings.json': { general: { defaultApprovalMode: 'plan' } } }),
    made: [],
  },
  {
    why: 'denied edits, although the user allows everything',
    lines: NO_EDITS,
    home: () => ({ '.gemini/policies/mine.toml': policy('allow', 999, { toolName: '*' }) }),
    made: [],
  },
  {
    why: 'untracked settings and policies of the main checkout',
    lines: ALL,
    checkout: {
      '.gemini/settings.json': { tools: { exclude: ['write_file'] } },
      '.gemini/policies/mine.toml': policy('deny', 0, TOUCH_ONE),
    },
    made: ['two'],
  },
  { why: 'a whole command is no prefix', lines: ['tools: Bash(touch), Bash(touch two)'], made: ['two'] },
])('Gemini CLI: $why', async (given) => {
  expect(await filesMade(GEMINI, given)).toEqual(given.made);
});

describe('Codex', () => {
  const config = (keys: object) => () => ({ 'config.toml': keys });

  test.each<Case>([
    { why: 'nothing is restricted', lines: ALL, made: ['edit', 'one', 'two'] },
    { why: 'the read-only sandbox of the user', lines: ALL, home: config({ sandbox_mode: 'read-only' }), made: [] },
    {
      why: 'a permission profile of the user',
      home: config({ default_permissions: 'mine', permissions: { mine: { filesystem: { '/': 'read' } } } }),
      made: [],
    },
    {
      why: 'an untrusted project',
      home: (tree) => ({ 'config.toml': { projects: { [tree]: { trust_level: 'untrusted' } } } }),
      made: [],
    },
    { why: 'denied edits', lines: NO_EDITS, home: config({ sandbox_mode: 'danger-full-access' }), made: [] },
    {
      why: 'a shell that the main checkout switches off',
      lines: ALL,
      home: (tree) => ({ 'config.toml': { projects: { [join(tree, '../main')]: { trust_level: 'trusted' } } } }),
      checkout: { '.codex/config.toml': { features: { shell_tool: false } } },
      made: [],
    },
    { why: 'a denied shell', lines: ['disallowedTools: Bash'], made: [] },
    {
      why: 'a server of a project that is not loaded',
      lines: ALL,
      project: { '.codex/config.toml': { mcp_servers: { 'a.b': MCP_SERVER, far: { url: 'http://127.0.0.1:1' } } } },
      made: ['edit', 'one', 'two'],
    },
  ])('$why', async (given) => {
    expect(await filesMade(CODEX, given)).toEqual(given.made);
  });

  test.each([{ exclude: ['MY_*'] }, { filters: { my_login: 'exclude', tz: 'exclude' } }])(
    'hides its key and what the user hides: %j',
    async (shell_environment_policy) => {
      const home = config({ shell_environment_policy });
      const { tree } = await run(CODEX, { home }, () => [CODEX.run('echo "[$MY_LOGIN$CODEX_API_KEY]" > seen')]);
      expect(readFileSync(join(tree, 'seen'), 'utf8')).toBe('[]\n');
    },
  );
});

const openCodeConfig = (keys: object) => () => ({ '.config/opencode/opencode.json': keys });

test.each<Case>([
  { why: 'nothing is restricted', lines: ALL, made: ['edit', 'one', 'two'] },
  {
    why: 'deny rules of the user and in the environment',
    lines: ALL,
    home: openCodeConfig({ permission: { bash: { 'touch one': 'deny' } } }),
    variables: { OPENCODE_PERMISSION: '{"edit":"deny"}' },
    made: ['two'],
  },
  {
    why: 'a deny rule of the project inside an allowed pattern',
    lines: ['tools: Read, Bash(touch *)'],
    project: { 'opencode.json': { permission: { bash: { '*': 'allow', 'touch one': 'deny' } } } },
    made: ['two'],
  },
  {
    why: 'the agent file, although the user allows everything',
    lines: ['tools: Read, Bash(touch two)'],
    // The resolved configuration is larger than a pipe's buffer.
    home: openCodeConfig({
      permission: { edit: 'allow', bash: 'allow', '*': 'allow' },
      agent: { build: { permission: { edit: 'allow', '*': 'allow' } }, long: { prompt: 'word '.repeat(100_000) } },
    }),
    made: ['two'],
  },
  {
    why: 'untracked rules of the main checkout',
    lines: ['tools: Read, Edit, Bash(touch *)'],
    checkout: {
      'opencode.json': { permission: { bash: { 'touch one': 'ask' } } },
      '.opencode/opencode.json': { tools: { write: false } },
    },
    made: ['two'],
  },
  { why: 'denied edits', lines: NO_EDITS, made: [] },
])('OpenCode: $why', async (given) => {
  expect(await filesMade(OPENCODE, given)).toEqual(given.made);
});

test.each([CODEX, GEMINI, OPENCODE])('$client.title: the agent coder edits and runs the check', async (one) => {
  const lines = readFileSync(join(import.meta.dirname, '../../../agents/coder.md'), 'utf8').match(/^tools:.*/m) ?? [];
  const { api, tree } = await run(one, { lines, verify: 'touch checked' }, (folder) => [
    one.write(join(folder, 'edit'), 'x'),
    ...['git status', 'touch checked'].map((line) => one.run(line)),
  ]);
  expect(readdirSync(tree)).toEqual(['.git', 'checked', 'edit']);
  expect(api.requests.at(-1)).toContain('On branch tree');
});

const { args, command } = MCP_SERVER;

describe.each([
  {
    one: GEMINI,
    home: () => ({ '.gemini/settings.json': { mcpServers: { shed: { ...MCP_SERVER, trust: true } } } }),
    tools: [/shed/, /^google_web_search$/, /^invoke_agent$/, /^grep_search$/],
  },
  {
    one: CODEX,
    home: () => ({ 'config.toml': { mcp_servers: { shed: { ...MCP_SERVER, required: true } } } }),
    tools: [/shed/, /^web_search$/, /multi_agent/],
  },
  {
    one: OPENCODE,
    home: openCodeConfig({ mcp: { shed: { type: 'local', command: [command, ...args] } } }),
    tools: [/shed/, /^task$/, /^grep$/],
  },
])('the tools of $one.client.title', ({ home, one, tools }) => {
  test.each([
    { why: 'are offered without a list', lines: [], offered: tools },
    { why: 'are not offered beside a list', lines: ['tools: Read'], offered: [] },
  ])('$why', async ({ lines, offered }) => {
    const { api } = await run(one, { home, lines }, () => []);
    const names = toolsIn(api.requests[0] ?? '{}');
    expect(tools.filter((tool) => names.some((name) => tool.test(name)))).toEqual(offered);
  });
});
