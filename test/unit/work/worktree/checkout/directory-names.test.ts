import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ID_PATTERN } from '#base/values/ids.ts';
import { directoryName, rootName } from '#work/worktree/checkout/directory-names.ts';

const PLAIN = /^[\w.-]+$/;

function expectDistinctPlainNames(ids: readonly string[]): void {
  const names = [...new Set([...ids, 'merge+', 'merge2+', 'plan-1-00+'])].map(directoryName);
  expect(names.filter((name) => !PLAIN.test(name) || name.startsWith('.'))).toEqual([]);
  expect(new Set(names.map((name) => name.toLowerCase())).size).toBe(names.length);
}

test.each([
  { why: 'an ordinary id is unchanged', id: 'fix_login-1.2', name: 'fix_login-1.2' },
  { why: 'capitals and rejected dots', id: 'Fix..x', name: 'Fix_.x--9' },
  { why: 'not the parent directory', id: '..', name: '__--3' },
  { why: 'not a source of packages', id: 'node_modules', name: 'node_modules--0' },
  { why: 'a merge checkout', id: 'merge2+', name: 'merge2--raft' },
])('$why', ({ id, name }) => {
  expect(directoryName(id)).toBe(name);
});

test('no combination of the special parts collides with another, even ignoring case', () => {
  const parts = ['', 'merge', 'Merge', 'raft', 'lock', '--', '-', '.', '_', '0', '1'];
  const extend = (ids: readonly string[]) => ids.flatMap((id) => parts.map((part) => id + part));
  expectDistinctPlainNames(extend(extend(extend(parts))).filter((id) => id !== ''));
});

test('any id has a plain name that differs from those of similar ids', async () => {
  await fc.assert(
    fc.property(fc.stringMatching(ID_PATTERN, { size: 'max' }), (id) => {
      const similar = [id, id.replaceAll('.', '_'), directoryName(id)];
      expectDistinctPlainNames(similar.flatMap((one) => [one, one.toLowerCase(), one.toUpperCase()]));
    }),
  );
});

test('repositories have plain and distinct roots', () => {
  const names = ['c', 'c++', 'c#', 'my app', 'my-app', '项目', '商店'].map(rootName);
  expect(names[0]).toBe('c.worktrees');
  expect(new Set(names.filter((name) => PLAIN.test(name))).size).toBe(names.length);
});
