import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ignoreHangup } from '#base/shell/hangup.ts';
import { loadSpawn, spawnPlain, spawnSync } from '#base/shell/spawn.ts';
import { ownFolder } from '../../../support/shell/playground.ts';

test('a command that a hangup kills after its start is not run again', async () => {
  ignoreHangup();
  const added = process.listeners('SIGHUP').at(-1);
  onTestFinished(() => void (added && process.off('SIGHUP', added)));
  const cwd = ownFolder();
  const args = ['-c', 'echo ran >> runs; kill -HUP $$'];
  for (const spawn of [spawnPlain, await loadSpawn()]) {
    const spawned = spawn(['/bin/sh', ...args], { cwd, environment: {}, stdio: ['ignore', 'ignore', 'ignore'] });
    if (spawned.kind === 'running') await spawned.closed;
  }
  spawnSync('/bin/sh', args, { cwd, stdio: [0, 2, 2] });
  expect(readFileSync(join(cwd, 'runs'), 'utf8')).toBe('ran\n'.repeat(3));
});
