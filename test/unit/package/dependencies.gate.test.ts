import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { join } from 'node:path';
import type { Metafile } from 'esbuild';
import { describe, expect, test } from 'vitest';
import { readSource } from '../../support/architecture/source.ts';
import { ROOT } from '../../support/process/harness.ts';

interface LockEntry {
  readonly version: string;
  readonly integrity?: string;
  readonly resolved?: string;
}

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const manifest = JSON.parse(read('package.json'));
const lockOf = (path: string) =>
  Object.entries<LockEntry>(JSON.parse(read(path)).packages).filter(([key]) => key !== '');

/** `zod` for `zod/mini`. */
const packageOf = (specifier: string): string => /^(@[^/]+\/)?[^/]+/.exec(specifier)?.[0] ?? specifier;

test('src imports only packages in dependencies, apart from the page of the board', () => {
  const imported = readdirSync(join(ROOT, 'src'), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts') && !path.startsWith('surfaces/board/page/'))
    .flatMap((path) => readSource(path, read(`src/${path}`)).imports.map(({ name }) => packageOf(name)))
    .filter((name) => !/^(\.|#|node:)/.test(name));
  const isOnlyTypes = (name: string): boolean => name === 'mdast';
  expect(imported.filter((name) => !(name in manifest.dependencies) && !isOnlyTypes(name))).toEqual([]);
});

describe('the bundles', async () => {
  const { bundleProgram } = await import(join(ROOT, 'scripts/bundle.js'));
  const bundles: Record<string, { readonly metafile: Metafile }> = await bundleProgram();
  const inlinedIn = (name: string): readonly string[] => {
    const inputs = Object.keys(bundles[name]?.metafile.inputs ?? { 'node_modules/no such bundle': {} });
    const paths = inputs.filter((path) => path.includes('node_modules/'));
    return [...new Set(paths.map((path) => packageOf(path.split('node_modules/').at(-1) ?? '')))];
  };

  const externalIn = (name: string): readonly string[] =>
    Object.values(bundles[name]?.metafile.outputs ?? {})
      .flatMap(({ imports }) => imports)
      .filter(({ external, path }) => external && !isBuiltin(path) && !path.startsWith('./'))
      .map(({ path }) => packageOf(path));

  test('of the library inline nothing, and load only dependencies', () => {
    expect(inlinedIn('library')).toEqual([]);
    expect(Object.keys(manifest.dependencies)).toEqual(expect.arrayContaining([...externalIn('library')]));
  });

  test('of the program inline everything but the optional native code of ws', () => {
    const external = Object.keys(bundles)
      .filter((name) => name !== 'library')
      .flatMap(externalIn);
    expect(new Set(external)).toEqual(new Set(['bufferutil', 'utf-8-validate']));
  });

  test('import no inlined CommonJS package dynamically, because it would have only a default export', () => {
    const imported = Object.values(bundles).flatMap(({ metafile: { inputs } }) =>
      Object.values(inputs)
        .flatMap(({ imports }) => imports)
        .filter(({ kind, path }) => kind === 'dynamic-import' && inputs[path]?.format === 'cjs'),
    );
    // This one is imported only for its effect.
    expect([...new Set(imported.map(({ original }) => original))]).toEqual(['reflect-metadata']);
  });

  test('are accompanied by the licence of every inlined package', () => {
    const listed = [...read('dist/LICENSES.txt').matchAll(/^-{80}\n\n(\S+) \d/gm)].map(([, name]) => name);
    const inlined = [...Object.keys(bundles).flatMap(inlinedIn), 'preact', '@preact/signals'];
    expect(inlined).toContain('ws');
    expect(listed).toEqual(expect.arrayContaining(inlined));
  });
});

test('package.json has no overrides, which would patch dependencies and make Claude Code skip their installation', () => {
  expect(manifest).not.toHaveProperty('overrides');
});

test.each(['package-lock.json', 'plugin/package-lock.json', '.ci/tools/package-lock.json'])(
  '%s names no registry',
  (path) => {
    expect(lockOf(path).filter(([, { resolved }]) => resolved !== undefined)).toEqual([]);
  },
);

describe('plugin/', () => {
  test('is in sync with the manifests and the lock file of the repository, as .claude/agents/ is with agents/', () => {
    const { status, stderr } = spawnSync(process.execPath, [join(ROOT, 'scripts/sync-plugin.js'), '--check']);
    expect({ status, stderr: String(stderr) }).toEqual({ status: 0, stderr: '' });
  });

  test('pins the content of every package', () => {
    expect(lockOf('plugin/package-lock.json').filter(([, { integrity }]) => integrity === undefined)).toEqual([]);
  });
});
