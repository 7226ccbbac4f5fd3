import { expect, test } from 'vitest';
import { namesSharedService } from '#work/attempt/worker/tester-turns.ts';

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
