import { execFileSync } from 'node:child_process';
import { appendFileSync, existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { claudeCode } from '#work/executors/agent-cli/claude-code/client.ts';
import { createClientExecutor } from '#work/executors/agent-cli/executor.ts';
import { says, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { executionOf } from '../../support/executors/execution.ts';
import { ownFolder } from '../../support/shell/playground.ts';
import { write } from '../../support/worktree/repository.ts';
import { startModelApi } from './model-api.ts';
import { CODEX, GEMINI } from './scripted-clients.ts';

/** A repository with the packages `web`, where the task works, and `lib`. */
function monorepo() {
  const folder = ownFolder();
  const [home, root] = [join(folder, 'home'), join(folder, 'tree')];
  for (const path of [home, join(root, 'web'), join(root, 'lib')]) mkdirSync(path, { recursive: true });
  execFileSync('git', ['init', '--quiet', root]);
  const environment = { PATH: process.env.PATH ?? '', HOME: home };
  const worktree = { verify: undefined, root };
  return { home, root, execution: executionOf({ prompt: 'prune', cwd: join(root, 'web'), worktree, environment }) };
}

test('Claude Code edits another package, under the restrictions of the top and of the user', async () => {
  const { execution, home, root } = monorepo();
  write(root, {
    '.claude/settings.json': JSON.stringify({ permissions: { deny: ['Edit(/lib/frozen)', 'Edit(./web/frozen)'] } }),
  });
  write(home, { '.claude/settings.json': JSON.stringify({ permissions: { deny: ['Edit(.env)'] } }) });
  const names = ['lib/roses', 'lib/frozen', 'web/frozen', 'lib/.env'];
  const writes = names.map((name) => wants(use('Write', { file_path: join(root, name), content: 'pruned' })));
  const api = await startClaudeApi([...writes, says('done')], () => undefined);
  const environment = {
    PATH: process.env.PATH,
    RAFT_MANAGER_CLAUDE: process.env.CLAUDE_CLIENT,
    ANTHROPIC_BASE_URL: api.url,
    ANTHROPIC_API_KEY: 'made-up',
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
    DISABLE_TELEMETRY: '1',
  };
  await createClientExecutor(claudeCode, { environment }).execute(execution);
  expect(names.filter((name) => existsSync(join(root, name)))).toEqual(['lib/roses']);
});

test.each([CODEX, GEMINI])('$client.title edits another package', async (one) => {
  const { execution, home, root } = monorepo();
  const api = await startModelApi(one.format, [one.write(join(root, 'lib/roses'), 'pruned'), { says: 'done' }]);
  const environment = { PATH: process.env.PATH, ...one.configure(api, home) };
  // Codex would otherwise allow all writes in the temporary directory.
  appendFileSync(
    join(home, 'config.toml'),
    '[sandbox_workspace_write]\nexclude_slash_tmp = true\nexclude_tmpdir_env_var = true\n',
  );
  const result = await createClientExecutor(one.client, { environment }).execute(execution);
  expect(result).toMatchObject({ outcome: 'completed' });
  expect(existsSync(join(root, 'lib/roses'))).toBe(true);
});
