import { expect, test } from 'vitest';
import { readItemTests, writeBaseWithTests } from '#work/checks/proof/item-tests.ts';
import { Objects } from '#work/git/objects.ts';
import { checkoutOf, commitOn } from '../../../../support/worktree/queue.ts';
import { startedRun } from '../../../../support/worktree/repository.ts';

const suite = (...tests: readonly string[]) =>
  `describe('cart', () => {\n${tests.map((one) => `  it${one};\n`).join('')}});\n`;
const crate = (code: string, tests: string) => `${code}\n#[cfg(test)]\nmod tests {\n${tests}}\n`;
const [OLD, NEW] = ['old', 'new'].map((name) => `    #[test]\n    fn ${name}() {}\n`);

test('the tests of an item are those that it has added or changed, also inside Rust, and the base gets them all', async () => {
  const repository = await startedRun({
    'a.test.js': suite("('edited', a)", "('last', b)"),
    'lib.rs': crate('fn old();', OLD),
    'gone.js': '',
  });
  const base = repository.git('rev-parse', 'HEAD');
  const own = commitOn(repository, base, {
    ...{
      'a.test.js': suite("('edited', c)", "('last', b)", "('added', d)", "('dropped', e)"),
      'lib.rs': crate('fn new();', OLD + NEW),
    },
    ...{ 'test/data.json': '{}', 'new.js': '', 'gone.js': null },
  });
  const head = commitOn(repository, own, {
    'a.test.js': suite("('edited', c)", "('last', b)", "('added', d)", "('later', f)"),
  });
  const checkout = await checkoutOf(repository.place);
  const { files, tests } = await readItemTests(checkout, {
    commits: [own],
    head,
    objects: new Objects(repository.place, undefined),
  });
  expect([files, tests.map(({ isNew, name }) => `${name} ${isNew}`)]).toEqual([
    ['a.test.js', 'test/data.json', 'lib.rs'],
    ['edited false', 'added true', 'new true'],
  ]);
  const tree = await writeBaseWithTests(checkout, { base, head });
  expect(repository.git('diff', '--name-only', base, tree).split('\n')).toEqual([
    'a.test.js',
    'lib.rs',
    'test/data.json',
  ]);
  expect(repository.git('show', `${tree}:lib.rs`)).toBe(crate('fn old();', OLD + NEW).trim());
});

test('a helper that is called "test" is a part of the test that calls it, and a subtest is not', async () => {
  const file = (value: number) =>
    [
      ...["it('outer', () => {", `  test({ name: 'isPort', valid: ${value} });`, '});'],
      ...['for (const one of all) {', `  it('looped', () => ${value});`, '}'],
      ...["test('parent', async (t) => {", `  await t.test('child', () => ${value});`, '});'],
    ].join('\n');
  const repository = await startedRun({ 'a.test.js': file(1) });
  const head = commitOn(repository, repository.git('rev-parse', 'HEAD'), { 'a.test.js': file(2) });
  const { tests } = await readItemTests(await checkoutOf(repository.place), {
    commits: [head],
    head,
    objects: new Objects(repository.place, undefined),
  });
  expect(tests.map(({ name }) => name)).toEqual(['outer', 'looped', 'child']);
});

test('Rust tests outside a module are left out of the base, and a hook is shared code, unlike an import', async () => {
  const repository = await startedRun({
    'a.rs': OLD,
    'b.rs': crate('', OLD),
    'a.test.js': suite(),
    'b.test.js': suite(),
  });
  const files = {
    'a.rs': OLD + NEW,
    'b.rs': crate('', OLD + NEW),
    'c.rs': crate('', NEW),
    'a.test.js': `import a from 'a';\n${suite()}`,
    'b.test.js': `beforeEach(reset);\n${suite()}`,
  };
  const head = commitOn(repository, repository.git('rev-parse', 'HEAD'), files);
  const order = { commits: [head], head, objects: new Objects(repository.place, undefined) };
  const { shared, tests } = await readItemTests(await checkoutOf(repository.place), order);
  expect(shared).toEqual(['b.test.js']);
  expect(tests.map(({ isLeft, path }) => `${path} ${isLeft}`)).toEqual(['a.rs true', 'b.rs false', 'c.rs true']);
});
