import { expect, test } from 'vitest';
import { withRelativeCalls } from '#work/executors/results/call-line.ts';

test.each([
  ['→ Edit: /my app/src/a.ts\n', '→ Edit: src/a.ts\n'],
  ['→ Bash: cp "/my app/a" /old/my app/a', '→ Bash: cp "a" /old/my app/a'],
  ['→ Bash: ls "/my app/" /my apps/a', '→ Bash: ls "/my app/" /my apps/a'],
  ['see /my app/a', 'see /my app/a'],
])('%j is shown as %j', (text, shown) => {
  expect(withRelativeCalls(text, '/my app')).toBe(shown);
});
