/** Recognizes in the output of a confined command that the sandbox made it fail. */

import { existsSync } from 'node:fs';
import type { SandboxPolicy } from './policy.ts';

/** The line that follows the output of a failed command whose connections to `hosts` were refused. */
export function refusedHostsNote(hosts: readonly string[]): string {
  return `\nthe sandbox refused connections to ${hosts.join(', ')}; the user can allow hosts with sandboxHosts or --sandbox-host\n`;
}

const REFUSED_HOSTS = /^the sandbox refused connections to ([\w.:[\], -]{1,200});/m;

const WRITE_RULE = 'the sandbox allows writes only to the working tree (not to git), $TMPDIR and package caches';

/** Matches the error for a write to a protected path. macOS reports it as EPERM. */
export const WRITE_REFUSED: RegExp =
  process.platform === 'darwin' ? /operation not permitted|\bEPERM\b/i : /read-only file system|\bEROFS\b/i;

/** Matches the errors of `sudo` in a sandbox, where no program can gain privileges. */
export const SUDO_REFUSED: RegExp = /\bsudo: .{0,300}(?:"no new privileges"|owned by uid)/;

type Symptom = readonly [output: RegExp, cause: string];

/** The errors of the C library and of Node, and what they mean inside the sandbox. */
const SYMPTOMS: readonly Symptom[] = [
  [/read-only file system|\bEROFS\b/i, WRITE_RULE],
  [
    /network is unreachable|temporary failure in name resolution|\b(?:ENETUNREACH|EAI_AGAIN)\b/i,
    'the sandbox allows connections only through $HTTPS_PROXY, to package registries and `sandboxHosts`',
  ],
  [
    /connection refused|couldn't connect to server|\bECONNREFUSED\b/i,
    'to reach a server outside the sandbox, list its host and port in `sandboxHosts`',
  ],
];

/** Further symptoms on macOS, which reports every denial as EPERM. */
const MACOS_SYMPTOMS: readonly Symptom[] = [
  [
    /x509: OSStatus -26276/,
    'Go programs cannot verify certificates with `sandbox: strict` on macOS; run `go mod download` in your checkout first, or use `sandbox: auto`',
  ],
  [
    /operation not permitted|\bEPERM\b/i,
    `${WRITE_RULE}, hides credentials, and allows connections only through $HTTPS_PROXY`,
  ],
];

/** Returns `reason`, followed by the likely cause if `output`, which comes from `runConfined`, suggests one. */
export function withSandboxCause(reason: string, output: string, platform: NodeJS.Platform = process.platform): string {
  const hosts = REFUSED_HOSTS.exec(output)?.[1];
  if (hosts !== undefined)
    return `${reason}; the sandbox refused connections to ${hosts}, which \`sandboxHosts\` can allow`;
  const symptoms = platform === 'darwin' ? [...MACOS_SYMPTOMS, ...SYMPTOMS] : SYMPTOMS;
  const cause = symptoms.find(([symptom]) => symptom.test(output))?.[1];
  return cause === undefined ? reason : `${reason}; ${cause}`;
}

/** Returns `reason`, followed by the likely cause if `output`, which comes from the file sandbox of `policy`, suggests one. */
export function withFileSandboxCause(reason: string, output: string, policy: SandboxPolicy): string {
  const remedy = 'the user can list a path in `sandboxPaths` of raft-manager.yaml, if tests may delete it';
  if (WRITE_REFUSED.test(output))
    return `${reason}; the sandbox refuses writes to the home directory and the user's checkout, so use the working tree or a temporary directory (${remedy})`;
  const hidden = hiddenPathsOf(policy).find((path) => output.includes(path));
  if (hidden !== undefined) return `${reason}; the sandbox hides ${hidden} (${remedy})`;
  return SUDO_REFUSED.test(output) ? `${reason}; sudo does not work in the sandbox` : reason;
}

/** The existing paths that the file sandbox hides, whole or in part. */
export function hiddenPathsOf({ masks = [], steps, unreadable }: SandboxPolicy): readonly string[] {
  const hidden = new Set([...unreadable, ...masks.map(({ path }) => path)]);
  return [...hidden].filter((path) => existsSync(path) && !steps?.writable.includes(path));
}

/** The absolute paths in the lines of `output` that report a refused write. */
export function refusedPaths(output: string): readonly string[] {
  const lines = output.split('\n').filter((line) => WRITE_REFUSED.test(line));
  return lines.flatMap((line) => line.match(/(?<=['"‘])\/[^'"’]+|(?<!\S)\/[^\s:,]+/g) ?? []);
}
