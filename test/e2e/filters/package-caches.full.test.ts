import { realpathSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { bash, openTask, pathWith } from '../../support/worktree/isolation.ts';
import { startedRun, write } from '../../support/worktree/repository.ts';

const { BUN_PROGRAM } = process.env;
const TOOLS = pathWith(resolve('node_modules/.bin'), ...(BUN_PROGRAM === undefined ? [] : [dirname(BUN_PROGRAM)]));
const PNPM = 'pnpm install --offline --config.update-notifier=false';

test.for([
  { why: 'Bun', install: 'bun install', files: {} },
  {
    why: "Bun's global store",
    install: 'bun install',
    files: { 'bunfig.toml': '[install]\nlinker = "isolated"\nglobalStore = true\n' },
  },
  { why: 'pnpm', install: PNPM, files: {} },
  { why: "pnpm's global store", install: PNPM, files: { 'pnpm-workspace.yaml': 'enableGlobalVirtualStore: true\n' } },
])("packages that an agent installs with $why are the worktree's own", async ({ files, install }) => {
  const repository = await startedRun({ '.gitignore': 'node_modules\n', ...files });
  const { folder, top } = repository;
  write(folder, { 'package/package.json': '{"name":"money","version":"1.0.0"}', 'package/index.js': 'floor' });
  write(top, { 'package.json': '{"dependencies":{"money":"file:./money.tgz"}}' });
  bash(top, `tar -C .. -czf money.tgz package; ${install}`, TOOLS);
  repository.git('branch', '--force', 'raft/r1/result', repository.commit({}));
  const { agent, path } = await openTask(repository, TOOLS);
  await agent(install);
  const file = realpathSync(join(path, 'node_modules/money/index.js'));
  expect([file, statSync(file).nlink]).toEqual([expect.stringContaining(path), 1]);
});

test('the commands that pnpm passes on to npm still work', async () => {
  const { agent } = await openTask(await startedRun({ 'package.json': '{"name":"shop"}' }), {
    ...TOOLS,
    npm_config_update_notifier: 'false',
  });
  expect(await agent('pnpm pkg get name')).toContain('shop');
});
