import { expect, test } from 'vitest';
import { hasServiceInFiles, namesSharedService } from '#work/attempt/worker/tester-turns.ts';
import { TestRepository } from '../../../../support/worktree/repository.ts';

test.each([
  { why: 'an install', spec: { worktree: { setup: 'npm ci' } }, isShared: false },
  { why: 'other variables', spec: { env: { REPORT: '1' }, envFrom: ['NPM_TOKEN'] }, isShared: false },
  { why: 'a remote host', spec: { sandboxHosts: ['example.com'] }, isShared: false },
  { why: 'a container', spec: { worktree: { setup: 'docker compose up -d' } }, isShared: true },
  { why: 'a migration', spec: { worktree: { setup: 'bin/rails db:prepare' } }, isShared: true },
  { why: "the user's database", spec: { envFrom: ['TEST_DATABASE_URL'] }, isShared: true },
  { why: 'a fixed port', spec: { env: { PORT: '3000' } }, isShared: true },
  { why: 'a server outside the sandbox', spec: { sandboxHosts: ['localhost:5432'] }, isShared: true },
])('whether $why makes testers take turns: $isShared', ({ isShared, spec }) => {
  expect(namesSharedService({ env: {}, ...spec } as never)).toBe(isShared);
});

test.each([
  { why: 'a library', text: 'Support 2024; report(1000); server.listen(0)', isShared: false },
  { why: 'a local address', text: 'Open http://localhost:3000.', isShared: true },
  { why: 'a default port', text: 'process.env.PORT ?? 8080', isShared: true },
  { why: 'a server', text: 'http.ListenAndServe(":8080", nil)', isShared: true },
  { why: 'a database', text: 'url: postgres:///shop', isShared: true },
])('whether the files of $why name a service: $isShared', async ({ isShared, text }) => {
  const { place } = TestRepository.withFiles({ 'src/a': text, 'yarn.lock': 'http://localhost:4873/a.tgz' });
  expect(await hasServiceInFiles(place, 'HEAD')).toBe(isShared);
});
