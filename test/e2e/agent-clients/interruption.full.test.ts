import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createClientExecutor } from '#work/executors/agent-cli/executor.ts';
import { executionOf } from '../../support/executors/execution.ts';
import { ownFolder } from '../../support/shell/playground.ts';
import { startModelApi, type Turn } from './model-api.ts';
import { CODEX, GEMINI, OPENCODE } from './scripted-clients.ts';

// An abort ends the client with the same signal as a timeout, but at a known point.
test.each([CODEX, GEMINI, OPENCODE])(
  '$client.title remembers the steps of terminated calls, in overtime and in the next attempt',
  async ({ client, configure, format, write }) => {
    const [home, cwd] = [ownFolder(), ownFolder()];
    execFileSync('git', ['init', '--quiet', cwd]);
    let stop = new AbortController();
    const turns: Turn[] = [];
    const api = await startModelApi(format, async () => {
      const turn = turns.shift();
      if (turn === undefined) stop.abort();
      return turn ?? new Promise(() => undefined);
    });
    const environment = { PATH: process.env.PATH ?? '', HOME: home };
    const { execute } = createClientExecutor(client, { environment: { ...environment, ...configure(api, home) } });
    const execution = executionOf({
      prompt: 'plant',
      cwd,
      worktree: { verify: 'true' },
      environment,
      timeoutMs: 120_000,
    });

    for (const [file, overtime] of [
      ['tulips', {}],
      ['lilies', { isRepeated: true }],
    ] as const) {
      stop = new AbortController();
      turns.push(write(join(cwd, file), 'planted'), write(join(cwd, file), 'watered'));
      expect(await execute({ ...execution, ...overtime, signal: stop.signal })).toMatchObject({ outcome: 'cancelled' });
    }
    turns.push({ says: 'DONE' });
    expect(await execute({ ...execution, attempt: 2 })).toMatchObject({ outcome: 'completed' });
    expect(api.requests.at(-1)).toMatch(/planted.*watered.*planted.*watered/s);
  },
);
