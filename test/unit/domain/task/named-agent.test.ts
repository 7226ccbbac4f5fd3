import { expect, test } from 'vitest';
import { levelOf } from '#domain/commands/level.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import { AGENT_UNAVAILABLE } from '#domain/task/named-agent.ts';
import { leaseOf, PROMPT_WORK, WORKTREE_WORK } from '#domain/task/task.ts';
import { toJson } from '#domain/task/task-json.ts';
import { GoalLog } from '../../../support/domain/goal-log.ts';
import { PLAN, RunLog } from '../../../support/domain/run-log.ts';

const capabilities = [PROMPT_WORK, WORKTREE_WORK];
const NAMED = { id: 'a', prompt: 'Migrate.', agentName: 'migrations', retries: 0 };

class Swarm extends RunLog {
  constructor() {
    super();
    this.ok({ kind: 'raise-level', level: 8 });
  }

  get planned(): readonly string[] {
    return this.machine.plan(this.at).map(({ instanceId, taskId }) => `${taskId} to ${instanceId}`);
  }

  decline(taskId: string, instanceId: string) {
    this.ok({ kind: 'assign', assignments: [{ taskId, instanceId }] });
    const fence = leaseOf(this.task(taskId))?.fence;
    this.ok({ kind: 'fail', taskId, fence, next: 'park', code: AGENT_UNAVAILABLE, reason: 'not trusted' });
    return toJson(this.task(taskId));
  }
}

test('a name needs level 8 in every command that has one', () => {
  const result = {
    status: 'done',
    summary: '',
    proposed: [{ ...NAMED, retries: undefined, title: 't', dependsOn: [] }],
  };
  const commands = [
    { kind: 'submit', key: 'k', tasks: [NAMED] },
    { kind: 'revise', task: NAMED },
    { kind: 'complete', taskId: 'a', fence: 1, result },
  ];
  expect(commands.map((one) => levelOf(parseCommand(JSON.parse(JSON.stringify(one)))))).toEqual([8, 8, 8]);
});

test('a machine without the agent leaves that task to the others, and the last one parks it', () => {
  const log = new Swarm();
  log.register('member', { capabilities, machine: 'beta', isJoined: true });
  log.submit(NAMED, { id: 'b', prompt: 'Other.' });
  for (const id of ['own-1', 'own-2']) log.register(id, { capabilities, machine: 'alpha' });
  expect(log.decline('a', 'member')).toMatchObject({
    state: 'queued',
    failures: 0,
    reason: 'agent@beta leaves it to other workers: not trusted',
  });
  expect(log.planned).toEqual(['a to own-1', 'b to member']);
  expect(log.decline('a', 'own-1')).toMatchObject({ state: 'parked', failures: 0, code: AGENT_UNAVAILABLE });
  log.ok({ kind: 'retry', taskId: 'a' });
  expect(log.planned).toContain('a to member');
});

test('a declined task returns to its machine when the others have left', () => {
  const log = new Swarm();
  for (const machine of ['alpha', 'beta']) log.register(machine, { capabilities, machine, life: 'first' });
  log.submit(NAMED);
  log.decline('a', 'alpha');
  log.ok({ kind: 'unregister', instanceId: 'beta', life: 'first', cause: 'stopped' });
  expect(log.planned).toEqual(['a to alpha']);
});

test("a task that a helper declines waits for the host's workers, and does not hold up the next one", () => {
  const log = new Swarm();
  log.start('r', { plan: { ...PLAN, sharing: { host: 'alpha', helpers: 'joined' } } });
  log.register('helper', { capabilities, machine: 'beta', isJoined: true });
  const worktree = { run: 'r', base: 'a'.repeat(40), remote: 'origin' };
  log.submit({ ...NAMED, id: 'r/a', worktree }, { ...NAMED, id: 'r/b', agentName: 'other', worktree });
  expect(log.decline('r/a', 'helper').state).toBe('queued');
  expect(log.planned).toEqual(['r/b to helper']);
  log.register('own', { capabilities, machine: 'alpha', runKey: 'key-r' });
  expect(log.planned).toEqual(['r/a to own', 'r/b to helper']);
});

test('a claimant gets such a task only by its id', () => {
  const log = new Swarm();
  log.submit(NAMED);
  const claim = { kind: 'claim', claimant: { id: 'me', capabilities: [] }, requestId: '1' };
  expect([log.code(claim), log.code({ ...claim, taskId: 'a' })]).toEqual(['NOTHING_READY', 'ok']);
});

test('a replanned task keeps its agent, and neither the planner nor new tasks inherit it', () => {
  const log = new GoalLog();
  log.ok({ kind: 'raise-level', level: 8 });
  log.add('a', {}, { prompt: 'Migrate.', agentName: 'migrations' });
  log.stop('a');
  log.propose('a', 'plain', { id: 'docs', agentName: 'writer' });
  const names = ['a', 'replan', 'plain', 'docs'].map((id) => log.task(`r/${id}`).spec.agentName);
  expect(names).toEqual(['migrations', undefined, undefined, 'writer']);
});
