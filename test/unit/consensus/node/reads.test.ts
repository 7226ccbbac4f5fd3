import { describe, expect, test } from 'vitest';
import { logIndex, nodeId } from '#base/values/ids.ts';
import { Lab, settled, voters } from './lab.ts';

describe('a read barrier', () => {
  test('on any node covers everything acknowledged before it', () => {
    const lab = settled();
    for (let round = 0; round < 20; round++) {
      const written = lab.propose(lab.leader(), `w${round}`);
      while (written.length === 0) lab.run(1);
      for (const name of voters) {
        const answers = lab.read(name);
        while (answers.length === 0) lab.run(1);
        expect(answers).toMatchObject([{ ok: true }]);
        expect(lab.at(name).applied).toContain(`w${round}`);
      }
    }
  });

  test('several in one turn need one request', () => {
    const lab = settled();
    const follower = lab.follower();
    const answers = Array.from({ length: 50 }, () => lab.read(follower));
    lab.run(100);
    for (const each of answers) expect(each).toMatchObject([{ ok: true }]);
    expect(lab.sent('read-request')).toHaveLength(1);
  });

  test('waits until this node has applied what the leader had committed', () => {
    const lab = settled();
    const [leader, follower] = [nodeId(lab.leader()), lab.follower()];
    const { node, listener } = lab.at(follower);
    const answers = lab.read(follower);
    lab.run(0.5);
    const [request] = lab.sent('read-request');
    listener.onMessages(leader, [
      {
        type: 'read-response',
        from: leader,
        to: node.id,
        term: node.status().term,
        context: request?.context ?? 0,
        index: logIndex(2),
      },
    ]);
    lab.run(500);
    expect(answers).toEqual([]);
    lab.propose(follower, 'x');
    lab.run(500);
    expect(answers).toEqual([{ ok: true, value: 2 }]);
  });

  test('that is retried uses a context that was never used before, also across restarts', () => {
    const lab = settled({ voters: ['a', 'b', 'c', 'd', 'e'] });
    const [leader, follower] = [lab.leader(), lab.follower()];
    // These two are connected only to each other: the leader accepts the read and cannot confirm it.
    for (const name of [leader, follower]) lab.isolate(name);
    lab.hub.mend(nodeId(leader), nodeId(follower));
    lab.run(200);
    const answers = lab.read(follower);
    lab.run(1_000);
    const contexts = (): number[] => lab.sent('read-request').map(({ context }) => context);
    expect(answers).toEqual([]);
    expect(contexts().length).toBeGreaterThan(2);
    lab.crash(follower);
    for (const name of [leader, follower]) lab.mend(name);
    lab.start(follower);
    lab.run(3_000);
    const later = lab.read(follower);
    lab.run(1_000);
    expect(later).toMatchObject([{ ok: true }]);
    expect(new Set(contexts()).size).toBe(contexts().length);
  });

  test('fails with NO_QUORUM when no leader can confirm it in time', () => {
    const lab = settled({ requestTimeoutMs: 3_000 });
    const leader = lab.leader();
    lab.isolate(leader);
    const answers = lab.read(leader);
    lab.run(2_900);
    expect(answers).toEqual([]);
    lab.run(500);
    expect(answers).toMatchObject([{ ok: false, error: { code: 'NO_QUORUM' } }]);
  });

  test('waits for the first leader', () => {
    const lab = new Lab({ voters });
    const answers = voters.map((name) => lab.read(name));
    lab.run(3_000);
    for (const each of answers) expect(each).toMatchObject([{ ok: true }]);
  });
});

test('a leader that has slept does not answer from its lease, which may have ended meanwhile', () => {
  const lab = settled({ config: { leaseReads: true } });
  const leader = lab.leader();
  const read = (): unknown[] => {
    const answers: unknown[] = [];
    lab.at(leader).node.readBarrier(({ ok }) => answers.push(ok), 'lease');
    lab.run(1);
    return answers;
  };
  lab.isolate(leader);
  expect(read()).toEqual([true]);
  lab.wake(leader, 60_000);
  expect(read()).toEqual([]);
});
