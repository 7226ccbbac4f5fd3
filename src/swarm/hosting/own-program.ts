import { join } from 'node:path';
import { PACKAGE_AGENTS } from '#definitions/agents/places.ts';

/** The program and arguments that run the command line of this package in another process. */
export const RAFT_MANAGER: readonly string[] = [process.execPath, join(PACKAGE_AGENTS, '..', 'dist', 'bin', 'main.js')];

/** The same for one instance of a swarm; its data directory and id follow. */
export const NODE_COMMAND: readonly string[] = [...RAFT_MANAGER, 'node'];
