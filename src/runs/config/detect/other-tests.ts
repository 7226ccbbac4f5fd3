/** Finds the tests that a build tool defines beside a Makefile. */
import { posix } from 'node:path';
import { isOwnCode, type TestedProject } from './coverage.ts';
import { make, wordsOfTestTarget } from './make.ts';
import type { GitTree } from './tree.ts';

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
