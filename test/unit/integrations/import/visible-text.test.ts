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
  { why: 'joiners', text: '👩\u200D💻' },
])('keeps $why', ({ text }) => {
  expect(visibleText(text)).toBe(text);
});

test.each([
  { why: 'comments', text: '<!-- x\n\nx -->\na<!-- x -->b', shown: '\nab' },
  { why: 'an unclosed comment', text: 'a\n\n<div><!--\n\nx', shown: 'a\n\n<div>' },
  { why: 'a comment in HTML', text: '<pre>`<!-- x -->`</pre>', shown: '<pre>``</pre>' },
  { why: 'other HTML without content', text: 'a<?x?><!X x>b', shown: 'ab' },
  { why: 'attributes', text: '<img alt="x > <x" src="a.png" title=x>', shown: '<img src="a.png">' },
  { why: 'an unclosed attribute', text: 'a\n\n<div title="\n\nx', shown: 'a\n\n' },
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
  expect(visibleText(text)).toBe(shown);
});
