import { expect, test } from 'vitest';
import { MAX_APPLIED_AT_ONCE } from '#base/limits/log.ts';
import { type Entry, NO_DATA } from '#base/protocol/state.ts';
import { logIndex, term } from '#base/values/ids.ts';
import { AppliedState } from '#consensus/node/state-machine.ts';
import { settled, voters } from './lab.ts';

function entries(from: number, to: number, kind: Entry['kind'] = 'command'): Entry[] {
  return Array.from({ length: to - from + 1 }, (_, at) => {
    return { index: logIndex(from + at), term: term(1), kind, data: NO_DATA };
  });
}

/** A state machine that records the indexes of its commands. */
function indexes() {
  let held: number[] = [];
  const restoration = (there: number[]) => ({
    add: () => undefined,
    finish: () => {
      held = there;
    },
  });
  const machine = {
    apply: ({ index }: Entry) => void held.push(index),
    capture: (index: number) => [new TextEncoder().encode(JSON.stringify({ index, held }))].values(),
    restore: () => restoration([]),
  };
  const state = new AppliedState({ machine, index: undefined, onApplied: () => undefined });
  return { state, restoration, held: () => held };
}

test('a long log is applied in parts, in order', () => {
  const { held, state } = indexes();
  state.add(entries(1, MAX_APPLIED_AT_ONCE + 500));
  state.applyPart();
  expect(held()).toHaveLength(MAX_APPLIED_AT_ONCE);
  expect(state).toMatchObject({ index: MAX_APPLIED_AT_ONCE, isBehind: true });
  state.add(entries(MAX_APPLIED_AT_ONCE + 501, MAX_APPLIED_AT_ONCE + 502));
  state.applyPart();
  expect(state).toMatchObject({ index: MAX_APPLIED_AT_ONCE + 502, isBehind: false });
  expect(held()).toEqual(entries(1, MAX_APPLIED_AT_ONCE + 502).map(({ index }) => index));
});

test('entries that a restored snapshot covers are not applied again', () => {
  const { held, restoration, state } = indexes();
  state.add(entries(1, 10));
  state.restore(restoration([1, 2, 3, 4, 5, 6, 7]), logIndex(7));
  expect(state.index).toBe(7);
  state.applyPart();
  expect(held()).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
});

test('a captured state has the index of the last entry applied, also when that is no command', () => {
  const { state } = indexes();
  state.add([...entries(1, 2), ...entries(3, 4, 'noop')]);
  state.applyPart();
  const { index, pieces } = state.capture();
  state.add(entries(5, 5));
  state.applyPart();
  expect(index).toBe(4);
  expect(JSON.parse(new TextDecoder().decode(pieces.next().value))).toEqual({ index: 4, held: [1, 2] });
});

test('after a start a read waits until all committed entries are applied', () => {
  const lab = settled();
  const leader = lab.leader();
  const count = 2 * MAX_APPLIED_AT_ONCE + 1;
  for (let at = 0; at < count; at += 1) lab.propose(leader, `c${at}`);
  lab.run(2_000);
  for (const name of voters) lab.crash(name);
  lab.run(5);
  for (const name of voters) lab.start(name);
  const answers = lab.read('a');
  lab.settle();
  expect(answers).toMatchObject([{ ok: true }]);
  for (const name of voters) expect(lab.at(name).applied).toHaveLength(count);
});
