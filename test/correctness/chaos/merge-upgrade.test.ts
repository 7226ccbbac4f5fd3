import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { LATEST_LEVEL } from '#consensus/tasks/commands/level.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';
import { describeTasks, expectOnlyVerifiedTrees } from '../../support/merge-queue/invariants.ts';
import { executorOf, installScripts, journal, planWith, writeAgentFile } from '../../support/merge-queue/steps.ts';
import { eventually, json, killAll, ok, type Project, ROOT } from '../../support/process/harness.ts';
import { ask, standingFolder } from '../../support/process/swarm-view.ts';
import { openRepositoryProject, type RepositoryProject } from '../../support/runs/repository-project.ts';

/** The last release without a merge queue, with log level 5. */
const RELEASE = 'e84d1b42';

const checkout = mkdtempSync(join(tmpdir(), 'raft-manager-release-'));
afterAll(() => rmSync(checkout, { recursive: true }));

// Bundles the release with the packages of this checkout, and without its types, which take most of the time.
beforeAll(() => {
  const archive = execFileSync('git', ['archive', RELEASE, '--', '.', ':!test'], { cwd: ROOT, maxBuffer: 2 ** 30 });
  execFileSync('tar', ['-x', '-C', checkout], { input: archive });
  mkdirSync(join(checkout, 'node_modules'));
  for (const name of readdirSync(join(ROOT, 'node_modules'))) {
    // The release uses the subprocess of execa as a ChildProcess, which it is only up to version 9.
    const installed = name === 'execa' ? 'execa-9' : name;
    symlinkSync(join(ROOT, 'node_modules', installed), join(checkout, 'node_modules', name));
  }
  const script = join(checkout, 'scripts/build.js');
  writeFileSync(
    script,
    readFileSync(script, 'utf8').replace(
      /^(const \{ status \}|if \(status|await writeTypes|import \{ writeTypes).*$/gm,
      '',
    ),
  );
  execFileSync(process.execPath, [script]);
});

function withRelease(project: RepositoryProject): Project {
  const place = {
    cwd: project.repository.top,
    program: [process.execPath, join(checkout, 'dist/bin/main.js')],
  } as const;
  return { ...project, start: (args) => project.start(args, place), run: (args) => project.run(args, place) };
}

function untilCompleted(project: Project, ids: readonly string[]): Promise<readonly TaskJson[]> {
  let tasks: readonly TaskJson[] = [];
  return eventually(
    () => `${ids.join(', ')} to be completed: ${describeTasks(tasks)}`,
    async () => {
      tasks = (await json<TaskJson[]>(project, ['task', 'list'])).filter(({ id }) => ids.includes(id));
      return tasks.filter(({ state }) => state === 'completed').length === ids.length && tasks;
    },
  );
}

test('two releases merge into one result, and the queue continues it after the upgrade', async () => {
  const project = openRepositoryProject();
  const { git, top } = project.repository;
  const scripts = installScripts(project);
  const older = withRelease(project);
  const folder = standingFolder(project);
  const agent = project.write('writer.md', '---\nname: writer\ndescription: writes\n---\nYou write files.\n');
  await ok(older, ['up', '--agents', '1', '--agent-file', agent, ...executorOf(scripts)]);
  const { nodes } = await json<{ nodes: { url: string }[] }>(older, ['status']);
  const joining = ['--join', nodes[0]?.url ?? '', '--token-file', folder.token, '--dir', join(project.folder, 'newer')];
  const newer = project.start(['agent', agent, '--name', 'newer', ...joining, ...executorOf(scripts)], { cwd: top });
  await ok(older, ['task', 'add', '--file', project.plan(planWith(scripts, ['left', 'right']))]);
  await eventually('a task in each release', () => journal(project, 'call').length === 2);
  project.write('open', '');
  const merged = await untilCompleted(older, ['left', 'right']);
  expect(new Set(merged.map((task) => task.agent)).size).toBe(2);
  expect(merged).toMatchObject([
    { attempts: 1, merged: true },
    { attempts: 1, merged: true },
  ]);
  expect(journal(project, 'fix')).toHaveLength(1);
  expect(await ask(folder, { kind: 'overview' })).toMatchObject({ level: 5 });
  const { result } = project.repository.merges();
  const before = git('rev-parse', result);

  newer.signal('SIGINT');
  await newer.ended;
  await ok(older, ['members', 'remove', merged.find((task) => task.agent?.startsWith('newer'))?.agent ?? '']);
  await ok(older, ['down']);
  await ok(project, ['up']);
  await eventually('the latest level', async () => (await ask(folder, { kind: 'overview' })).level === LATEST_LEVEL);
  project.write('finish', '');
  const [last] = await untilCompleted(project, ['last']);
  expect(git('log', '--format=%H %P', '-1', result)).toBe(`${last?.commit} ${before}`);
  expect(project.files(result)).toEqual(['base.txt', 'last.txt', 'left.txt', 'right.txt']);
  expectOnlyVerifiedTrees(project, git('rev-parse', 'main^{tree}'));
});

test('a run that the release left between a merge and its record resumes without repeating that work', async () => {
  const project = openRepositoryProject();
  const { git } = project.repository;
  const baseTree = git('rev-parse', 'main^{tree}');
  const scripts = installScripts(project);
  const older = withRelease(project);
  const agent = writeAgentFile(project, scripts);
  await ok(older, ['hooks', 'allow', agent]);
  for (const name of ['open', 'armed-post-hook']) project.write(name, '');
  // The leases of the killed workers must not delay the level that the run needs.
  const workers = ['--agent-file', agent, '--lease', '1h', ...executorOf(scripts)];
  older.start(['run', project.plan(planWith(scripts)), '--into', 'main', ...workers]);
  await eventually('the post hook of a merged task', () => project.read('blocked') !== '');
  await killAll(project.folder);

  project.write('finish', '');
  const { tasks } = await json<{ tasks: TaskJson[] }>(project, ['run', '--resume']);
  expect(tasks).toMatchObject(Array(4).fill({ state: 'completed', merged: true, failures: 0 }));
  expect(journal(project, 'call').filter((id) => id === 'target')).toHaveLength(1);
  expect(project.files('main')).toEqual(['base.txt', 'last.txt', 'left.txt', 'right.txt', 'target.txt']);
  expect(git('log', '--format=%H', 'main', '--', 'target.txt').split('\n')).toHaveLength(1);
  for (const { commit } of tasks) expect(git('rev-list', 'main')).toContain(commit);
  expectOnlyVerifiedTrees(project, baseTree);
});
