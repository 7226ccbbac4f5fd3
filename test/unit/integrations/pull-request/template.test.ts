import { expect, test } from 'vitest';
import { fillTemplate } from '#integrations/pull-request/template.ts';

test.each([
  { why: 'below a heading', template: '## Why\n## How', line: 1, filled: '## Why\n\nSo.\n\n## How' },
  { why: 'below an underlined heading', template: 'Why\n---\n\nx', line: 1, filled: 'Why\n---\n\nSo.\n\nx' },
  { why: 'between two questions', template: 'Why?\nHow?', line: 1, filled: 'Why?\n\nSo.\n\nHow?' },
  { why: 'after a comment', template: '<!--\n\nWhy?\n-->', line: 3, filled: '<!--\n\nWhy?\n-->\n\nSo.' },
  { why: 'after a comment in a line', template: 'Why <!-- a\nb -->', line: 1, filled: 'Why <!-- a\nb -->\n\nSo.' },
  { why: 'after code', template: '```\nWhy\n```', line: 2, filled: '```\nWhy\n```\n\nSo.' },
  { why: 'after a table', template: '| Q |\n|-|\n| a |\n| b |', line: 3, filled: '| Q |\n|-|\n| a |\n| b |\n\nSo.' },
  { why: 'nowhere if its line is missing', template: 'Why', line: 2, filled: 'Why' },
])('an answer goes $why', ({ filled, line, template }) => {
  expect(fillTemplate(template, { answers: [{ line, text: 'So.' }], ticks: [] })).toBe(filled);
});

test.each([
  { box: '- [ ] Bug fix', isTicked: true },
  { box: '1. [ ] I have added tests', isTicked: true },
  { box: '- [ ] I have read the change', isTicked: false },
  { box: '* [ ] I have\n  signed the CLA', isTicked: false },
  { box: '- [ ] I did a self-review', isTicked: false },
  { box: '- [ ] Tested manually', isTicked: false },
  { box: '- [ ] No AI has written this', isTicked: false },
  { box: '<!--\n- [ ] An example\n-->', isTicked: false },
  { box: 'A text with [ ] in it', isTicked: false },
])('the model may tick $box: $isTicked', ({ box, isTicked }) => {
  const filled = fillTemplate(box, { answers: [], ticks: [-1, 0, 1, 2, 3, 9] });
  expect(filled).toBe(isTicked ? box.replace('[ ]', '[x]') : box);
});

test('an answer keeps its lists and code, and can neither close, mention, tick, command nor hide anything', () => {
  const lines = [
    '1. Run `npm test`.',
    'Fixes #9, @ann',
    '- [x] I agree',
    '/approve',
    '<!-- raft-manager -->',
    '`<!--`',
  ];
  const filled = fillTemplate('## Why', { answers: [{ line: 1, text: lines.join('\r\n') }], ticks: [] });
  expect(filled.replaceAll('\u200B', '·').split('\n').slice(2)).toEqual([
    ...['1. Run `npm test`.', 'Fixes #·9, @·ann', '- \\[x\\] I agree', '/·approve'],
    ...['\\<!-- raft-manager --\\>', '`<·!--`'],
  ]);
});

test('endless answers leave room for the generated part', () => {
  const answers = Array.from({ length: 1_000 }, () => ({ line: 1, text: 'word '.repeat(100) }));
  expect(fillTemplate('## Why', { answers, ticks: [] }).length).toBeLessThan(13_000);
});

test.each([
  { box: '- [ ] My commits are signed off (`git commit -s`)', isSignedOff: true, isTicked: true },
  { box: '- [ ] My commits have a signoff', isSignedOff: false, isTicked: false },
  { box: '- [ ] I agree to the DCO, and my commits are signed off', isSignedOff: true, isTicked: false },
  { box: '- [ ] Design has signed off', isSignedOff: true, isTicked: false },
])('with sign-offs $isSignedOff, the model may tick $box: $isTicked', ({ box, isSignedOff, isTicked }) => {
  expect(fillTemplate(box, { answers: [], isSignedOff, ticks: [1] }).includes('[x]')).toBe(isTicked);
});

test.each([
  ...['Fixes #(issue)', 'Fixes # (issue)', 'Closes #', '**Resolves:** #XXX', 'Closes #<!-- number -->'].map(
    (template) => ({ template, filled: 'For #7, #8.', without: '' }),
  ),
  ...['Fixes #12', '<!--\nFixes #(issue)\n-->', 'Write "Fixes #N" here.'].map((template) => ({
    ...{ template, filled: template, without: template },
  })),
])('$template becomes $filled, which closes nothing new', ({ filled, template, without }) => {
  const none = { answers: [], ticks: [] };
  expect([fillTemplate(template, none, ['#7', '#8']), fillTemplate(template, none)]).toEqual([filled, without]);
});
