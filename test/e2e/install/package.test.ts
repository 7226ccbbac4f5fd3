import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { type Project, ROOT } from '../../support/process/harness.ts';
import { openIsolatedProject, outputOf, serve } from './installation.ts';
import { expectWorkingPackage } from './working-package.ts';

const { dependencies, version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));

/** Packs the built checkout into the project, and returns the path of the tarball. */
async function packInto({ env, folder }: Project): Promise<string> {
  const pack = ['npm', 'pack', '--silent', '--ignore-scripts', '--pack-destination', folder];
  return join(folder, (await outputOf({ env, folder: ROOT }, pack)).trim());
}

/** The names of the packages that `npm audit` submits to the registry. */
async function auditedPackages(project: Project): Promise<readonly string[]> {
  const names: string[] = [];
  const registry = await serve(async (request, response) => {
    names.push(...Object.keys(JSON.parse(gunzipSync(await buffer(request)).toString())));
    response.writeHead(200, { 'content-type': 'application/json' }).end('{}');
  });
  await outputOf(project, ['npm', 'audit', '--audit', '--registry', registry, '--noproxy', '127.0.0.1']);
  return names;
}

test('the tarball installs without scripts, and npm sees its dependencies', async () => {
  const project = openIsolatedProject();
  project.write('package.json', '{ "name": "consumer", "version": "1.0.0", "private": true }');
  await outputOf(project, ['npm', 'install', '--ignore-scripts', await packInto(project)]);
  await expectWorkingPackage(project);

  const direct = expect.arrayContaining(Object.keys(dependencies));
  const { components } = JSON.parse(await outputOf(project, ['npm', 'sbom', '--sbom-format', 'cyclonedx']));
  expect(components.map(({ name }: { name: string }) => name)).toEqual(direct);
  expect(await auditedPackages(project)).toEqual(direct);

  const installed = join(project.folder, 'node_modules/raft-manager');
  const links = [...readFileSync(join(installed, 'README.md'), 'utf8').matchAll(/\]\((?!https:)([^)#]+)/g)];
  expect(links.map(([, path = '']) => path).filter((path) => !existsSync(join(installed, path)))).toEqual([]);
});

test('the tarball installs its own dependencies when it is only unpacked, as Claude Code does for an npm source', async () => {
  const project = openIsolatedProject();
  await outputOf(project, ['tar', '-xzf', await packInto(project)]);
  expect(await outputOf(project, [join(project.folder, 'package/bin/raft-manager'), '--version'])).toBe(`${version}\n`);
});
