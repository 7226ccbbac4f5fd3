/** The policy for the whole process of a client under `sandbox: strict`. */
import { existsSync, lstatSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { isWithin } from '#base/shell/files.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { CLIENTS, clientNamed } from '../../../clients/catalog.ts';
import type { SandboxPolicy } from '../../../sandbox/policy.ts';
import type { Environment } from '../client.ts';
import { homeOf, realPathOf } from '../settings-files.ts';
import type { ClientAccess } from './access.ts';
import type { CopyAccess } from './login-copy.ts';

/** Why the executor `client` cannot run under `strict`; undefined if it can. */
export function strictClientProblem(client: string, platform: NodeJS.Platform): string | undefined {
  // On macOS the client's directory would have to be writable, and the user's own sessions execute what is in it.
  if (platform !== 'darwin' || clientNamed(client) === undefined) return undefined;
  return `cannot use "sandbox: strict" with ${client} on macOS, where the sandbox cannot give a client a private directory for its login and state; use "sandbox: auto", --executor claude, or Linux`;
}

interface ClientNeeds {
  readonly client: string;
  readonly access: ClientAccess | undefined;
  /** The access to the copy of the login in `access.copied`, if a copy was made. */
  readonly copy: CopyAccess | undefined;
  readonly tempDir: string;
  readonly user: Environment;
}

/**
 * Hides the directories of all clients, and restores what this one needs. On Linux a hidden directory is an empty one
 * in memory, so the client can create its lock files there, but nothing that the user's own sessions would load.
 *
 * @returns also `prelude`, lines of POSIX shell that must run in the sandbox before the client.
 */
export function clientPolicy(
  base: SandboxPolicy,
  { access, client, copy, tempDir, user }: ClientNeeds,
): { readonly policy: SandboxPolicy; readonly prelude: string } {
  const real = (paths: readonly string[] = []): readonly string[] => paths.filter(existsSync).map(realPathOf);
  const own = real(clientNamed(client)?.statePaths(user, homeOf(user)));
  const login = real(access?.login);
  const others = real(
    CLIENTS.flatMap((other) => [user, { HOME: user.HOME }].flatMap((one) => other.statePaths(one, homeOf(one)))),
  ).filter((path) => ![realPathOf(homeOf(user)), ...own].some((needed) => isWithin(path, needed)));
  // A copied login is left out of `secrets` if the client's hidden directory covers it. Hiding the file itself would
  // keep the sandbox from creating the link to the copy at that path.
  const copied = real(access?.copied && [access.copied.path]).filter((path) => own.some((one) => isWithin(one, path)));
  const secrets = [...base.unreadable, ...others].filter((path) => ![...login, ...copied].includes(path));
  const isAllowed = (path: string): boolean =>
    !secrets.some((secret) => isWithin(secret, path) && !own.some((one) => isWithin(secret, one)));
  const writable = real([...(access?.writable ?? []), ...(copy?.writable ?? [])]);
  const readable = [...real(access?.readable).filter(isAllowed), ...login].filter((path) => !writable.includes(path));
  const kept = [...(access?.readable ?? []), ...(access?.login ?? []), ...(access?.writable ?? [])];
  return {
    policy: {
      ...base,
      writable: [...base.writable, ...writable],
      // The client's settings may be within the task's directory.
      readOnly: [
        ...base.readOnly,
        tempDir,
        ...real(access?.readOnly),
        ...(copy?.readOnly ?? []),
        ...readable.filter((path) => base.writable.some((folder) => isWithin(folder, path))),
      ],
      unreadable: [...new Set([...secrets, ...own.filter((path) => !login.includes(path))])],
      readable: [...(base.readable ?? []), tempDir, ...readable],
      hosts: [...new Set([...base.hosts, ...(access?.hosts ?? [])])],
    },
    prelude: [
      ...new Set(kept.flatMap(restoreLink)),
      ...Object.entries(copy?.links ?? {}).map(([path, target]) => linkLine(path, target)),
    ].join('\n'),
  };
}

/**
 * The shell line that recreates the nearest symbolic link in `path`, if it has one. The sandbox restores only the
 * target of a link, and without the link the user's settings would not apply.
 */
function restoreLink(path: string): readonly string[] {
  if (!existsSync(path)) return [];
  if (!lstatSync(path).isSymbolicLink()) return restoreLink(dirname(path) === path ? '' : dirname(path));
  return [linkLine(path, realPathOf(path))];
}

function linkLine(path: string, target: string): string {
  const directory = realPathOf(dirname(path));
  const link = shellWord(join(directory, basename(path)));
  return `[ -e ${link} ] || { mkdir -p ${shellWord(directory)} && ln -s ${shellWord(target)} ${link}; } || exit`;
}

/** `policy` with the task's directory read-only. */
export function withoutWorktree(policy: SandboxPolicy): SandboxPolicy {
  const [root, ...writable] = policy.writable;
  return root === undefined ? policy : { ...policy, writable, readable: [...(policy.readable ?? []), root] };
}
