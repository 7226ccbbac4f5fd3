// Makes dist/plugin, or the given folder: the files of a built checkout that Claude Code needs, which can be copied anywhere.
import { cpSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { root } from './bundle.js';

const PARTS = [
  '.claude-plugin/plugin.json',
  'agents',
  'hooks',
  'skills',
  'bin',
  'dist/bin',
  'package.json',
  'README.md',
  'LICENSE',
];

const plugin = resolve(process.argv[2] ?? join(root, 'dist/plugin'));
rmSync(plugin, { recursive: true, force: true });
for (const part of PARTS) cpSync(join(root, part), join(plugin, part), { recursive: true });
