import { expect, test } from 'vitest';
import { patchForTerminal } from '#surfaces/cli/view/patch.ts';

test('a patch keeps its tabs in a terminal, and cannot hide a part of itself', () => {
  expect(patchForTerminal(' a\n+\tb\r\u001B[Kc\n', (style, text) => `${style}:${text}`)).toBe(
    ' a\ngreen:+\tb\\u000d\\u001b[Kc\n',
  );
});
