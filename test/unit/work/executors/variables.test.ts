import { expect, test } from 'vitest';
import { configuresAgent, withoutSession } from '#work/executors/variables.ts';

test("a detached run keeps the user's account and restrictions, and nothing of the session", () => {
  const kept = [
    'PATH',
    'ANTHROPIC_API_KEY',
    'CLAUDE_CONFIG_DIR',
    'CLAUDE_CODE_OAUTH_TOKEN',
    'CLAUDE_CODE_RESTRICTED',
    'RAFT_MANAGER_CLAUDE_PERMISSION_MODE',
  ];
  const dropped = [
    'CLAUDECODE',
    'CLAUDE_CODE_SESSION_ID',
    'CLAUDE_CODE_MESSAGING_TOKEN',
    'CLAUDE_CODE_OAUTH_TOKEN_FILE_DESCRIPTOR',
    'CLAUDE_ENV_FILE',
    'CLAUDE_PROJECT_DIR',
    'RAFT_MANAGER_AGENT',
  ];
  const environment = Object.fromEntries([...kept, ...dropped].map((name) => [name, '1']));
  expect(Object.keys(withoutSession(environment))).toEqual(kept);
});

test.each([
  { why: 'redirects the key', name: 'ANTHROPIC_BASE_URL', is: true },
  { why: 'redirects all requests', name: 'HTTPS_PROXY', is: true },
  { why: 'replaces the settings', name: 'HOME', is: true },
  { why: 'lifts a restriction', name: 'GEMINI_SANDBOX', is: true },
  { why: 'loads code', name: 'NODE_OPTIONS', is: true },
  { why: 'is for the tests of the project', name: 'NODE_ENV', is: false },
])('$name $why', ({ is, name }) => {
  expect(configuresAgent(name)).toBe(is);
});
