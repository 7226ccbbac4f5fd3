import { existsSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { storedMachineName } from '#base/shell/machine-name.ts';
import { stateOf } from '#base/state/state-layout.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import type { RunJson } from '#domain/run/run.ts';
import { journalOf } from '#runs/record/follow-journal.ts';
import { settingsOf } from '#runs/record/settings.ts';
import { readPlanningCosts, unclaimedPlanningFiles } from '#swarm/data-dir/planning-costs.ts';
import { readPlannings } from '#swarm/data-dir/plannings.ts';
import { decodeBackup, initialStateOf } from '#swarm/recovery/backup-file.ts';
import { lastVerifyTime } from '#work/checks/verify-time.ts';
import type { Worktree } from '#work/git/place.ts';
import { readEntry, setAsideOutput } from '#work/worktree/setup/store.ts';
import { entryDirectory, pathsIn, removeSetupStores } from '#work/worktree/setup/store-directory.ts';
import { releasesSince, releasesWith, unpack } from './recording.ts';
import { detailsIn, replay } from './replay.ts';
import { OPEN_OUTCOME, UNSTARTED_GOAL, type UnattendedRunsFacts } from './unattended-runs.ts';

const jsonIn = (path: string) => JSON.parse(readFileSync(path, 'utf8'));

function runIn(machine: TaskMachine, id: string): RunJson {
  const [run] = machine.describeRuns(id);
  if (run === undefined) throw new Error(`run ${id} is missing`);
  return run;
}

describe.each(releasesWith('unattended-runs'))('the unattended runs of release %s', (release) => {
  const folder = mkdtempSync(join(tmpdir(), 'raft-manager-recorded-'));
  afterAll(() => rmSync(folder, { recursive: true }));
  const { ids, last, runs, tasks } = unpack<UnattendedRunsFacts>(release, 'unattended-runs', folder);
  const repository = join(folder, 'repository');
  const logIn = (clone: string) =>
    replay(join(pathsIn(join(stateOf(join(folder, clone)), 'swarm/nodes'))[0] ?? '', 'wal'));

  test.each(['repository', 'member'])('the log in %s leads to the recorded state hash', async (clone) => {
    expect((await logIn(clone)).hashes.get(last.index)).toBe(last.stateHash);
  });

  async function restoreBackup(): Promise<Pick<Awaited<ReturnType<typeof replay>>, 'machine'>> {
    const path = join(folder, 'swarm.backup');
    return initialStateOf(path, await decodeBackup(path, readFileSync(path)));
  }

  describe.each([
    { source: 'the log of the host', open: () => logIn('repository') },
    { source: 'the log of the member', open: () => logIn('member') },
    { source: 'the backup', open: restoreBackup },
  ])('$source', ({ open }) => {
    let machine: TaskMachine;
    beforeAll(async () => {
      ({ machine } = await open());
    });

    test('has every field of the runs and their tasks', () => {
      expect(machine.describeRuns()).toMatchObject(runs);
      expect(detailsIn(machine)).toMatchObject(tasks);
    });

    test('has the verdict on the goal, for the commit that has landed', () => {
      const { goal, queue, result } = runIn(machine, ids.checked);
      expect(goal).toMatchObject({
        text: 'Use the library.',
        status: 'met',
        criteria: [{ id: 'c1', text: 'connect.txt exists.', status: 'met', evidence: 'ran ls' }],
        check: { task: 'check-2', commit: queue?.head },
        rounds: 1,
      });
      expect(result?.into).toBe('main');
    });

    test('has the status of the pull request, and the journal of its follower', () => {
      const run = runIn(machine, ids.followed);
      expect(run.follow).toMatchObject({
        state: 'following',
        checks: { counts: { passed: 1 } },
        comments: { counts: { addressed: 1, untrusted: 1 } },
      });
      // The two sums of a round are converted to a usage, and `streaks` served only followers of release 0.4.0.
      const converted = (key: string, value: { costMicros: number; usage?: object }) =>
        key === 'used' ? { usage: value.usage ?? { costMicros: value.costMicros } } : value;
      const { format: _format, streaks: _streaks, ...written } = JSON.parse(run.follower?.journal ?? '', converted);
      const journal = journalOf(run);
      expect(journal).toMatchObject(written);
      const repairs = run.follow?.repairRuns.map((id) => ({ runKey: runIn(machine, id).key }));
      expect(repairs).toHaveLength(2);
      expect(journal).toMatchObject({ bots: ['helper[bot]'], rounds: repairs });
    });

    test('has the shared run, with the work of both machines', () => {
      const run = runIn(machine, ids.shared);
      expect(run).toMatchObject({
        sharing: { helpers: 'joined', isHelped: true },
        counts: { completed: 2, running: 1 },
      });
      const { worktrees } = settingsOf({ runs: join(stateOf(repository), 'runs') }, run);
      expect(worktrees).toMatchObject({ repository, remote: 'origin' });
      const workers = ['left', 'right'].map((id) => machine.tasks.get(`${ids.shared}/${id}`)?.last?.agent ?? '');
      expect(workers.map((id) => machine.instances.get(id)?.isJoined).sort()).toEqual([true, undefined]);
    });
  });

  test('the store of `setup` output is read, and is removed with its run', async () => {
    const recordIn = (top: string): string => join(top, '.git/raft-manager/worktrees', ids.shared, 'merge+');
    // Either machine may have held the merge queue.
    const clone = existsSync(join(recordIn(repository), 'output.json')) ? repository : join(folder, 'member');
    const [parent, record] = [join(`${clone}.worktrees`, ids.shared), recordIn(clone)];
    const place = { repository: clone, run: ids.shared };
    // The recorded store is in the directory of its run, and a checkout looks one level above its own run.
    const checkout = { path: join(parent, 'run', 'merge--raft'), record, place } as Worktree;
    // The name of a store has a hash of the repository's path.
    const store = entryDirectory(checkout, '');
    renameSync(join(parent, readdirSync(parent).find((name) => name.startsWith('setup=')) ?? ''), store);
    const { key } = jsonIn(join(record, 'output.json'));
    const { entry, writtenAt } = jsonIn(join(store, key, 'entry.json'));
    // An entry expires after a day.
    vi.setSystemTime(writtenAt);
    onTestFinished(() => void vi.useRealTimers());
    expect(await readEntry(checkout, key)).toMatchObject({ ...entry, kind: 'stored', roots: ['installed'] });

    // It consumes an `output.json` that it can read, and leaves any other.
    await setAsideOutput(checkout);
    expect(existsSync(join(record, 'output.json'))).toBe(false);

    await removeSetupStores(clone, (run) => run === ids.shared);
    expect(existsSync(store)).toBe(false);
  });
});

describe.each(releasesSince('077b648a'))('the local records of release %s', (release) => {
  const folder = mkdtempSync(join(tmpdir(), 'raft-manager-recorded-'));
  afterAll(() => rmSync(folder, { recursive: true }));
  const { ids, runs } = unpack<UnattendedRunsFacts>(release, 'unattended-runs', folder);
  const repository = join(folder, 'repository');
  const state = stateOf(repository);

  test('have the cost of planning, with and without a run', () => {
    const project = { planningCosts: join(state, 'costs/planning'), runs: join(state, 'runs') };
    expect(readPlanningCosts(project)).toMatchObject([{ usage: { turns: 1 } }, { usage: { turns: 1 } }]);
    expect(unclaimedPlanningFiles(project, UNSTARTED_GOAL)).toHaveLength(1);
    const checked = runs.find(({ id }) => id === ids.checked);
    expect(checked && settingsOf(project, checked).planning).toMatchObject({ turns: 1 });
  });

  test('have the name of the machine', () => {
    expect(runs.find(({ id }) => id === ids.shared)?.sharing).toMatchObject({ host: storedMachineName(state) });
  });

  test('have the duration of `verify`', async () => {
    expect(await lastVerifyTime({ repository }, { verify: 'test -e installed' })).toBeGreaterThanOrEqual(0);
  });
});

test.each(releasesSince('cf112258'))("the planner's question about an issue is read from release %s", (release) => {
  const folder = mkdtempSync(join(tmpdir(), 'raft-manager-recorded-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  unpack(release, 'unattended-runs', folder);
  const state = stateOf(join(folder, 'repository'));
  const [planning] = readPlannings({ plannings: join(state, 'plannings'), state });
  expect(Object.keys(planning?.marks ?? {})).toEqual([expect.stringMatching(/acme\/app#7$/)]);
  expect(Object.values(planning?.outcomes ?? {})).toEqual([OPEN_OUTCOME]);
});
