import { chmodSync, existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import { says, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { eventually, kill, openProject } from '../../support/process/harness.ts';
import { ownFolder } from '../../support/shell/playground.ts';
import { TestRepository } from '../../support/worktree/repository.ts';

test('a killed Claude Code leaves no placeholder behind, and a command that the sandbox blocked runs after a grant', async () => {
  const repository = new TestRepository();
  repository.commit({ 'web/a.txt': 'a\n' });
  const before = repository.state();
  const [project, outside] = [openProject(), ownFolder()];
  const blocked = `echo granted > ${outside}/file && cp ${outside}/file made`;
  const commands = ['touch empty; until [ -e never ]; do sleep 1; done', blocked];
  const api = await startClaudeApi(
    [
      ...commands.map((command) => wants(use('Bash', { command }))),
      says('BLOCKED: it is read-only'),
      wants(use('Bash', { command: blocked })),
      says('COMMIT: add it'),
    ],
    () => undefined,
  );
  const client = project.write(
    'client',
    `#!/bin/sh\necho $$ > ${outside}/pid\nexec '${process.env.CLAUDE_CLIENT}' "$@"\n`,
  );
  chmodSync(client, 0o755);
  Object.assign(project.env, {
    RAFT_MANAGER_CLAUDE: client,
    ANTHROPIC_BASE_URL: api.url,
    ANTHROPIC_API_KEY: 'made-up',
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
  });
  const tasks = [{ id: 'one', prompt: 'Make it.', directory: 'web' }];
  const plan = project.write('plan.json', JSON.stringify({ workspace: 'worktree', verify: 'test -s made', tasks }));
  const options = { cwd: repository.top };
  const tasksIn = ({ stdout }: { stdout: string }) => (JSON.parse(stdout) as { tasks: TaskJson[] }).tasks;

  const run = project.start(['run', plan, '--executor', 'claude-code', '--agents', '1', '--json'], options);
  await api.arrived(1);
  const directory = join(repository.place.root, readdirSync(repository.place.root)[0] ?? '', 'one/web');
  await eventually('the command to run', async () => existsSync(join(directory, 'empty')));
  expect(existsSync(join(directory, '.bashrc'))).toBe(true);
  kill(Number(readFileSync(join(outside, 'pid'), 'utf8')), 'SIGKILL');
  expect(existsSync(join(repository.top, '.git/config.lock'))).toBe(false);
  expect(tasksIn(await run.ended)).toMatchObject([{ code: 'PERMISSION_DENIED', deniedCommands: [blocked] }]);

  const granted = await project.run(['review', 'grant', 'one', '--json'], options);
  expect(tasksIn(granted), granted.stderr).toMatchObject([{ state: 'completed', merged: true }]);
  expect(JSON.stringify(tasksIn(granted)[0]?.notes)).not.toMatch(/\.git\b|\.bashrc/);
  const files = repository.git('ls-tree', '-r', '--name-only', repository.merges().result);
  expect(files.trim().split('\n')).toEqual(['web/a.txt', 'web/empty', 'web/made']);
  expect(repository.state()).toEqual(before);
});
