import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Answers, Swarm } from '#index.ts';
import { EtcdMembers } from '../support/etcd/cluster.ts';
import {
  claimTask,
  type HashFact,
  hashOf,
  hideAddresses,
  placeIn,
  settled,
  taskOf,
  tasksOf,
  USAGE,
  withSwarm,
} from './driver.ts';
import { readKeys } from './etcd-prefix.ts';
import { useLevel5 } from './level-5.ts';
import { useLevel6 } from './level-6.ts';
import { useLevel7 } from './level-7.ts';
import { useLevel8 } from './level-8.ts';
import { useLevel9 } from './level-9.ts';
import { useLevel10 } from './level-10.ts';
import { useLevel11 } from './level-11.ts';
import { useLevel12 } from './level-12.ts';
import { useLevel13 } from './level-13.ts';
import { useLevel14 } from './level-14.ts';
import type { Release } from './release.ts';
import { type Answered, answerTo } from './session.ts';

export interface EtcdSwarmFacts {
  /** The engine in `swarm.json`, which does not exist any more. */
  readonly engine: string;
  readonly last: HashFact;
  readonly tasks: readonly Answers['task'][];
  /** Absent before log level 7. */
  readonly runs?: Answers['runs'];
  /** Commands whose output differs with etcd. */
  readonly answers: readonly Answered[];
}

/** A trusted file of this name takes the role of the packaged agent, which only `swarm.json` of format 3 can say. */
export const ROLE_FILE = '.claude/agents/raft-manager.md';

/**
 * One instance with its log in a real etcd. `keys.json` has the prefix while the instance is up: a snapshot, the log after
 * it, and the keys of the election.
 */
export async function recordEtcdSwarm(release: Release, folder: string): Promise<EtcdSwarmFacts> {
  const etcd = await EtcdMembers.start({ size: 1 });
  const place = placeIn(folder, { RECORDED_SNAPSHOT: '30' });
  try {
    mkdirSync(dirname(join(folder, ROLE_FILE)), { recursive: true });
    writeFileSync(join(folder, ROLE_FILE), '---\nname: raft-manager\ndescription: Manages\n---\nManage.\n');
    await release.run(['trust', ROLE_FILE], place);
    await release.run(['up', '--agents', '1', '--engine', etcd.engine], place);
    const facts = await withSwarm(release, join(folder, 'state'), async (swarm) => {
      await useLevel6(swarm, join(folder, 'state'));
      await useLevel7(swarm, join(folder, 'state'));
      await useLevel8(swarm, join(folder, 'state'));
      await useLevel9(swarm, join(folder, 'state'));
      await useLevel10(swarm, join(folder, 'state'));
      await useLevel11(swarm, join(folder, 'state'));
      await useLevel12(swarm, join(folder, 'state'));
      await useLevel13(swarm, join(folder, 'state'));
      await useLevel14(swarm, join(folder, 'state'));
      await work(swarm);
      await hideAddresses(swarm);
      const runs = await swarm.query({ kind: 'runs' });
      return { engine: etcd.engine, last: await hashOf(swarm), tasks: await tasksOf(swarm), runs };
    });
    writeFileSync(join(folder, 'keys.json'), JSON.stringify(await readKeys(etcd.members[0]?.url ?? '')));
    const answers = ['status --json', 'doctor --json'].map((line) =>
      answerTo(line, (args) => release.start(args, place)),
    );
    return { ...facts, answers: await Promise.all(answers) };
  } finally {
    await release.run(['down'], place).finally(() => etcd.stop());
  }
}

async function work(swarm: Swarm): Promise<void> {
  await useLevel5(swarm);
  // Concurrent commands share one value in etcd.
  const ids = ['built', 'linted', 'packed'];
  await Promise.all(ids.map((id) => swarm.execute(taskOf(id, { run: `echo ${id}` }))));
  await swarm.execute(taskOf('broken', { run: 'exit 1', retries: 0 }));
  await settled(swarm, [...ids, 'broken']);
  await swarm.execute(taskOf('gated', { run: 'echo went through', gate: 'a person', dependsOn: ['built'] }));
  await swarm.execute(taskOf('held', { prompt: 'write', requires: ['writing'] }));
  await swarm.execute({ kind: 'save-turn', ...(await claimTask(swarm, 'held')), turn: 1, usage: USAGE });
}
