import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { SEVERITIES } from '#definitions/agents/diagnostic.ts';

test('docs/reference/agent-files.md says the severity of every code, and names no other', () => {
  const page = readFileSync(new URL('../../../../docs/reference/agent-files.md', import.meta.url), 'utf8');
  const documented = [...page.matchAll(/^\| (error|warning|info) \|.*\| `(.+)` \|$/gm)].flatMap(
    ([, severity, codes = '']) => codes.split('` `').map((code) => [code, severity]),
  );
  expect(Object.fromEntries(documented)).toEqual(SEVERITIES);
});
