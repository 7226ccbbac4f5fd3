import { expect, test } from 'vitest';
import { isTestFile, testFileKind } from '#work/worktree/files/test-files.ts';

const words = (text: string): string[] => text.trim().split(/\s+/);

test.each(
  words(`
    sum.test.js src/a.spec.tsx test.js types/a.test-d.ts mod_test.ts pkg/a_test.go test_a.py app/tests.py
    src/parser/tests.rs spec/a_spec.rb spec/PlayerSpec.js src/test/java/SumTest.java src/test/scala/SumSpec.scala
    lib/a_test.dart t/basic.t features/login.feature App.Tests/SumTests.cs base/a_unittest.cc cli.bats
  `),
)('%s is a test', (path) => {
  expect(testFileKind(path)).toBe('test');
});

test.each(
  words(`
    test/sum.js packages/a/tests/data.json src/__snapshots__/a.test.js.snap src/__mocks__/fs.js a.test.js.snapshot
    pkg/testdata/a.txt out.golden conftest.py spec/spec_helper.rb spec/support/db.rb spec/fixtures/a.yml
    src/test/resources/a.xml tests/common/mod.rs src/snapshots/a.snap jest.setup.js test/fixtures/app/src/main/A.java
    test/fixtures/README.md
  `),
)('%s supports tests', (path) => {
  expect(testFileKind(path)).toBe('support');
});

test.each(
  words(`
    src/latest.js src/contest.py src/testing/harness.ts spec/openapi.yaml api.spec.yaml src/spec/parser.ts
    src/main/java/org/test/AbTest.java src/PodSpec.java src/open-api-spec.ts tsconfig.test.json vitest.config.ts
    storage/snapshots/store.go vendor/a/a_test.go test/README.md .github/workflows/test.yml scripts/test.sh
  `),
)('%s is neither', (path) => {
  expect(isTestFile(path)).toBe(false);
});
