import { describe, expect, test } from 'vitest';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { claudeCode } from '#work/executors/agent-cli/claude-code/client.ts';
import {
  type ClaudeCall,
  claudeAgentError,
  clientArguments,
  permissionModeOf,
} from '#work/executors/agent-cli/claude-code/command-line.ts';
import { agent } from '../../../../../support/executors/agent-cli/claude-code/stand-in.ts';
import { agentWith } from '../../../../../support/executors/execution.ts';

const CALL: ClaudeCall = {
  agent: agent(),
  systemPrompt: 'You are gardener-1.\n\nYou prune roses.',
  session: { kind: 'new', id: 'id' },
  model: undefined,
  maxTurns: undefined,
  maxCostUsd: undefined,
  permissionMode: undefined,
  settings: { defaultMode: undefined, allow: [] },
};

const ALWAYS = [
  '-p',
  '--output-format=stream-json',
  '--verbose',
  '--session-id=id',
  '--append-system-prompt=You are gardener-1.\n\nYou prune roses.',
];

describe('what the client is told', () => {
  test.each<{
    why: string;
    changed?: Partial<ClaudeCall>;
    definition?: Partial<AgentDefinition>;
    more: readonly string[];
  }>([
    { why: 'by an agent that says nothing: the settings of the user hold', more: [] },
    { why: 'a model of the agent', definition: { model: ['opus', 'sonnet'] }, more: ['--model=opus'] },
    {
      why: 'a model of the task first',
      definition: { model: ['opus'] },
      changed: { model: 'haiku' },
      more: ['--model=haiku'],
    },
    { why: 'no model where the agent takes what there is', definition: { model: ['inherit'] }, more: [] },
    {
      why: 'bounds',
      changed: { maxTurns: 3, maxCostUsd: 0.5 },
      more: ['--max-turns=3', '--max-budget-usd=0.5'],
    },
    {
      why: 'how much it may ask',
      changed: { permissionMode: 'acceptEdits' },
      more: ['--permission-mode=acceptEdits'],
    },
    {
      why: 'which tools there are, and which of their uses need no question',
      definition: {
        tools: { allowed: ['Read', 'Bash(git:*, npm:*)', 'Bash(ls)', 'mcp__raft-manager__*'], denied: [] },
      },
      more: ['--tools=Read,Bash', '--allowedTools=Read,Bash(git:*, npm:*),Bash(ls),mcp__raft-manager__*'],
    },
    {
      why: 'that there are none',
      definition: { tools: { allowed: [], denied: [] } },
      more: ['--tools=', '--disallowedTools=mcp__*'],
    },
    {
      why: 'which are denied',
      definition: { tools: { allowed: undefined, denied: ['WebFetch', 'Bash(rm:*)'] } },
      more: ['--disallowedTools=WebFetch,Bash(rm:*)'],
    },
    {
      why: 'each command of a denied list',
      definition: { tools: { allowed: undefined, denied: ['Bash(rm:*, mv:*)'] } },
      more: ['--disallowedTools=Bash(rm:*, mv:*),Bash(rm:*),Bash(mv:*)'],
    },
    {
      why: 'no allow rules in the plan mode of the user, which they would outrank',
      definition: { tools: { allowed: ['Bash'], denied: [] } },
      changed: { settings: { defaultMode: 'plan', allow: [] } },
      more: ['--tools=Bash', '--disallowedTools=mcp__*'],
    },
    {
      why: 'that MCP tools which only the user allows are denied',
      definition: { tools: { allowed: ['mcp__a__*', 'mcp__b__get'], denied: [] } },
      changed: {
        settings: { defaultMode: undefined, allow: ['Read', 'mcp__a__x', 'mcp__b__get', 'mcp__b__put', 'mcp__c'] },
      },
      more: ['--tools=', '--allowedTools=mcp__a__*,mcp__b__get', '--disallowedTools=mcp__b__put,mcp__c'],
    },
  ])('$why', ({ changed, definition, more }) => {
    expect(clientArguments({ ...CALL, agent: agent(definition), ...changed })).toEqual([...ALWAYS, ...more]);
  });

  test('nothing of an agent file is a flag', () => {
    const flag = '--dangerously-skip-permissions';
    const tools = { allowed: [flag], denied: [flag] };
    const args = clientArguments({
      ...CALL,
      agent: agent({ tools, model: [flag], body: flag }),
      systemPrompt: flag,
    });
    expect(args.filter((arg) => arg.startsWith(flag))).toEqual([]);
  });
});

