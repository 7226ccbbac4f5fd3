import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { type Project, ROOT } from '../../support/process/harness.ts';
import { commitRepository, expectBoard, openIsolatedProject, outputOf, serve } from './installation.ts';

const { dependencies, version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));

/** Packs the built checkout into the project, and returns the path of the tarball. */
async function packInto({ env, folder }: Project): Promise<string> {
  const pack = ['npm', 'pack', '--silent', '--ignore-scripts', '--pack-destination', folder];
  return join(folder, (await outputOf({ env, folder: ROOT }, pack)).trim());
}

async function expectWorkingPackage(project: Project): Promise<void> {
  const executable = join(project.folder, 'node_modules/.bin/raft-manager');
  const installed = join(project.folder, 'node_modules/raft-manager');
  const run = (...args: readonly string[]) => outputOf(project, [executable, ...args]);
  expect(existsSync(join(installed, 'dist/bin/cache'))).toBe(false);
  expect(await run('--version')).toBe(`${version}\n`);
  expect(existsSync(join(installed, 'dist/bin/cache'))).toBe(true);
  expect(await run('--help')).toContain('Usage: raft-manager');
  await run('agents', 'lint', join(installed, 'agents'));

  project.write('library.mjs', 'import { createSwarm } from "raft-manager"; console.log(typeof createSwarm);');
  expect(await outputOf(project, [process.execPath, 'library.mjs'])).toBe('function\n');
  expect(existsSync(join(installed, 'dist/index.d.ts'))).toBe(true);
  // Node checks the imports of every lazily loaded file of the library, which no single call reaches.
  project.write(
    'chunks.mjs',
    `import { readdirSync } from 'node:fs';
     const bin = '${installed}/dist/bin/';
     for (const name of readdirSync(bin)) if (name.endsWith('.mjs')) await import(bin + name);`,
  );
  await outputOf(project, [process.execPath, 'chunks.mjs']);

  project.write('tasks.yaml', 'tasks: [{ id: hello, run: echo hello from the package }]');
  const { tasks } = JSON.parse(await run('run', 'tasks.yaml', '--agents', '1', '--json'));
  expect(tasks).toMatchObject([{ state: 'completed', output: expect.stringContaining('hello from the package') }]);

  project.write(
    'plan.mjs',
    `import { runPlan } from 'raft-manager';
     const run = await runPlan('tasks.yaml', { agents: 1, detach: true });
     console.log((await run.result()).tasks[0].output.trim());`,
  );
  expect(await outputOf(project, [process.execPath, 'plan.mjs'])).toBe('hello from the package\n');

  await run('up', '--agents', '1');
  await expectBoard(project, executable);
  await run('down');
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

test('the package installs from a git URL', async () => {
  const project = openIsolatedProject();
  project.write('package.json', '{ "private": true }');
  await outputOf(project, ['npm', 'install', `git+file://${commitRepository(project)}`]);
  await expectWorkingPackage(project);
});

test('the tarball installs its own dependencies when it is only unpacked, as Claude Code does for an npm source', async () => {
  const project = openIsolatedProject();
  await outputOf(project, ['tar', '-xzf', await packInto(project)]);
  expect(await outputOf(project, [join(project.folder, 'package/bin/raft-manager'), '--version'])).toBe(`${version}\n`);
});
