import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { lastVerifyTime, recordVerifyTime } from '#work/checks/verify-time.ts';
import { TestRepository } from '../../../support/worktree/repository.ts';

const COMMAND = { verify: 'npm test' };

test('the latest duration is kept for each command and directory', async () => {
  const { place } = new TestRepository('shop');
  await recordVerifyTime(place, COMMAND, 90_000);
  await recordVerifyTime(place, COMMAND, 1_200.4);
  const asked = [COMMAND, { ...COMMAND, directory: 'web' }, { verify: 'make' }, {}];
  const times = await Promise.all(asked.map((command) => lastVerifyTime(place, command)));
  expect(times).toEqual([1_200, undefined, undefined, undefined]);
});

test.each(['', '12', 'soon\n'])('the damaged record %j is no duration', async (text) => {
  const { place, top } = new TestRepository('shop');
  await recordVerifyTime(place, COMMAND, 1_200);
  const folder = join(top, '.git/raft-manager/verify-times');
  for (const name of readdirSync(folder)) writeFileSync(join(folder, name), text);
  expect(await lastVerifyTime(place, COMMAND)).toBeUndefined();
});

test('a record that cannot be written fails nothing', async () => {
  const { place, top } = new TestRepository('shop');
  mkdirSync(join(top, '.git/raft-manager'));
  writeFileSync(join(top, '.git/raft-manager/verify-times'), '');
  await recordVerifyTime(place, COMMAND, 1_200);
  expect(await lastVerifyTime(place, COMMAND)).toBeUndefined();
});
