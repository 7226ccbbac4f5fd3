import { expect, test, vi } from 'vitest';
import { readIssueChanges } from '#integrations/issues/changes.ts';
import { hostedRepository } from '../../support/forge/followed-project.ts';

test('a reading says whose work is to be taken out, is needed, or has landed', async () => {
  const { github, repository } = await hostedRepository({ 'base.txt': '' });
  for (const [name, value] of Object.entries(github.environment)) vi.stubEnv(name, value);
  const closed = (number: number, stateReason: string, more = {}) => ({
    number,
    state: 'CLOSED',
    stateReason,
    ...more,
  });
  github.model.issues.push(
    { number: 1 },
    closed(2, 'DUPLICATE', { duplicateOf: 1 }),
    closed(3, 'DUPLICATE', { duplicateOf: 5 }),
    closed(4, 'NOT_PLANNED'),
    closed(5, 'COMPLETED'),
  );
  const items = ['a', 'a', 'a', 'b', 'c'].map((commit, at) => ({
    ...{ id: `item-${at + 1}`, source: `${github.model.host}/acme/app#${at + 1}`, state: 'done', tasks: ['work'] },
    ...{ commits: [{ commit, task: 'work' }], delivery: commit === 'a' ? undefined : 'landed' },
  }));
  const { changes, error } = await readIssueChanges({ goal: undefined, items }, { cwd: repository.top });
  expect(error).toBeUndefined();
  expect(changes.map(({ isNotPlanned, text }) => [text.replace(/^.*#/, '#'), isNotPlanned])).toEqual([
    ['#2 was closed as duplicate; its work stays, because item-1 needs it', undefined],
    ['#3 was closed as duplicate', true],
    ['#4 was closed as not planned, but its work has already landed', undefined],
  ]);
});
