import { join } from 'node:path';
import { expect, test } from 'vitest';
import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { tellTask } from '#runs/act/tell.ts';
import { Project } from '#runs/project/project.ts';
import { execute, recordOf } from '#swarm/client/task-requests.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import { startSwarm } from '../../../support/claude-code/playground.ts';
import { ownFolder } from '../../../support/shell/playground.ts';

/** A swarm without agents, and its tasks. */
async function openSwarm() {
  const cwd = ownFolder();
  const project = openProject({ dir: join(cwd, '.raft-manager'), cwd });
  const { client } = await startSwarm({ project });
  const prompts = ['open', 'dropped'].map((id) => ({ id, prompt: 'prune' }));
  const tasks = [...prompts, { id: 'script', run: 'true' }] as TaskSpec[];
  await execute(client, { kind: 'submit', key: 'k', tasks });
  await client.execute({ kind: 'cancel', taskId: 'dropped', reason: '' });
  const identity = { name: 'test', version: 'test' };
  const projectIn = (environment = {}) =>
    new Project({ project, cwd, environment, identity, warn: () => undefined, removeLog: async () => undefined });
  return { client, project, projectIn };
}

test('says when the message arrives, and why nothing is interrupted', async () => {
  const { client, projectIn } = await openSwarm();
  const request = { text: ' stop \ud800\n', by: 'ann', interrupt: true };
  expect(await tellTask(projectIn(), 'open', request)).toMatchObject({
    delivery: 'at-start',
    interrupts: false,
    message: expect.stringMatching(/when it starts; no agent is working/),
    task: { id: 'open', messages: [{ by: 'ann', text: 'stop \uFFFD', deliveredAt: null }] },
  });
  const claimant = { id: 'bob', capabilities: [] };
  await client.execute({ kind: 'claim', requestId: 'r', claimant, taskId: 'open' });
  expect((await tellTask(projectIn(), 'open', request)).message).toMatch(
    /claimed by bob.*only if it reads.*task cancel open/,
  );
});

test('rejects a message that no agent would receive, or that is not from the user', async () => {
  const { client, project, projectIn } = await openSwarm();
  const inTask = { RAFT_MANAGER_DIR: project.standing, TASK_ID: 'script', FENCE: '3' };
  const cases = [
    { id: 'open', text: ' \n', code: 'BAD_INPUT', hint: 'empty' },
    { id: 'open', text: 'x'.repeat(MAX_NOTE_CHARS + 1), code: 'BAD_INPUT', hint: 'name a file' },
    { id: 'missing', code: 'UNKNOWN_TASK', hint: 'missing' },
    { id: 'script', code: 'WRONG_STATE', hint: 'task cancel script' },
    { id: 'dropped', code: 'WRONG_STATE', hint: 'task follow-up dropped' },
    { id: 'open', environment: inTask, code: 'OWN_WORK', hint: 'task note' },
  ];
  for (const { code, environment, hint, id, text = 'stop' } of cases) {
    const told = tellTask(projectIn(environment), id, { text, by: 'ann' });
    await expect(told).rejects.toMatchObject({ code, message: expect.stringContaining(hint) });
  }
  expect((await recordOf(client, 'open')).notes).toEqual([]);
});
