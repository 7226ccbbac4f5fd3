import { appendFileSync, existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import { git } from '../../compatibility/git-repository.ts';
import type { KilledRunFacts } from '../../compatibility/killed-run.ts';
import { needsRaise, releasesSince, releasesWith, unpack } from '../../compatibility/recording.ts';
import { eventually, json, ok, openProject, type Project } from '../../support/process/harness.ts';

/** The first release with a merge queue. Earlier ones had no record of submitted work, and gave a claimant no worktree. */
const FIRST_WITH_QUEUE = 'c80cb853';

interface KilledRun {
  readonly release: string;
  /** When the release was killed, relative to its update of the result branch. */
  readonly moment: 'before' | 'after';
}

/** Gives an unpacked recording what it needs outside of its folder. */
type Prepare = (folder: string) => Promise<void>;

/** Defines the stories on a recording of `killed-run.ts`. */
export function testKilledRuns(subject: string, releases: readonly string[], prepare?: Prepare): void {
  const moments = ['before', 'after'] as const;
  const runs = releasesWith(subject, releases.filter(needsRaise)).flatMap((release) =>
    moments.map((moment) => ({ release, moment })),
  );
  test.each(runs)('a run of $release that was killed $moment a merge lands with all its work', async (run) => {
    const project = openProject({ RAFT_MANAGER_DIR: undefined });
    project.env.HOME = project.folder;
    const facts = unpack<KilledRunFacts>(run.release, subject, project.folder);
    await prepare?.(project.folder);
    await finishKilledRun(project, run, facts);
  });
}

async function finishKilledRun(project: Project, { moment, release }: KilledRun, facts: KilledRunFacts): Promise<void> {
  const cwd = join(project.folder, 'repository');
  if (moment === 'after') git(cwd, 'update-ref', ...facts.update);
  const begun = join(project.folder, 'begun');
  rmSync(begun);
  const resumed = project.start(['run', '--resume', '--json'], { cwd });
  await Promise.race([eventually('the second attempt of "long"', () => existsSync(begun)), resumed.ended]);
  if (existsSync(begun)) await claimAgain({ run: (args) => project.run(args, { cwd }) }, facts);
  project.write('finish', '');
  const { exitCode, stderr, stdout } = await resumed.ended;
  expect(exitCode, stderr).toBe(0);

  const tasks: readonly TaskJson[] = JSON.parse(stdout).tasks;
  expect(tasks).toMatchObject(Array(4).fill({ state: 'completed', merged: true, failures: 0, losses: 0 }));
  for (const { commit } of tasks) expect(git(cwd, 'rev-list', 'main')).toContain(commit);
  const hasQueue = releasesSince(FIRST_WITH_QUEUE).includes(release);
  const isSubmitted = hasQueue || moment === 'after';
  const calls = isSubmitted ? 'once\n' : 'once\nonce\n';
  const files = ['held', 'later', 'long', 'merging'].map((name) => git(cwd, 'show', `main:${name}.txt`));
  expect(files).toEqual([`${hasQueue ? 'claimed\n' : ''}claimed again\n`, 'later\n', 'started\nstarted\n', calls]);
  expect(project.read('calls')).toBe(calls);
  const added = git(cwd, 'log', '--full-history', '--no-merges', '--patch', 'main', '--', 'merging.txt');
  expect(added.match(/^\+once$/gm)).toHaveLength(isSubmitted ? 1 : 2);
  expect(project.read('verified')).toContain(git(cwd, 'rev-parse', 'main^{tree}'));
  expect(git(cwd, 'status', '--porcelain')).toBe('');
  expect(git(cwd, 'branch', '--format=%(refname:short)')).toBe('main\n');
}

/** The claimant learns that its claim has ended, claims the task again, and completes its work. */
async function claimAgain(repository: Pick<Project, 'run'>, { fence }: KilledRunFacts): Promise<void> {
  const { stderr } = await repository.run(['task', 'complete', 'held', '--fence', String(fence)]);
  expect(stderr).toMatch(/claim it again.*STALE_FENCE/);
  const claim = await json<{ fence: number; worktree: { path: string } }>(repository, ['task', 'claim', 'held']);
  appendFileSync(join(claim.worktree.path, 'held.txt'), 'claimed again\n');
  await ok(repository, ['task', 'complete', 'held', '--fence', String(claim.fence)]);
}
