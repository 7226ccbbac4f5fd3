// Makes dist/: the command line (dist/bin/main.js), the library (dist/index.js) with its types, and the page of the board
// (dist/board). Does nothing if dist/ is up to date, unless called with --clean.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { inputsHash, isCurrent, writeStamp } from './build-stamp.js';
import { writeBundles } from './bundle.js';
import { root } from './root.js';
import { writeTypes } from './types.js';

const dist = join(root, 'dist');
if (process.argv.includes('--clean')) rmSync(dist, { recursive: true, force: true });

// Before the build, so that a file that is edited during it causes another one.
const inputs = inputsHash();
if (isCurrent(inputs)) process.exit(0);

const tsc = join(root, 'node_modules/typescript/bin/tsc');
// tsc uses only one core. Checking the types would triple its time, so that is left to `npm run check:static`.
const declarations = once(spawn(process.execPath, [tsc, '-p', root, '--noCheck'], { stdio: 'inherit' }), 'exit');
const scripts = await writeBundles(dist).finally(() => declarations);
const [status] = await declarations;
if (status !== 0) process.exit(status ?? 1);

await writeTypes(join(dist, 'types/index.d.ts'), join(dist, 'index.d.ts'));

// Removed last, so that a command started during the build finds its files. This includes the code cache.
removeAllBut(join(dist, 'bin'), scripts);
removeAllBut(dist, ['bin', 'board', 'plugin', 'types', 'index.js', 'index.d.ts', 'LICENSES.txt']);
writeStamp(inputs);

function removeAllBut(directory, kept) {
  for (const name of readdirSync(directory)) {
    if (!kept.includes(name)) rmSync(join(directory, name), { recursive: true, force: true, maxRetries: 3 });
  }
}
