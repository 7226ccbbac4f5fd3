import { describe, expect, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { AgentRounds } from '#work/attempt/worker/agent-rounds.ts';
import type { Execution } from '#work/executors/port.ts';
import {
  agent,
  line,
  openGarden,
  type Step,
  USAGE,
  WORK,
} from '../../../../../support/executors/agent-cli/claude-code/stand-in.ts';
import { executionOf } from '../../../../../support/executors/execution.ts';
import { processesWith } from '../../../../../support/processes.ts';

describe('a session', () => {
  const interrupted: readonly Step[] = [...WORK.slice(0, 4), { killed: 'SIGKILL' }];
  const resumed: readonly Step[] = WORK.slice(4);

  test('is saved after each turn', async () => {
    const { execute, saved } = openGarden();
    await execute({ begun: interrupted });
    expect(saved).toMatchObject([{ turn: 1, usage: { turns: 1, inputTokens: 10, costMicros: 0 } }]);
  });

  test('is gone on with by the next attempt', async () => {
    const garden = openGarden();
    await garden.execute({ begun: interrupted });
    const more = [line.said('m2', [line.call('Edit', { file_path: 'roses' })]), line.answered];
    expect(await garden.execute({ resumed: [...more, ...resumed] })).toMatchObject({ outcome: 'completed' });
    expect(garden.saved.map(({ turn }) => turn)).toEqual([1, 2]);
    const [first, second] = garden.calls();
    const id = first?.args.find((arg) => arg.startsWith('--session-id='))?.split('=')[1];
    expect(second?.args).toContain(`--resume=${id}`);
    expect(second?.stdin).toContain('You were interrupted.');
  });

  test('learns from the prompt what its first system prompt has not', async () => {
    const garden = openGarden();
    await garden.execute({ begun: interrupted });
    const changed = { instanceId: 'gardener-3', attempt: 2, fence: 29 };
    await garden.execute({ resumed }, changed);
    expect(garden.calls()[1]?.stdin).toMatch(/You are gardener-3,.*task roses, attempt 2, fence 29\..*^task: /ms);
  });

  test('counts the cost of its earlier processes once, which the client includes in its total', async () => {
    const garden = openGarden();
    const spent = { ...NO_USAGE, costMicros: 1_000_000 };
    await garden.execute({ begun: interrupted }, { budget: { spent } });
    const again = { ...spent, costMicros: 1_250_000 };
    const total = line.result({ total_cost_usd: 0.4 });
    expect(await garden.execute({ resumed: [total] }, { budget: { spent: again } })).toMatchObject({
      usage: { costMicros: 150_000 },
    });
  });

  test('counts that cost once after a retry has renewed the budget', async () => {
    const garden = openGarden();
    const retriedAt = (costMicros: number) => ({ spentBeforeRetry: { ...NO_USAGE, costMicros } });
    await garden.execute({ begun: interrupted }, retriedAt(1_000_000));
    const end = await garden.execute({ resumed: [line.result({ total_cost_usd: 0.4 })] }, retriedAt(1_250_000));
    expect(end.usage?.costMicros).toBe(150_000);
  });

  test('does not take the cost of a call outside the conversation for its own', async () => {
    const garden = openGarden();
    const totals = [0.25, 0.4, 0.5];
    const execute = (call: Execution) => {
      const steps = [...WORK.slice(0, -1), line.result({ total_cost_usd: totals.shift() })];
      return garden.execute({ begun: steps, resumed: steps }, { budget: call.budget, checkpoint: call.checkpoint });
    };
    const checkpoint = { load: async () => garden.saved.at(-1), save: async (turn) => void garden.saved.push(turn) };
    const nothing = () => undefined;
    const lease = { inbox: { take: nothing, confirm: nothing, notes: () => [] }, takeComments: nothing } as never;
    const rounds = new AgentRounds({ execute }, executionOf({ checkpoint }), { lease, isSteerable: false });
    const first = await rounds.run();
    const aside = { ...first, usage: { ...NO_USAGE, costMicros: 100_000 } };
    await rounds.callAside({ execute: async () => aside }, executionOf({}));
    expect((await rounds.run('Resolve the conflict.')).usage?.costMicros).toBe(500_000);
    expect((await rounds.run('Repair the test.')).usage?.costMicros).toBe(600_000);
  });

  test('leaves out the estimated cost of a model without a price', async () => {
    const model = { costBasis: 'unknown', costUSD: 0.3, inputTokens: 5, outputTokens: 2 };
    const modelUsage = { made: { ...model, cacheReadInputTokens: 0, cacheCreationInputTokens: 0 } };
    const result = line.result({ total_cost_usd: 0.4, modelUsage });
    expect((await openGarden().execute({ begun: [result] })).usage).toMatchObject({
      costMicros: 100_000,
      unpricedTokens: 7,
    });
  });

  test('is gone on with after the name of the host has changed', async () => {
    const garden = openGarden();
    await garden.execute({ begun: interrupted });
    const [turn] = garden.saved.splice(0);
    if (turn === undefined) throw new Error('no turn was saved');
    const saved = new TextDecoder().decode(turn.state).replace(/"host":"[^"]*"/, '"host":"elsewhere"');
    garden.saved.push({ ...turn, state: new TextEncoder().encode(saved) });
    await garden.execute({ begun: WORK, resumed: WORK });
    expect(garden.calls()[1]?.args[3]).toMatch(/^--resume=/);
  });

  test('that is gone is begun anew', async () => {
    const garden = openGarden();
    await garden.execute({ begun: interrupted });
    const { hearAll, said } = listening();
    const elsewhere = garden.saved.map((turn) => ({ ...turn, state: withOtherSession(turn.state) }));
    const end = await garden.execute(
      { begun: WORK },
      { checkpoint: { load: async () => elsewhere.at(-1), save: async () => undefined }, onOutput: hearAll },
    );
    expect(end).toMatchObject({ outcome: 'completed', output: 'The roses are pruned.' });
    expect(said()).toContain('the session of the previous attempt no longer exists; starting a new session\n');
    expect(garden.calls().map(({ args }) => args[3]?.split('=')[0])).toEqual([
      '--session-id',
      '--resume',
      '--session-id',
    ]);
  });

  test.each<{ why: string; changed: object }>([
    { why: 'of another folder', changed: { cwd: '/elsewhere' } },
    { why: 'of another account', changed: { configFolder: '/elsewhere' } },
    { why: 'of another executor', changed: { executor: 'claude' } },
    { why: 'of another agent', changed: { agent: 'another' } },
    { why: 'that is an option', changed: { sessionId: '--dangerously-skip-permissions' } },
  ])('$why is not gone on with', async ({ changed }) => {
    const garden = openGarden();
    await garden.execute({ begun: interrupted });
    const [turn] = garden.saved.splice(0);
    if (turn === undefined) throw new Error('no turn was saved');
    const state = { ...(JSON.parse(new TextDecoder().decode(turn.state)) as object), ...changed };
    garden.saved.push({ ...turn, state: new TextEncoder().encode(JSON.stringify(state)) });
    expect(await garden.execute({ begun: WORK })).toMatchObject({ outcome: 'completed' });
    expect(garden.calls()[1]?.args[3]).toMatch(/^--session-id=/);
  });

  test('whose state is no text of ours is not gone on with', async () => {
    const garden = openGarden();
    const state = new Uint8Array([0xff, 0x00, 0x7b]);
    garden.saved.push({ turn: 3, usage: USAGE, state });
    expect(await garden.execute({ begun: WORK })).toMatchObject({ outcome: 'completed' });
  });

  test.each([
    { why: 'the lease lost', code: 'STALE_FENCE' },
    { why: 'the budget used up', code: 'BUDGET_EXHAUSTED' },
  ] as const)('ends at once when a save finds $why', async ({ code }) => {
    const garden = openGarden();
    const lost = async (): Promise<never> => {
      throw new SwarmError(code, 'the work ends here');
    };
    const end = await garden.execute(
      { begun: [...WORK.slice(0, 4), { hang: true }] },
      { checkpoint: { load: async () => undefined, save: lost } },
    );
    expect(end).toMatchObject({ outcome: 'cancelled' });
    expect(processesWith(garden.folder)).toEqual([]);
  });

  test('goes on when a save fails for another reason, and says so', async () => {
    const { hearAll, said } = listening();
    const busy = async (): Promise<never> => {
      throw new SwarmError('NO_QUORUM', 'no majority');
    };
    const checkpoint = { load: async () => undefined, save: busy };
    expect(await openGarden().execute({ begun: WORK }, { checkpoint, onOutput: hearAll })).toMatchObject({
      outcome: 'completed',
    });
    expect(said()).toContain('failed to save turn 1: no majority\n');
  });

  test('ends when its tokens are used up', async () => {
    const garden = openGarden();
    const begun: readonly Step[] = [...WORK.slice(0, 5), { hang: true }];
    expect(
      await garden.execute({ begun }, { budget: { maxTokens: 700, spent: { ...NO_USAGE, inputTokens: 500 } } }),
    ).toMatchObject({
      outcome: 'failed',
      reason: '770 of 700 tokens are used up',
      code: 'BUDGET',
      next: 'park',
    });
  });

  test('may spend what earlier attempts have left', async () => {
    const garden = openGarden();
    const budget = { maxCostMicros: 2_000_000, spent: { ...NO_USAGE, costMicros: 500_000 } };
    await garden.execute({ begun: WORK }, { budget, maxTurns: 7, model: 'opus', agent: agent({ model: ['haiku'] }) });
    expect(garden.calls()[0]?.args).toEqual(
      expect.arrayContaining(['--max-budget-usd=1.5', '--max-turns=7', '--model=opus']),
    );
  });
});

function listening(): { hearAll(text: string): void; said(): string } {
  let heard = '';
  return {
    hearAll: (text) => {
      heard += text;
    },
    said: () => heard,
  };
}

function withOtherSession(state: Uint8Array): Uint8Array {
  const saved = JSON.parse(new TextDecoder().decode(state)) as object;
  const sessionId = '00000000-0000-4000-8000-000000000000';
  return new TextEncoder().encode(JSON.stringify({ ...saved, sessionId }));
}
