import { describe, expect, onTestFinished, test } from 'vitest';
import type { TaskJson } from '#consensus/tasks/task/task.ts';
import { stateInEtcd, unpackEtcdSwarm } from '../../compatibility/recorded-etcd.ts';
import { releasesWith } from '../../compatibility/recording.ts';
import { answerTo, wrongAnswers } from '../../compatibility/session.ts';
import { EtcdMembers } from '../../support/etcd/cluster.ts';
import { eventually, json, ok, openProject } from '../../support/process/harness.ts';

async function restore(release: string) {
  const etcd = await EtcdMembers.start({ size: 1 });
  onTestFinished(() => etcd.stop());
  const project = openProject();
  const facts = await unpackEtcdSwarm(release, { folder: project.folder, url: etcd.members[0]?.url ?? '' });
  return { project, ...facts };
}

/** Defines the stories with a real etcd on the recordings of these releases. */
export function testReleases(releases: readonly string[]): void {
  describe.each(releasesWith('etcd-swarm', releases))('the etcd keys of %s', testRelease);
}

function testRelease(release: string): void {
  test('lead to the recorded tasks and state hash', async () => {
    const { last, project, tasks } = await restore(release);
    expect(await stateInEtcd(project.folder, last.index)).toMatchObject({ last, tasks });
  });

  test('start a swarm that has all tasks, accepts a recorded fence, and continues the work', async () => {
    const { answers, project, tasks } = await restore(release);
    await ok(project, ['up']);
    const listed = await json<readonly TaskJson[]>(project, ['task', 'list']);
    expect(tasks).toMatchObject(listed.map(({ attempts, fence, id, state }) => ({ attempts, fence, id, state })));
    const now = await Promise.all(answers.map(({ line }) => answerTo(line, project.start)));
    expect(wrongAnswers('etcd-swarm', { release, recorded: answers, now })).toEqual([]);
    await ok(project, [
      'task',
      'complete',
      'held',
      '--fence',
      String(tasks.find((task) => task?.id === 'held')?.fence),
    ]);
    await ok(project, ['task', 'approve', 'gated']);
    const gated = await eventually('the end of the approved task', async () => {
      const task = await json<TaskJson>(project, ['task', 'show', 'gated']);
      return task.finishedIndex !== null && task;
    });
    expect(gated).toMatchObject({ state: 'completed', output: 'went through\n' });
    await ok(project, ['down']);
  });
}
