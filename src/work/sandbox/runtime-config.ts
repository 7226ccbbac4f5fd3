/** Expresses a sandbox policy in the configuration of the sandbox runtime. */
import { existsSync } from 'node:fs';
import type { SandboxRuntimeConfig } from '@anthropic-ai/sandbox-runtime';
import { isWithin } from '#base/shell/files.ts';
import { canonical } from './paths.ts';
import type { SandboxPolicy } from './policy.ts';

/** The directories that the runtime makes writable in every sandbox. They belong to the user's sessions of Claude Code. */
const SHARED_TEMPORARY = ['/tmp/claude', '/private/tmp/claude'];

export function runtimeConfig(policy: SandboxPolicy, platform: NodeJS.Platform): SandboxRuntimeConfig {
  const { hosts, mode, readable = [], readOnly, unreadable, writable } = policy;
  const isMacOs = platform === 'darwin';
  const shared = SHARED_TEMPORARY.filter((folder) => !writable.some((path) => isWithin(folder, path)));
  const writableInHidden = writable.filter((path) => unreadable.some((hidden) => isWithin(hidden, path)));
  return {
    network: { allowedDomains: [...hosts], deniedDomains: [], allowLocalBinding: true },
    // Go verifies certificates through `trustd`, which fetches URLs in them from outside the sandbox.
    enableWeakerNetworkIsolation: isMacOs && mode === 'auto',
    // In a namespace of its own, a command can undo the mounts that make paths read-only.
    allowNestedUserNamespaces: mode === 'auto' || policy.allowsNesting === true,
    mandatoryDenySearchDepth: 1,
    filesystem: {
      allowWrite: [...writable],
      // A path that does not exist would get a placeholder.
      denyWrite: [...readOnly, ...shared].filter(existsSync),
      denyRead: unreadable.filter(existsSync),
      // On macOS the right to write does not include the right to read.
      allowRead: [...readable.map(canonical), ...(isMacOs ? writableInHidden : [])],
    },
  };
}
