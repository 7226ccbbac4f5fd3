import { gitIn, type Worktree } from './place.ts';

/** Stages the agent's work. Returns git's error, if any. */
export async function stageWork(worktree: Worktree, signal: AbortSignal | undefined): Promise<string | undefined> {
  const added = await gitIn(worktree, ['add', '--all'], { signal, exitCodes: [1, 128] });
  return added.exitCode === 0 ? undefined : added.output.trim();
}

export interface StagedChange {
  readonly path: string;
  readonly isNewRepository: boolean;
}

/** Differences between a commit and the index. */
export async function changesSince(worktree: Worktree, commit: string): Promise<readonly StagedChange[]> {
  const { stdout } = await gitIn(worktree, ['diff-index', '--cached', '--raw', '--no-renames', '-z', commit]);
  const fields = stdout.split('\0');
  return fields.flatMap((path, at) =>
    at % 2 === 0 ? [] : [{ path, isNewRepository: /^:000000 160000/.test(fields[at - 1] ?? '') }],
  );
}
