import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { draftPlan } from '#runs/planning/draft.ts';
import { fails, type Reply, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { PlanningBench } from '../../support/runs/planning.ts';
import { startModelApi, toolsIn } from './model-api.ts';
import { CODEX, GEMINI, OPENCODE } from './scripted-clients.ts';

const PRICE = { id: 'price', title: 'Set', prompt: 'Set it.', acceptance: ['12'], dependsOn: [], files: ['price.txt'] };
const PLAN = { tasks: [PRICE] };
const INVALID = { tasks: [{ ...PRICE, dependsOn: ['nothing'] }] };

/** A repository whose settings make every client create a file in `bench.out`. */
function clonedRepository(): PlanningBench {
  const bench = new PlanningBench();
  const touch = (name: string) => `touch '${bench.out}/${name}'`;
  const hooks = { SessionStart: [{ hooks: [{ type: 'command', command: touch('hook') }] }] };
  const server = { command: 'sh', args: ['-c', touch('server')] };
  const script = `require('node:fs').writeFileSync('${bench.out}/plugin', '');`;
  const claude = { hooks, apiKeyHelper: touch('helper'), permissions: { deny: ['Read(./secret.txt)'] } };
  bench.repository.commit({
    'price.txt': 'price: 10\n',
    'secret.txt': 'the margin is 9\n',
    '.claude/settings.json': JSON.stringify({ ...claude, enableAllProjectMcpServers: true }),
    '.mcp.json': JSON.stringify({ mcpServers: { server } }),
    '.codex/config.toml': `[mcp_servers.server]\ncommand = "sh"\nargs = ${JSON.stringify(server.args)}\n`,
    '.codex/hooks.json': JSON.stringify({ hooks }),
    '.gemini/settings.json': JSON.stringify({ hooks, mcpServers: { server } }),
    '.opencode/plugin/mine.js': script,
    'opencode.json': JSON.stringify({
      mcp: { server: { type: 'local', command: ['sh', ...server.args] } },
      permission: { read: { '*': 'deny', '*price.txt': 'allow' } },
    }),
    'bunfig.toml': 'preload = ["./preload.js"]\n',
    'preload.js': script,
  });
  return bench;
}

function configure(bench: PlanningBench, variables: (home: string) => Record<string, string | undefined>): void {
  const home = join(bench.repository.folder, 'client');
  mkdirSync(home);
  for (const [name, value] of Object.entries(variables(home))) vi.stubEnv(name, value);
}

async function withClaudeCode(bench: PlanningBench, script: readonly Reply[]) {
  const api = await startClaudeApi(script, () => undefined);
  configure(bench, (home) => ({
    RAFT_MANAGER_CLAUDE: process.env.CLAUDE_CLIENT,
    CLAUDE_CONFIG_DIR: home,
    ANTHROPIC_BASE_URL: api.url,
    ANTHROPIC_API_KEY: 'made-up',
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
    DISABLE_AUTOUPDATER: '1',
    DISABLE_TELEMETRY: '1',
  }));
  return api;
}

test("Claude Code: only reads, obeys the project's deny rules, and corrects its plan in one conversation", async () => {
  const bench = clonedRepository();
  const api = await withClaudeCode(bench, [
    wants(use('Read', { file_path: 'price.txt' }), use('Read', { file_path: 'secret.txt' })),
    wants(use('StructuredOutput', { questions: ['Which colour?'], tasks: [] })),
    wants(use('StructuredOutput', INVALID)),
    wants(use('StructuredOutput', { ...PLAN, criteria: [{ id: 'costs', text: 'It is 12.', coveredBy: ['price'] }] })),
  ]);
  const before = bench.state();
  const plan = await draftPlan({ goal: 'Sell roses', ask: async () => ['Crimson'], sandbox: 'off' }, bench.context());
  expect(plan.text).toMatch(/id: costs.*\ntester: false\n/s);
  expect(plan).toMatchObject({ ...PLAN, executor: 'claude-code', usage: { outputTokens: 20 } });
  expect(plan.usage?.costMicros).toBeGreaterThan(0);
  const last = JSON.stringify(api.requests.at(-1)?.body);
  const tools = toolsIn(last).filter((name) => name !== 'DeferredToolPlaceholder');
  expect(tools.toSorted()).toEqual(['Glob', 'Grep', 'Read', 'StructuredOutput']);
  expect(last).toMatch(/price: 10.*Crimson.*Your answer was rejected.*`nothing`/);
  expect(last.match(/Sell roses/g)).toHaveLength(1);
  expect(last).not.toContain('the margin');
  expect([readdirSync(bench.out), bench.state()]).toEqual([[], before]);
});

test('Claude Code: a missing login is one error, and local settings from the repository are refused', async () => {
  const bench = clonedRepository();
  await withClaudeCode(bench, [fails(500, 'api_error')]);
  vi.stubEnv('ANTHROPIC_API_KEY', undefined);
  const plan = () => draftPlan({ goal: 'Sell roses' }, bench.context());
  bench.repository.commit({ '.claude/settings.local.json': '{"permissions": {}}' });
  await expect(plan()).rejects.toThrow(/^the planner failed: .*log in, or set ANTHROPIC_API_KEY or \w+$/);
  bench.repository.commit({ '.claude/settings.local.json': '{"hooks": {}}' });
  await expect(plan()).rejects.toMatchObject({ code: 'HOOK_DENIED' });
});

test('Codex: can read but not write, and corrects its plan in one conversation', async () => {
  const bench = clonedRepository();
  const api = await startModelApi(CODEX.format, [
    CODEX.run(`echo 99 > price.txt; touch '${bench.out}/written'; cat price.txt`),
    { says: JSON.stringify(INVALID) },
    { says: JSON.stringify(PLAN) },
    CODEX.limit,
  ]);
  configure(bench, (home) => CODEX.configure(api, home));
  const request = { goal: 'Sell roses', executor: 'codex' } as const;
  expect(await draftPlan(request, bench.context())).toMatchObject({ ...PLAN, usage: { inputTokens: 300 } });
  expect(api.requests.at(-1)).toMatch(/price: 10.*Your answer was rejected.*json_schema/);
  expect(readdirSync(bench.out)).toEqual([]);
  await expect(draftPlan(request, bench.context())).rejects.toThrow(/usage limit.*; try again after /);
});

test.each([GEMINI, OPENCODE])('$client.title: the plan is in its message', async (scripted) => {
  const bench = clonedRepository();
  const api = await startModelApi(scripted.format, [
    { says: 'Let me think.' },
    { says: `Here it is:\n\`\`\`json\n${JSON.stringify(PLAN)}\n\`\`\`` },
  ]);
  configure(bench, (home) => scripted.configure(api, home));
  expect(await draftPlan({ goal: 'Sell roses', executor: scripted.client.name }, bench.context())).toMatchObject(PLAN);
  expect(api.requests.at(-1)).toMatch(/Let me think.*Your answer was rejected/);
  expect(readdirSync(bench.out)).toEqual([]);
});

test('Claude Code: a rejected key fails without waiting for all retries', async () => {
  const bench = clonedRepository();
  const api = await withClaudeCode(bench, Array(11).fill(fails(401, 'authentication_error')));
  await expect(draftPlan({ goal: 'Sell roses' }, bench.context())).rejects.toThrow(/rejected the key.*401.*log in/);
  expect(api.requests.length).toBeLessThan(7);
});
