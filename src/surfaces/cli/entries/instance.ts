import type { InstanceOptions } from '../own-package.ts';
import { start } from '../start.ts';

/** Runs one instance of a swarm for its supervisor. */
export function runInstance(options: InstanceOptions): Promise<void> {
  // Imported after `start` has received the environment, which modules may read while they load.
  return start(async () => (await import('../commands/node.ts')).runNode(options));
}
