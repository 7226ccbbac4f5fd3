import { mkdirSync, mkdtempSync, rmdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { projectDirectories } from '#work/executors/agent-cli/settings-files.ts';

test('a .git that vanishes while the directories are listed is no error', async () => {
  const cwd = mkdtempSync(join(tmpdir(), 'project-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  // The removal races with the read, and either may win.
  for (let round = 0; round < 100; round++) {
    mkdirSync(join(cwd, '.git'));
    const listed = projectDirectories(cwd);
    rmdirSync(join(cwd, '.git'));
    expect((await listed)[0]).toBe(cwd);
  }
});
