import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { openProject, ROOT } from '../../support/process/harness.ts';

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const { tasks } = parse(read('examples/release.yaml')) as { tasks: { id: string; run: string; env?: object }[] };

/** Runs the script of a task of examples/release.yaml, offline, in a project with this manifest and lock file. */
function runCheck(id: string, manifest: object, packages: object) {
  const project = openProject();
  const own = { name: 'app', version: '1.0.0', ...manifest };
  project.write('package.json', JSON.stringify(own));
  project.write('package-lock.json', JSON.stringify({ lockfileVersion: 3, packages: { '': own, ...packages } }));
  mkdirSync(join(project.folder, '.raft-manager/work/swarm'), { recursive: true });
  const task = tasks.find((one) => one.id === id);
  return spawnSync('bash', ['-euo', 'pipefail', '-c', task?.run ?? 'exit 99'], {
    cwd: project.folder,
    env: { ...project.env, ...task?.env, SWARM_ID: 'swarm', npm_config_offline: 'true' },
    encoding: 'utf8',
  });
}

test('the licence check and the SBOM count the runtime dependencies of this repository', () => {
  const manifest = JSON.parse(read('package.json'));
  const { '': _, ...packages } = JSON.parse(read('package-lock.json')).packages;
  const count = Object.values<{ dev?: true }>(packages).filter(({ dev }) => !dev).length;
  expect(count).toBeGreaterThan(Object.keys(manifest.dependencies).length);
  expect(runCheck('dependency-licences', manifest, packages)).toMatchObject({
    status: 0,
    stdout: `${count} of ${count} dependencies have an accepted licence\n`,
  });
  expect(runCheck('sbom', manifest, packages)).toMatchObject({ status: 0, stdout: `${count} components\n` });
});

const NEEDS_A = { dependencies: { a: '1.0.0' } };
const lockedA = (more: object) => ({ 'node_modules/a': { version: '1.0.0', ...more } });

test.each([
  { id: 'dependency-licences', why: 'an empty tree', manifest: {}, packages: {}, error: 'no runtime dependencies' },
  { id: 'sbom', why: 'an empty tree', manifest: {}, packages: {}, error: 'the SBOM is empty' },
  {
    id: 'sbom',
    why: 'only development dependencies',
    manifest: { devDependencies: { a: '1.0.0' } },
    packages: lockedA({ dev: true }),
    error: 'the SBOM is empty',
  },
  {
    id: 'dependency-licences',
    why: 'an unlocked package',
    manifest: NEEDS_A,
    packages: {},
    error: 'a is not in the lock',
  },
  { id: 'sbom', why: 'an unlocked package', manifest: NEEDS_A, packages: {}, error: 'missing: a@1.0.0' },
  {
    id: 'dependency-licences',
    why: 'a licence that is not accepted',
    manifest: NEEDS_A,
    packages: lockedA({ license: '(MIT AND GPL-3.0-only)' }),
    error: 'node_modules/a: (MIT AND GPL-3.0-only) is not accepted',
  },
  {
    id: 'dependency-licences',
    why: 'a choice of licences of which none is accepted',
    manifest: NEEDS_A,
    packages: lockedA({ license: '(GPL-2.0 OR GPL-3.0-only)' }),
    error: 'node_modules/a: (GPL-2.0 OR GPL-3.0-only) is not accepted',
  },
])('$id fails for $why', ({ id, manifest, packages, error }) => {
  expect(runCheck(id, manifest, packages)).toMatchObject({ status: 1, stderr: expect.stringContaining(error) });
});
