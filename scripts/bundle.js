// Bundles src/ with esbuild. The build of a checkout (build.js) and the setup of a plugin (setup.js) share it.
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { build } from 'esbuild';
import { buildBoard } from './board.js';
import { toChunk } from './chunk.js';
import { licences, packageComment } from './licences.js';
import { root } from './root.js';

const OUTPUT_OPTIONS = {
  platform: 'node',
  target: 'node26',
  // Identifiers are kept and lines are short, for stack traces.
  minifyWhitespace: true,
  lineLimit: 200,
  legalComments: 'none',
  logLevel: 'warning',
};
const BUILD_OPTIONS = {
  ...OUTPUT_OPTIONS,
  absWorkingDir: root,
  bundle: true,
  minifySyntax: true,
  metafile: true,
  write: false,
};

/**
 * Writes the command line, the library, the page of the board and the licences of inlined packages to `dist`.
 * Returns the names of the files in `dist/bin`.
 */
export async function writeBundles(dist) {
  const [bundles, board] = await Promise.all([bundleProgram(), buildBoard()]);
  const scripts = [
    // Node starts CommonJS sooner than an ES module.
    { path: 'package.json', text: '{ "type": "commonjs" }\n' },
    ...Object.values(bundles).flatMap(({ outputFiles }) => outputFiles),
  ];
  const files = [
    ['index.js', "export * from './bin/index.mjs';\n"],
    ['LICENSES.txt', licences([...Object.values(bundles), board].map(({ metafile }) => metafile))],
    ...[...board.files].map(([name, text]) => [`board/${name}`, text]),
    ...scripts.map(({ path, text }) => [`bin/${basename(path)}`, text]),
  ];
  for (const [name, contents] of files) {
    mkdirSync(dirname(join(dist, name)), { recursive: true });
    writeFileSync(join(dist, name), contents);
  }
  chmodSync(join(dist, 'bin/main.js'), 0o755);
  return scripts.map(({ path }) => basename(path));
}

/** Returns esbuild's results by name, without writing them. `mainStarter` is last, because it marks a finished build. */
export async function bundleProgram() {
  // One at a time, to limit esbuild's memory.
  return {
    // The library is a guest in the user's process: it shares that process's packages, and does not touch V8's flags.
    library: await bundle(
      { index: 'src/index.ts' },
      {
        packages: 'external',
        outExtension: { '.js': '.mjs' },
        banner: {
          js: "import{createRequire as raftManagerRequires}from'node:module';const require=raftManagerRequires(import.meta.url);",
        },
        plugins: [requireCommonJs(['jsonc-parser', 'ws'])],
      },
    ),
    // Separate bundles have fewer chunks, and contain only the code that their entry can reach.
    commands: await bundleChunks({ commands: 'src/surfaces/cli/entries/commands.ts' }, [
      initializeOnFirstCall('string-width'),
    ]),
    hook: await bundleChunks({ hook: 'src/surfaces/cli/entries/hook.ts' }),
    instance: await bundleChunks({ instance: 'src/surfaces/cli/entries/instance.ts' }),
    launcher: await bundleChunks({ launcher: 'src/surfaces/cli/entries/sandbox.ts' }, [locateSandboxHelpers()]),
    dispatch: await bundleChunks({ dispatch: 'src/surfaces/cli/main.ts' }, [separateEntries()]),
    sandboxStarter: await bundleStarter({ file: 'sandbox.js', chunk: 'launcher.js' }),
    mainStarter: await bundleStarter({ file: 'main.js', chunk: 'dispatch.js' }),
  };
}

/** Bundles an entry with its packages, as chunks for runtime/loader.js. */
async function bundleChunks(entryPoints, plugins = []) {
  const { metafile, outputFiles } = await bundle(entryPoints, { plugins });
  const chunks = outputFiles.map(async ({ path, text }) => ({
    path,
    text: packageComment(metafile.outputs[`dist/bin/${basename(path)}`]) + (await toChunk(text, OUTPUT_OPTIONS)),
  }));
  return { metafile, outputFiles: await Promise.all(chunks) };
}

/** Makes a file that Node can start: the loader, and a call that runs `chunk`. */
function bundleStarter({ file, chunk }) {
  const contents = `#!/usr/bin/env node
    import { runChunk } from './scripts/runtime/loader.js';
    runChunk(__filename, './${chunk}');`;
  return build({ ...BUILD_OPTIONS, stdin: { contents, resolveDir: root }, outfile: `dist/bin/${file}`, format: 'cjs' });
}

function bundle(entryPoints, options) {
  return build({
    ...BUILD_OPTIONS,
    entryPoints,
    // `PACKAGE_ROOT` expects the package two directories up.
    outdir: 'dist/bin',
    // A dynamic import becomes a separate file, so a process loads only the code and the packages that it uses.
    splitting: true,
    chunkNames: '[name]-[hash]',
    format: 'esm',
    // Prefer ES modules: the CommonJS build of jsonc-parser loads its parts in a way that cannot be bundled.
    mainFields: ['module', 'main'],
    ...options,
  });
}

/**
 * Gives each file of the sandbox runtime the `import.meta.url` of its installed copy, beside which it finds its helper
 * programs. package.json pins the version, so they match.
 */
function locateSandboxHelpers() {
  return {
    name: 'locate-sandbox-helpers',
    setup({ onLoad }) {
      const filter = /node_modules\/(@anthropic-ai\/sandbox-runtime\/dist\/.*\.js)$/;
      onLoad({ filter }, ({ path }) => {
        const url = `require('node:url').pathToFileURL($chunk.resolve('${filter.exec(path)[1]}')).href`;
        return { contents: readFileSync(path, 'utf8').replaceAll('import.meta.url', url) };
      });
    },
  };
}

/** Defers the slow initialization of a package whose default export is a function, for callers that cannot await it. */
function initializeOnFirstCall(name) {
  return {
    name: 'initialize-on-first-call',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: new RegExp(`^${name}$`), namespace: 'file' }, ({ path }) => ({
        path,
        namespace: 'deferred',
      }));
      onLoad({ filter: /./, namespace: 'deferred' }, () => ({
        contents: `let loaded; export default (...args) => (loaded ??= require('${name}').default)(...args);`,
        resolveDir: root,
      }));
    },
  };
}

/** Makes src/surfaces/cli/main.ts import the other bundles instead of containing them. */
function separateEntries() {
  return {
    name: 'separate-entries',
    setup({ onResolve }) {
      onResolve({ filter: /^\.\/entries\// }, ({ path }) => ({
        path: `./${basename(path, '.ts')}.js`,
        external: true,
      }));
    },
  };
}

/**
 * Loads these CommonJS packages from node_modules with `require`. For `import`, Node first scans their source for
 * exports, which triples their load time.
 */
function requireCommonJs(names) {
  return {
    name: 'require-commonjs',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: new RegExp(`^(${names.join('|')})$`) }, ({ path, namespace }) =>
        namespace === 'require' ? { path, external: true } : { path, namespace: 'require' },
      );
      onLoad({ filter: /./, namespace: 'require' }, ({ path }) => ({
        contents: `module.exports = require('${path}');`,
      }));
    },
  };
}
