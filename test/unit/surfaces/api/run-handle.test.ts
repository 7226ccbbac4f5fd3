import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { RunJson } from '#domain/run/run.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { RunHandle } from '#surfaces/api/run-handle.ts';
import { openHosting } from '#surfaces/api/run-hosting.ts';
import { newRunKey, runFolderOf, saveArchive } from '#swarm/data-dir/run-folder.ts';
import { openProject, prepareStateFolder } from '#swarm/data-dir/state-folder.ts';
import { ownFolder } from '../../../support/shell/playground.ts';

test('sees a change that was made while the program was blocked, as in execFileSync', async () => {
  const cwd = ownFolder();
  const location = { cwd, dir: join(cwd, '.raft-manager') };
  const run = { id: 'plan', key: newRunKey(), state: 'finished', result: null, usage: NO_USAGE } as RunJson;
  const folder = runFolderOf(openProject(location), run.key);
  prepareStateFolder(location.dir);
  mkdirSync(folder.root, { recursive: true });
  saveArchive(folder, { run, tasks: [] });
  const handle = new RunHandle(run, await openHosting(location));
  expect((await handle.status()).result).toBeNull();

  saveArchive(folder, { run: { ...run, result: { into: 'main' } } as RunJson, tasks: [] });
  expect((await handle.status()).result).toMatchObject({ into: 'main' });
});
