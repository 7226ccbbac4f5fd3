/** Detects the managed settings that only the client can read. Source: https://code.claude.com/docs/en/managed-settings */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { runProgram } from '#base/shell/program.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { entriesIn } from '../../../sandbox/paths.ts';

const REGISTRY_KEY = String.raw`HKLM\SOFTWARE\Policies\ClaudeCode`;
const QUERY_TIMEOUT_MS: Millis = 5_000;

/** Whether the system may have an MDM profile of macOS for the client, or in WSL a policy of Windows. */
export async function hasPolicyStore(root = '/'): Promise<boolean> {
  const profiles = join(root, 'Library/Managed Preferences');
  const owners = ['.', ...entriesIn(profiles).map(({ name }) => name)];
  if (owners.some((owner) => existsSync(join(profiles, owner, 'com.anthropic.claudecode.plist')))) return true;
  if (existsSync(join(root, 'mnt/c/Program Files/ClaudeCode'))) return true;
  const program = join(root, 'mnt/c/Windows/System32/reg.exe');
  if (!existsSync(program)) return false;
  const { end } = await runProgram({
    program,
    args: ['query', REGISTRY_KEY],
    cwd: root,
    environment: present(process.env) as Record<string, string>,
    signal: new AbortController().signal,
    timeoutMs: QUERY_TIMEOUT_MS,
  });
  // `reg query` exits with 1 for a missing key. After any other failure, the key may exist.
  return end.kind !== 'exited' || end.exitCode !== 1;
}
