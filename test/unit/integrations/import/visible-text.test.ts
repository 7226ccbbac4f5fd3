import { expect, test } from 'vitest';
import { visibleText } from '#integrations/import/visible-text.ts';

test.each([
  { why: 'a log', text: '```\n[Vue warn]: Invalid\n<!-- a -->\n```' },
  { why: 'a log without a fence', text: '[Vue warn]: Invalid prop\n  at Object.<anonymous> (a.js)' },
  { why: 'indented code', text: 'A type:\n\n    [sku]: number;' },
  { why: 'code in a list in a quotation', text: '> - a\n>   ~~~ts\n>   <!-- a -->\n>   ~~~' },
  { why: 'a code span', text: 'It renders `<ul class="a"><!--v-if--></ul>`.' },
  { why: 'an escaped comment', text: 'Write \\<!-- a -->.' },
  { why: 'a definition that is used', text: 'See [it].\n\n[it]: https://example.test' },
  { why: 'a footnote that is used', text: 'So[^1].\n\n[^1]: Because of this.' },
  { why: 'a footnote before a list', text: 'So[^1]:\n\n- up\n\n[^1]: Only for cash.' },
  { why: 'a footnote of a footnote', text: '[^2]: c c\n\na[^1]\n\n[^1]: b[^2]' },
  { why: 'tags that are displayed as text', text: 'Use <iframe src="/a" sandbox="b"></iframe>.\n\n<script a="b">' },
  { why: 'a table', text: '| a | b |\n|-|-|\n| `c \\| d` | e |' },
  { why: 'joiners', text: '👩\u200D💻' },
])('keeps $why', ({ text }) => {
  expect([visibleText(text, 'stranger'), visibleText(text, 'writer')]).toEqual([text, text]);
});

test.each([
  { why: 'comments', text: '<!-- x\n\nx -->\na<!-- x -->b', shown: '\nab' },
  { why: 'a comment in HTML', text: '<pre>`<!-- x -->`</pre>', shown: '<pre>``</pre>' },
  { why: 'attributes', text: '<img alt="x > <x" src="a.png" title=x>', shown: '<img src="a.png">' },
  { why: 'the attributes of an end tag', text: '<div>a</div x>', shown: '<div>a</div>' },
  { why: 'attributes in a quotation', text: '> <div\n> x>\n> a', shown: '> <div>\n> a' },
  { why: 'a comment after a byte order mark', text: '\uFEFFa<!-- x -->b', shown: 'ab' },
  { why: 'a comment after an address with a backtick', text: 'http://a.b/` <!-- x --> `', shown: 'http://a.b/`  `' },
  { why: 'a comment between cells with backticks', text: 'a|b\n-|-\n`|<!-- x -->`', shown: 'a|b\n-|-\n`|`' },
  { why: 'an unused footnote after a used one', text: 'a[^1]\n\n[^1]: b b\n[^2]: x x', shown: 'a[^1]\n\n[^1]: b b\n' },
  { why: 'a second footnote with one label', text: 'a[^1]\n\n[^1]: b\n\n[^1]: x', shown: 'a[^1]\n\n[^1]: b\n\n' },
  { why: 'a footnote that only code names', text: '`[^1]`\n\n[^1]: x\n\n    x', shown: '`[^1]`\n\n' },
  { why: 'unused definitions', text: 'a\n\n[//]: # (x)\n[b]:\n  <x>\n  "x"', shown: 'a\n\n\n' },
  { why: 'an unused footnote', text: 'a\n[^b]: x x', shown: 'a\n' },
  { why: 'titles', text: '[a](b "x ](x") [c]\n\n[c]: d "x"', shown: '[a](b) [c]\n\n[c]: d' },
  { why: 'alternative text', text: '[![x](a "x")](b) ![x][c]\n\n[c]: d', shown: '[![](a)](b) ![][c]\n\n[c]: d' },
  { why: 'words after the language of code', text: '```js x x\na\n```', shown: '```js\na\n```' },
  { why: 'invisible characters, also in code', text: 'a\u202E`\u{E0078}`\r\nb', shown: 'a``\nb' },
  {
    why: 'the signature of a link',
    text: 'https://private-user-images.githubusercontent.com/1/a.png?jwt=x.x-x',
    shown: 'https://private-user-images.githubusercontent.com/1/a.png',
  },
])('removes $why', ({ shown, text }) => {
  expect([visibleText(text, 'stranger'), visibleText(text, 'writer')]).toEqual([shown, shown]);
});

test.each([
  { why: 'an unclosed comment', text: 'a\n\n<div><!--\n\nx', shown: 'a\n\n<div>' },
  { why: 'an unclosed attribute', text: 'a\n\n<div title="\n\nx', shown: 'a\n\n' },
  { why: 'a footnote that follows those', text: '[^1]: x\n\na[^1]\n\n<div><!--', shown: '\n\na[^1]\n\n<div>' },
  { why: 'other HTML without content', text: 'a<?x?><!X x>b', shown: 'ab' },
  { why: 'the attributes of an unknown tag', text: 'A Map<K x x>.', shown: 'A Map<K>.' },
  { why: 'a tag that the next block ends', text: '<div>\ni<n and x == "x":\n\na', shown: '<div>\ni<n>\n\na' },
  { why: 'a tag that the next tag ends', text: '<div>\ni<n x\n\n</div>\n\na', shown: '<div>\ni<n>\n\n</div>\n\na' },
  { why: 'a tag that continues in the next block', text: 'a\n\n<div\n\n<style x>', shown: 'a\n\n' },
  { why: 'a tag that continues in a tight list', text: '- <?a?><b\n  x', shown: '- ' },
  { why: 'a script that is not displayed as text', text: '<div><script/ >x', shown: '<div>' },
  { why: 'surplus cells and their footnotes', text: '|a|\n|-|\n|b|x[^1]|\n\n[^1]: x', shown: '|a|\n|-|\n|b\n\n' },
  { why: 'deep nesting', text: `${'>'.repeat(65_000)}<!-- x -->`, shown: '[omitted, because it is nested too deeply]' },
])('keeps for a writer, and removes for a stranger: $why', ({ shown, text }) => {
  expect([visibleText(text, 'stranger'), visibleText(text, 'writer')]).toEqual([shown, text]);
});
