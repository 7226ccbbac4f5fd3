import { expect, test } from 'vitest';
import { mayHavePathRules } from '#work/executors/agent-cli/path-rules.ts';
import { TestRepository, write } from '../../../../support/worktree/repository.ts';

const READ = '{"read": {"config/prod.yml": "deny"}}';
const POLICY = '[[rule]]\r\ntoolName = "read_file"\r\nargsPattern = "config/prod"\r\ndecision = "deny"';
const ORDINARY = {
  'opencode.json': '{"permission": {"read": "allow", "bash": {"*": "ask", "rm *": "deny"}}}',
  '.codex/config.toml': 'default_permissions = ":read-only"',
  '.gemini/policies/shell.toml': '[[rule]]\ncommandPrefix = "rm"\ndecision = "deny"',
};

test.each<{ why: string; client: string; project?: object; user?: object; variables?: object }>([
  { why: 'a project file', client: 'opencode', project: { 'opencode.jsonc': `\uFEFF{"permission": ${READ}}` } },
  { why: 'a variable', client: 'opencode', variables: { OPENCODE_PERMISSION: READ } },
  { why: 'an agent', client: 'opencode', user: { '.config/opencode/agents/build.md': '  read:\r\n    a: deny' } },
  { why: "an extension's policy", client: 'gemini', user: { '.gemini/extensions/x/policies/a.toml': POLICY } },
  { why: 'further policies', client: 'gemini', project: { '.gemini/settings.json': '{"policyPaths": ["x"]}' } },
  { why: 'a profile', client: 'codex', user: { '.codex/config.toml': '[permissions.own.filesystem]' } },
])('a rule for a path in $why concerns only $client', async ({ client, project, user, variables }) => {
  const { folder: home, top: cwd } = new TestRepository();
  write(cwd, { ...ORDINARY, ...project });
  write(home, { ...user });
  const environment = { HOME: home, ...variables };
  for (const executor of ['claude-code', 'codex', 'gemini', 'opencode'])
    expect(await mayHavePathRules(executor, { cwd, environment }), executor).toBe(executor === client);
});
