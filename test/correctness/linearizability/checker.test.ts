import { describe, expect, test } from 'vitest';
import { createRandom, type Random } from '#consensus/raft/random.ts';
import { generateHistory } from '../../support/simulation/generated-history.ts';
import { isLinearizable, type Model, type Operation } from '../../support/simulation/linearizability.ts';
import { KEYED_STRING, REGISTER, type RegisterInput } from '../../support/simulation/recorded-history.ts';
import { explainRecords, type Read, type Write } from '../chaos/record-history.ts';

type RegisterOperation = Operation<RegisterInput, string>;

const NEVER = Number.POSITIVE_INFINITY;
const write = (value: string, invokedAt: number, returnedAt: number): RegisterOperation => ({
  input: { kind: 'write', value },
  output: returnedAt === NEVER ? undefined : value,
  invokedAt,
  returnedAt,
});
const readOf = (output: string, invokedAt: number, returnedAt: number): RegisterOperation => ({
  input: { kind: 'read' },
  output,
  invokedAt,
  returnedAt,
});

describe('small histories', () => {
  const rows: { why: string; operations: RegisterOperation[]; linearizable: boolean }[] = [
    { why: 'no operations', operations: [], linearizable: true },
    {
      why: 'a read after a write returns its value',
      operations: [write('1', 0, 1), readOf('1', 2, 3)],
      linearizable: true,
    },
    {
      why: 'a read after an acknowledged write returns the old value',
      operations: [write('1', 0, 1), readOf('nil', 2, 3)],
      linearizable: false,
    },
    {
      why: 'a read during a write may return either value',
      operations: [write('1', 0, 3), readOf('nil', 1, 2)],
      linearizable: true,
    },
    {
      why: 'a read returns the old value after another read returned the new one',
      operations: [write('1', 0, 5), readOf('1', 1, 2), readOf('nil', 3, 4)],
      linearizable: false,
    },
    {
      why: 'an unanswered write may take effect long after its call',
      operations: [write('1', 0, NEVER), readOf('nil', 1, 2), readOf('1', 3, 4)],
      linearizable: true,
    },
    {
      why: 'an unanswered write may have no effect',
      operations: [write('1', 0, NEVER), readOf('nil', 1, 2), readOf('nil', 3, 4)],
      linearizable: true,
    },
    {
      why: 'an unanswered write takes effect at most once',
      operations: [write('1', 0, NEVER), readOf('1', 1, 2), write('2', 3, 4), readOf('1', 5, 6), readOf('2', 7, 8)],
      linearizable: false,
    },
    {
      why: 'a read returns a value that was never written',
      operations: [write('1', 0, 1), readOf('7', 2, 3)],
      linearizable: false,
    },
    {
      why: 'more operations than bits in one word: a read returns the last of 40 writes',
      operations: [...Array.from({ length: 40 }, (_, at) => write(`${at}`, 2 * at, 2 * at + 1)), readOf('39', 90, 91)],
      linearizable: true,
    },
    {
      why: 'more operations than bits in one word: a read returns the first of 40 writes',
      operations: [...Array.from({ length: 40 }, (_, at) => write(`${at}`, 2 * at, 2 * at + 1)), readOf('0', 90, 91)],
      linearizable: false,
    },
  ];
  test.each(rows)('$why: $linearizable', ({ operations, linearizable }) => {
    expect(isLinearizable(REGISTER, operations)).toBe(linearizable);
  });
});

/** Tries every order. */
function hasOrder<State extends string | number, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
  state = model.initial,
): boolean {
  if (operations.every(({ returnedAt }) => returnedAt === NEVER)) return true;
  const firstAnswer = Math.min(...operations.map(({ returnedAt }) => returnedAt));
  return operations.some((operation) => {
    if (operation.invokedAt > firstAnswer) return false;
    const after = model.step(state, operation.input, operation.output);
    const others = operations.filter((other) => other !== operation);
    return after !== undefined && hasOrder(model, others, after);
  });
}

