import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PACKAGE_ROOT } from '#base/package-root.ts';

interface Package {
  readonly version: string;
  readonly engines: { readonly node: string };
}

export function packageVersion(): string {
  return readPackage().version;
}

/** The versions of Node that it runs on, such as `>=26`. */
export function nodeRange(): string {
  return readPackage().engines.node;
}

function readPackage(): Package {
  return JSON.parse(readFileSync(join(PACKAGE_ROOT, 'package.json'), 'utf8')) as Package;
}

/** How the user calls this program again: one that npm has started may not be on the PATH. */
export function ownCommand({ npm_command: npm }: NodeJS.ProcessEnv = process.env): string {
  return npm === undefined ? 'raft-manager' : 'npx raft-manager';
}

export interface InstanceOptions {
  readonly swarm: string;
  readonly id: string;
  /** Its supervisor is a host, and has stored an assignment for it. */
  readonly assigned?: true;
}

/** The options in `args` if they are exactly those with which a supervisor starts an instance; otherwise undefined. */
export function instanceOptions(args: readonly string[]): InstanceOptions | undefined {
  const [command, first, swarm, second, id, ...more] = args;
  const isAssigned = more.length === 1 && more[0] === '--assigned';
  if (swarm === undefined || id === undefined || (more.length > 0 && !isAssigned)) return undefined;
  return command === 'node' && first === '--swarm' && second === '--id'
    ? { swarm, id, ...(isAssigned && { assigned: true }) }
    : undefined;
}
