import type { Mask } from '../../sandbox/masks.ts';
import type { Execution } from '../port.ts';

/**
 * The masks for an agent's file tools and for the rest of its client. A secret file that `sandboxPaths` lists has none,
 * because the client starts `verify`. The policy still hides it from other commands.
 */
export function agentMasks({ confinement, cwd, sandbox, worktree }: Execution): readonly Mask[] {
  const { masks = [], steps, unreadable = [] } = sandbox ?? confinement?.policyIn(worktree?.root ?? cwd) ?? {};
  return masks.filter(({ path }) => !(steps?.writable.includes(path) && unreadable.includes(path)));
}
