import { expect, test } from 'vitest';
import { withEarlierModules } from '#work/checks/earlier-tests/rust-modules.ts';

const tests = (body: string, head = '#[cfg(test)]\nmod tests'): string => `${head} {\n    ${body}\n}`;
const OLD = 'fn sum() -> u8 { 5 }\n';
const NEW = 'fn sum() -> u8 { 6 }\n';

test.each([
  { why: 'plain code', body: 'fn a() { assert_eq!(sum(), 5); }' },
  { why: 'braces in strings', body: String.raw`const A: &str = "}\"}\\"; const B: &str = r#"}"}\"#;` },
  { why: 'characters and lifetimes', body: String.raw`fn a<'a>(_: &'a str) { ['}', '"', '\'', '\u{7d}', '😀']; }` },
  { why: 'comments', body: '/* } /* } */ " } */ // } it\'s "' },
  {
    why: 'further attributes',
    body: '',
    head: '#[cfg(all(unix, test))]\n// A.\n#[allow(unused)]\npub(crate) mod tests',
  },
])('restores a module with $why, and keeps the code around it', ({ body, head }) => {
  const restored = withEarlierModules(`${OLD}${tests(body, head)}\n`, `${NEW}${tests('fn b() {}')}\nfn last() {}\n`);
  expect(restored).toBe(`${NEW}${tests(body, head)}\nfn last() {}\n`);
});

test('restores a module that was removed, or moved to another file', () => {
  expect(withEarlierModules(OLD + tests('a'), NEW)).toBe(`${NEW}\n${tests('a')}\n`);
  expect(withEarlierModules(OLD + tests('a'), `${NEW}#[cfg(test)]\nmod tests;`)).toBe(NEW + tests('a'));
});

test.each([
  { why: 'an unchanged module', before: tests('a'), after: tests('a') },
  { why: 'an added module', before: '', after: tests('a') },
  {
    why: 'a product module',
    before: tests('a', '#[cfg(not(test))] mod m'),
    after: tests('b', '#[cfg(not(test))] mod m'),
  },
  { why: 'a feature named test', before: tests('a', '#[cfg(feature = "test")] mod m'), after: '' },
  { why: 'a module after a test-only item', before: tests('a', '#[cfg(test)] use a::b;\nmod m'), after: '' },
  { why: 'a module in a string', before: `const A: &str = "${tests('a')}";`, after: '' },
  { why: 'unbalanced braces', before: tests('a'), after: tests('{') },
  { why: 'an unterminated attribute', before: '#[cfg(test', after: '#[' },
])('restores nothing for $why', ({ before, after }) => {
  expect(withEarlierModules(OLD + before, NEW + after)).toBeUndefined();
});
