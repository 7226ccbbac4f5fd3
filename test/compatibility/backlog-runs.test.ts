import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { takeOverProject } from '#swarm/hosting/take-over.ts';
import { restoreOwnFiles } from '#work/worktree/files/substitutes.ts';
import { pathsIn } from '#work/worktree/setup/store-directory.ts';
import { INSTRUCTIONS } from './backlog-runs.ts';
import { unpackBacklogRuns } from './backlog-session.ts';
import { releasesWith } from './recording.ts';
import { replay } from './replay.ts';

describe.each(releasesWith('backlog-runs'))('the backlog of release %s', (release) => {
  const folder = mkdtempSync(join(tmpdir(), 'raft-manager-recorded-'));
  afterAll(() => rmSync(folder, { recursive: true }));
  const { ids, last, runs } = unpackBacklogRuns(release, folder);
  const repository = join(folder, 'repository');

  test('is restored from the saved state, with the outcomes and commits of its items', async () => {
    vi.stubEnv('RAFT_MANAGER_TRUST_DIR', join(folder, 'trust'));
    onTestFinished(() => void vi.unstubAllEnvs());
    const { state } = await takeOverProject({ cwd: repository, environment: {} });
    const { hashes, machine } = await replay(join(pathsIn(join(state, 'swarm/nodes'))[0] ?? '', 'wal'));
    expect(hashes.get(last.index)).toBe(last.stateHash);
    const [backlog] = machine.describeRuns(ids.backlog);
    expect(backlog).toMatchObject(runs.find(({ id }) => id === ids.backlog) ?? []);
    expect(backlog?.goal?.items).toMatchObject([
      { state: 'done', source: 'acme/app#1', commits: [{ task: 'wishes' }] },
      { state: 'done', commits: [{ task: 'wishes' }] },
      { state: 'open', reason: 'Which file is the logo?' },
    ]);
  });

  test("has a worktree that gets back the task's version of a substituted file", async () => {
    const path = join(`${repository}.worktrees`, ids.passing, 'rules');
    const read = (): string => readFileSync(join(path, 'CLAUDE.md'), 'utf8');
    expect(read()).toBe(INSTRUCTIONS.base);
    await restoreOwnFiles({ path, record: join(repository, '.git/raft-manager/worktrees', ids.passing, 'rules') });
    expect(read()).toBe(INSTRUCTIONS.own);
  });
});
