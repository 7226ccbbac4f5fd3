import { expect, test } from 'vitest';
import { whyNotIsolated } from '#work/worktree/isolation/commands.ts';
import { bash, openTask, pathWith } from '../../../../support/worktree/isolation.ts';
import { read, startedRun, write } from '../../../../support/worktree/repository.ts';

const PRINTS_PATH = '#!/bin/sh\necho "$0"\n';

/** Has a committed program, and installed ones that git ignores. */
async function project() {
  const repository = await startedRun({ '.gitignore': 'node_modules\n.venv\n.env\n' });
  const installed = { 'node_modules/.bin/shop-lint': PRINTS_PATH, 'node_modules/.bin/raft-manager': PRINTS_PATH };
  write(repository.top, { 'bin/shop': PRINTS_PATH, ...installed });
  bash(repository.top, 'chmod +x bin/* node_modules/.bin/*');
  repository.git('branch', '--force', 'raft/r1/result', repository.commit({}));
  return repository;
}

test.for([
  { why: 'the checkout', prepare: 'true', entry: 'project/bin' },
  { why: 'a link to the checkout', prepare: 'ln -s project ../alias', entry: 'alias/bin/' },
  { why: 'a linked worktree in the checkout', prepare: 'git worktree add inner', entry: 'project/inner/bin' },
  { why: 'a link to the program', prepare: 'mkdir ../bin; ln -s "$PWD/bin/shop" ../bin', entry: 'bin' },
])("a program that PATH finds through $why is the worktree's", async ({ entry, prepare }) => {
  const repository = await project();
  bash(repository.top, prepare);
  const { agent, path, verify } = await openTask(repository, pathWith(`${repository.folder}/${entry}`));
  expect([await agent('shop'), await verify('shop')]).toEqual([`${path}/bin/shop`, `${path}/bin/shop`]);
  expect(await verify('rm bin/shop; shop 2>/dev/null || echo missing')).toBe('missing');
});

test("under npx, the checkout's packages start agents and raft-manager, but verify nothing", async () => {
  const repository = await project();
  const bin = `${repository.top}/node_modules/.bin`;
  const { agent, path, verify } = await openTask(repository, pathWith(bin));
  expect(await agent('shop-lint')).toBe(`${bin}/shop-lint`);
  expect(await agent('echo "$PATH"')).not.toContain(path);
  expect(await verify('command -v shop-lint || raft-manager')).toBe(`${bin}/raft-manager`);
});

test('other search paths are redirected, and other variables are not', async () => {
  const repository = await project();
  const { top } = repository;
  const { path, verify } = await openTask(repository, { NODE_PATH: `${top}/lib:lib:${top}-2`, DATA_PATH: top });
  expect(await verify('echo "$NODE_PATH $DATA_PATH"')).toBe(`${path}/lib:lib:${top}-2 ${top}`);
});

test.for([
  { why: 'a hard link', setup: 'ln "$TOP/.env" .env', file: '.env' },
  { why: 'a link to a file', setup: 'ln -s "$TOP/.env" .env', file: '.env' },
  { why: 'a link to packages', setup: 'ln -s "$TOP/node_modules" .', file: 'node_modules/a.js' },
  { why: 'an included link to sources', include: 'node_modules', file: 'node_modules/own/shop' },
])("an edit through $why does not reach the user's checkout", async ({ file, include = '', setup }) => {
  const repository = await project();
  const { top } = repository;
  write(top, { '.env': 'a\n', 'node_modules/a.js': 'a\n', '.worktreeinclude': include });
  bash(top, 'ln -s "$PWD/bin" node_modules/own');
  const before = read(top, file);
  const task = await openTask(repository, { TOP: top });
  if (setup !== undefined) await task.setup(setup);
  await task.agent(`echo edit >>${file}`);
  expect([read(top, file), read(task.path, file)]).toEqual([before, `${before}edit\n`]);
});

test("an agent's link is not replaced with the user's file", async () => {
  const repository = await project();
  write(repository.top, { '.env': 'secret' });
  const { agent, setup } = await openTask(repository);
  await agent(`ln -s ${repository.top}/.env settings`);
  await setup('true');
  expect(await agent('readlink settings')).toBe(`${repository.top}/.env`);
});

test('only commands that cannot be redirected are refused', async () => {
  const { folder, top } = await project();
  const editable = { 'venv/pyvenv.cfg': '', 'venv/lib/python3.12/site-packages/shop.pth': `${top}/src\n` };
  write(folder, { ...editable, 'venv/bin/shop-cli': PRINTS_PATH, 'tools/pyvenv.cfg': '' });
  bash(folder, 'chmod +x venv/bin/*; mkdir bin; ln -s "$PWD/venv/bin/shop-cli" bin');
  const environment = { HOME: folder, ...pathWith(`${top}/bin`, `${top}/node_modules/.bin`, `${folder}/bin`) };
  for (const { expected = 'accepted', setup, verify, why } of [
    { why: 'a committed program', verify: 'shop' },
    { why: 'a package without setup', verify: 'CI=1 shop-lint .', expected: 'setup: npm ci' },
    { why: 'a package that setup may install', setup: 'npm ci', verify: 'shop-lint' },
    { why: 'an environment by its path', verify: 'cd a && ~/venv/bin/pytest', expected: 'Activate it' },
    { why: 'an activation', verify: '. "$HOME/venv/bin/activate"; pytest', expected: 'Activate it' },
    { why: 'a tool as pipx installs it', verify: 'shop-cli', expected: 'Activate it' },
    { why: 'an environment without the project', verify: '~/tools/bin/python test.py' },
    { why: 'an editable install into it', setup: '~/tools/bin/pip install -e .', expected: 'Activate it' },
    { why: 'a new environment', setup: '~/venv/bin/python -m venv .venv; .venv/bin/pip install -e .' },
  ]) {
    expect((await whyNotIsolated({ environment, setup, verify }, [top])) ?? 'accepted', why).toContain(expected);
  }
});
