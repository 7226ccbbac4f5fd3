import { createRandom } from '#consensus/raft/random.ts';
import type { Operation } from './linearizability.ts';
import { KEYED_STRING, type KeyedInput } from './recorded-history.ts';

interface HistoryShape {
  readonly seed: number;
  /** Each calls again as soon as it has its answer. */
  readonly clients: number;
  readonly operations: number;
  /** Share of calls that get no answer; half of them take effect. Default 0. */
  readonly unanswered?: number;
}

/** What clients see of one string that is read, replaced and appended to: always linearizable. */
export function generateHistory({ seed, clients, operations, unanswered = 0 }: HistoryShape) {
  const random = createRandom(seed);
  const freeAt = Array.from({ length: clients }, () => random());
  const calls = Array.from({ length: operations }, (_, id) => {
    const client = id % clients;
    const invokedAt = freeAt[client] ?? 0;
    const returnedAt = invokedAt + 0.01 + random();
    freeAt[client] = returnedAt + 0.001;
    const kind = random() < 0.45 ? 'get' : random() < 0.08 ? 'put' : 'append';
    const input: KeyedInput = { kind, key: 'k', value: kind === 'get' ? '' : `${id};` };
    const isAnswered = random() >= unanswered;
    const effectAt = isAnswered || random() < 0.5 ? invokedAt + random() * (returnedAt - invokedAt) : undefined;
    return { input, invokedAt, returnedAt: isAnswered ? returnedAt : Number.POSITIVE_INFINITY, effectAt };
  });
  let state = KEYED_STRING.initial;
  const outputs = new Map<KeyedInput, string>();
  for (const { input, effectAt } of [...calls].sort((a, b) => (a.effectAt ?? 0) - (b.effectAt ?? 0))) {
    if (effectAt === undefined) continue;
    state = KEYED_STRING.step(state, input, undefined) ?? state;
    outputs.set(input, state);
  }
  return calls.map(({ input, invokedAt, returnedAt }): Operation<KeyedInput, string> => {
    const output = returnedAt === Number.POSITIVE_INFINITY ? undefined : outputs.get(input);
    return { input, output, invokedAt, returnedAt };
  });
}
