/** Finds the formatters of a directory that check YAML and JSON files whether or not git tracks them. */

export interface Formatter {
  readonly name: string;
  /** The files whose patterns it skips, relative to its directory. The first is the best place for a new pattern. */
  readonly ignoreFiles: readonly [string, ...string[]];
  /** Whether it also reads the `.gitignore` of each subdirectory. */
  readonly readsNested: boolean;
  /** The setting without which it reads none of these files. */
  readonly missingSetting?: string;
}

/** `names`: the entries of the directory. `read` returns the text of one, or undefined if it does not exist. */
export function findFormatters(
  names: readonly string[],
  read: (name: string) => string | undefined,
): readonly Formatter[] {
  const manifest = read('package.json') ?? '';
  const isUsed = (word: string): boolean =>
    new RegExp(`["\\s/]${word}["\\s@]`).test(manifest) ||
    names.some((name) => new RegExp(`^(\\.${word}(rc|ignore)|${word}\\.(config\\.|json))`).test(name));
  const majorOf = (word: string): number => Number(new RegExp(`["/]${word}":\\s*"[~^=]?(\\d+)`).exec(manifest)?.[1]);
  const formatters: Formatter[] = [];
  if (isUsed('prettier')) {
    const commands = manifest.match(/\bprettier (?:[^"&|;\\]|\\.)*/g)?.join(' ') ?? '';
    const [given, ...more] = [...commands.matchAll(/--ignore-path[= ]+[\\"']*([^\s\\"']+)/g)].map(
      ([, path = '']) => path,
    );
    // Version 3 has added `.gitignore` to the default of `--ignore-path`.
    const usual = majorOf('prettier') < 3 ? (['.prettierignore'] as const) : GIT_AND_PRETTIER;
    formatters.push({ name: 'Prettier', ignoreFiles: given ? [given, ...more] : usual, readsNested: false });
  }
  if (isUsed('oxfmt')) formatters.push({ name: 'Oxfmt', ignoreFiles: GIT_AND_PRETTIER, readsNested: true });
  const settings = read('biome.json') ?? read('biome.jsonc');
  if (settings !== undefined) {
    const biome = { name: 'Biome', ignoreFiles: ['.gitignore'], readsNested: majorOf('biome') !== 1 } as const;
    if (/"useIgnoreFile":\s*true/.test(settings)) formatters.push(biome);
    // Its own lists of files have another syntax, and may well leave ours out.
    else if (!/"(includes?|ignore|extends)":/.test(settings)) formatters.push({ ...biome, missingSetting: BIOME_VCS });
  }
  return formatters;
}

const GIT_AND_PRETTIER = ['.gitignore', '.prettierignore'] as const;
const BIOME_VCS = '"vcs": {"enabled": true, "clientKind": "git", "useIgnoreFile": true} in its configuration';
