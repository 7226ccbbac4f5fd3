import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Poller } from '#runs/follow/poller.ts';
import { lockRun, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';

const HOUR_MS = 3_600_000;

function setting() {
  const runs = mkdtempSync(join(tmpdir(), 'raft-manager-test-'));
  const unlocks: (() => void)[] = [];
  onTestFinished(() => {
    for (const unlock of unlocks) unlock();
    rmSync(runs, { recursive: true });
  });
  const project = { runs } as ProjectFolder;
  const world = { now: HOUR_MS, fingerprint: 'a', resumeAt: 0, polls: [] as (readonly string[])[], readings: 0 };
  const poll = async (ids: readonly string[]) => {
    world.polls.push(ids);
    return { fingerprints: new Map(ids.map((id) => [id, world.fingerprint])), resumeAt: world.resumeAt };
  };
  const open = (id: string, host = 'github.com') => {
    const folder = runFolderOf(project, id);
    unlocks.push(lockRun(folder));
    return new Poller({ folder, forge: { host, poll }, id, intervalMs: 30_000, now: () => world.now, project });
  };
  /** Each starts a second after the one before. */
  const pollForAnHour = async (...pollers: readonly Poller[]) => {
    const end = world.now + HOUR_MS;
    const queue = pollers.map((poller, at) => ({ poller, at: world.now + 1_000 * at }));
    for (let [next] = queue; next !== undefined && next.at < end; [next] = queue.sort((a, b) => a.at - b.at)) {
      world.now = next.at;
      world.readings += Number(await next.poller.needsReading());
      next.at += next.poller.delayMs;
    }
  };
  return { open, pollForAnHour, runs, world };
}

test.each([
  { why: 'an idle pull request', isBusy: false, polls: 16, readings: 12 },
  { why: 'one whose checks are running', isBusy: true, polls: 61, readings: 30 },
])('$why costs $polls polls and $readings readings an hour', async ({ isBusy, polls, readings }) => {
  const { open, pollForAnHour, world } = setting();
  await pollForAnHour(Object.assign(open('a'), { isBusy }));
  expect([world.polls.length, world.readings]).toEqual([polls, readings]);
});

test('ten followers cost the polls of one', async () => {
  const { open, pollForAnHour, world } = setting();
  await pollForAnHour(...Array.from({ length: 10 }, (_, at) => open(`r${at}`)));
  expect([world.polls.length, new Set(world.polls.map(({ length }) => length))]).toEqual([16, new Set([10])]);
});

test('a poll leaves out other hosts and unreadable files', async () => {
  const { open, runs, world } = setting();
  const [own] = [open('own'), open('enterprise', 'git.example.com'), open('damaged')];
  writeFileSync(join(runs, 'damaged/poll.json'), '{"host":');
  await own.needsReading();
  expect(world.polls).toEqual([['own']]);
});

test('a change is read at once and ends the back-off, and a failed reading is repeated later', async () => {
  const { open, world } = setting();
  const poller = open('a');
  const step = async () => [await poller.needsReading(), poller.delayMs];
  expect([await step(), await step()]).toEqual([
    [true, 45_000],
    [false, 67_500],
  ]);
  world.fingerprint = 'b';
  expect(await step()).toEqual([true, 30_000]);
  poller.fail();
  expect(await step()).toEqual([true, 67_500]);
});

test('nothing is sent while the quota is low, for an hour at most', async () => {
  const { open, pollForAnHour, world } = setting();
  world.resumeAt = 9 * HOUR_MS;
  const pollers = [open('a'), open('b')];
  await pollForAnHour(...pollers);
  expect([world.polls.length, world.readings, pollers[1]?.pausedUntil]).toEqual([1, 0, 2 * HOUR_MS]);
});
