import { expect, test } from 'vitest';
import { warnOfSharedModules } from '#runs/config/maven-modules.ts';
import { checkTasksIn } from '#runs/submit/task-checks.ts';
import { TestRepository } from '../../../support/worktree/repository.ts';

const FILES = { 'pom.xml': '<module>core</module><module>app</module>', 'app/pom.xml': '', 'tool/pom.xml': '' };

test.each([
  {
    verify: 'mvn install -pl core && ./mvnw test -pl app',
    fix: '"mvn install -pl core -am" and "./mvnw test -pl app -am"',
  },
  { verify: 'mvn test --projects=app -amd', fix: '"mvn test --projects=app -amd -am"' },
  { verify: 'mvn test -pl app -Dtest=A', fix: '-am -Dsurefire.failIfNoSpecifiedTests=false"' },
  { verify: '(cd app/ && mvn test)', fix: '"mvn test -f ../pom.xml -pl app -am"' },
  { verify: 'mvn test', directory: 'app', fix: '"mvn test -f ../pom.xml -pl app -am"' },
  { verify: 'cd app; mvn test', directory: '/', fix: '-pl app -am"' },
  { verify: 'mvn -f app/pom.xml test', fix: '"mvn test -pl app -am"' },
  { setup: 'mvn -f tool install', verify: 'mvn test', fix: '-Dmaven.repo.local=$PWD/.m2' },
  { verify: 'mvn test -pl app -Dmaven.repo.local=$HOME/m2', fix: '-am"' },
])('$verify is unsafe', async ({ fix, ...commands }) => {
  expect(await warnOfSharedModules(TestRepository.withFiles(FILES).top, commands)).toContain(fix);
});

test.each([
  'mvn install -DskipTests && mvn test',
  'mvn test -pl app --also-make',
  'cd app && mvn test -f ../pom.xml -pl app -am',
  'mvn test && cd tool && mvn test',
  'export MAVEN_OPTS="$MAVEN_OPTS -Dmaven.repo.local=$PWD/.m2"; mvn install -pl core && mvn test -pl app',
])('%s is safe', async (verify) => {
  expect(await warnOfSharedModules(TestRepository.withFiles(FILES).top, { verify })).toBeUndefined();
});

test('new tasks get the warning once', async () => {
  const repository = TestRepository.withFiles(FILES);
  const worktree = { run: 'r1', base: repository.git('rev-parse', 'HEAD'), verify: 'mvn test -pl app' };
  const tasks = ['a', 'b'].map((id) => ({ id, dependsOn: [], env: {}, worktree }));
  expect(await checkTasksIn(repository.top, tasks, { PATH: '' })).toEqual([expect.stringContaining('-pl app -am')]);
});
