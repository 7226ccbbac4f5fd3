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
  expect(changes.map(({ causes }) => causes)).toEqual([['duplicate'], ['duplicate'], []]);
  expect(changes.map(({ isNotPlanned, text }) => [text.replace(/^.*#/, '#'), isNotPlanned])).toEqual([
    ['#2 was closed as duplicate; its work stays, because item-1 needs it', undefined],
    ['#3 was closed as duplicate', true],
    ['#4 was closed as not planned, but its work has already landed', undefined],
  ]);
});

test('the issues of a closed pull request are dismissed once, and keep their reason', async () => {
  const { github, repository } = await hostedRepository({ 'base.txt': '' });
  for (const [name, value] of Object.entries(github.environment)) vi.stubEnv(name, value);
  const { model } = github;
  model.issues.push({ number: 1 }, { number: 2 }, { number: 3 });
  const rows = '- Sort. Closes #1\n- Add. Closes #2\n- **open** Paint (#3)';
  const pull = model.open('main', {
    body: `<!-- raft-manager -->\n<!-- closing message -->\n${rows}\n<!-- raft-manager -->`,
  });
  const read = async (first: object, earlier?: object) => {
    const items = [first, { delivery: 'landed' }, {}].map((more, at) => ({
      ...{ id: `item-${at + 1}`, source: `${model.host}/acme/app#${at + 1}`, state: 'done', tasks: [], ...more },
    }));
    const pullRequest = `https://${model.host}/acme/app/pull/1`;
    return readIssueChanges({ earlier, goal: undefined, items, pullRequest }, { cwd: repository.top });
  };
  expect((await read({})).changes).toEqual([]);
  model.close(pull);
  const rejected = await read({});
  const line = {
    item: 'item-1',
    causes: ['rejected'],
    text: expect.stringContaining('#1 was in a pull request that was closed'),
  };
  expect(rejected.changes).toEqual([{ ...line, isNotPlanned: true }]);
  const reworded = { changes: [{ ...rejected.changes[0], text: 'other words' }] };
  expect((await read({ state: 'unmet', takenOutBy: 'take-out' }, reworded)).changes).toEqual([line]);
  expect((await read({ takenOutBy: 'take-out' }, rejected)).changes).toEqual([]);
});
