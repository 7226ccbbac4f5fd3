import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { listRuns } from '#surfaces/api/run-plan.ts';
import { replyTo } from '#surfaces/claude-code/main.ts';
import { eventually, killAll, MAIN } from '../../support/process/harness.ts';
import { connectMcp } from '../../support/process/mcp-client.ts';
import { LandingProject, MOVES } from '../../support/runs/landing.ts';

test('a run without a terminal lands although its process group gets a hangup during every git command', async () => {
  const story = new LandingProject();
  story.afterGit('kill -HUP -- -$(cat "$here/group") && echo >> "$here/hangups"');
  const { project, repository } = story;
  const tasks = [{ id: 'a', run: 'echo a > a.txt', retries: 0 }];
  const plan = project.write('one.json', JSON.stringify({ workspace: 'worktree', verify: 'git status', tasks }));
  const line = [process.execPath, MAIN, 'run', plan, '--agents', '1', '--into', 'main'];
  const script = 'echo $$ > "$0/group"; exec "$@" > "$0/output" 2>&1';
  const options = { cwd: repository.top, env: project.env, detached: true, stdio: 'ignore' } as const;
  const end = await once(spawn('bash', ['-c', script, project.folder, ...line], options), 'exit');
  expect([end, story.history()], project.read('output')).toEqual([
    [0, null],
    ['work', 'a'],
  ]);
  expect(project.read('hangups')).not.toBe('');
});

test('after a reboot every view says "interrupted", with a command that resumes the run', async () => {
  const story = new LandingProject({ during: '[ -e "$here/held" ] || { touch "$here/held"; exec sleep 600; }' });
  const { project, repository } = story;
  story.startRun('--into', 'main');
  await eventually('the second task', () => existsSync(story.path('held')));
  await killAll(project.folder);
  rmSync(story.path('tmp'), { recursive: true });
  mkdirSync(story.path('tmp'));
  // Another process now has the pids.
  const other = spawn('sleep', ['600'], { cwd: project.folder, env: project.env, stdio: 'ignore' });
  const files = readdirSync(project.state, { recursive: true, encoding: 'utf8' }).map((name) =>
    join(project.state, name),
  );
  for (const path of files.filter((name) => /\/(lock-\d+|endpoint\.json)$/.test(name))) {
    writeFileSync(
      path,
      readFileSync(path, 'utf8')
        .replace(/"pid": ?\d+/, `"pid":${other.pid}`)
        .replace('"begun":"', '$&earlier '),
    );
  }

  const { run, tasks } = await story.show();
  const hint = new RegExp(`interrupted.*raft-manager runs resume (${run.id}|${run.key})`, 's');
  const taskViews = ['list', 'show b', 'logs b', 'watch', 'watch b', `watch --run ${run.id}`].map(
    (view) => `task ${view}`,
  );
  for (const view of ['status', 'status --brief', 'runs list', 'runs show', 'review', 'doctor', ...taskViews]) {
    const { stderr, stdout } = await story.command(...view.split(' '));
    expect(stdout + stderr, view).toMatch(hint);
    expect(stdout + stderr, view).not.toMatch(/(?<!no swarm is )running|, run by/);
  }
  expect(tasks).toMatchObject([{ state: 'completed' }, { state: 'running', interrupted: true }]);
  expect(JSON.stringify(await listRuns({ dir: project.state }))).toMatch(hint);
  const event = { hook_event_name: 'SessionStart', session_id: 'one', cwd: repository.top };
  expect((await replyTo(JSON.stringify(event), project.env)).stdout).toMatch(hint);
  const session = await connectMcp(project, { cwd: repository.top });
  for (const tool of ['task_list', 'run_status', 'swarm_status']) {
    expect(JSON.stringify(await session.call(tool, {})), tool).toMatch(hint);
  }

  expect(await story.command('runs', 'resume', run.key)).toMatchObject({ exitCode: 0 });
  expect([story.history(), other.signalCode]).toEqual([['work', 'a', 'b'], null]);
});

test('a run lands after "git clean" during a task and while it is stopped, and a stash during its landing', async () => {
  const work = 'echo >> draft.txt; echo >> "$here/calls"; [ -e "$here/cleaned" ] || exec sleep 600';
  const onLanding = 'touch "$here/held"; until [ -e "$here/go" ]; do sleep 0.05; done';
  const story = new LandingProject({ during: `${work}; ${MOVES}`, onLanding });
  const { git, project } = story;
  delete project.env.RAFT_MANAGER_DIR;
  story.startRun('--into', 'main');
  await eventually('the second task', () => existsSync(story.path('calls')));
  git('clean', '-fdx');
  expect(await story.command('runs')).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('running') });
  await killAll(project.folder);
  project.write('cleaned', '');
  git('clean', '-ffdx');

  const resumed = story.start('runs', 'resume');
  await eventually('the landing', () => existsSync(story.path('held')));
  git('stash', '--all');
  project.write('go', '');
  expect(await resumed.ended).toMatchObject({ exitCode: 0 });
  expect(story.history()).toEqual(['work', 'user: user.txt', 'a', 'b']);
  expect((await story.show()).tasks).toMatchObject([{ attempts: 1 }, { attempts: 2 }]);
  expect(git('cat-file', '-s', 'main:draft.txt'), 'a line from each attempt').toBe('2');
});
