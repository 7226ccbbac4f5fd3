// Makes dist/plugin, or the given directory: a built Claude Code plugin with its runtime dependencies, which can be copied
// to any machine and needs only Node.
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { CODE_CACHE, root } from './root.js';
import { INSTALLED_LIST, lockedPackages } from './setup/state.js';

const PARTS = [
  '.claude-plugin/plugin.json',
  'agents',
  'bin',
  'dist/bin',
  'dist/board',
  'dist/index.js',
  'dist/LICENSES.txt',
  'hooks',
  'scripts/root.js',
  'scripts/setup',
  'scripts/setup.js',
  'skills',
  'README.md',
  'LICENSE',
];

const plugin = resolve(process.argv[2] ?? join(root, 'dist/plugin'));
rmSync(plugin, { recursive: true, force: true });
const filter = (path) => path !== join(root, CODE_CACHE);
const copy = (from, to = from) => cpSync(join(root, from), join(plugin, to), { recursive: true, filter });
for (const part of PARTS) copy(part);
for (const name of ['package.json', 'package-lock.json']) copy(`plugin/${name}`, name);

// Optional packages are native code for one platform, and none of them is used.
const packages = lockedPackages(plugin).filter(([, { dev }]) => !dev);
for (const [path] of packages) copy(path);
const installed = { lockfileVersion: 3, packages: Object.fromEntries(packages) };
writeFileSync(join(plugin, INSTALLED_LIST), `${JSON.stringify(installed, null, 2)}\n`);
