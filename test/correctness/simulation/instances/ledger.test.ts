import { describe, expect, test } from 'vitest';
import type { CommandOf, TaskCommand } from '#domain/commands/command.ts';
import type { ApplyResult } from '#domain/machine/machine.ts';
import { Log } from '../../../support/domain/log.ts';
import { VirtualTime } from '../../../support/simulation/virtual-time.ts';
import { Attempts } from './attempts.ts';
import { Ledger } from './ledger.ts';

/** A log with the task `a`, assigned to `n1`, and a ledger that sees all of it. */
class Swarm {
  readonly time = new VirtualTime();
  readonly log = new Log();
  readonly attempts = new Attempts(
    () => undefined,
    (violation) => {
      throw violation;
    },
  );
  readonly #ledger = new Ledger({ time: this.time, attempts: this.attempts });
  readonly fence: number;

  constructor() {
    this.do({ kind: 'register', instanceId: 'n1', agent: 'any', capabilities: [], capacity: 9, life: 'first' });
    this.do({ kind: 'submit', key: 'k', tasks: [{ id: 'a', run: 'true' }] });
    this.do({ kind: 'assign', assignments: [{ taskId: 'a', instanceId: 'n1' }] });
    this.fence = this.log.index;
  }

  /** Applies a command; `forge` changes what the ledger is told of it. */
  do(
    body: { readonly kind: TaskCommand['kind'] } & Readonly<Record<string, unknown>>,
    {
      forge = (told: ApplyResult) => told,
      session = undefined as { id: string; sequence: number; ack: number } | undefined,
    } = {},
  ): void {
    const told = forge(this.log.apply(body, session));
    const entry = this.log.entries.at(-1);
    if (entry !== undefined) this.#ledger.onApplied(entry, told, this.log.machine);
  }

  get held() {
    return { taskId: 'a', fence: this.fence };
  }
}

const ended: ApplyResult['events'][number] = {
  type: 'task',
  taskId: 'a',
  from: 'assigned',
  to: 'queued',
  agent: 'n1',
  fence: 3,
  reason: '',
} as const;

describe('the ledger detects', () => {
  test.each<{ why: string; property: string; act: (swarm: Swarm) => void }>([
    {
      why: 'a second lease beside a valid one',
      property: 'One lease a task',
      act: (swarm) => {
        const { held } = swarm;
        // The ledger does not hear that the first one ended.
        swarm.do({ kind: 'release', ...held, reason: '' }, { forge: ({ result }) => ({ result, events: [] }) });
        swarm.do({ kind: 'assign', assignments: [{ taskId: 'a', instanceId: 'n1' }] });
      },
    },
    {
      why: 'a lease that ends too early',
      property: 'Leases last',
      act: (swarm) => swarm.do({ kind: 'expire', ...swarm.held, renewedAt: swarm.fence }),
    },
    {
      why: 'a report under another fence',
      property: 'Fenced reports',
      act: (swarm) => {
        const report = { kind: 'release', taskId: 'a', fence: 99, reason: '' } satisfies CommandOf<'release'>;
        const forge = ({ result }: ApplyResult): ApplyResult => ({ result, events: [ended] });
        swarm.log.ok({ kind: 'release', ...swarm.held, reason: '' });
        swarm.do(report, { forge });
      },
    },
    {
      why: 'a completion without work',
      property: 'Done is proven',
      act: (swarm) => swarm.do({ kind: 'complete', ...swarm.held, output: '', hooks: [] }),
    },
    {
      why: 'a repeated command that takes effect again',
      property: 'Exactly once',
      act: (swarm) => {
        const forge = ({ result }: ApplyResult): ApplyResult => ({ result, events: [{ type: 'resumed' }] });
        const session = { id: 's', sequence: 1, ack: 1 };
        for (let times = 0; times < 2; times++) swarm.do({ kind: 'pause', reason: 'lunch' }, { forge, session });
      },
    },
  ])('$why: $property', ({ act, property }) => {
    const swarm = new Swarm();
    expect(() => act(swarm)).toThrow(property);
  });

  test('nothing when a command is repeated that was above the level of the log at first', () => {
    const swarm = new Swarm();
    const session = { id: 's', sequence: 1, ack: 1 };
    const ignored: ApplyResult = { result: { ok: false, code: 'MALFORMED', message: '' }, events: [] };
    const accepted: ApplyResult = { result: { ok: true, value: { paused: true } }, events: [{ type: 'resumed' }] };
    swarm.do({ kind: 'pause', reason: 'lunch' }, { forge: () => ignored, session });
    expect(() => swarm.do({ kind: 'pause', reason: 'lunch' }, { forge: () => accepted, session })).not.toThrow();
  });

  test('nothing where all is well', () => {
    const swarm = new Swarm();
    swarm.do({ kind: 'start', ...swarm.held });
    swarm.attempts.onClaimDone('a', swarm.fence);
    swarm.do({ kind: 'complete', ...swarm.held, output: '', hooks: [] });
    expect(swarm.log.state('a')).toBe('completed');
  });
});
