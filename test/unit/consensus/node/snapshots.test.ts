import { describe, expect, test } from 'vitest';
import { logIndex, nodeId, term } from '#base/values/ids.ts';
import { encodeConfiguration } from '#consensus/raft/membership.ts';
import { Lab, settled } from './lab.ts';

const NO_TAIL = { config: { snapshotTailEntries: 0 } };

function proposeMany(lab: Lab, name: string, count: number): void {
  for (let at = 0; at < count; at++) {
    lab.propose(name, `p${at}`);
    lab.run(10);
  }
}

function snapshot(lab: Lab, name: string): unknown[] {
  const answers: unknown[] = [];
  lab.at(name).node.snapshot((outcome) => answers.push(outcome.ok ? outcome.value.index : outcome.error.code));
  return answers;
}

describe('a snapshot', () => {
  test('replaces the log, and a node restarts from it', () => {
    const lab = settled(NO_TAIL);
    const leader = lab.leader();
    proposeMany(lab, leader, 5);
    const answers = snapshot(lab, leader);
    lab.run(50);
    expect(answers).toEqual([6]);
    expect(lab.at(leader).node.status()).toMatchObject({ firstIndex: 7, snapshotIndex: 6 });
    const applied = [...lab.at(leader).applied];
    lab.crash(leader);
    lab.start(leader);
    lab.settle();
    expect(lab.at(leader).applied).toEqual(applied);
  });

  test('brings a follower up to date that lacks compacted entries', () => {
    const lab = settled(NO_TAIL);
    const [leader, follower] = [lab.leader(), lab.follower()];
    lab.isolate(follower);
    lab.run(20);
    proposeMany(lab, leader, 5);
    snapshot(lab, leader);
    lab.run(50);
    lab.mend(follower);
    lab.run(3_000);
    expect(lab.at(follower).applied).toEqual(lab.at(leader).applied);
    expect(lab.sent('snapshot-answer').map(({ status }) => status)).toContain('installed');
  });

  test('is acknowledged as installed only once it is durable', () => {
    const lab = settled(NO_TAIL);
    const [leader, follower] = [lab.leader(), lab.follower()];
    lab.holdDisk(follower);
    proposeMany(lab, leader, 5);
    snapshot(lab, leader);
    lab.run(20);
    proposeMany(lab, leader, 3);
    lab.hub.cut(nodeId(leader), nodeId(follower));
    lab.run(3);
    lab.hub.mend(nodeId(leader), nodeId(follower));
    lab.run(40);
    expect(lab.sent('snapshot-chunk').map(({ to }) => to)).toContain(follower);
    expect(lab.sent('snapshot-answer').map(({ status }) => status)).not.toContain('installed');
    lab.crash(follower);
    lab.releaseDisk(follower);
    lab.run(5);
    lab.start(follower);
    lab.run(3_000);
    expect(lab.at(follower).failures).toEqual([]);
    expect(lab.at(follower).applied).toEqual(lab.at(lab.leader()).applied);
  });

  test('contains no entries beyond its index, also when it waited for another one during a backlog', () => {
    const lab = new Lab({ voters: ['a'], ...NO_TAIL });
    lab.settle();
    lab.holdDisk('a');
    for (let at = 0; at < 3_500; at++) lab.propose('a', `c${at}`);
    lab.run(1);
    const answers = [snapshot(lab, 'a'), snapshot(lab, 'a')];
    lab.run(1);
    lab.releaseDisk('a');
    lab.run(100);
    expect(answers).toEqual([[expect.any(Number)], [expect.any(Number)]]);
    const applied = [...lab.at('a').applied];
    expect(applied).toHaveLength(3_500);
    lab.crash('a');
    lab.start('a');
    lab.settle();
    expect(lab.at('a').applied).toEqual(applied);
  });

  test('has the members and the term of its last entry, although the log goes on', () => {
    const lab = settled();
    const [leader, follower] = [nodeId(lab.leader()), nodeId(lab.follower())];
    const { node, listener, storage } = lab.at(follower);
    const { commitIndex, configuration, term: before } = node.status();
    lab.isolate(follower);
    const data = encodeConfiguration({ ...configuration, learners: [nodeId('z')] });
    const change = { index: logIndex(commitIndex + 1), term: term(before + 7), kind: 'config', data } as const;
    const position = { prevLogIndex: commitIndex, prevLogTerm: before, commitIndex };
    const message = { from: leader, to: follower, term: change.term, entries: [change], ...position };
    listener.onMessages(leader, [{ type: 'append-request', ...message }]);
    expect(node.status()).toMatchObject({ term: change.term, configuration: { learners: ['z'] } });
    snapshot(lab, follower);
    lab.run(50);
    expect(storage.snapshots.latest).toEqual({ index: commitIndex, term: before, configuration });
  });

  test('contains everything applied when it was requested, although an older one was being written', () => {
    const lab = settled(NO_TAIL);
    const leader = lab.leader();
    const { node } = lab.at(leader);
    proposeMany(lab, leader, 1);
    lab.holdDisk(leader);
    const first = snapshot(lab, leader);
    proposeMany(lab, leader, 3);
    const appliedThen = node.status().appliedIndex;
    const second = snapshot(lab, leader);
    lab.releaseDisk(leader);
    lab.run(50);
    expect(first).toEqual([appliedThen - 3]);
    expect(second).toEqual([appliedThen]);
  });

  test('is answered also when the node stops', async () => {
    const lab = settled();
    const name = lab.follower();
    proposeMany(lab, lab.leader(), 2);
    const answers = [snapshot(lab, name), snapshot(lab, name)];
    await lab.drive(lab.at(name).node.stop('at-once'));
    lab.run(5_000);
    expect(answers).toEqual([['STOPPED'], ['STOPPED']]);
  });
});

test('a state machine that throws stops its node, which applies no later entry', () => {
  const lab = settled();
  const name = lab.follower();
  const { applied, failures } = lab.at(name);
  const push = applied.push.bind(applied);
  applied.push = (...texts: string[]): number => {
    if (texts[0] === 'bad') throw new TypeError('a bug');
    return push(...texts);
  };
  expect(() => {
    for (const command of ['one', 'bad', 'two']) {
      lab.propose(lab.leader(), command);
      lab.run(40);
    }
  }).toThrow('a bug');
  lab.propose(lab.leader(), 'three');
  lab.run(40);
  expect([...applied]).toEqual(['one']);
  expect(failures.map(String)).toEqual(['TypeError: a bug']);
});
