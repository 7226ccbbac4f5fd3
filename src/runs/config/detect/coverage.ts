/** Finds the parts of a repository that the detected tests leave out. */
import { posix } from 'node:path';
import { upwardsFrom } from '#base/shell/parent-directories.ts';
import { make, wordsOfTestTarget } from './make.ts';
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

/** Tools with their own tests: the files that define them, how they do, and the words with which a recipe calls the tool. */
const TEST_DEFINITIONS: readonly (readonly [tool: string, file: RegExp, tests: RegExp, call: RegExp])[] = [
  [
    'CMake',
    /^CMakeLists\.txt$/,
    /\b(?:add_test|enable_testing|\w+_discover_tests)\s*\(|\(CTest\)/i,
    /^c(?:make|test)/i,
  ],
  ['Meson', /^meson\.build$/, /\btest\s*\(/, /^(?:meson|ninja)/i],
  ['Bazel', /^BUILD(?:\.bazel)?$/, /_test\s*\(/, /^bazel/i],
  ['Gradle', /^build\.gradle(?:\.kts)?$/, /\btest/, /^gradle/i],
  ['Zig', /^build\.zig$/, /\baddTest\(/, /^zig/i],
  ['SwiftPM', /^Package\.swift$/, /\.testTarget\(/, /^(?:swift|xcodebuild)/i],
  ['Cabal', /\.cabal$/, /^test-suite\b/im, /^(?:cabal|stack)/i],
];

/** The most files of one tool that are read. */
const MAX_DEFINITIONS = 200;

/**
 * Describes the tests that another tool defines beside a Makefile among `projects`, whose test target does not call that tool.
 * `findUntestedParts` cannot see them, because a Makefile may test any language.
 */
export async function findOtherTests(tree: GitTree, projects: readonly TestedProject[]): Promise<readonly string[]> {
  const found: string[] = [];
  for (const { directory } of projects.filter(({ language }) => language === undefined)) {
    const makefile = make.manifests.find((name) => tree.has(directory, name)) ?? '';
    const words = [...wordsOfTestTarget(await tree.read(directory, makefile))];
    const ownFiles = tree.below(directory).filter(isOwnCode);
    for (const [tool, file, tests, call] of TEST_DEFINITIONS) {
      if (words.some((word) => call.test(word))) continue;
      const named = ownFiles.filter((path) => file.test(posix.basename(path))).slice(0, MAX_DEFINITIONS);
      const paths = named.map((path) => posix.join(directory, path));
      await tree.load(paths);
      const texts = await Promise.all(paths.map((path) => tree.read('.', path)));
      const first = paths[texts.findIndex((text) => tests.test(text.replace(/^[ \t]*(?:#|\/\/).*/gm, '')))];
      if (first !== undefined) found.push(`${tool}'s tests (${first}; the Makefile's target does not call ${tool})`);
    }
  }
  return found;
}

/**
 * Whether a file is outside all `AUXILIARY` directories. Directories below `src` do not count as such, because they are
 * packages, such as `com/example`.
 */
function isOwnCode(path: string): boolean {
  const directories = path.split('/').slice(0, -1);
  return (directories.find((name) => name === 'src' || AUXILIARY.test(name)) ?? 'src') === 'src';
}
