import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

test('a server leaves no handle that would keep the process alive after closing', async () => {
  const script = fileURLToPath(new URL('./fixtures/open-and-close.ts', import.meta.url));
  const { stdout } = await promisify(execFile)(process.execPath, ['--import', 'tsx', script], {
    timeout: 60_000,
  });
  expect(stdout).toBe('closed\n');
});
