import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

interface Package {
  readonly version: string;
  readonly engines: { readonly node: string };
}

export function packageVersion(): string {
  return readPackage().version;
}

/** The versions of Node that it runs on, such as `>=20.19`. */
export function nodeRange(): string {
  return readPackage().engines.node;
}

function readPackage(): Package {
  return JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8')) as Package;
}

/** How the user calls this program again: one that npm has started may not be on the PATH. */
export function ownCommand({ npm_command: npm }: NodeJS.ProcessEnv = process.env): string {
  return npm === undefined ? 'raft-manager' : 'npx raft-manager';
}

/** Program and arguments that run this command line again in another process. */
export const RAFT_MANAGER: readonly string[] = [process.execPath, fileURLToPath(new URL('./main.js', import.meta.url))];

/** The same for one instance of a swarm; its folder and id follow. */
export const NODE_COMMAND: readonly string[] = [...RAFT_MANAGER, 'node'];

/** The options in `args` if they are exactly those with which a supervisor starts an instance; otherwise undefined. */
export function instanceOptions(args: readonly string[]): { readonly swarm: string; readonly id: string } | undefined {
  const [command, first, swarm, second, id, ...more] = args;
  if (swarm === undefined || id === undefined || more.length > 0) return undefined;
  return command === 'node' && first === '--swarm' && second === '--id' ? { swarm, id } : undefined;
}
