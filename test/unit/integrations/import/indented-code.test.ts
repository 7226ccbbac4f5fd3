import { expect, test } from 'vitest';
import { itemsOfChecklist } from '#integrations/import/checklist-items.ts';

test.each([
  { why: 'code after a paragraph', text: 'Example:\n\n    - [ ] a\n\n- [ ] b', lines: 'line 3' },
  { why: 'tabs after a heading', text: '# Example\n\t- [ ] a\n\t- [ ] b', lines: 'lines 2, 3' },
  { why: 'a later line of code', text: '    $ cat list\n    - [ ] a\n- [ ] b', lines: 'line 2' },
  { why: 'code inside an item', text: '- [ ] a\n\n      - [ ] b', lines: 'line 3' },
  { why: 'code after a list', text: '- [ ] a\n\nExample:\n\n    - [ ] b', lines: 'line 5' },
  { why: 'a nested item', text: '- [ ] a\n\n    - [ ] b', lines: undefined },
  { why: 'deep nesting', text: '- [ ] a\n        - [ ] b', lines: undefined },
  { why: 'items below a number', text: '10. group\n\n      - [ ] a\n\n          - [ ] b', lines: undefined },
  { why: 'an item after unindented text', text: '- [ ] a\nmore\n\n    - [ ] b', lines: undefined },
])('imports $why, and warns about $lines', ({ lines, text }) => {
  const { items, warnings } = itemsOfChecklist(text, { origin: 'list.md' });
  expect(items).toHaveLength(2);
  expect(warnings.find((warning) => warning.includes('code block'))?.split(':')[0]).toBe(lines);
});
