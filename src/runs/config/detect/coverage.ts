/** Finds the parts of a repository that the detected tests leave out. */
import { posix } from 'node:path';
import { upwardsFrom } from '#base/shell/parent-directories.ts';
import type { GitTree } from './tree.ts';

/** The names of each language's source files and manifests, whether or not its commands can be detected. */
const LANGUAGES = {
  JavaScript: [/\.(?:[cm]?[jt]sx?|vue|svelte)$/, /^(?:package|deno)\.jsonc?$/],
  Python: [/\.py$/, /^(?:pyproject\.toml|setup\.py|requirements\.txt|Pipfile)$/],
  Rust: [/\.rs$/, /^Cargo\.toml$/],
  Go: [/\.go$/, /^go\.mod$/],
  JVM: [/\.(?:java|kt|scala|groovy|clj)$/, /^(?:pom\.xml|build\.(?:gradle(?:\.kts)?|sbt)|deps\.edn)$/],
  Ruby: [/\.rb$/, /^Gemfile$/],
  PHP: [/\.php$/, /^composer\.json$/],
  '.NET': [/\.(?:cs|fs|vb)$/, /\.(?:slnx?|(?:cs|fs|vb)proj)$/],
  'C or C++': [/\.(?:c|cc|cpp|cxx)$/, /^(?:CMakeLists\.txt|meson\.build|configure\.ac)$/],
  Swift: [/\.swift$/, /^Package\.swift$/],
  Dart: [/\.dart$/, /^pubspec\.yaml$/],
  'Elixir or Erlang': [/\.(?:exs?|erl)$/, /^(?:mix\.exs|rebar\.config)$/],
  Haskell: [/\.hs$/, /\.cabal$/],
  other: [/\.(?:lua|zig|ml|pm|jl|R|m|nim|cr|sol|tf|f90)$/, /^(?:build\.zig|dune-project|foundry\.toml)$/],
} as const;

export type Language = keyof typeof LANGUAGES;

/** Subdirectories whose projects are not the repository's own code. */
export const AUXILIARY =
  /^(?:[._].*|docs?|website|bench(?:marks?)?|examples?|samples?|fixtures|testdata|vendor|third[-_]party|node_modules)$/i;

/** Matches lock files. A directory with one is not a member of the project around it. */
const LOCK_FILE = /(?:^|\/)(?:package-lock\.json|pnpm-lock\.yaml|go\.sum|(?:yarn|bun|uv|poetry|Cargo)\.lock)$/;

/**
 * The share of all source files above which untested code is reported. Fewer files are taken for scripts and assets,
 * unless they are an untested language with a manifest.
 */
const MIN_SHARE = 0.25;

export interface TestedProject {
  readonly directory: string;
  /** The language that the project's command tests; undefined if it may test any. */
  readonly language: Language | undefined;
}

/** Describes the code below `start` that belongs to none of the `projects`, by language, the largest part first. */
export function findUntestedParts(tree: GitTree, start: string, projects: readonly TestedProject[]): readonly string[] {
  const paths = tree.below('.');
  const lockedDirectories = new Set(paths.filter((path) => LOCK_FILE.test(path)).map(posix.dirname));
  const ownFiles = tree.below(start).filter(isOwnCode);
  const parts = Object.entries(LANGUAGES).map(([language, [source, manifest]]) => {
    const files = ownFiles.filter((path) => source.test(path)).map((path) => posix.join(start, path));
    const manifestPaths = files.length === 0 ? [] : paths.filter((path) => manifest.test(posix.basename(path)));
    const manifests = new Map(manifestPaths.map((path) => [posix.dirname(path), path]));
    const isSeparate = (directory: string): boolean => manifests.has(directory) && lockedDirectories.has(directory);
    const isTestedBy = (project: TestedProject, directories: readonly string[]): boolean => {
      const depth = directories.indexOf(project.directory);
      if (depth === -1 || (project.language ?? language) !== language) return false;
      const entersSeparateProjects = project.language === undefined || tree.has(project.directory, 'go.work');
      return entersSeparateProjects || !directories.slice(0, depth).some(isSeparate);
    };
    const untested = files
      .map((path) => upwardsFrom(posix.dirname(path)))
      .filter((directories) => !projects.some((project) => isTestedBy(project, directories)));
    const example = untested.flat().find((directory) => manifests.has(directory));
    return { language, total: files.length, count: untested.length, manifest: example && manifests.get(example) };
  });
  const sources = parts.reduce((sum, { total }) => sum + total, 0);
  return parts
    .filter(({ count, manifest, total }) => count > MIN_SHARE * sources || (manifest !== undefined && count === total))
    .sort((left, right) => right.count - left.count)
    .map(
      ({ count, language, manifest }) =>
        `${language} code (${manifest === undefined ? '' : `${manifest}, `}${count} of ${sources} source files)`,
    );
}

/**
 * Whether a file is outside all `AUXILIARY` directories. Directories below `src` do not count as such, because they are
 * packages, such as `com/example`.
 */
export function isOwnCode(path: string): boolean {
  const directories = path.split('/').slice(0, -1);
  return (directories.find((name) => name === 'src' || AUXILIARY.test(name)) ?? 'src') === 'src';
}
