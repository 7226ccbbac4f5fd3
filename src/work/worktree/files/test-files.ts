/** Recognizes tests and their data by the naming conventions of common languages. */

/**
 * The role of a file in the tests. `test`: named as a file of tests. `support`: a snapshot, fixture or helper, or any
 * other file in a test directory.
 */
export type TestFileKind = 'test' | 'support';

const TEST_NAMES: readonly RegExp[] = [
  // JavaScript and TypeScript. `api.spec.yaml` and `tsconfig.test.json` are not tests.
  /[._-](?:test|test-d|tst|e2e|cy)\.[cm]?[jt]sx?$|[._]spec\.[cm]?[jt]sx?$|\.e2e-spec\.[jt]s$|^tests?\.[cm]?[jt]sx?$/,
  /_test\.(?:go|py|rb|rs|exs|dart|c|cc|cpp|cxx|clj[cs]?|lua|php|sh|zig)$|_(?:unittest|tests)\.(?:py|rs|cc|cpp|erl)$/,
  /^test_.*\.(?:py|rb|c|cc|cpp|lua|sh)$|^tests?\.(?:py|rs)$|^test[-_].*\.R$/,
  /_spec\.(?:rb|lua|cr|sh)$|_SUITE\.erl$|\.(?:bats|feature|test\.sh|tftest\.hcl)$/,
  /[a-z\d]Tests?\.(?:java|kt|scala|groovy|cs|fs|php|swift|m|mm)$/,
];

/** File names that mark a test only in a test directory. Elsewhere, a file such as `PodSpec.java` may be the product. */
const TEST_NAMES_IN_DIRECTORY = /(?:Spec|IT|Suite)\.(?:java|kt|scala|groovy|hs)$|[-a-z]Spec\.js$|-spec\.[jt]s$/;

const SUPPORT_NAMES =
  /\.(?:snap|snapshot|golden|ambr)$|\.(?:approved|verified)\.\w+$|^conftest\.py$|^(?:setupTests|(?:jest|vitest)[.-]setup|test[.-]setup)\.[cm]?[jt]sx?$/;

const TEST_DIRECTORIES: readonly RegExp[] = [
  /^(?:tests?|e2e|cypress|testsuite|fixtures|goldens?|tap-snapshots)$/i,
  /^__(?:tests?|specs?|mocks|fixtures|(?:\w+_)?snapshots)__$|\.[jt]sx?-snapshots$/,
  /^test[-_]?(?:data|cases|fixtures|resources)$|^(?:unit|integration|functional|acceptance|e2e)[-_]?tests?$/i,
  // Gradle source sets, and .NET and Xcode projects.
  /^(?:android|common|jvm|js|ios|native)Test$|[a-z\d.](?:UI)?Tests$|\.Test$/,
];

/**
 * Helpers and data in a `spec` directory. Its other files may be specifications, such as OpenAPI documents, from which
 * the product is built.
 */
const SPEC_SUPPORT = /(?:^|\/)specs?\/(?:(?:.*\/)?(?:support|helpers|factories|cassettes)\/|.*_helper\.rb$)/;
const SPEC_DIRECTORY = /(?:^|\/)specs?\//;

/** The production source set of Maven and Gradle, and third-party code. */
const PRODUCT = /(?:^|\/)(?:src\/main|node_modules|vendor)\//;
const DOCUMENTATION = /^(?:README|CONTRIBUTING|AGENTS|CLAUDE)\.md$/;

/**
 * Classifies a file as a test or as test support. Undefined for product source and other files. `path` is relative to
 * the top of the repository, with slashes.
 */
export function testFileKind(path: string): TestFileKind | undefined {
  const directories = path.split('/');
  const name = directories.pop() ?? '';
  const product = PRODUCT.exec(path);
  // A fixture may be a whole project.
  if (product !== null) return path.slice(0, product.index).split('/').some(isTestDirectory) ? 'support' : undefined;
  if (TEST_NAMES.some((pattern) => pattern.test(name)) || /(?:^|\/)t\/.*\.t$/.test(path)) return 'test';
  const isInTests = directories.some(isTestDirectory);
  if ((isInTests || SPEC_DIRECTORY.test(path)) && TEST_NAMES_IN_DIRECTORY.test(name)) return 'test';
  if (isInTests) return directories.length === 1 && DOCUMENTATION.test(name) ? undefined : 'support';
  return SUPPORT_NAMES.test(name) || SPEC_SUPPORT.test(path) ? 'support' : undefined;
}

/** True for a test, snapshot, fixture, golden file or test helper, judging by its path alone. */
export function isTestFile(path: string): boolean {
  return testFileKind(path) !== undefined;
}

/** True for the name of a directory that holds tests or their data. */
export function isTestDirectory(name: string): boolean {
  return TEST_DIRECTORIES.some((pattern) => pattern.test(name));
}
