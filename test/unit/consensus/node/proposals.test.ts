import { describe, expect, test } from 'vitest';
import { MAX_COMMAND_BYTES } from '#base/limits/log.ts';
import { nodeId } from '#base/values/ids.ts';
import { Lab, settled, voters } from './lab.ts';

describe('a command', () => {
  test.each([
    { why: 'through the leader', through: (lab: Lab) => lab.leader() },
    { why: 'through a follower', through: (lab: Lab) => lab.follower() },
  ])('$why is applied on all nodes, and answered once with its result', ({ through }) => {
    const lab = settled();
    const answers = lab.propose(through(lab), 'x');
    lab.run(1_000);
    expect(answers).toEqual([{ ok: true, value: { index: 2, result: 'did x' } }]);
    for (const name of voters) expect(lab.at(name).applied).toEqual(['x']);
  });

  test('through a learner', () => {
    const lab = settled({ learners: ['l'] });
    const answers = lab.propose('l', 'x');
    lab.run(1_000);
    expect(answers).toMatchObject([{ ok: true, value: { result: 'did x' } }]);
  });

  test('is answered by the node that received it, from its own state machine', () => {
    const lab = settled();
    const follower = lab.follower();
    const answers = lab.propose(follower, 'x');
    while (answers.length === 0) lab.run(1);
    expect(lab.at(follower).applied).toEqual(['x']);
  });

  test('waits for the first leader', () => {
    const lab = new Lab({ voters });
    const answers = voters.map((name) => lab.propose(name, `from ${name}`));
    lab.run(5_000);
    for (const each of answers) expect(each).toMatchObject([{ ok: true }]);
    expect(lab.at('a').applied).toHaveLength(3);
  });

  test('each of a thousand gets its own answer, in order', () => {
    const lab = settled();
    const answers = Array.from({ length: 1_000 }, (_, at) => lab.propose(lab.follower(), `c${at}`));
    lab.run(1_000);
    expect(answers.map(([answer]) => answer?.ok === true && answer.value.result)).toEqual(
      answers.map((_, at) => `did c${at}`),
    );
    expect(lab.at('a').applied).toEqual(answers.map((_, at) => `c${at}`));
  });

  test('proposed from the callback of another is applied', () => {
    const lab = settled();
    const results: string[] = [];
    const { node } = lab.at(lab.leader());
    node.propose(Buffer.from('first'), () => {
      node.propose(Buffer.from('second'), (outcome) => results.push(outcome.ok ? outcome.value.result : 'no'));
    });
    lab.run(1_000);
    expect(results).toEqual(['did second']);
  });
});

describe('a command refused with one of these codes was not proposed', () => {
  test('NO_QUORUM: no leader in time', () => {
    const lab = new Lab({ voters, requestTimeoutMs: 5_000 });
    lab.isolate('a');
    const answers = lab.propose('a', 'x');
    lab.run(4_999);
    expect(answers).toEqual([]);
    lab.run(2);
    expect(answers).toMatchObject([{ ok: false, error: { code: 'NO_QUORUM' } }]);
    lab.mend('a');
    lab.run(5_000);
    expect(lab.at('b').applied).toEqual([]);
  });

  test('PROPOSAL_TOO_LARGE', () => {
    const lab = settled();
    const answers = lab.propose('a', 'x'.repeat(MAX_COMMAND_BYTES + 1));
    expect(answers).toMatchObject([{ ok: false, error: { code: 'PROPOSAL_TOO_LARGE' } }]);
  });

  test('BUSY: too many uncommitted bytes', () => {
    const lab = settled({ config: { maxUncommittedBytes: 100 } });
    const leader = lab.leader();
    lab.isolate(leader);
    lab.propose(leader, 'x'.repeat(200));
    lab.run(10);
    const answers = lab.propose(leader, 'y');
    lab.run(10);
    expect(answers).toMatchObject([{ ok: false, error: { code: 'BUSY' } }]);
  });

  test('STOPPED', async () => {
    const lab = settled();
    await lab.drive(lab.at('a').node.stop('at-once'));
    expect(lab.propose('a', 'x')).toMatchObject([{ ok: false, error: { code: 'STOPPED' } }]);
    expect(lab.read('a')).toMatchObject([{ ok: false, error: { code: 'STOPPED' } }]);
    expect(lab.transfer('a', 'b')).toMatchObject([{ ok: false, error: { code: 'STOPPED' } }]);
  });
});