function randomCall(random: Random, at: number): RegisterOperation {
  const value = (): string => `${Math.floor(random() * 3)}`;
  const inputs: readonly RegisterInput[] = [
    { kind: 'read' },
    { kind: 'write', value: value() },
    { kind: 'cas', from: value(), to: value() },
  ];
  const input = inputs[Math.floor(random() * inputs.length)] ?? { kind: 'read' };
  const invokedAt = at + random() / 2;
  const isAnswered = random() < 0.8;
  const returnedAt = isAnswered ? invokedAt + random() * 4 : NEVER;
  return { input, output: isAnswered ? value() : undefined, invokedAt, returnedAt };
}

describe('the search agrees with a trial of every order', () => {
  const SEEDS = 400;

  test('for a string, with answers exchanged in half of the histories', () => {
    let linearizable = 0;
    for (let seed = 1; seed <= SEEDS; seed++) {
      const random = createRandom(seed);
      const history = generateHistory({ seed, clients: 4, operations: 7, unanswered: 0.2 });
      const reads = history.filter(({ input, output }) => input.kind === 'get' && output !== undefined);
      const wrong = seed % 2 === 0 ? reads[Math.floor(random() * reads.length)] : undefined;
      const other = history[Math.floor(random() * history.length)]?.output;
      const operations = history.map((one) => (one === wrong && other !== undefined ? { ...one, output: other } : one));
      const expectation = hasOrder(KEYED_STRING, operations);
      expect(isLinearizable(KEYED_STRING, operations), `seed ${seed}`).toBe(expectation);
      if (expectation) linearizable += 1;
    }
    expect(linearizable).toBeGreaterThanOrEqual(SEEDS / 2);
    expect(linearizable).toBeLessThan(SEEDS);
  });

  test('for a register', () => {
    let linearizable = 0;
    for (let seed = 1; seed <= SEEDS; seed++) {
      const random = createRandom(seed);
      const operations = Array.from({ length: 6 }, (_, at) => randomCall(random, at));
      const expectation = hasOrder(REGISTER, operations);
      expect(isLinearizable(REGISTER, operations), `seed ${seed}`).toBe(expectation);
      if (expectation) linearizable += 1;
    }
    expect(linearizable).toBeGreaterThan(SEEDS / 20);
    expect(linearizable).toBeLessThan(SEEDS);
  });
});

test('eight clients of one string: the history is linearizable, and not with one outdated answer', () => {
  const operations = generateHistory({ seed: 7, clients: 8, operations: 500 });
  expect(isLinearizable(KEYED_STRING, operations)).toBe(true);
  const last = operations.findLast(({ input }) => input.kind === 'get');
  const outdated = operations.map((one) => (one === last ? { ...one, output: operations[60]?.output } : one));
  expect(isLinearizable(KEYED_STRING, outdated)).toBe(false);
});

describe('answers about versioned records', () => {
  const written = (version: Write['version'], invokedAt: number, returnedAt: number, over?: number): Write => {
    return { key: 'k', value: `from ${invokedAt}`, expect: over, version, invokedAt, returnedAt };
  };
  const seen = (version: number, value: string | undefined, invokedAt: number, returnedAt: number): Read => {
    return { key: 'k', version, value, invokedAt, returnedAt };
  };
  const first = written(5, 0, 1);

  test.each([
    { why: 'a write and its value', writes: [first], reads: [seen(5, 'from 0', 2, 3)], fault: undefined },
    {
      why: 'an unanswered write that is seen',
      writes: [written(undefined, 0, NEVER)],
      reads: [seen(5, 'from 0', 2, 3)],
    },
    {
      why: 'an unanswered write that is not seen',
      writes: [written(undefined, 0, NEVER)],
      reads: [seen(0, undefined, 2, 3)],
    },
    { why: 'an outdated answer', writes: [first], reads: [seen(0, undefined, 2, 3)], fault: /no order/ },
    {
      why: 'a write over another version than expected',
      writes: [first, written(9, 2, 3, 4)],
      reads: [],
      fault: /no order/,
    },
    { why: 'a value written twice', writes: [first], reads: [seen(7, 'from 0', 2, 3)], fault: /versions 7 and 5/ },
    {
      why: 'a refused value that is seen',
      writes: [written('refused', 0, 1, 4)],
      reads: [seen(7, 'from 0', 2, 3)],
      fault: /refused, and written/,
    },
  ])('$why: $fault', ({ writes, reads, fault }) => {
    expect(explainRecords(writes, reads) ?? '').toMatch(fault ?? /^$/);
  });
});
