/** Tells the user which agent files are in use. */
import { relative } from 'node:path';
import { packagedName } from '#definitions/agents/places.ts';
import { ADVISER_ROLES, packagedFile, WORKER_ROLES } from '#definitions/agents/roles.ts';
import { findOwnAgents } from '#work/executors/agent-files/agent-search.ts';
import { holderOfRole } from '#work/executors/agent-files/role-trust.ts';
import type { RunContext } from '../record/context.ts';

export type CallerShell = Pick<RunContext, 'cwd' | 'environment'>;

export interface RoleFile {
  readonly role: string;
  readonly path: string;
  /** Why files that come earlier in the search order do not have the role. */
  readonly notices?: readonly string[];
}

/** The agent names of the four plugins that are built into every instance. The plugins read no agent file. */
const SIBLINGS: readonly string[] = [
  'crdt-synchronizer',
  'performance-benchmarker',
  'quorum-manager',
  'security-manager',
];

/**
 * The agent files that a swarm or run started in `cwd` would use, by role, and the user's files named in `SIBLINGS`.
 *
 * @throws SwarmError DATA_DAMAGED if the trust store cannot be read.
 */
export async function defaultAgentFiles({ cwd, environment }: CallerShell) {
  const { noticesOf, pathOf: find } = await findOwnAgents({ directory: cwd, environment });
  const workers = await Promise.all(
    WORKER_ROLES.map(async (role) => {
      const { agent, notice } = await holderOfRole(role, find(role));
      return { role, path: agent.source.path, notice };
    }),
  );
  const advisers = ADVISER_ROLES.map((role) => ({ role, path: find(role) ?? packagedFile(role) }));
  const files: readonly RoleFile[] = [...workers, ...advisers];
  return {
    files,
    text: textOfFiles(files, cwd),
    notices: [...workers.flatMap(({ notice }) => notice ?? []), ...files.flatMap(({ role }) => noticesOf(role))],
    /** The files that a packaged agent stands in for. */
    untrusted: workers.flatMap(({ notice, role }) => (notice === undefined ? [] : (find(role) ?? []))),
    siblings: SIBLINGS.flatMap((name) => find(name) ?? []),
  };
}

export function textOfFiles(files: readonly RoleFile[], cwd: string): string {
  const parts = files.map(({ path, role }) => {
    const name = packagedName(path);
    if (name === undefined) return `${role} (${shortPath(path, cwd)})`;
    return name === `${role}.md` ? `${role} (packaged)` : `${role} (packaged ${name})`;
  });
  return [...new Set(parts)].join(', ');
}

/** Returns `path` relative to `cwd` if it is below `cwd`, and otherwise unchanged. */
export function shortPath(path: string, cwd: string): string {
  const here = relative(cwd, path);
  return here.startsWith('..') ? path : here;
}
