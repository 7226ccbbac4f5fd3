import { expect, test } from 'vitest';
import { withForgeLogin } from '#runs/host/stand-in.ts';
import { withFollow } from '#runs/prepare/follow-options.ts';
import { isFollowable } from '#runs/read/following.ts';
import { settingsOf } from '#runs/record/settings.ts';
import { GitLab, PROJECT_PAGE } from '../../../support/gitlab.ts';
import { mergedRun } from './merged-run.ts';

const pullRequest = { forge: 'gitlab', remote: 'origin', base: 'main' } as const;

async function runOnGitLab() {
  const run = await mergedRun({ into: null, before: () => ({ pullRequest }) });
  const settings = settingsOf(run.context.project, await run.store.run());
  return { gitlab: new GitLab(run.repository), run, settings };
}

test('a run records its merge request, which cannot be followed, and landing again opens no other', async () => {
  const { gitlab, run, settings } = await runOnGitLab();
  gitlab.set({ hidesRefs: true });
  await run.host();
  await run.land();
  const record = await run.store.run();
  expect(record.result?.pullRequest).toBe(`${PROJECT_PAGE}/-/merge_requests/1`);
  expect(isFollowable(record)).toBe(false);
  expect(() => withFollow(settings, { follow: true })).toThrow('`follow` works only on GitHub');
});

test('a stand-in opens no merge request, and the start of a shared run says so', async () => {
  const { gitlab, run, settings } = await runOnGitLab();
  const shared = { ...settings, worktrees: { ...settings.worktrees, remote: 'origin' } };
  const warnings: string[] = [];
  await withForgeLogin({ settings: shared } as never, (text) => warnings.push(text));
  expect(warnings).toEqual([expect.stringContaining('no other one will open the merge request, because GitLab')]);
  await run.host({ isStandIn: true });
  expect((await run.store.run()).result?.error).toContain('the GitLab login of the starting machine is unknown');
  expect(gitlab.state.requests).toEqual([]);
});
