/** Detects the commands of Gradle projects, with or without the wrapper. */
import { posix } from 'node:path';
import { upwardsFrom } from '#base/shell/parent-directories.ts';
import {
  type Detections,
  type Ecosystem,
  found,
  manifestPath,
  none,
  notInstalled,
  type PackageRoot,
} from './ecosystem.ts';

const manifests = ['build.gradle', 'build.gradle.kts', 'settings.gradle', 'settings.gradle.kts'];

export const gradle: Ecosystem = { language: 'JVM', manifests, detect };

async function detect(site: PackageRoot): Promise<Detections> {
  const { tree, directory } = site;
  // A subproject uses the wrapper of its build. Gradle runs the task in the current project and in those below it.
  const root = upwardsFrom(directory).find((one) => tree.has(one, 'gradlew'));
  if (root === undefined && !site.isInstalled('gradle')) return notInstalled('gradle', manifestPath(site));
  const wrapper = root && `${posix.relative(`/${directory}`, `/${root}`) || '.'}/gradlew`;
  // A wrapper that was committed on Windows is often not executable.
  const program = root === undefined ? 'gradle' : `${tree.isExecutable(root, 'gradlew') ? '' : 'sh '}${wrapper}`;
  return {
    setup: none('Gradle downloads dependencies when it builds'),
    // The build cache would answer with the test results of another checkout.
    verify: found(directory, `${program} test --no-build-cache`, manifestPath(site)),
  };
}
