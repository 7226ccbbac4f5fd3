// Makes what plugins need that Claude Code installs from git, where nothing is built and src/ runs from source
// (vendor/from-source.js): vendor/packages has each package that src/ imports, bundled into a file, and vendor/board the page
// of the board. With --check it writes nothing, and fails when they differ from the installed packages and from src/board/page.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { build } from 'esbuild';
import { buildBoard } from './board.js';
import { BUNDLED, licences, root } from './bundle.js';

const folder = join(root, 'vendor/packages');

const { metafile, outputFiles } = await build({
  ...BUNDLED,
  // The files have the names that src/ uses.
  alias: {},
  entryPoints: ['src/cli/main.ts'],
  packages: 'external',
  outdir: folder,
  write: false,
});
const imported = Object.values(metafile.outputs).flatMap(({ imports }) => imports.map(({ path }) => path));
const names = [...new Set(imported)].filter((name) => !name.startsWith('node:'));

const hasDefault = (name) =>
  outputFiles.some(({ text }) => new RegExp(`^import \\w+(, \\{.*\\})? from "${name}"`, 'm').test(text));

/** What a package in CommonJS exports is known when it is loaded. */
const reexports = {
  name: 'reexports',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^all of / }, ({ path }) => ({
      path: path.slice('all of '.length),
      namespace: 'all',
    }));
    onLoad({ filter: /./, namespace: 'all' }, async ({ path }) => {
      const source = BUNDLED.alias[path] ?? path;
      const exported = Object.keys(await import(source)).filter((name) =>
        name === 'default' ? hasDefault(path) : /^(?!__)[\w$]+$/.test(name),
      );
      return { contents: `export { ${exported.join(', ')} } from '${source}';`, resolveDir: root };
    });
  },
};

const bundled = await build({
  ...BUNDLED,
  alias: {},
  entryPoints: Object.fromEntries([...names, 'sucrase'].map((name) => [name, `all of ${name}`])),
  plugins: [...BUNDLED.plugins, reexports],
  outdir: folder,
  splitting: true,
  minify: true,
  write: false,
});
const files = new Map(bundled.outputFiles.map(({ path, text }) => [relative(folder, path), text]));
files.set('LICENSES.txt', licences(bundled));

const folders = new Map([
  [folder, files],
  [join(root, 'vendor/board'), await buildBoard()],
]);
if (!process.argv.includes('--check')) {
  for (const made of folders) write(...made);
} else if (![...folders].every((made) => isCurrent(...made))) {
  console.error('vendor/ is out of date: run "npm run build:vendor", and commit what it changes');
  process.exitCode = 1;
}

function isCurrent(place, made) {
  const present = existsSync(place) ? readdirSync(place, { recursive: true, withFileTypes: true }) : [];
  return (
    present.filter((entry) => entry.isFile()).length === made.size &&
    [...made].every(([name, text]) => existsSync(join(place, name)) && readFileSync(join(place, name), 'utf8') === text)
  );
}

function write(place, made) {
  rmSync(place, { recursive: true, force: true });
  for (const [name, text] of made) {
    mkdirSync(dirname(join(place, name)), { recursive: true });
    writeFileSync(join(place, name), text);
  }
}
