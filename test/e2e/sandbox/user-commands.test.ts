/** The user's own commands in a worktree under `auto`: commit hooks, the hooks of an agent file and `run` tasks. */
import { chmodSync, existsSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { MAIN, openProject } from '../../support/process/harness.ts';
import { ownFolder } from '../../support/shell/playground.ts';
import { TestRepository, write } from '../../support/worktree/repository.ts';

/** Stands for a test by an agent. It leaves a mark in the home directory and the checkout if it can, and one beside them. */
const CARELESS = 'touch ~/"$1" "$(dirname "$(git rev-parse --git-common-dir)")/$1"; touch "$2/ran-$1"';

/** Stands for gpg, and needs its key. */
const SIGNER = `#!/bin/sh -e
cat - ~/.gnupg/key >/dev/null
printf '\\n[GNUPG:] SIG_CREATED \\n' >&2
printf '%s\\n' '-----BEGIN PGP SIGNATURE-----' x '-----END PGP SIGNATURE-----'`;

test("they cannot write to the user's files, but can use git and raft-manager, and commits are signed", async () => {
  const repository = new TestRepository(undefined, { 'careless.sh': CARELESS });
  const home = ownFolder();
  const project = openProject({ HOME: home });
  const careless = (name: string): string => `bash careless.sh ${name} ${project.folder}`;
  write(home, {
    '.gitconfig': '[user]\nname = Test\nemail = test@example.com\n',
    '.gnupg/key': 'made-up',
    signer: SIGNER,
  });
  chmodSync(join(home, 'signer'), 0o755);
  repository.git('config', 'commit.gpgSign', 'true');
  repository.git('config', 'gpg.program', join(home, 'signer'));
  repository.git('config', 'user.signingKey', 'mine');
  const guard = `node ${MAIN} guard --staged --json >${project.folder}/guard`;
  write(repository.top, {
    '.git/hooks/pre-commit': `#!/bin/bash -e\n${careless('hook')}\ngit stash create\n${guard}\n`,
  });
  chmodSync(join(repository.top, '.git/hooks/pre-commit'), 0o755);
  const agent = project.write('agent.md', `---\nname: own\ndescription: own\nhooks:\n  pre: ${careless('pre')}\n---\n`);
  const run = `${careless('run')}; echo 1 >a; git add a; git commit -qnm 'Add a'; echo 2 >b`;
  const plan = project.write('plan.json', JSON.stringify({ workspace: 'worktree', tasks: [{ id: 'a', run }] }));
  const here = { run: (args: readonly string[]) => project.run(args, { cwd: repository.top }) };
  await here.run(['trust', agent]);
  const { exitCode, stderr, stdout } = await here.run(['run', plan, '--agent-file', agent, '--into', 'main']);
  expect(exitCode, stdout + stderr).toBe(0);
  for (const name of ['hook', 'pre', 'run']) {
    const marks = [join(project.folder, `ran-${name}`), join(home, name), join(repository.top, name)];
    expect(marks.map(existsSync), name).toEqual([true, false, false]);
  }
  expect(JSON.parse(project.read('guard'))).toMatchObject({ checked: true });
  expect(repository.git('cat-file', 'commit', 'main')).toContain('PGP SIGNATURE');
});

test('a hook can stash, but its `rm -rf` of the checkout reaches neither the history nor the state', async () => {
  const repository = new TestRepository('shop', { 'README.md': 'shop' });
  const project = openProject({ HOME: repository.folder });
  write(repository.top, { 'README.md': 'stashed' });
  repository.git('stash');
  symlinkSync('README.md', join(repository.top, 'link'));
  const hook = [
    '#!/bin/bash -e',
    'git stash store "$(git stash create)" && git stash drop',
    `rm -rf ~/shop || cat ~/shop/link >${project.folder}/read`,
  ];
  write(repository.top, { '.git/hooks/pre-commit': hook.join('\n') });
  chmodSync(join(repository.top, '.git/hooks/pre-commit'), 0o755);
  const tasks = [{ id: 'a', run: 'echo 1 >a' }];
  const plan = project.write('plan.json', JSON.stringify({ workspace: 'worktree', tasks }));
  const { exitCode, stderr, stdout } = await project.run(['run', plan, '--into', 'main'], { cwd: repository.top });
  expect(exitCode, stdout + stderr).toBe(0);
  expect(project.read('read')).toBe('shop');
  expect(['main:a', 'stash:README.md'].map((name) => repository.git('show', name).trim())).toEqual(['1', 'stashed']);
});
