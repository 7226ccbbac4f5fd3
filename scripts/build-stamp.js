// Lets build.js skip a build that would change nothing: every test script builds first.
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CODE_CACHE, root } from './root.js';

const INPUTS = ['src', 'scripts', 'package.json', 'tsconfig.json', 'node_modules/.package-lock.json'];
const OUTPUTS = ['dist/bin', 'dist/board', 'dist/index.js', 'dist/index.d.ts', 'dist/LICENSES.txt'];
const STAMP = join(root, 'dist/types/.stamp');

/** A hash of the sources, the build scripts and the versions of the installed packages. */
export function inputsHash() {
  return hashOf(INPUTS);
}

/** True when dist/ was built from these inputs and has not changed since. */
export function isCurrent(inputs) {
  return existsSync(STAMP) && readFileSync(STAMP, 'utf8') === stampOf(inputs);
}

/** Records a finished build. */
export function writeStamp(inputs) {
  writeFileSync(STAMP, stampOf(inputs));
}

function stampOf(inputs) {
  return `${inputs} ${hashOf(OUTPUTS)}\n`;
}

function hashOf(paths) {
  const hash = createHash('sha256');
  for (const path of paths.flatMap(filesIn)) {
    const content = readFileSync(join(root, path));
    hash.update(`${path} ${content.length}\n`).update(content);
  }
  return hash.digest('hex');
}

function filesIn(path) {
  const found = statSync(join(root, path), { throwIfNoEntry: false });
  if (found === undefined || path === CODE_CACHE) return [];
  if (!found.isDirectory()) return [path];
  return readdirSync(join(root, path))
    .sort()
    .flatMap((name) => filesIn(join(path, name)));
}
