/** The earlier versions of changed files, as copies for a reviewer that cannot run git. */

import { dirname, join } from 'node:path';
import { ifBadInput } from '#base/errors/errors.ts';
import { mkdir, writeFile } from '#base/shell/files.ts';
import { mayHavePathRules } from '../../executors/agent-cli/path-rules.ts';
import { readBlobHeads } from '../../git/blobs.ts';
import { gitAt, type RunPlace } from '../../git/place.ts';
import type { Git } from '../../git/temporary-index.ts';
import { CLIENT_FILES } from '../../worktree/checkout/instruction-files.ts';
import type { Range } from '../../worktree/diff/review-diff.ts';
import { type ReadRuleSources, readRestrictions } from '../read-restrictions.ts';

const MAX_FILES = 1_000;
const MAX_FILE_BYTES = 1024 * 1024;

/**
 * Copies the text files that a change modifies, moves or deletes to `folder`, as they were before, and returns their
 * number. It leaves out files that configure a client, and those that the user keeps from models, because a rule for a
 * path would not cover its copy. It copies nothing if the reviewer's `executor` may have further such rules.
 */
export async function copyEarlierFiles(
  place: RunPlace,
  { commit, start }: Range,
  { executor, folder, ...rules }: ReadRuleSources & Readonly<Record<'executor' | 'folder', string>>,
): Promise<number> {
  const whyDenied = await readRestrictions(place.repository, rules).catch(ifBadInput);
  const hasOtherRules = await mayHavePathRules(executor, rules).catch(ifBadInput);
  // Rules that cannot be read might deny any file.
  if (whyDenied === undefined || hasOtherRules !== false) return 0;
  const git: Git = (args, run) => gitAt(place, args, run);
  const { stdout } = await git(['diff-tree', '-r', '-z', '--no-renames', start, commit, '--']);
  const files = [...stdout.matchAll(/:(\d+) \d+ (\w+) \w+ \w\0([^\0]+)\0/g)]
    .flatMap(([, mode = '', id = '', path = '']) => (mode.startsWith('100') ? { id, path } : []))
    .slice(0, MAX_FILES)
    .filter(({ path }) => !CLIENT_FILES.test(path) && whyDenied(join(place.repository, path)) === undefined);
  const ids = files.map(({ id }) => id);
  const blobs = await readBlobHeads(git, ids, MAX_FILE_BYTES, { headChars: MAX_FILE_BYTES });
  let count = 0;
  for (const { id, path } of files) {
    const text = blobs.get(id)?.head;
    if (text === undefined || text.includes('\0')) continue;
    await mkdir(dirname(join(folder, path)), { recursive: true });
    await writeFile(join(folder, path), text);
    count += 1;
  }
  // Clients search with ripgrep, which would list the earlier code beside the new.
  if (count > 0) await writeFile(join(folder, '.rgignore'), '*\n');
  return count;
}
