import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { MAX_OUTPUT_CHARS } from '#base/limits/tasks.ts';
import { hearing, ownFolder } from '../../../support/shell/playground.ts';
import { hook } from './hook-runs.ts';

describe('the scripts of one phase', () => {
  test('run in order, each in its own shell', async () => {
    const { outcome, exitCode, reason, stdout, stderr } = await hook([
      'x=1; cd /usr; echo one',
      `pwd; echo "\${x:-gone}" >&2`,
    ]);
    expect({ outcome, exitCode, reason }).toEqual({ outcome: 'succeeded', exitCode: 0, reason: undefined });
    expect({ stdout, stderr }).toEqual({ stdout: 'one\n/\n', stderr: 'gone\n' });
  });

  test('stop at the first failure, and report it', async () => {
    const cwd = ownFolder();
    const report = await hook(['echo one', 'echo two; exit 3', 'touch three'], { cwd });
    expect(report).toMatchObject({ phase: 'pre', outcome: 'failed', exitCode: 3, reason: 'exit code 3' });
    expect(report.stdout).toBe('one\ntwo\n');
    expect(readdirSync(cwd)).toEqual([]);
  });

  test('succeed if there are none', async () => {
    expect(await hook([])).toMatchObject({
      outcome: 'succeeded',
      exitCode: 0,
      scriptHashes: [],
      stdout: '',
      stderr: '',
    });
  });

  test('are reported by their hashes, as far as they were started', async () => {
    const { scriptHashes } = await hook(['echo "ß 🗳"\n', 'exit 3', 'true']);
    expect(scriptHashes).toEqual(
      ['echo "ß 🗳"\n', 'exit 3'].map((script) => createHash('sha256').update(script).digest('hex')),
    );
  });

  test('share one output limit', async () => {
    const { stderr, stdout } = await hook(['seq 1 30000', 'seq 1 30000; echo last']);
    expect(stdout.length).toBeLessThanOrEqual(MAX_OUTPUT_CHARS);
    expect(stdout.endsWith('30000\nlast\n')).toBe(true);
    expect(readFileSync(/\[more output: (.*)\]/.exec(stderr)?.[1] ?? '', 'utf8')).toMatch(/^1\n2\n.*\nlast\n$/s);
  });

  test('share one timeout', async () => {
    const cwd = ownFolder();
    // Each script is within the timeout, both together are not.
    const report = await hook(['sleep 0.6', 'sleep 0.6', 'touch three'], { cwd, timeoutMs: 1_000 });
    expect(report).toMatchObject({
      outcome: 'timed-out',
      exitCode: undefined,
      reason: 'timed out after 1000 ms',
    });
    expect(existsSync(join(cwd, 'three'))).toBe(false);
  });

  test('report the signal that ended them', async () => {
    const report = await hook('kill -s KILL $$');
    expect(report).toMatchObject({ outcome: 'failed', exitCode: undefined, reason: 'killed by SIGKILL' });
  });

  test('report why they could not start', async () => {
    const cwd = join(ownFolder(), 'gone');
    const report = await hook('true', { cwd });
    expect(report).toMatchObject({
      outcome: 'failed',
      exitCode: undefined,
      reason: expect.stringContaining(cwd),
    });
  });

  test('are cancelled with the task', async () => {
    const cwd = ownFolder();
    const controller = new AbortController();
    const { heard, onOutput } = hearing('ready');
    const running = hook(['echo ready; sleep 1000', 'touch two'], {
      cwd,
      onOutput,
      signal: controller.signal,
    });
    await heard;
    controller.abort();
    expect(await running).toMatchObject({
      outcome: 'cancelled',
      reason: 'the task was cancelled or its lease was lost',
    });
    expect(readdirSync(cwd)).toEqual([]);
  });
});
