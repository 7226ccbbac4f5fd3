/** Finds the programs that our git commands would start in a worktree, where they could execute a task's files. */
import { isHarmless } from '#base/shell/git-scripts.ts';
import { gitAt } from './place.ts';

/** A setting of the user's git configuration. */
export interface GitProgram {
  readonly key: string;
  readonly command: string;
}

/**
 * The filters and merge drivers that are not known to be harmless. All that are configured count, because a task can
 * select any of them in `.gitattributes`.
 */
export async function unconfinedGitPrograms(repository: string): Promise<readonly GitProgram[]> {
  const keys = '^(filter\\..+\\.(clean|smudge|process)|merge\\..+\\.driver)$';
  const { stdout } = await gitAt({ repository }, ['config', '-z', '--get-regexp', keys], { exitCodes: [1] });
  // The last value of a key applies.
  const commands = new Map(
    [...stdout.matchAll(/([^\n\0]+)\n([^\0]*)\0/g)].map(([, key = '', command = '']) => [key, command.trim()]),
  );
  return [...commands].filter(([, command]) => !isHarmless(command)).map(([key, command]) => ({ key, command }));
}
