import { mkdtempSync, readFileSync, rmSync, utimesSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { locateProject, stateOf } from '#base/state/state-layout.ts';
import type { CheckedTask } from '#domain/queue/queue-view.ts';
import { isUnedited } from '#runs/planning/plan-path.ts';
import type { RunContext } from '#runs/record/context.ts';
import { haveChecksPassed, takeOutcome } from '#work/merge-queue/passes.ts';
import { pathsIn } from '#work/worktree/setup/store-directory.ts';
import { git } from './git-repository.ts';
import { asStored, releasesWith, unpack } from './recording.ts';
import { detailsIn, replay } from './replay.ts';
import { TRIED_VERIFY, type UnfinishedRunsFacts } from './unfinished-runs.ts';

describe.each(releasesWith('unfinished-runs'))('the unfinished backlog of release %s', (release) => {
  const folder = mkdtempSync(join(tmpdir(), 'raft-manager-recorded-'));
  afterAll(() => rmSync(folder, { recursive: true }));
  const { last, run, tasks } = unpack<UnfinishedRunsFacts>(release, 'unfinished-runs', folder);
  const repository = join(folder, 'repository');
  const state = stateOf(repository);

  test('has a landed item, one that was taken out, and one that waits', async () => {
    const { hashes, machine } = await replay(join(folder, 'whole-log'));
    expect(hashes.get(last.index)).toBe(last.stateHash);
    expect(detailsIn(machine)).toMatchObject(asStored(tasks));
    const [backlog] = machine.describeRuns();
    expect(backlog).toMatchObject({ ...run, state: 'needs-review', landedPart: { ...run.landedPart, into: 'main' } });
    expect(backlog?.goal?.items).toMatchObject([
      { state: 'done', delivery: 'landed' },
      { state: 'unmet', delivery: 'skipped', takenOutBy: 'take-out' },
      { state: 'pending', delivery: 'skipped' },
    ]);
  });

  test('has a plan file that counts as unedited', () => {
    const context = { cwd: repository, project: locateProject(state, {}, repository) } as RunContext;
    expect(isUnedited('plan.yaml', readFileSync(join(repository, 'plan.yaml'), 'utf8'), context)).toBe(true);
  });

  test('has the pass of a trial, which a run can use', async () => {
    const task = { env: {}, worktree: { verify: TRIED_VERIFY } } as CheckedTask;
    expect(haveChecksPassed({ repository }, task)).toBe(true);
    // A pass expires after an hour.
    for (const path of pathsIn(join(repository, '.git/raft-manager/passes'))) utimesSync(path, new Date(), new Date());
    const commit = git(repository, 'rev-parse', 'main').trim();
    const pass = await takeOutcome({ repository }, { commit, task });
    expect(pass).toMatchObject({ kind: 'passed', durationMs: expect.any(Number) });
  });
});
