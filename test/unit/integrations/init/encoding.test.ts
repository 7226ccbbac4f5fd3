import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { changeRepository } from '#integrations/init/setup.ts';
import { ownFolder } from '../../../support/shell/playground.ts';

test('init reads and writes settings in UTF-16, as PowerShell saves them, and undo restores them', () => {
  const folder = ownFolder();
  const path = join(folder, '.claude/settings.json');
  const before = Buffer.from('\uFEFF{\r\n  "model": "opus"\r\n}\r\n', 'utf16le');
  mkdirSync(join(folder, '.claude'));
  writeFileSync(path, before);
  changeRepository(folder, { version: '1.0.0' });
  const text = readFileSync(path, 'utf16le');
  expect(JSON.parse(text.slice(1))).toMatchObject({ model: 'opus', hooks: { SessionStart: [{}] } });
  changeRepository(folder, { version: '1.0.0', undo: true });
  expect(readFileSync(path)).toEqual(before);
});
