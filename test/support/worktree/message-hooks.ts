import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestRepository } from './repository.ts';

export const SIGN_OFF = 'Signed-off-by: Ann <ann@example.com>';
/** A `prepare-commit-msg` hook that signs off with the command that git's sample uses. */
export const SIGNS_OFF = `git interpret-trailers --in-place --trailer '${SIGN_OFF}' "$1"`;
/** A `commit-msg` hook with the rule of git's sample. */
export const REJECTS_DUPLICATES = '[ "$(grep -c ^Signed-off-by: "$1")" -lt 2 ] || exit 1';

/** Installs a shell script for each of these hooks. */
export function installHooks({ top }: TestRepository, hooks: Readonly<Record<string, string>>): void {
  for (const [name, script] of Object.entries(hooks))
    writeFileSync(join(top, '.git/hooks', name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
}
