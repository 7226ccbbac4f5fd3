import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { encodeEnvelope } from '#consensus/tasks/commands/codec.ts';
import { LATEST_LEVEL } from '#consensus/tasks/commands/level.ts';
import { parseCommand } from '#consensus/tasks/commands/schema.ts';
import { admitDuringUpgrade, operationsInFlight } from '#consensus/tasks/machine/upgrade.ts';
import { LevelRaiser, type LevelRaiserOptions } from '#swarm/server/level-raiser.ts';
import { overviewOf } from '#swarm/server/queries.ts';
import { Log } from '../../../support/tasks/log.ts';

const MINUTE = 60_000;
const encoded = (body: object): Uint8Array => encodeEnvelope({ at: 1, body: parseCommand(body) });
const claimOf = (taskId: string) =>
  ({ kind: 'claim', requestId: taskId, claimant: { id: 'me', capabilities: [] }, taskId }) as const;

class Swarm extends Log {
  commonLevel: number | undefined = LATEST_LEVEL;
  unapplied: readonly Uint8Array[] = [];
  raiser = this.elect();

  constructor(level = LATEST_LEVEL - 1) {
    super();
    this.ok({ kind: 'raise-level', level });
    this.submit('a', 'b', 'c');
  }

  elect(): LevelRaiser {
    const options: LevelRaiserOptions = {
      machine: this.machine,
      catchUp: async () => true,
      commonLevel: () => this.commonLevel,
      propose: async (command, condition) =>
        condition?.(this.unapplied) !== false && this.append(encoded(command)).result.ok,
    };
    return new LevelRaiser(options, () => undefined);
  }

  /** The decision once the requests of a first step are answered. */
  async advance(now = 0): Promise<'assign' | 'hold'> {
    this.raiser.advance(now);
    await nextTurn();
    const decision = this.raiser.advance(now);
    await nextTurn();
    return decision;
  }

  get upgrade() {
    return overviewOf(this.machine, 0).upgrade;
  }
}

/** `a` was running when the last member was upgraded, and has ended while `b` is running. */
async function draining() {
  const swarm = new Swarm();
  const first = swarm.claim('a');
  await swarm.advance();
  const { fence } = swarm.ok(claimOf('b'));
  swarm.ok({ kind: 'complete', taskId: 'a', fence: first });
  expect(await swarm.advance()).toBe('hold');
  return { fence, swarm };
}

test.each(Array.from({ length: LATEST_LEVEL - 1 }, (_, at) => at + 1))(
  'level %i lasts as long as a claim, which holds no other task back',
  async (level) => {
    const swarm = new Swarm(level);
    const fence = swarm.claim('a');
    expect([await swarm.advance(), await swarm.advance(1_000 * MINUTE)]).toEqual(['assign', 'assign']);
    expect(swarm.machine.level).toBe(level);
    swarm.ok({ kind: 'complete', taskId: 'a', fence });
    expect(await swarm.advance()).toBe('assign');
    expect([swarm.machine.level, swarm.upgrade]).toEqual([LATEST_LEVEL, undefined]);
  },
);

test('a merge queue is in flight while it has a holder', () => {
  const swarm = new Swarm(LATEST_LEVEL);
  const head = 'a'.repeat(40);
  swarm.submit({ id: 'd', worktree: { run: 'tasks', base: head } });
  const task = { taskId: 'd', fence: swarm.claim('d') };
  swarm.ok({ kind: 'start-queue', queue: 'tasks', head, task });
  swarm.ok({ kind: 'release', ...task });
  expect(operationsInFlight(swarm.machine)).toEqual([]);
  swarm.ok({ kind: 'take-queue', queue: 'tasks', holder: 'me' });
  expect(operationsInFlight(swarm.machine)).toMatchObject([{ name: 'merge queue tasks' }]);
});

test.each([
  { command: claimOf('a'), isRaised: false },
  { command: { kind: 'assign', assignments: [{ taskId: 'a', instanceId: 'n1' }] }, isRaised: false },
  { command: { kind: 'take-queue', queue: 'tasks', holder: 'n1' }, isRaised: false },
  { command: { kind: 'session-open', sessionId: 's' }, isRaised: true },
])('behind an unapplied $command.kind, the level is raised: $isRaised', async ({ command, isRaised }) => {
  const swarm = new Swarm();
  swarm.unapplied = [encoded(command)];
  await swarm.advance();
  expect(swarm.machine.level === LATEST_LEVEL).toBe(isRaised);
});

describe('a swarm whose tasks overlap', () => {
  test('starts no task until it has the level, and says why', async () => {
    const { fence, swarm } = await draining();
    const send = (body: object) => {
      const admitted = admitDuringUpgrade(swarm.machine, encoded(body));
      return 'ok' in admitted ? admitted : swarm.append(admitted).result;
    };
    expect(swarm.upgrade).toEqual({ level: LATEST_LEVEL, isDraining: true, waitsFor: ['task b'] });
    expect(send(claimOf('c'))).toMatchObject({ code: 'PAUSED', message: expect.stringContaining('to upgrade') });
    expect(send(claimOf('b'))).toMatchObject({ value: { fence } });
    send({ kind: 'complete', taskId: 'b', fence, claimNext: { capabilities: [] } });
    expect(await swarm.advance()).toBe('assign');
    expect(swarm.machine.level).toBe(LATEST_LEVEL);
    expect(send(claimOf('c'))).toMatchObject({ ok: true });
  });

  test('keeps draining under another coordinator', async () => {
    const { swarm } = await draining();
    swarm.raiser = swarm.elect();
    expect(await swarm.advance()).toBe('hold');
  });

  test('works on if a member is out of reach', async () => {
    const { swarm } = await draining();
    swarm.commonLevel = undefined;
    expect([await swarm.advance(), swarm.upgrade]).toEqual(['assign', undefined]);
  });

  test('works on if a task outlasts the drain, and drains twice as long after it', async () => {
    const { fence, swarm } = await draining();
    expect([await swarm.advance(10 * MINUTE), swarm.upgrade?.isDraining]).toEqual(['assign', false]);
    swarm.claim('c');
    swarm.ok({ kind: 'complete', taskId: 'b', fence });
    expect([await swarm.advance(11 * MINUTE), await swarm.advance(30 * MINUTE)]).toEqual(['hold', 'hold']);
    expect(await swarm.advance(31 * MINUTE)).toBe('assign');
  });
});
