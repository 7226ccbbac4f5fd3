import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { html, htmlPage } from '#surfaces/cli/view/html-page.ts';

test.each([
  { why: 'markup', text: '<script>alert(1)</script>', shown: '&lt;script&gt;alert(1)&lt;/script&gt;' },
  { why: 'the end of an attribute', text: `" onload='x`, shown: '&quot; onload=&#39;x' },
  { why: 'entities', text: '&lt;', shown: '&amp;lt;' },
  { why: 'the reversed end of a file name', text: 'cod\u202Etxt.exe', shown: 'cod‹U+202E›txt.exe' },
  { why: 'escape sequences', text: '\u001b[31mred', shown: '‹U+001B›[31mred' },
  { why: 'invisible characters', text: 'a\u200Bb\u{E0041}', shown: 'a‹U+200B›b‹U+E0041›' },
  { why: 'half a character', text: 'a\ud83d', shown: 'a‹U+D83D›' },
  { why: 'lines, and a picture of several characters', text: 'a\r\n\tb 👩‍🚀', shown: 'a\n\tb 👩‍🚀' },
])('text in a page stays text: $why', ({ shown, text }) => {
  expect(html`<b title="${text}">${text}</b>`.markup).toBe(`<b title="${shown}">${shown}</b>`);
});

test('markup can be put into markup, alone and in lists', () => {
  const items = ['<1>', '2'].map((text) => html`<li>${text}</li>`);
  expect(html`<ul>${items}</ul>${undefined}${html`<hr>`}${3}`.markup).toBe(
    '<ul><li>&lt;1&gt;</li><li>2</li></ul><hr>3',
  );
});

test('a page can load nothing, and only its own style sheet applies', () => {
  const page = htmlPage({ title: '</title><script>', body: html`<p>text</p>`, style: 'p { margin: 0 }' });
  const [, sheet = ''] = /<style>(.*)<\/style>/s.exec(page) ?? [];
  const hash = createHash('sha256').update(sheet).digest('base64');
  expect(page).toContain(`content="default-src &#39;none&#39;; style-src &#39;sha256-${hash}&#39;;`);
  expect(page).toContain('<title>&lt;/title&gt;&lt;script&gt;</title>');
  expect(page).not.toMatch(/https?:|url\(|@import/);
});
