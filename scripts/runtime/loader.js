// Loads the chunks of the program. Node's own loaders take longer for each file.
import { readFileSync } from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { CodeCache } from './code-cache.js';

/**
 * Runs a chunk, which `scripts/chunk.js` has made, and returns its exports.
 *
 * @param {string} starter the path of the calling file; the chunks are beside it
 * @param {string} entry such as `./dispatch.js`
 * @param {Pick<CodeCache, 'compile'>} [cache]
 * @throws Error if a chunk cannot be read, and what a chunk throws
 */
export function runChunk(starter, entry, cache = new CodeCache(join(starter, '..'))) {
  const directory = join(starter, '..');
  const url = pathToFileURL(starter).href;
  const nodeRequire = createRequire(starter);
  const loaded = new Map();

  function load(name) {
    if (!loaded.has(name)) loaded.set(name, name.startsWith('./') ? evaluate(name.slice(2)) : loadBuiltin(name));
    return loaded.get(name);
  }

  function loadBuiltin(name) {
    // Some packages try to load optional ones that the program does not need, such as esprima in js-yaml.
    if (!isBuiltin(name)) throw new Error(`cannot load ${name}: the build has not inlined it`);
    return nodeRequire(name);
  }

  // esbuild guarantees that chunks have no cycle of static imports.
  function evaluate(name) {
    const chunk = { exports: {}, resolve: nodeRequire.resolve, url };
    cache.compile(name, readChunk(`${directory}/${name}`)).runInThisContext()(chunk, chunk, load);
    return chunk.exports;
  }

  return load(entry);
}

function readChunk(path) {
  try {
    return readFileSync(path);
  } catch (cause) {
    // Without the code ENOENT, which the importer could mistake for a missing file of its own.
    throw new Error(`cannot read ${path} (${cause.code}); restart raft-manager if it was updated, or reinstall it`, {
      cause,
    });
  }
}