test('the client finds its account, and not the session that we may be part of', () => {
  const wanted = {
    ANTHROPIC_API_KEY: 'key',
    ANTHROPIC_BASE_URL: 'http://localhost:1',
    CLAUDE_CODE_OAUTH_TOKEN: 'token',
    CLAUDE_CONFIG_DIR: '/home/ann/.claude',
    CLAUDE_CODE_USE_BEDROCK: '1',
    AWS_REGION: 'eu',
    https_proxy: 'http://localhost:2',
    NODE_EXTRA_CA_CERTS: '/ca.pem',
    CLAUDE_CODE_CLIENT_CERT: '/client.pem',
    CLAUDE_CODE_CLIENT_KEY: '/client.key',
    CLAUDE_CODE_CLIENT_KEY_PASSPHRASE: 'words',
    CLAUDE_CODE_CERT_STORE: 'system',
    GCLOUD_PROJECT: 'garden',
    CLOUDSDK_CONFIG: '/gcloud',
    API_TIMEOUT_MS: '1',
    CLAUDE_CODE_EXTRA_BODY: '{}',
    CLAUDE_CODE_SUBAGENT_MODEL: 'haiku',
    AZURE_CLIENT_ID: 'ann',
    CLAUDE_CODE_RESTRICTED: '1',
    CLAUDE_CODE_SHELL_PREFIX: 'confine',
  };
  const unwanted = {
    CLAUDECODE: '1',
    CLAUDE_CODE_SESSION_ID: 's',
    CLAUDE_CODE_ENTRYPOINT: 'cli',
    CLAUDE_CODE_SSE_PORT: '1',
    CLAUDE_CODE_CHILD_SESSION: '1',
    CLAUDE_CODE_LAUNCH_FOLDER_PLUGINS_TRUSTED: '1',
    CLAUDE_CODE_RELAUNCH_BYPASS_SWITCH: '1',
    CLAUDE_CODE_TASK_LIST_ID: 'shared',
    CLAUDE_PROJECT_DIR: '/project',
    CLAUDE_PLUGIN_ROOT: '/plugin',
    GITHUB_TOKEN: 'secret',
    NODE_OPTIONS: '--require=/evil.js',
    LD_PRELOAD: '/evil.so',
  };
  const names = Object.keys({ ...wanted, ...unwanted });
  expect(names.filter((name) => claudeCode.variables.test(name))).toEqual(Object.keys(wanted));
});

test('the permission mode "manual" of an agent file is "default", which older clients know, too', () => {
  const definition = agent({ extra: { permissionMode: 'manual' } });
  expect(claudeAgentError(definition, {})).toBeUndefined();
  expect(permissionModeOf({ agent: definition }, {}, CALL.settings)).toBe('default');
});

test.each([
  { why: 'edits are accepted', lines: [], is: 'acceptEdits' },
  { why: 'not for an agent that may not edit', lines: ['disallowedTools: Write, Edit'], is: 'default' },
  { why: 'nor for one without such tools', lines: ['tools: Read, Bash(ls)'], is: 'default' },
  { why: "the user's plan mode stays", lines: [], defaultMode: 'plan', is: undefined },
  { why: 'an agent file cannot lift dontAsk', lines: ['permissionMode: auto'], defaultMode: 'dontAsk', is: undefined },
  { why: 'the user can', lines: [], defaultMode: 'plan', chosen: 'acceptEdits', is: 'acceptEdits' },
  { why: "the agent's plan mode stays", lines: ['permissionMode: plan'], chosen: 'acceptEdits', is: 'plan' },
])('the permission mode in a worktree: $why', ({ chosen, defaultMode, is, lines }) => {
  const execution = { agent: agentWith(...lines), worktree: { verify: undefined } };
  const ours = { RAFT_MANAGER_CLAUDE_PERMISSION_MODE: chosen };
  expect(permissionModeOf(execution, ours, { defaultMode, allow: [] })).toBe(is);
});
