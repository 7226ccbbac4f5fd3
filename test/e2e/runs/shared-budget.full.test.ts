import { expect, test } from 'vitest';
import type { RunJson } from '#domain/run/run.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { says, use, wants } from '../../support/anthropic-api/script.ts';
import { type Step, startClaudeApi } from '../../support/anthropic-api/server.ts';
import { eventually, json, ok } from '../../support/process/harness.ts';
import { addMember } from '../../support/runs/member.ts';
import { openRepositoryProject } from '../../support/runs/repository-project.ts';
import { addRemote } from '../../support/worktree/queue.ts';

test('the machines of a run spend one budget, which a member can raise', async () => {
  let started = 0;
  // A task takes two responses of 15 tokens. The first two tasks wait for each other, so one agent cannot do both.
  const step: Step = async ({ body }) => {
    if (body.messages.length > 1) return says('DONE');
    const name = `${++started}.txt`;
    await eventually('a second agent', () => started > 1);
    return wants(use('Write', { file_path: name, content: name }));
  };
  const api = await startClaudeApi(Array(6).fill(step));
  const project = openRepositoryProject();
  Object.assign(project.env, { ANTHROPIC_API_KEY: 'made-up', ANTHROPIC_BASE_URL: api.url });
  addRemote(project.repository);
  const member = await addMember(project, project.repository, 'claude');
  const plan = project.plan({
    into: 'main',
    verify: 'true',
    review: false,
    remote: 'origin',
    tasks: [
      { id: 'a', prompt: 'Write a file' },
      { id: 'b', prompt: 'Write a file' },
      { id: 'c', prompt: 'Write a file', dependsOn: ['a', 'b'] },
    ],
  });
  const show = () => json<{ run: RunJson; tasks: readonly TaskJson[] }>(member, ['runs', 'show']);

  const stopped = await project.run(['run', plan, '--agents', '1', '--executor', 'claude', '--budget-tokens', '50']);
  expect(stopped).toMatchObject({ exitCode: 1 });
  expect(stopped.stdout + stopped.stderr).toContain('60 of 50 tokens');
  const { tasks } = await show();
  expect(tasks.map(({ state }) => state)).toEqual(['completed', 'completed', 'queued']);
  expect(tasks[0]?.agent).not.toBe(tasks[1]?.agent);
  expect(api.requests).toHaveLength(4);

  await ok(member, ['runs', 'resume', '--budget-tokens', '200']);
  expect(member.git('ls-tree', '--name-only', 'main').split('\n')).toEqual(['1.txt', '2.txt', '3.txt', 'base.txt']);
  expect(api.requests).toHaveLength(6);
});
