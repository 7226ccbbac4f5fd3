import { join } from 'node:path';
import { expect, test } from 'vitest';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { verifyOnce } from '#runs/result/verify-commit.ts';
import { failsAlike } from '#work/checks/failure-signature.ts';
import { PATH } from '../../../support/shell/playground.ts';
import { TestRepository, write } from '../../../support/worktree/repository.ts';

const BARE = '"sh check" failed: exit code 1';

/** Verifies a base whose `verify` is `script`, beside the `ignored` files of the user. */
function baseWith(script: string, ignored: readonly string[] = []) {
  const repository = TestRepository.withFiles({ '.gitignore': ignored.join('\n'), check: script });
  const { folder, top } = repository;
  write(top, Object.fromEntries(ignored.map((path) => [path, 'the content'])));
  const base = repository.git('rev-parse', 'HEAD');
  const check = {
    place: { repository: top, root: join(folder, 'trees'), run: 'r1' },
    task: { id: 'a', env: {}, worktree: { run: 'r1', base, verify: 'sh check' } } as unknown as TaskSpec,
    environment: { PATH, HOME: folder, STORE_URL: 'x' },
    stateDir: '/s',
    verifyJobs: undefined,
    signal: new AbortController().signal,
    onOutput: () => undefined,
  };
  const verify = async () => {
    const outcome = await verifyOnce(base, check);
    return outcome.kind === 'failed' ? outcome.failure : undefined;
  };
  return { top, verify };
}

const printing = (...lines: string[]): string => `cat <<END\n${lines.join('\n')}\nEND\nexit 1`;

test.each([
  {
    why: 'tests are named in a fixed order',
    script: printing('TAP version 13', 'not ok 1 - store', 'ok 2 - total', 'not ok 3 - cart', '1..3'),
    says: '; failing tests: cart, store',
  },
  {
    why: 'without tests, the lines that report failures are given, without what varies',
    script: printing('compiling', 'error: no \u001b[31mdatabase for pid $$', 'bye'),
    says: '; output: error: no database for pid',
  },
  {
    why: 'positions stay, and a file that is named without its directory comes first',
    script: printing('test/all.c:1:10: fatal error: local.h: not found (at line 10)'),
    ignored: ['test/a.out', 'test/local.h'],
    says: '; output: test/all.c:1:10: fatal error: local.h: not found (at line 10); a clean checkout lacks your ignored test/local.h, test/a.out: if needed, list them in .worktreeinclude or create them in setup',
  },
  {
    why: 'or else the last lines',
    script: printing('a', 'b', 'c', 'd', 'npm error path'),
    says: '; output: b | c | d',
  },
  {
    why: 'npm begins with its cause',
    script: printing('npm warn old', 'npm error code EUSAGE', 'npm error b', 'npm error c', 'npm error its log'),
    says: '; output: npm error code EUSAGE | npm error b | npm error c',
  },
  {
    why: 'likely files come first',
    script: printing('needs z.db'),
    ignored: ['a.txt', 'b.txt', 'web/.env', 'z.db'],
    says: '; output: needs z.db; a clean checkout lacks your ignored web/.env, z.db, a.txt and 1 more: if needed, list them in .worktreeinclude or create them in setup',
  },
  {
    why: 'packages, caches, files of tools and what the command creates are not lacking',
    script: 'touch built; exit 1',
    ignored: ['built', 'node_modules/a', 'old/__pycache__/a', '.idea/a', 'a.log', '.raft-manager/a', '.claude/a'],
    says: '',
  },
])('$why', async ({ ignored, says, script }) => {
  expect((await baseWith(script, ignored).verify())?.reason).toBe(BARE + says);
});

test('the remedies outlast long failures, do not change a comparison, and work without a commit', async () => {
  const script = `test -e .env && exit\n${printing(`error: STORE_URL ${'is missing '.repeat(80)}`)}`;
  const { top, verify } = baseWith(script, ['.env']);
  const failure = await verify();
  expect(failure?.reason).toMatch(/STORE_URL is missing .*…; .* \.env: .*\.worktreeinclude.*"envFrom: \[STORE_URL\]"$/);
  expect(failure?.reason).toHaveLength(MAX_LINE_CHARS);
  expect(failure && failsAlike(failure, { reason: BARE, output: failure.output })).toBe(true);
  write(top, { '.worktreeinclude': '.env' });
  expect(await verify()).toBeUndefined();
});
