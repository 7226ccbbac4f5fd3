import { expect, test } from 'vitest';
import type { Outcome } from '#base/errors/errors.ts';
import { MAX_APPLIED_AT_ONCE } from '#base/limits/log.ts';
import { nodeId } from '#base/values/ids.ts';
import type { Node } from '#consensus/node/node.ts';
import { VirtualTime } from '../../../support/simulation/virtual-time.ts';
import { Lab, voters } from './lab.ts';

type Ask = (node: Node<string>, done: (outcome: Outcome<unknown>) => void) => void;

/** Every request that a listener of the log can make to its node. */
const REQUESTS: readonly { readonly what: string; readonly ask: Ask }[] = [
  { what: 'a rank shift', ask: (node, done) => done({ ok: true, value: node.shiftRank(1) }) },
  { what: 'a snapshot', ask: (node, done) => node.snapshot(done) },
  { what: 'a leadership transfer', ask: (node, done) => node.transfer(undefined, done) },
  {
    what: 'another member',
    ask: (node, done) => node.changeMembership([{ type: 'add-learner', id: nodeId('z') }], done),
  },
  { what: 'another command', ask: (node, done) => node.propose(new TextEncoder().encode('more'), done) },
  { what: 'a read', ask: (node, done) => node.readBarrier(done) },
];

const BACKLOG = 2 * MAX_APPLIED_AT_ONCE + 500;

test.each([
  ...REQUESTS.map((request) => ({ ...request, size: 1 })),
  ...REQUESTS.map((request) => ({ ...request, size: 3 })),
])('$what, requested while a backlog is applied, keeps the order of the log ($size nodes)', ({ ask, size }) => {
  const names = voters.slice(0, size);
  const answers = new Map<string, number>();
  /** Applied entries by node, as a listener registered after the requesting one sees them. */
  const heard = new Map(names.map((name) => [name, [] as string[]]));
  let asks = false;
  const lab: Lab = new Lab({
    voters: names,
    onApplied: (name, text) => {
      if (!asks) return;
      if (text === 'ask') {
        answers.set(name, 0);
        ask(lab.at(name).node, () => answers.set(name, (answers.get(name) ?? 0) + 1));
      }
      heard.get(name)?.push(text);
    },
  });
  lab.settle();
  const commands = ['ask', ...Array.from({ length: BACKLOG }, (_, at) => `c${at}`)];
  for (const command of commands) lab.propose(lab.leader(), command);
  lab.run(2_000);
  for (const name of names) lab.crash(name);
  lab.run(5);
  asks = true;
  for (const name of names) lab.start(name);
  lab.run(20_000);
  for (const name of names) {
    expect(lab.at(name).failures).toEqual([]);
    expect(lab.at(name).applied.slice(0, commands.length)).toEqual(commands);
    expect(heard.get(name)?.slice(0, commands.length)).toEqual(commands);
    expect(answers.get(name)).toBe(1);
  }
});

test('a node stopped while it applies a backlog applies nothing more, and answers every caller', () => {
  const errors: unknown[] = [];
  const lab: Lab = new Lab({
    voters: ['a'],
    onApplied: (name, text) => {
      if (text !== 'stop') return;
      const { node } = lab.at(name);
      node.snapshot((outcome) => errors.push(outcome.ok || outcome.error.code));
      void node.stop('at-once');
    },
  });
  lab.settle();
  for (const command of ['one', 'stop', 'two']) lab.propose('a', command);
  lab.run(100);
  expect(lab.at('a').applied).toEqual(['one', 'stop']);
  expect(errors).toEqual(['STOPPED']);
});

test('a request does not overtake those that wait for the end of a step', () => {
  const time = new VirtualTime();
  const lab: Lab = new Lab({
    voters: ['a'],
    time,
    onApplied: (name) => {
      const { node } = lab.at(name);
      node.shiftRank(1);
      time.schedule({ at: time.now, owner: undefined, run: () => node.shiftRank(2) });
    },
  });
  lab.settle();
  lab.propose('a', 'x');
  lab.run(100);
  expect(lab.at('a').node.inspect().rankShift).toBe(2);
});
