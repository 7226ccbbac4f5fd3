/** Finds the filters of files (gitattributes(5)). */
import { settingsAt } from './place.ts';
import type { Git } from './temporary-index.ts';

/** The name of each path's filter. Paths without one are left out. */
export async function filtersOf(git: Git, paths: Iterable<string>): Promise<ReadonlyMap<string, string>> {
  const input = [...new Set(paths)].map((path) => `${path}\0`).join('');
  const filters = new Map<string, string>();
  if (input === '') return filters;
  const { stdout } = await git(['check-attr', '-z', '--stdin', 'filter'], { input });
  for (const [, path = '', value = ''] of stdout.matchAll(/([^\0]+)\0filter\0([^\0]*)\0/g)) {
    if (!['', 'set', 'unset', 'unspecified'].includes(value)) filters.set(path, value);
  }
  return filters;
}

/** The filters that the configuration defines or requires. Git silently skips all others. */
export async function definedFilters(repository: string): Promise<ReadonlySet<string>> {
  const names = (await settingsAt({ repository })).filter(({ value }) => value !== '').map(({ name }) => name);
  return new Set(names.flatMap((name) => /^filter\.(.+)\.(?:clean|smudge|process|required)$/.exec(name)?.[1] ?? []));
}

/** True for git-crypt, whose further keys have the filters `git-crypt-NAME`. */
export function isGitCrypt(filter: string): boolean {
  return /^git-crypt(?:-|$)/.test(filter);
}

/** True for the usual names of filters that encrypt, such as those of git-crypt, transcrypt and sops. */
export function encrypts(filter: string): boolean {
  return /crypt|sops|agebox|agenix/i.test(filter);
}
