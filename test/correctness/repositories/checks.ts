/** The rule of `verify`, which the oracle also applies to a clone. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { listFiles } from './files.ts';

/** `verify` or the pre-commit hook fails for a path with this ending. An importer holds the path of a file that it needs. */
export const MARKS = { broken: 'broken.txt', unformatted: 'unformatted.txt', importer: 'importer.txt' } as const;

/** The paths in a checkout for which `verify` fails. */
export function failingPaths(top: string): readonly string[] {
  const lacksImport = (path: string): boolean => !existsSync(join(top, readFileSync(join(top, path), 'utf8')));
  return listFiles(top).filter(
    (path) => path.endsWith(MARKS.broken) || (path.endsWith(MARKS.importer) && lacksImport(path)),
  );
}
