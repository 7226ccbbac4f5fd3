import { expect, test } from 'vitest';
import { listReferences } from '#integrations/issues/references.ts';

test.each([
  { text: 'As in #7, (GH-8) and Acme/App#9; #7 again.', numbers: [7, 8, 9] },
  { text: '[It](https://github.com/acme/app/issues/7#issuecomment-1)', numbers: [7] },
  { text: 'other/app#7, https://github.com/other/app/issues/8, https://example.test/acme/app/issues/9', numbers: [] },
  { text: '`#7`, &#8;, a#9, #1a2b3c\n\n```\n#1 in main\n```', numbers: [] },
])('$text refers to $numbers', ({ numbers, text }) => {
  expect(listReferences(text, { host: 'github.com', owner: 'acme', name: 'app' })).toEqual(numbers);
});
