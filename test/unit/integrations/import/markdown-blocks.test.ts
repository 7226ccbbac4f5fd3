import { expect, test } from 'vitest';
import { outlineOf } from '#integrations/import/markdown-blocks.ts';

const LINES = [
  ['## Setup ##', 'heading'],
  ['10. [ ] outer', 'item'],
  ['wrapped', 'text'],
  ['  -[ ] inner', 'item'],
  ['    ~~~', 'code'],
  ['    - [ ] example', 'code'],
  ['', 'code'],
  ['    ~~~', 'code'],
  ['', undefined],
  ['  ```', 'code'],
  ['  # unclosed', 'code'],
  ['- [ ] next', 'item'],
  ['<!--', 'comment'],
  ['```', 'comment'],
  ['- [ ] hidden -->', 'comment'],
  ['* * *', 'rule'],
  ['text', 'text'],
] as const;

test('finds the same blocks wherever the text is divided for the parser', () => {
  for (let before = 80; before <= 100; before++) {
    const { blocks, unclosed } = outlineOf([...new Array<string>(before).fill(''), ...LINES.map(([line]) => line)]);
    const found = { before, kinds: blocks.slice(before).map((block) => block?.kind), unclosed };
    expect(found).toEqual({ before, kinds: LINES.map(([, kind]) => kind), unclosed: undefined });
    expect(blocks[before]).toEqual({ kind: 'heading', level: 2, start: before, title: 'Setup' });
  }
});

test('an unclosed code block keeps its first line, however long it is', () => {
  const { unclosed } = outlineOf(['text', '```', ...new Array<string>(350).fill('- [ ] example')]);
  expect(unclosed).toEqual({ kind: 'code', start: 1 });
});
