import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ERROR_KINDS, RETRY_SAFETY } from '#base/errors/errors.ts';
import { EXIT } from '#surfaces/cli/exit.ts';
import { INSTANCE_EXIT } from '#swarm/server/exit-codes.ts';

const ROOT = join(import.meta.dirname, '../../../..');
const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');

/** The first cell of each table row under a heading, up to the next heading of the same level. */
function rowsUnder(heading: string): readonly string[] {
  const [rank = ''] = heading.split(' ');
  const [, after = ''] = read('docs/reference/errors.md').split(`\n${heading}\n`);
  const [section = ''] = after.split(new RegExp(`^${rank} `, 'm'));
  const rows = [...section.matchAll(/^\| `?([^`|]+?)`? \|(.+)\|$/gm)];
  // The last cell says what to do.
  return rows.filter(([, , rest]) => (rest?.split('|').at(-1) ?? '').trim().length > 3).map(([, code]) => code ?? '');
}

const sorted = (values: readonly (string | number)[]): readonly string[] => values.map(String).sort();

test('every error code of the source has a row that says what to do, and no other', () => {
  const rows = rowsUnder('## Error codes').filter((row) => /^[A-Z_]+$/.test(row));
  expect(sorted(rows)).toEqual(sorted(Object.keys(RETRY_SAFETY)));
});

test('every exit code of an instance has a row that says what to do, and no other', () => {
  const rows = rowsUnder('## Exit codes of an instance').filter((row) => /^\d+$/.test(row));
  expect(sorted(rows)).toEqual(sorted(Object.values(INSTANCE_EXIT)));
});

test('every exit code of a command has a row that says what to do, and no other', () => {
  const rows = rowsUnder('## Exit codes of commands').filter((row) => /^\d+$/.test(row));
  expect(sorted(rows)).toEqual(sorted(Object.values(EXIT)));
});

test('marks exactly the codes that are safe to retry as transient', () => {
  const marked = [...read('docs/reference/errors.md').matchAll(/^\| `([A-Z_]+)` \|.*\*Transient/gm)];
  const safe = Object.entries(RETRY_SAFETY).filter(([, safety]) => safety === 'safe');
  expect(sorted(marked.map(([, code]) => code ?? ''))).toEqual(sorted(safe.map(([code]) => code)));
});

test('every kind of error has a row, and no other', () => {
  expect(rowsUnder('## Kinds')).toEqual(['kind', ...ERROR_KINDS]);
});
