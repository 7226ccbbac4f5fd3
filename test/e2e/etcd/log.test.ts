import { afterAll, beforeAll, expect, test } from 'vitest';
import { hasCode } from '#base/errors/errors.ts';
import { EtcdMembers } from '../../support/etcd/cluster.ts';
import { EtcdSwarm } from '../../support/etcd/members-of-etcd.ts';
import { leaderAmong, logContract, TestMember } from '../../support/node/log-contract.ts';

let etcd: EtcdMembers;
beforeAll(async () => {
  etcd = await EtcdMembers.start();
});
afterAll(() => etcd.stop());

const open = (settings = {}) =>
  new EtcdSwarm(
    etcd.members.map(({ url }) => url),
    async () => undefined,
    settings,
  );

logContract('in three members of etcd', async () => open());

test('nothing is lost or doubled while the leader of etcd is killed, and snapshots replace the log', async () => {
  const swarm = open({ snapshotEveryEntries: 50, requestTimeoutMs: 60_000 });
  const members = await Promise.all(['a', 'b', 'c'].map((id) => TestMember.start(swarm, id)));
  await leaderAmong(members);
  const acknowledged: string[] = [];
  // A member that reconnects may have to load a snapshot, which does not say whether it contains a pending command.
  const unknown: string[] = [];
  const write = async (member: TestMember): Promise<void> => {
    for (let number = 0; number < 150; number++) {
      const command = `${member.id}${number}`;
      try {
        await member.propose(command);
        acknowledged.push(command);
      } catch (error) {
        if (!hasCode(error, 'OUTCOME_UNKNOWN')) throw error;
        unknown.push(command);
      }
    }
  };
  const writing = Promise.all(members.map(write));
  await members[0]?.until(() => (members[0]?.applied.length ?? 0) > 100);
  const killed = await etcd.ready();
  await etcd.kill(killed);
  await writing;
  etcd.run(killed);
  const states = await Promise.all(members.map((member) => member.read()));
  // Every unknown outcome needs a snapshot, and there is one for 50 commands.
  expect(unknown.length).toBeLessThan(members.length * 10);
  for (const state of states) {
    const applied = [...acknowledged, ...unknown.filter((command) => state.includes(command))];
    expect([...state].sort()).toEqual(applied.sort());
  }
  expect(states[1]).toEqual(states[0]);
  await Promise.all(members.map(({ log }) => log.stop('at-once')));
});
