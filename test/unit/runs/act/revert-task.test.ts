import { expect, test } from 'vitest';
import type { TaskSpec } from '#domain/commands/command.ts';
import { markReverted, revertSourceOf } from '#domain/task/reverts.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { dependentsOf } from '#runs/act/revert-target.ts';
import { checkRevertible, revertSpec } from '#runs/act/revert-task.ts';

const COMMIT = 'c'.repeat(40);
const worktree = { run: 'r', base: 'b'.repeat(40), verify: 'npm test' };

function merged(id: string, fields: Partial<TaskJson> = {}): TaskJson {
  return {
    id,
    state: 'completed',
    merged: true,
    source: null,
    dependsOn: [],
    submittedIndex: 1,
    ...fields,
  } as TaskJson;
}

function revertOf(task: TaskJson, fields: Partial<TaskSpec> = {}, taken: readonly string[] = []): TaskSpec {
  const spec = { id: task.id, title: '', run: 'make', requires: [], priority: 'low', dependsOn: [], env: {} } as const;
  const reverted = {
    task,
    items: [],
    spec: { ...spec, ...fields, worktree },
    commits: [COMMIT],
    subject: 'Revert "x"',
  };
  return revertSpec(reverted, { hasAgent: true, taken: new Set(taken) });
}

test('a revert keeps the checks and variables, and gets an unused id', () => {
  expect(revertOf(merged('r/a'), { env: { PORT: '1' } }, ['revert-a'])).toMatchObject({
    ...{ id: 'revert-a-2', env: { PORT: '1' }, prompt: expect.stringContaining(COMMIT) },
    worktree: { ...worktree, reverts: COMMIT },
  });
});

test('the variables of a command do not configure an agent', () => {
  const revert = revertOf(merged('a'), { env: { ANTHROPIC_BASE_URL: 'http://127.0.0.1:1' } });
  expect([revert.prompt, revert.run]).toEqual([undefined, `git revert --no-commit -m 1 ${COMMIT}`]);
});

test('a task can be reverted again once its revert has failed or is reverted', () => {
  const task = merged('a');
  const revert = merged('revert-a', { source: revertOf(task).source ?? null });
  const restore = merged('revert-revert-a', { source: revertOf(revert).source ?? null });
  expect(() => checkRevertible({ items: [], task }, [task, revert])).toThrow('already reverted by revert-a');
  expect(() => checkRevertible({ items: [], task }, [task, revert, restore])).not.toThrow();
  const failed = { ...revert, state: 'failed', merged: false, runId: 'r' } as const;
  expect(() => checkRevertible({ items: [], task }, [task, failed])).not.toThrow();
  expect(() => checkRevertible({ items: [], task }, [task, failed], 'r')).toThrow('revert-a, which is failed');
  expect(() => checkRevertible({ items: [], task: { ...task, submittedIndex: 9 } }, [revert])).not.toThrow();
});

test('dependents are found through other tasks, once each', () => {
  const tasks = [
    merged('d', { dependsOn: ['b', 'c'], state: 'queued' }),
    merged('b', { dependsOn: ['a'] }),
    merged('c', { dependsOn: ['a'], state: 'cancelled' }),
    merged('e'),
    merged('f', { dependsOn: ['a'], revertedBy: 'later/revert-f' }),
    merged('g', { dependsOn: ['f'] }),
  ];
  expect(dependentsOf('a', tasks).map(({ id }) => id)).toEqual(['d', 'b', 'g']);
});

const DEPENDENT = merged('b', { dependsOn: ['a'] });
const UNDO = merged('undo', { source: revertSourceOf(DEPENDENT) });
const RESTORE = merged('restore', { source: revertSourceOf(UNDO) });

test.each<{ why: string; later: readonly TaskJson[]; listed: readonly string[] }>([
  { why: 'is merged', later: [UNDO], listed: [] },
  { why: 'has failed', later: [{ ...UNDO, state: 'failed', merged: false }], listed: ['b'] },
  { why: 'is reverted', later: [UNDO, RESTORE], listed: ['b'] },
  { why: 'is reverted and repeated', later: [UNDO, RESTORE, { ...UNDO, id: 'undo-2' }], listed: [] },
])('a dependent whose revert $why: $listed', ({ later, listed }) => {
  expect(dependentsOf('a', markReverted([DEPENDENT, ...later])).map(({ id }) => id)).toEqual(listed);
});
