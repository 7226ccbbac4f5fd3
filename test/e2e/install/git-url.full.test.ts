import { test } from 'vitest';
import { commitRepository, openIsolatedProject, outputOf } from './installation.ts';
import { expectWorkingPackage } from './working-package.ts';

test('the package installs from a git URL', async () => {
  const project = openIsolatedProject();
  project.write('package.json', '{ "private": true }');
  await outputOf(project, ['npm', 'install', `git+file://${commitRepository(project)}`]);
  await expectWorkingPackage(project);
});
