import { describe, expect, test } from 'vitest';
import type { CommandPhases } from '#consensus/node/phases.ts';
import { settled } from './lab.ts';

describe('the phases of a command', () => {
  test('follow links of 1 ms and disks of 2 ms', () => {
    const lab = settled();
    const seen: CommandPhases[] = [];
    lab.at(lab.leader()).node.phases.add((phases) => seen.push(phases));
    for (const command of ['x', 'y']) lab.propose(lab.leader(), command);
    lab.run(50);
    // There and back, and the follower's disk in between.
    expect(seen).toEqual([{ entries: 2, queue: 0, sync: 2, replicate: 4, commit: 4, apply: 0, answer: 0 }]);
  });

  test('show a slow disk of the leader apart from the followers, who commit without it', () => {
    const lab = settled();
    const leader = lab.leader();
    const seen: CommandPhases[] = [];
    lab.at(leader).node.phases.add((phases) => seen.push(phases));
    lab.holdDisk(leader);
    lab.propose(leader, 'x');
    lab.run(50);
    expect(seen).toMatchObject([{ replicate: 4, commit: 4, sync: 4 }]);
  });

  test('are not reported on a follower, nor after the listener was removed', () => {
    const lab = settled();
    const seen: CommandPhases[] = [];
    const listen = (one: CommandPhases) => seen.push(one);
    lab.at(lab.follower()).node.phases.add(listen);
    const { phases } = lab.at(lab.leader()).node;
    const remove = phases.add(listen);
    expect(phases.isUsed).toBe(true);
    remove();
    expect(phases.isUsed).toBe(false);
    lab.propose(lab.leader(), 'x');
    lab.run(50);
    expect(seen).toEqual([]);
  });

  test('count from the next append when a listener comes late', () => {
    const lab = settled();
    lab.propose(lab.leader(), 'x');
    lab.run(1);
    const seen: CommandPhases[] = [];
    lab.at(lab.leader()).node.phases.add((phases) => seen.push(phases));
    lab.run(50);
    expect(seen).toEqual([]);
    lab.propose(lab.leader(), 'y');
    lab.run(50);
    expect(seen).toMatchObject([{ entries: 1 }]);
  });
});
