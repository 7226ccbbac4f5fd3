import { spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';
import { stagesOf } from '#runs/prepare/plan.ts';
import { says, use, wants } from '../../support/anthropic-api/script.ts';
import { type Step, startClaudeApi } from '../../support/anthropic-api/server.ts';
import { ROOT } from '../../support/process/harness.ts';
import { waitFor } from '../../support/waits.ts';

/** Runs an example as its header says, but without npx. `left` has the temporary files that remain. */
async function runExample(name: string, env: NodeJS.ProcessEnv = {}) {
  const temporary = mkdtempSync(join(tmpdir(), 'raft-manager-test-'));
  onTestFinished(() => rmSync(temporary, { recursive: true, force: true }));
  const { PATH, HOME } = process.env;
  const child = spawn(process.execPath, ['--import', 'tsx', `examples/${name}.ts`], {
    cwd: ROOT,
    env: { PATH, HOME, TMPDIR: temporary, ...env },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  onTestFinished(() => {
    child.kill('SIGKILL');
  });
  const ended = new Promise<number | null>((resolve) => child.once('close', resolve));
  const [stdout, stderr] = await waitFor(
    () => `the exit of examples/${name}.ts`,
    Promise.all([buffer(child.stdout), buffer(child.stderr)]),
  );
  const exitCode = await ended;
  const left = readdirSync(temporary).filter((file) => file.startsWith('raft-manager'));
  return {
    exitCode,
    lines: stdout.toString('utf8').trim().split('\n'),
    stderr: stderr.toString('utf8'),
    left,
  };
}

const CLEAN_EXIT = { exitCode: 0, stderr: '', left: [] };

test('run-plan: both tasks are merged and land in main', async () => {
  const { lines, ...end } = await runExample('run-plan');
  expect(end).toEqual(CLEAN_EXIT);
  expect(lines).toEqual([
    'merged greet',
    'merged cli',
    'the run is finished; main has:',
    '  Add a command line',
    '  Add greet()',
    '  Initial commit',
  ]);
});

test('coding-plan: a valid task file, whose tasks are verified and reviewed in worktrees', () => {
  const path = join(ROOT, 'examples/coding-plan.yaml');
  const { defaults, tasks } = parseTaskFile(path, readFileSync(path, 'utf8'));
  expect(stagesOf(tasks)).toEqual([['limiter', 'config'], ['middleware'], ['docs']]);
  expect(defaults).toMatchObject({ workspace: 'worktree', verify: 'npm test', review: {} });
});

test('in-process-swarm: the coordinator stops, and every task is completed once', async () => {
  const { lines, ...end } = await runExample('in-process-swarm');
  expect(end).toEqual(CLEAN_EXIT);
  expect(lines[0]).toMatch(/^raft-manager-\d stopped; \S+ is the coordinator in term \d+$/);
  const rows = lines.slice(1).map((line) => /^(row-\d+) completed: Row \d+ is imported/.exec(line)?.[1]);
  expect(rows).toEqual(Array.from({ length: 12 }, (_, at) => `row-${at + 1}`));
});

test('custom-executor: scripts go to one instance, prompts to the custom executor', async () => {
  const { lines, ...end } = await runExample('custom-executor');
  expect(end).toEqual(CLEAN_EXIT);
  expect(lines).toEqual([
    'shell completed by raft-manager-1: 3',
    expect.stringMatching(/^words completed by counter\.\d+: 4$/),
    expect.stringMatching(/^lines completed by counter\.\d+: 2$/),
    expect.stringMatching(/^other failed by counter\.\d+: unsupported prompt: translate: one$/),
  ]);
});

/** The next response of the model, by the last message. */
const rule: Step = ({ body }) => {
  const last = JSON.stringify(body.messages.at(-1));
  if (last.includes('task rhyme')) return wants(use('finish_task', { result: 'craft' }));
  if (last.includes('task sum')) return wants(use('give_up_task', { reason: 'no abacus' }));
  if (last.includes('no tasks remain')) return says('I rhymed, and could not reckon.');
  return wants(use('next_task', {}));
};

test('anthropic-tool-loop: the model claims every task and reports its result', async () => {
  const api = await startClaudeApi(Array.from({ length: 6 }, () => rule));
  const { lines, ...end } = await runExample('anthropic-tool-loop', {
    ANTHROPIC_BASE_URL: api.url,
    ANTHROPIC_API_KEY: 'a key that is none',
  });
  expect(end).toEqual(CLEAN_EXIT);
  expect(lines).toEqual(['I rhymed, and could not reckon.', 'rhyme completed: craft', 'sum failed: no abacus']);
  expect({ faults: api.faults, stepsLeft: api.stepsLeft }).toEqual({ faults: [], stepsLeft: 0 });
});
