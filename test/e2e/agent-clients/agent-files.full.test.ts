import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { lint } from '../../support/agents/linting.ts';
import { says, use, wants } from '../../support/anthropic-api/script.ts';
import { type ClaudeApi, startClaudeApi } from '../../support/anthropic-api/server.ts';
import { ownFolder } from '../../support/shell/playground.ts';

const CLIENT = process.env.CLAUDE_CLIENT ?? 'claude';

/** Tools that the client can give to a subagent from its start. */
const SOME = ['Bash', 'Edit', 'Read'];

/** Starts the agent in `text` as a subagent of the real client. Returns which of `SOME` it gets; undefined: it is not started. */
async function toolsInClient(text: string): Promise<readonly string[] | undefined> {
  const project = ownFolder();
  const agents = join(project, '.claude/agents');
  mkdirSync(agents, { recursive: true });
  writeFileSync(join(agents, 'agent.md'), text);
  const call = use('Agent', { description: 'd', prompt: 'PROMPT', subagent_type: 'pruner', run_in_background: false });
  const api = await startClaudeApi([wants(call), says('done'), says('done')], () => undefined);
  const env = {
    PATH: process.env.PATH,
    HOME: project,
    ANTHROPIC_BASE_URL: api.url,
    ANTHROPIC_API_KEY: 'made-up',
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
    DISABLE_TELEMETRY: '1',
  };
  const client = spawn(CLIENT, ['-p', 'go'], { cwd: project, env, stdio: 'ignore' });
  expect(await once(client, 'exit')).toEqual([0, null]);
  return toolsOfSubagent(api);
}

function toolsOfSubagent({ requests }: ClaudeApi): readonly string[] | undefined {
  const own = requests.find(({ body }) => JSON.stringify(body.messages[0]).includes('PROMPT'));
  if (own === undefined) return undefined;
  const names = own.body.tools?.map(({ name }) => name) ?? [];
  return SOME.filter((name) => names.includes(name));
}

const file = (...lines: readonly string[]): string =>
  ['---', 'name: pruner', 'description: prunes', ...lines, '---', 'Prune.', ''].join('\n');

test.each<{ why: string; text: string; tools: readonly string[] | undefined; code: readonly string[] }>([
  { why: 'commas', text: file('tools: Read, Bash'), tools: ['Bash', 'Read'], code: [] },
  { why: 'spaces', text: file('tools: Read Bash'), tools: ['Bash', 'Read'], code: ['spaced-tools'] },
  { why: 'small letters', text: file('tools: read'), tools: undefined, code: ['unknown-tool'] },
  { why: 'a key without value', text: file('tools:'), tools: [], code: ['empty-tools'] },
  { why: 'a key of skills', text: file('allowed-tools: Read'), tools: SOME, code: ['no-restriction'] },
  { why: 'dashes', text: file('color: a---b', 'tools: Read'), tools: SOME, code: ['fence-inside'] },
  { why: 'a mark', text: `\uFEFF${file('tools: Read')}`, tools: ['Read'], code: ['byte-order-mark'] },
  {
    why: 'Windows line ends',
    text: file('color: a: b', 'tools: Read').replaceAll('\n', '\r\n'),
    tools: ['Read'],
    code: ['quoted-scalar'],
  },
  {
    why: 'a number',
    text: file('tools: Read').replace('prunes', '42'),
    tools: undefined,
    code: ['not-text'],
  },
])('lint says what the client makes of $why', async ({ text, tools, code }) => {
  expect(lint(text).remarks.map((remark) => remark.split(' ').at(-1))).toEqual(code);
  expect(await toolsInClient(text)).toEqual(tools);
});
