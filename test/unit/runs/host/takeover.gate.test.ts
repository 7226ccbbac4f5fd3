import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { startDueCheck } from '#runs/goal/checker.ts';
import { settingsOf } from '#runs/host/settings.ts';
import { standInRefusal } from '#runs/host/stand-in.ts';
import { planTakeover } from '#runs/host/takeover.ts';
import { write } from '../../../support/worktree/repository.ts';
import { mergedRun } from '../land/merged-run.ts';

const JOB = { key: 'r1', takeover: { duty: 'stand-in', fence: 1 } } as const;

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
  const run = await mergedRun({ tasks: {}, before: () => ({ pullRequest: { remote: 'origin', base: 'main' } }) });
  const { folder } = run.repository;
  const view = `echo '{"url": "https://github.com/acme/app"}'`;
  write(folder, { 'bin/gh': `#!/bin/sh\nif [ "$1" = repo ]; then ${view}; else ${answer}; fi\n` });
  chmodSync(join(folder, 'bin/gh'), 0o755);
  vi.stubEnv('PATH', `${folder}/bin:${process.env.PATH}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  const record = await run.store.run();
  const settings = { ...settingsOf(run.context.project, record), ...(login !== undefined && { forgeLogin: login }) };
  const refusal = await standInRefusal(record, settings, { show: () => undefined });
  const advice = 'to do it from any clone: raft-manager land r1';
  expect(refusal).toEqual(reason && { kind: 'obstacle', reason: expect.stringMatching(reason), advice });
});

test('a member that has not allowed its project file does not stand in', async () => {
  const run = await mergedRun({ tasks: {} });
  await run.archive();
  write(run.repository.top, { 'raft-manager.yaml': 'verify: make\n' });
  await expect(planTakeover(JOB, run.context)).rejects.toMatchObject({ code: 'HOOK_DENIED' });
});

test('the check of a host without the saved plan has the verify of the tasks in the log', async () => {
  const goal = { criteria: [{ id: 'c1', text: 'a.txt exists.' }], assumptions: [], tester: {} };
  const run = await mergedRun({ goal, tasks: { a: { files: { 'a.txt': '' } } }, verify: 'make test' });
  await run.archive();
  await startDueCheck(run, await planTakeover(JOB, run.context));
  expect((await run.store.spec('check'))?.worktree?.verify).toContain('make test');
});
