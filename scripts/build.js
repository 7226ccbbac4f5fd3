// Makes dist/: the command line (dist/bin/main.js) and the library (dist/index.js), bundled with their dependencies, the
// types of the library, and the page of the board (dist/board). Every instance of a swarm is a process, and reading
// hundreds of small files would dominate its start.
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { build } from 'esbuild';
import { buildBoard } from './board.js';
import { inputsHash, isCurrent, writeStamp } from './build-stamp.js';
import { BUNDLED, COMMON_JS, licences, root } from './bundle.js';
import { writeTypes } from './types.js';

const dist = join(root, 'dist');
const bin = join(dist, 'bin');
if (process.argv.includes('--clean')) rmSync(dist, { recursive: true, force: true });

// Before the build, so that a file that is edited during it causes another one.
const inputs = inputsHash();
if (isCurrent(inputs)) process.exit(0);

const tsc = join(root, 'node_modules/typescript/bin/tsc');
const { status } = spawnSync(process.execPath, [tsc, '-p', root], { stdio: 'inherit' });
if (status !== 0) process.exit(status ?? 1);

const bundled = await Promise.all([
  // Splitting, so that a command reads only the code that it needs.
  bundle({ start: 'src/cli/start.ts', index: 'src/index.ts' }, { splitting: true }),
  // Hooks are often waited for, and Node loads a few large files faster than fifty small ones.
  whole('hook', '../claude-code/main.ts'),
  // Several instances start at once, and the first write of a swarm waits for them.
  whole('node', './commands/node.ts').then(withoutWideCharacters),
  // Node starts CommonJS in four fifths of the time of an ES module.
  bundle(
    { main: 'src/cli/main.ts' },
    { ...COMMON_JS, outExtension: { '.js': '.cjs' }, plugins: [only('./quick-status.ts')] },
  ),
]);
writeFileSync(join(bin, 'main.js'), "#!/usr/bin/env node\nimport './main.cjs';\n");
chmodSync(join(bin, 'main.js'), 0o755);
writeFileSync(join(bin, 'LICENSES.txt'), licences(...bundled));
writeFileSync(join(bin, 'help.txt'), execFileSync(process.execPath, [join(bin, 'main.js'), 'help']));
mkdirSync(join(dist, 'board'), { recursive: true });
for (const [name, text] of await buildBoard()) writeFileSync(join(dist, 'board', name), text);
writeFileSync(join(dist, 'index.js'), "export * from './bin/index.js';\n");
await writeTypes(join(dist, 'types/index.d.ts'), join(dist, 'index.d.ts'));

// Removed last, so that a command started during the build finds its files.
const outputs = bundled.flatMap(({ metafile }) => Object.keys(metafile.outputs).map((path) => basename(path)));
const made = new Set(['main.js', ...outputs]);
for (const name of readdirSync(bin)) {
  if (name.endsWith('.js') && !made.has(name)) rmSync(join(bin, name));
}
for (const name of readdirSync(dist)) {
  if (!['bin', 'board', 'plugin', 'types', 'index.js', 'index.d.ts'].includes(name))
    rmSync(join(dist, name), { recursive: true });
}
writeStamp(inputs);

function bundle(entryPoints, { plugins = [], ...options }) {
  return build({
    ...BUNDLED,
    entryPoints,
    // As deep as src/cli, because the code finds the agents and package.json two folders up.
    outdir: bin,
    chunkNames: '[name]-[hash]',
    // Every process reads the code and keeps its text in memory. Names stay, and lines are short, for reports of errors.
    minifyWhitespace: true,
    minifySyntax: true,
    lineLimit: 200,
    ...options,
    plugins: [...BUNDLED.plugins, withoutJsYaml(), ...plugins],
  });
}

/** V8 needs two bytes for each character of a file that has one outside of Latin-1, and every instance keeps the text. */
function withoutWideCharacters(result) {
  for (const path of Object.keys(result.metafile.outputs)) {
    const [found] = /.{0,40}[\u0100-\u{10ffff}]/u.exec(readFileSync(join(root, path), 'utf8')) ?? [];
    if (found !== undefined) throw new Error(`${path} has a character outside of Latin-1: ${found}; write it as \\u…`);
  }
  return result;
}

/** The command line in files of its own, with `path` as the only command. */
function whole(name, path) {
  return bundle({ [name]: 'src/cli/start.ts' }, { splitting: true, plugins: [only(path)] });
}

/** gray-matter loads js-yaml for frontmatter, whose text `agents/frontmatter.ts` takes and parses with yaml. */
function withoutJsYaml() {
  return {
    name: 'without-js-yaml',
    setup({ onLoad }) {
      onLoad({ filter: /\/js-yaml\/index\.js$/ }, () => ({
        contents: 'exports.safeLoad = exports.safeDump = () => {};',
      }));
    },
  };
}

/** Leaves out everything that is imported when it is needed, but `path`. */
function only(included) {
  return {
    name: 'only',
    setup({ onResolve }) {
      onResolve({ filter: /^\.\.?\// }, ({ path, kind, importer }) => {
        const isLeftOut = kind === 'dynamic-import' && importer.includes('/src/cli/') && path !== included;
        return isLeftOut ? { path: path.replace(/\.ts$/, '.js'), external: true } : undefined;
      });
    },
  };
}
