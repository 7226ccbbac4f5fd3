import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { TaskSpec } from '#domain/commands/command.ts';
import { planCheck } from '#runs/host/check-task.ts';
import { startDueCheck } from '#runs/host/goal-checker.ts';
import { readinessFor } from '#runs/host/night-check.ts';
import { whyOtherLogin, withForgeLogin } from '#runs/host/stand-in.ts';
import { shareBases } from '#runs/host/start.ts';
import { planTakeover } from '#runs/machines/takeover.ts';
import { encodeSettings, settingsOf } from '#runs/record/settings.ts';
import { pushBase } from '#work/worktree/result/later-base.ts';
import { addRemote } from '../../../support/worktree/queue.ts';
import { write } from '../../../support/worktree/repository.ts';
import { type MergedRun, mergedRun } from '../land/merged-run.ts';

const JOB = { key: 'r1', takeover: { duty: 'stand-in', fence: 1 } } as const;
const pullRequest = { remote: 'origin', base: 'main' };

/** Installs a `gh` that runs the script `answer` when it is asked for its login. */
function installGh({ repository: { folder } }: MergedRun, answer: string): void {
  const view = `echo '{"url": "https://github.com/acme/app"}'`;
  write(folder, { 'bin/gh': `#!/bin/sh\nif [ "$1" = repo ]; then ${view}; else ${answer}; fi\n` });
  chmodSync(join(folder, 'bin/gh'), 0o755);
  vi.stubEnv('PATH', `${folder}/bin:${process.env.PATH}`);
  onTestFinished(() => void vi.unstubAllEnvs());
}

test.each([
  { why: 'the same login', login: 'me@github.com', answer: 'echo me', reason: undefined },
  {
    why: 'another user',
    login: 'me@github.com',
    answer: 'echo ann',
    reason: /as me@github.com, but as ann@github.com$/,
  },
  { why: 'another host', login: 'me@git.example.test', answer: 'echo me', reason: /but as me@github.com$/ },
  { why: 'no login', login: 'me@github.com', answer: 'exit 4', reason: /run "gh auth login"$/ },
  { why: 'a run of an earlier release', login: undefined, answer: 'echo me', reason: /is unknown$/ },
])('a stand-in may open the pull request only as its user: $why', async ({ answer, login, reason }) => {
  const run = await mergedRun({ tasks: {}, before: () => ({ pullRequest }) });
  installGh(run, answer);
  const record = await run.store.run();
  const settings = { ...settingsOf(run.context.project, record), ...(login !== undefined && { forgeLogin: login }) };
  const difference = await whyOtherLogin(settings, { show: () => undefined });
  expect(difference).toEqual(reason && expect.stringMatching(reason));

  const stored = { ...record, settings: encodeSettings(run.context.project, 'r1', settings) };
  const obstacle = login === undefined ? undefined : difference && { to: 'pull-request', reason: difference };
  expect((await readinessFor(stored, 'beta', run.context))?.obstacle).toEqual(obstacle);
});

test('a run warns if GitHub does not tell its login, and the advice of its stand-in keeps following', async () => {
  const run = await mergedRun({ follow: true, before: () => ({ pullRequest, remote: 'origin' }) });
  installGh(run, 'echo "gh: Resource not accessible by integration (HTTP 403)" >&2; exit 1');
  const record = await run.store.run();
  const asked = settingsOf(run.context.project, record);
  const warnings: string[] = [];
  const planned = { key: 'r1', name: 'r1', settings: asked, tasks: [], changed: [] };
  const { settings } = await withForgeLogin(planned, (text) => warnings.push(text));
  expect(warnings).toEqual([expect.stringMatching(/no other one will open or follow the pull request, .*HTTP 403/)]);
  expect(settings.forgeLogin).toBeUndefined();
  expect((await run.host({ isStandIn: true })).lines.at(-1)).toBe(
    'to do it from any clone: raft-manager land r1 && raft-manager runs follow r1 --detach',
  );
});

test('the host shares the new commits that a task starts from, and only warns if the remote refuses', async () => {
  const run = await mergedRun({ tasks: {}, before: () => ({ remote: 'origin' }) });
  const planned = { base: run.base, settings: settingsOf(run.context.project, await run.store.run()) };
  const moved = run.commit({ 'user.txt': '' });
  const tasks = [run.base, moved].map((base) => ({ worktree: { run: 'r1', base } }) as TaskSpec);
  const warnings: string[] = [];
  const push = (commit: string) => pushBase({ ...run.repository.place, run: 'r1' }, commit, 'origin');
  const options = { push, wait: { show: () => undefined }, warn: (text: string) => warnings.push(text) };
  await shareBases(planned, tasks, options);
  expect(warnings).toEqual([expect.stringContaining(`other machines cannot work on commit ${moved.slice(0, 12)}`)]);
  addRemote(run.repository);
  await shareBases(planned, tasks, options);
  expect(run.git('ls-remote', 'origin', 'raft/*')).toBe(`${moved}\trefs/heads/raft/r1/base`);
});

test('a member that has not allowed its project file does not stand in', async () => {
  const run = await mergedRun({ tasks: {} });
  await run.archive();
  write(run.repository.top, { 'raft-manager.yaml': 'verify: make\n' });
  await expect(planTakeover(JOB, run.context)).rejects.toMatchObject({ code: 'HOOK_DENIED' });
  expect(await readinessFor(await run.store.run(), 'beta', run.context)).toMatchObject({
    obstacle: { to: 'host', reason: expect.stringMatching(/^on beta, .*raft-manager trust/) },
  });
});

test('the check of a host without the saved plan has the verify of the tasks in the log', async () => {
  const goal = { criteria: [{ id: 'c1', text: 'a.txt exists.' }], assumptions: [], tester: {} };
  const run = await mergedRun({ goal, tasks: { a: { files: { 'a.txt': '' } } }, verify: 'make test' });
  await run.archive();
  await startDueCheck({ client: run.client, planCheck, store: run.store }, await planTakeover(JOB, run.context));
  expect((await run.store.spec('check'))?.worktree?.verify).toContain('make test');
});
