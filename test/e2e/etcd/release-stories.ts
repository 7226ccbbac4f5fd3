import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import { swarmIn } from '../../compatibility/killed-run.ts';
import { moveToEtcd, stateInEtcd, unpackEtcdSwarm } from '../../compatibility/recorded-etcd.ts';
import { needsRaise, releasesWith } from '../../compatibility/recording.ts';
import { answerTo, wrongAnswers } from '../../compatibility/session.ts';
import { EtcdMembers } from '../../support/etcd/cluster.ts';
import { eventually, json, ok, openProject } from '../../support/process/harness.ts';
import { testKilledRuns } from '../cli/killed-run-story.ts';

/** Starts an empty etcd for the current test, and returns its URL. */
async function startEtcd(): Promise<string> {
  const etcd = await EtcdMembers.start({ size: 1 });
  onTestFinished(() => etcd.stop());
  return etcd.members[0]?.url ?? '';
}

async function restore(release: string) {
  const url = await startEtcd();
  const project = openProject();
  const facts = await unpackEtcdSwarm(release, { folder: project.folder, url });
  return { project, ...facts };
}

/** Defines the stories with a real etcd on the recordings of these releases. */
export function testReleases(releases: readonly string[]): void {
  describe.each(releasesWith('etcd-swarm', releases))('the etcd keys of %s', testRelease);
  testKilledRuns('killed-etcd-run', releases, async (folder) =>
    moveToEtcd({ folder, swarm: swarmIn(join(folder, 'repository')), url: await startEtcd() }),
  );
}

function testRelease(release: string): void {
  test('lead to the recorded tasks and state hash', async () => {
    const { last, project, tasks } = await restore(release);
    expect(await stateInEtcd(project.folder, last.index)).toMatchObject({ last, tasks });
  });

  test('start a swarm that has all tasks, completes a claimed one, and continues the work', async () => {
    const { answers, project, tasks } = await restore(release);
    await ok(project, ['up']);
    const listed = await json<readonly TaskJson[]>(project, ['task', 'list']);
    const returned = tasks.map((task) =>
      task?.id === 'held' && needsRaise(release) ? { ...task, state: 'queued' } : task,
    );
    expect(returned).toMatchObject(listed.map(({ attempts, fence, id, state }) => ({ attempts, fence, id, state })));
    const now = await Promise.all(answers.map(({ line }) => answerTo(line, project.start)));
    expect(wrongAnswers('etcd-swarm', { release, recorded: answers, now })).toEqual([]);
    const claim = needsRaise(release)
      ? await json<{ fence: number }>(project, ['task', 'claim', 'held', '--capabilities', 'writing'])
      : tasks.find((task) => task?.id === 'held');
    await ok(project, ['task', 'complete', 'held', '--fence', String(claim?.fence)]);
    await ok(project, ['task', 'approve', 'gated']);
    const gated = await eventually('the end of the approved task', async () => {
      const task = await json<TaskJson>(project, ['task', 'show', 'gated']);
      return task.finishedIndex !== null && task;
    });
    expect(gated).toMatchObject({ state: 'completed', output: 'went through\n' });
    await ok(project, ['down']);
  });
}
