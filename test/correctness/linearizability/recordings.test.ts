import { describe, expect, test } from 'vitest';
import { createRandom } from '#consensus/raft/random.ts';
import { isLinearizable, partition } from '../../support/simulation/linearizability.ts';
import {
  KEYED_STRING,
  parseKeyedHistory,
  parseRegisterHistory,
  REGISTER,
} from '../../support/simulation/recorded-history.ts';

/** Turns events of the form `process type operation value` into a Jepsen log. */
function registerLog(events: readonly string[]): string {
  const lines = events.map((event) => {
    const [process, type, operation, ...value] = event.split(' ');
    return `INFO  jepsen.util - ${process}\t:${type}\t:${operation}\t${value.join(' ') || 'nil'}`;
  });
  return ['INFO  jepsen.core - a line that is not an operation', ...lines, ''].join('\n');
}

/** Turns events of the form `process type operation key value` into the log of a key-value store. */
function keyedLog(events: readonly string[]): string {
  const lines = events.map((event) => {
    const [process, type, operation, key, ...words] = event.split(' ');
    const value = type === 'invoke' && operation === 'get' ? 'nil' : `"${words.join(' ')}"`;
    return `{:process ${process}, :type :${type}, :f :${operation}, :key "${key}", :value ${value}}\n`;
  });
  return lines.join('');
}

const verdictOf = (events: readonly string[]): boolean =>
  isLinearizable(REGISTER, parseRegisterHistory(registerLog(events)));

describe('the log of a register', () => {
  const written = '0 invoke write 1; 0 ok write 1';

  test.each([
    {
      why: 'a read sees a completed swap',
      events: `${written}; 1 invoke cas [1 2]; 1 ok cas [1 2]; 2 invoke read; 2 ok read 2`,
      linearizable: true,
    },
    {
      why: 'a read misses a completed swap',
      events: `${written}; 1 invoke cas [1 2]; 1 ok cas [1 2]; 2 invoke read; 2 ok read 1`,
      linearizable: false,
    },
    {
      why: 'two concurrent swaps of one value both succeed',
      events: `${written}; 1 invoke cas [1 2]; 2 invoke cas [1 3]; 1 ok cas [1 2]; 2 ok cas [1 3]`,
      linearizable: false,
    },
    {
      why: 'concurrent swaps take effect in the opposite order of their responses',
      events: `${written}; 1 invoke cas [2 3]; 2 invoke cas [1 2]; 1 ok cas [2 3]; 2 ok cas [1 2]`,
      linearizable: true,
    },
    {
      why: 'a failed swap has no effect',
      events: `${written}; 1 invoke cas [4 2]; 1 fail cas [4 2]; 1 invoke read; 1 ok read 1`,
      linearizable: true,
    },
    {
      why: 'a read sees a failed write',
      events: '0 invoke write 1; 0 fail write 1; 1 invoke read; 1 ok read 1',
      linearizable: false,
    },
    {
      why: 'a write takes effect after it timed out',
      events: '0 invoke write 1; 0 info write :timed-out; 1 invoke read; 1 ok read nil; 1 invoke read; 1 ok read 1',
      linearizable: true,
    },
    {
      why: 'a write that timed out is seen and then disappears',
      events: '0 invoke write 1; 0 info write :timed-out; 1 invoke read; 1 ok read 1; 1 invoke read; 1 ok read nil',
      linearizable: false,
    },
    {
      why: 'a write is still open at the end of the log',
      events: '0 invoke write 1; 1 invoke read; 1 ok read 1',
      linearizable: true,
    },
    {
      why: 'a read sees a write that starts later',
      events: `1 invoke read; 1 ok read 1; ${written}`,
      linearizable: false,
    },
  ])('$why: $linearizable', ({ events, linearizable }) => {
    expect(verdictOf(events.split('; '))).toBe(linearizable);
  });

  test.each([
    { events: ['0 invoke read', '0 invoke read'], error: 'line 2: process 0 calls twice' },
    { events: ['3 ok read 1'], error: 'line 1: process 3 has no open call' },
  ])('is rejected: $error', ({ events, error }) => {
    expect(() => verdictOf(events)).toThrow(error);
  });
});

