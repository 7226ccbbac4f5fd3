import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { createClientExecutor } from '#work/executors/agent-cli/executor.ts';
import type { Execution, ExecutionResult } from '#work/executors/port.ts';
import { executionOf, MemoryCheckpoint } from '../../support/executors/execution.ts';
import { ownFolder } from '../../support/shell/playground.ts';
import { type ModelApi, startModelApi, type Turn } from './model-api.ts';
import { CODEX, GEMINI, OPENCODE, type ScriptedClient } from './scripted-clients.ts';

interface Setup {
  readonly api: ModelApi;
  /** A worktree of its own. */
  readonly folder: string;
  execute(changed?: Partial<Execution>): Promise<ExecutionResult>;
}

async function setUpClient(
  { client, configure, format }: Omit<ScriptedClient, 'limit'>,
  turns: (folder: string) => readonly Turn[],
  place: Pick<Execution, 'worktree'> = { worktree: { verify: 'true' } },
): Promise<Setup> {
  const top = ownFolder();
  const [home, folder] = [join(top, 'home'), join(top, 'tree')];
  for (const path of [home, folder]) mkdirSync(path);
  execFileSync('git', ['init', '--quiet', '--initial-branch=raft/one/task/roses', folder]);
  const api = await startModelApi(format, turns(folder));
  const executor = createClientExecutor(client, { environment: { PATH: process.env.PATH, ...configure(api, home) } });
  const checkpoint = new MemoryCheckpoint();
  const environment = { PATH: process.env.PATH ?? '', HOME: home };
  const execution = { prompt: 'prune', cwd: folder, ...place, checkpoint, environment };
  return { api, folder, execute: (changed = {}) => executor.execute(executionOf({ ...execution, ...changed })) };
}

const CUT_OFF = { outcome: 'failed', code: 'MAX_TOKENS', next: 'retry' };

describe.each([
  { ...CODEX, reply: { says: 'watered, too' }, end: { outcome: 'completed', output: 'watered, too' } },
  // It takes seconds to start, so its second call also covers an answer that is cut off after 5,000 thinking tokens.
  { ...GEMINI, reply: { cutOff: 'watered' }, end: { ...CUT_OFF, usage: { outputTokens: 5_010 } } },
])('$client.title', ({ reply, end, ...one }) => {
  test('edits its worktree and nothing outside, and continues its session', async () => {
    const { api, execute, folder } = await setUpClient(one, (tree) => [
      one.write(join(tree, 'roses'), 'pruned'),
      // Not in the temporary folder, where commands may write.
      one.write('/var/raft-manager-test', 'outside'),
      { says: 'pruned' },
      reply,
    ]);
    const first = await execute();
    expect(first).toMatchObject({ outcome: 'completed', output: 'pruned', usage: { inputTokens: 300 } });
    expect(readFileSync(join(folder, 'roses'), 'utf8').trim()).toBe('pruned');
    expect(existsSync('/var/raft-manager-test')).toBe(false);
    const followUp = 'the roses are dry';
    const spent = first.usage === undefined ? {} : { budget: { spent: first.usage } };
    const second = await execute({ followUp, ...spent });
    expect(second).toMatchObject(end);
    expect(second.usage?.inputTokens).toBe(100);
    const last = api.requests.at(-1) ?? '';
    expect(last).toContain(followUp);
    expect(last).toContain('You look after roses.');
  });

  test('puts its account on hold at a usage limit', async () => {
    const { execute } = await setUpClient(one, () => [one.limit]);
    expect(await execute()).toMatchObject({ outcome: 'failed', code: 'USAGE_LIMIT', hold: { code: 'USAGE_LIMIT' } });
  });
});

test('Codex fails at an answer that is cut off, and a note says why', async () => {
  const { execute } = await setUpClient(CODEX, () => [{ cutOff: 'First I will' }]);
  const notes: string[] = [];
  const swarm = { ...executionOf({}).swarm, note: async (text: string) => void notes.push(text) };
  expect(await execute({ swarm })).toMatchObject(CUT_OFF);
  expect(notes).toEqual([expect.stringContaining('smaller steps')]);
});

test('OpenCode continues after an answer that is cut off, and pauses when it is throttled', async () => {
  const throttled = { status: 429, error: { message: 'Too many tokens, please wait before trying again.' } };
  const turns = [{ cutOff: 'First I will' }, ...Array.from({ length: 20 }, () => throttled)];
  // In a worktree each call would start the client twice, to read its permissions.
  const { api, execute } = await setUpClient(OPENCODE, () => turns, {});
  expect(await execute()).toMatchObject({ ...CUT_OFF, usage: { outputTokens: 5_010 } });
  expect(await execute({ attempt: 2 })).toMatchObject({ code: 'RATE_LIMITED', hold: { code: 'USAGE_LIMIT' } });
  expect(api.requests[1]).toContain('First I will');
});

test('Codex says when its limit ends, whatever the time zone', async () => {
  const resetMinute = Math.floor(Date.now() / 60_000) + 120;
  const error = { type: 'usage_limit_reached', message: 'all used', resets_at: resetMinute * 60 + 30 };
  const { execute } = await setUpClient(CODEX, () => [{ status: 429, error }]);
  const environment = { PATH: process.env.PATH ?? '', HOME: '/', TZ: 'Asia/Tokyo' };
  const { hold } = await execute({ environment });
  // The client omits the seconds, so the time is rounded up.
  expect(hold?.until).toBe((resetMinute + 1) * 60_000);
});
