import { chmodSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { sha256Of } from '#base/shell/digest.ts';
import { missingPrograms } from '#runs/config/missing-programs.ts';
import { allowProjectFile } from '#runs/config/project-file.ts';
import { examineProject } from '#runs/config/readiness.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import { scriptedAgent } from '../../../support/executors/acp.ts';
import { TestRepository, write } from '../../../support/worktree/repository.ts';

function openRepository({ loggedIn }: { readonly loggedIn: boolean }) {
  const repository = new TestRepository();
  repository.commit({ 'package.json': '{"scripts": {"test": "node --test"}}' });
  const client = join(repository.folder, 'claude');
  write(repository.folder, { claude: `#!/bin/sh\necho '{"loggedIn": ${loggedIn}}'` });
  chmodSync(client, 0o755);
  const caller = { cwd: repository.top, environment: { PATH: process.env.PATH, RAFT_MANAGER_CLAUDE: client } };
  const project = openProject(caller);
  return { project, repository, examine: () => examineProject(project, { version: '22', range: '>=20' }, caller) };
}

test('a new repository is checked without creating anything', async () => {
  const { examine, repository } = openRepository({ loggedIn: true });
  expect(await examine()).toMatchObject({ findings: [], uses: { verify: expect.stringContaining('npm test') } });
  expect(repository.git('status', '--porcelain', '--ignored')).toBe('');
});

test('a logged-out client fails a new repository, but not the check of a swarm', async () => {
  const { examine, project } = openRepository({ loggedIn: false });
  expect((await examine()).findings).toMatchObject([{ about: 'client', gravity: 'wrong' }]);
  mkdirSync(project.state, { mode: 0o700 });
  expect((await examine()).findings).toMatchObject([{ about: 'client', gravity: 'note' }]);
});

test.each([
  { why: 'opens a session', answer: { result: { sessionId: 's' } }, findings: [] },
  {
    why: 'lacks a login',
    answer: { error: { code: -32000, message: 'Authentication required' } },
    findings: [
      {
        gravity: 'wrong',
        what: 'the agent is not logged in',
        advice: expect.stringMatching(/envFrom in raft-manager.yaml$/),
      },
    ],
  },
])('an acp: agent that $why is started only if it is allowed, and gets no prompt', async ({ answer, findings }) => {
  const { examine, repository } = openRepository({ loggedIn: true });
  const { executor, received } = scriptedAgent(repository.folder, { answers: { 'session/new': answer } });
  const text = JSON.stringify({ executor });
  repository.commit({ 'raft-manager.yaml': text });
  expect((await examine()).findings).toMatchObject([{ about: 'project-file' }]);
  expect(received).toThrow('ENOENT');
  await allowProjectFile({ path: join(repository.top, 'raft-manager.yaml'), sha256: sha256Of(text) }, {});
  expect((await examine()).findings).toMatchObject(findings);
  expect(received().map(({ method }) => method)).toEqual(['initialize', 'session/new']);
  expect(repository.git('worktree', 'list').split('\n')).toHaveLength(1);
  expect(repository.git('status', '--porcelain', '--ignored')).toBe('');
});

test('each problem has a fix, and no command of the project file runs', async () => {
  const { examine, repository } = openRepository({ loggedIn: true });
  repository.commit({ 'raft-manager.yaml': 'setup: absent-tool; touch ran\nenvFrom: [DATABASE_URL]' });
  expect((await examine()).findings).toMatchObject([
    { about: 'project-file', advice: expect.stringContaining('raft-manager trust') },
    { about: 'variables', advice: expect.stringContaining('export DATABASE_URL') },
    {
      about: 'commands',
      gravity: 'wrong',
      what: 'absent-tool was not found',
      advice: expect.stringContaining('then tries'),
    },
  ]);
  expect(repository.git('status', '--porcelain')).toBe('');
  repository.commit({ 'raft-manager.yaml': 'verfy: x' });
  repository.git('branch', 'raft');
  expect((await examine()).findings).toMatchObject([
    { about: 'git', advice: expect.stringContaining('git branch -m') },
    { about: 'project-file', advice: expect.stringContaining('did you mean') },
  ]);
});

test.each([
  ['cd web && CI=1 absent 2>&1', [{ name: 'absent', isFirst: true }]],
  ['git status | absent', [{ name: 'absent', isFirst: false }]],
  ['./absent.sh', [{ name: './absent.sh', isFirst: true }]],
  ['git init && .venv/bin/absent', []],
  ['echo "a; absent" \\\n absent # b; absent', []],
  ['. .venv/bin/activate && absent', []],
  ['if true; then "$TOOL"; fi', []],
])('the missing programs of %j', async (script, missing) => {
  expect(await missingPrograms(script, { cwd: '/', path: process.env.PATH })).toEqual(missing);
});