/**
 * Five clients use a correct register: each call is invoked, takes effect and returns in three separate steps. One
 * response in twenty is lost, and that client continues as a new process. All written values are different.
 */
function simulateRegister(seed: number): string[] {
  const random = createRandom(seed);
  const events: string[] = [];
  let value = 'nil';
  let written = 0;

  function* call(process: number, isLost: boolean): Generator<void> {
    const operation = ['read', 'write', 'cas'][Math.floor(random() * 3)];
    const [from, to] = [value, String(++written)];
    const argument = operation === 'cas' ? `[${from} ${to}]` : to;
    events.push(`${process} invoke ${operation} ${operation === 'read' ? 'nil' : argument}`);
    yield;
    const isOk = operation !== 'cas' || value === from;
    if (isOk && operation !== 'read') value = to;
    const response = `${isOk ? 'ok' : 'fail'} ${operation} ${operation === 'read' ? value : argument}`;
    yield;
    events.push(`${process} ${isLost ? `info ${operation} :timed-out` : response}`);
  }

  function* client(first: number): Generator<void> {
    for (let process = first; ;) {
      const isLost = random() < 0.05;
      yield* call(process, isLost);
      if (isLost) process += 5;
      yield;
    }
  }

  const clients = [0, 1, 2, 3, 4].map(client);
  while (events.length < 160) clients[Math.floor(random() * clients.length)]?.next();
  return events;
}

test.each(Array.from({ length: 20 }, (_, at) => at + 1))(
  'the log of five clients of a correct register is linearizable, but not with a stale read: seed %i',
  (seed) => {
    const events = simulateRegister(seed);
    const overwrite = ['900 invoke write 901', '900 ok write 901', '900 invoke write 902', '900 ok write 902'];
    const readOf = (value: string): string[] => [...events, ...overwrite, '900 invoke read', `900 ok read ${value}`];
    expect(parseRegisterHistory(registerLog(events)).length).toBeGreaterThan(40);
    expect(verdictOf(readOf('902'))).toBe(true);
    expect(verdictOf(readOf('901'))).toBe(false);
  },
);

describe('the log of a key-value store', () => {
  const appends = '0 invoke append k a 1; 1 invoke append k b 2; 0 ok append k a 1; 1 ok append k b 2';

  test.each([
    { why: 'a key is empty at first', events: '0 invoke get k; 0 ok get k', verdicts: [true] },
    {
      why: 'concurrent appends take effect in either order',
      events: `${appends}; 2 invoke get k; 2 ok get k b 2a 1`,
      verdicts: [true],
    },
    { why: 'an append is lost', events: `${appends}; 2 invoke get k; 2 ok get k b 2`, verdicts: [false] },
    {
      why: 'an append is applied twice',
      events: `${appends}; 2 invoke get k; 2 ok get k a 1b 2a 1`,
      verdicts: [false],
    },
    {
      why: 'two reads disagree on the order of appends',
      events: `${appends}; 2 invoke get k; 2 ok get k a 1b 2; 2 invoke get k; 2 ok get k b 2a 1`,
      verdicts: [false],
    },
    {
      why: 'a put replaces all appends',
      events: `${appends}; 0 invoke put k c; 0 ok put k c; 2 invoke get k; 2 ok get k c`,
      verdicts: [true],
    },
    {
      why: 'keys are checked separately',
      events: '0 invoke put k c; 0 ok put k c; 1 invoke get other; 1 ok get other c',
      verdicts: [true, false],
    },
  ])('$why: $verdicts', ({ events, verdicts }) => {
    const keys = [...partition(parseKeyedHistory(keyedLog(events.split('; ')))).values()];
    expect(keys.map((operations) => isLinearizable(KEYED_STRING, operations))).toEqual(verdicts);
  });
});