describe('a command whose leader is lost', () => {
  test("PROPOSAL_DROPPED: another leader's entry replaced it", () => {
    const lab = settled();
    const old = lab.leader();
    lab.isolate(old);
    // The next leader's no-op replaces the first entry, and its command the second.
    const lost = ['lost', 'too'].map((command) => lab.propose(old, command));
    lab.run(6_000);
    expect(lost).toEqual([[], []]);
    const kept = lab.propose(lab.leader(), 'kept');
    lab.run(100);
    lab.mend(old);
    lab.run(3_000);
    expect(kept).toMatchObject([{ ok: true, value: { index: 3 } }]);
    for (const answers of lost) {
      expect(answers).toMatchObject([{ ok: false, error: { code: 'PROPOSAL_DROPPED' } }]);
    }
    expect(lab.at(old).applied).toEqual(['kept']);
  });

  test('OUTCOME_UNKNOWN: not committed in time', () => {
    const lab = settled({ requestTimeoutMs: 1_000 });
    const leader = lab.leader();
    lab.isolate(leader);
    const answers = lab.propose(leader, 'x');
    lab.run(1_100);
    expect(answers).toMatchObject([{ ok: false, error: { code: 'OUTCOME_UNKNOWN' } }]);
    lab.mend(leader);
    lab.run(5_000);
    expect(answers).toHaveLength(1);
  });

  test("OUTCOME_UNKNOWN: the leader was lost before it reported the command's index", () => {
    const lab = settled();
    const [leader, follower] = [lab.leader(), lab.follower()];
    const answers = lab.propose(follower, 'x');
    lab.run(0.5);
    expect(lab.sent('proposal-forward')).toHaveLength(1);
    lab.crash(leader);
    lab.run(3_000);
    expect(answers).toMatchObject([{ ok: false, error: { code: 'OUTCOME_UNKNOWN' } }]);
  });

  test('waits while the link to the leader is closed, instead of being lost on it', () => {
    const lab = settled();
    const [leader, follower] = [lab.leader(), lab.follower()];
    lab.crash(leader);
    lab.run(2);
    const answers = lab.propose(follower, 'x');
    lab.run(3_000);
    expect(answers).toMatchObject([{ ok: true, value: { result: 'did x' } }]);
  });

  test('is sent once the link to the same leader is open again', () => {
    const lab = settled();
    const [leader, follower] = [lab.leader(), lab.follower()];
    lab.hub.cut(nodeId(leader), nodeId(follower));
    lab.run(5);
    const answers = lab.propose(follower, 'x');
    lab.run(300);
    lab.hub.mend(nodeId(leader), nodeId(follower));
    lab.run(500);
    expect(lab.leader()).toBe(leader);
    expect(answers).toMatchObject([{ ok: true }]);
  });

  test('two commands expected at one index are both answered, once each', () => {
    const lab = settled({ requestTimeoutMs: 60_000 });
    const old = lab.leader();
    lab.isolate(old);
    const first = ['at 2', 'at 3'].map((command) => lab.propose(old, command));
    lab.run(6_000);
    // The next leader has a no-op at 2, and appends the command that the old one forwards at 3.
    lab.mend(old);
    const second = lab.propose(old, 'second');
    lab.run(5_000);
    for (const answers of first) {
      expect(answers).toMatchObject([{ ok: false, error: { code: 'PROPOSAL_DROPPED' } }]);
    }
    expect(second).toMatchObject([{ ok: true, value: { index: 3, result: 'did second' } }]);
    for (const name of voters) expect(lab.at(name).applied).toEqual(['second']);
  });

  test('refused during a leadership transfer, is sent to the next leader', () => {
    const lab = settled();
    const [leader, follower] = [lab.leader(), lab.follower()];
    const third = voters.find((name) => name !== leader && name !== follower) ?? '';
    lab.transfer(leader, follower);
    const answers = [lab.propose(leader, 'x'), lab.propose(third, 'y')];
    lab.run(1_000);
    expect(lab.leader()).toBe(follower);
    for (const each of answers) expect(each).toMatchObject([{ ok: true }]);
  });
});
