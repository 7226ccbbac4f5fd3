import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { vi } from 'vitest';
import { write } from './repository.ts';

/**
 * Runs a shell script in place of git. In the script, `git` is the real one. `folder` is that of a `TestRepository`,
 * which restores `PATH` after the test; the returned function does so earlier.
 */
export function wrapGit(folder: string, script: string): () => void {
  const { PATH } = process.env;
  write(folder, { 'bin/git': `#!/bin/sh\nPATH='${PATH}'\n${script}\n` });
  chmodSync(join(folder, 'bin/git'), 0o755);
  vi.stubEnv('PATH', `${folder}/bin:${PATH}`);
  return () => void vi.stubEnv('PATH', PATH);
}
