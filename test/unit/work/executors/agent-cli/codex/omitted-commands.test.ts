import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { omittedCommands } from '#work/executors/agent-cli/codex/omitted-commands.ts';
import { ownFolder } from '../../../../../support/shell/playground.ts';

/** Created at 2026-12-26T23:59:59.999Z, and filed under the next day. */
const TIME = Date.parse('2026-12-26T23:59:59.999Z').toString(16).padStart(12, '0');
const THREAD = `${TIME.slice(0, 8)}-${TIME.slice(8)}-79c2-b5ea-9b51991e2f6c`;
const NOW = '2026-12-27T00:00:01.000Z';

// The records are those of Codex 0.177.3, without the fields that are not read.
const STARTED = { type: 'task_started' };
const REPORTED = { type: 'item_completed', item: { type: 'CommandExecution', id: 'c' } };
const call = (cmd: string) => ({
  type: 'function_call',
  name: 'exec_command',
  call_id: 'c',
  arguments: JSON.stringify({ cmd }),
});
const exit = (code: number, text = 'Read-only file system\n') => ({
  type: 'function_call_output',
  call_id: 'c',
  output: `Chunk ID: 63f0a0\nWall time: 0.0000 seconds\nProcess exited with code ${code}\nOriginal token count: 13\nOutput:\n${text}`,
});
const FAILED = [call('touch a'), exit(1)];
const linesOf = (payloads: readonly object[]): string =>
  payloads.map((payload) => `${JSON.stringify({ timestamp: NOW, payload })}\n`).join('');

function setUp() {
  const home = ownFolder();
  const path = join(home, `.codex/sessions/2026/12/27/rollout-2026-12-27T00-00-00-${THREAD}.jsonl`);
  mkdirSync(dirname(path), { recursive: true });
  return { home, path, read: (since = 0, thread = THREAD) => omittedCommands({ HOME: home }, thread, since) };
}

test('finds the failed commands of the last turn that have no event', async () => {
  const { path, read } = setUp();
  const earlier = [STARTED, call('touch earlier'), exit(1)];
  const others = [call('touch slow'), REPORTED, exit(1), call('cat log'), exit(0, exit(1).output)];
  writeFileSync(path, `${linesOf([...earlier, STARTED, ...others])}{"cut\n${linesOf(FAILED)}`);
  expect(await read()).toEqual([{ id: 'c', command: 'touch a', exitCode: 1, output: 'Read-only file system\n' }]);
  expect(await read(Date.parse(NOW) + 1)).toEqual([]);
});

test('finds nothing without a regular session file', async () => {
  const { home, path, read } = setUp();
  expect([await read(), await read(0, ''), await read(0, '../other')]).toEqual([[], [], []]);
  writeFileSync(join(home, 'other'), linesOf(FAILED));
  symlinkSync(join(home, 'other'), path);
  expect(await read()).toEqual([]);
});
