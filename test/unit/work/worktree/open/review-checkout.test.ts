import { existsSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { withReviewCheckout } from '#work/worktree/open/review-checkout.ts';
import { read, TestRepository } from '../../../../support/worktree/repository.ts';

test("a reviewer sees the task's code with the user's settings, instructions and review script", async () => {
  const repository = new TestRepository();
  const own = { 'CLAUDE.md': 'user', '.claude/settings.json': 'user', 'pkg/AGENTS.md': 'user', 'review.sh': 'user' };
  const base = repository.commit({ ...own, 'a.js': 'old' });
  for (const path of ['.claude', 'pkg']) rmSync(join(repository.top, path), { recursive: true });
  symlinkSync('elsewhere', join(repository.top, '.claude'));
  const added = ['AGENTS.override.md', 'src/GEMINI.md', '.codex/config.toml', '.mcp.json', 'opencode.json'];
  const written = [...added, 'CLAUDE.md', 'review.sh', 'elsewhere/settings.json', 'a.js'];
  const commit = repository.commit(Object.fromEntries(written.map((path) => [path, 'task'])));
  const request = { base, commit, trusted: ['review.sh'], signal: new AbortController().signal };
  await withReviewCheckout({ ...repository.place, head: base }, request, async ({ checkout: { path }, restored }) => {
    expect(path).toMatch(/\/review--raft$/);
    expect(Object.fromEntries(Object.keys(own).map((name) => [name, read(path, name)]))).toEqual(own);
    expect(added.filter((name) => existsSync(join(path, name)))).toEqual([]);
    expect(read(path, 'a.js')).toBe('task');
    expect(restored.toSorted()).toEqual([...added, ...Object.keys(own), '.claude'].toSorted());
  });
});
