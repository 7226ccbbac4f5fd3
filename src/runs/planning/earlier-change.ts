/** Describes the change of an earlier try at an issue, for the agents that try again. */

import { join } from 'node:path';
import { ifSwarmError } from '#base/errors/errors.ts';
import { withoutMiddle } from '#base/values/text.ts';
import type { IssueTry } from '#domain/item/issue-try.ts';
import { type ReadRuleSources, readRestrictions } from '#work/attempt/read-restrictions.ts';
import { commitOf, gitAt } from '#work/git/place.ts';

/** The length of the patches of one try. A coder can print the rest. */
const MAX_PATCH_CHARS = 8_000;

/** The patches of each of `tries`, and the message of their revert. Files that models may not read are only named. */
export async function describeChanges<Try extends IssueTry>(
  tries: readonly Try[],
  { repository, ...rules }: ReadRuleSources & { readonly repository: string },
): Promise<ReadonlyMap<Try, string>> {
  const changes = new Map<Try, string>();
  if (tries.every(({ commits }) => commits.length === 0)) return changes;
  const whyHidden = await readRestrictions(repository, rules).catch(ifSwarmError);
  const isReadable = (path: string): boolean => whyHidden !== undefined && !whyHidden(join(repository, path));
  const git = async (...args: readonly string[]): Promise<string> =>
    (await gitAt({ repository }, ['-c', 'log.showSignature=false', ...args]).catch(ifSwarmError))?.stdout ?? '';
  const show = (commit: string, ...options: readonly string[]): Promise<string> =>
    git('show', '--first-parent', '-m', '--no-color', '--no-ext-diff', '--no-textconv', ...options, commit);
  for (const issueTry of tries) {
    const parts: string[] = [];
    for (const name of issueTry.commits) {
      const commit = await commitOf({ repository }, name).catch(ifSwarmError);
      if (commit === undefined) continue;
      const paths = (await show(commit, '--format=', '--name-only', '--no-renames', '-z')).split('\0').filter(Boolean);
      const patch = await show(commit, '--format=%s', paths.every(isReadable) ? '--patch' : '--name-only');
      const subject = `--grep=Revert "${patch.split('\n', 1)[0]}"`;
      const revert = issueTry.goneFrom && (await git('log', '-1', '--format=%B', '-F', subject, issueTry.goneFrom));
      parts.push(
        `$ git show --first-parent -m ${commit}\n${withoutMiddle(patch, Math.ceil(MAX_PATCH_CHARS / issueTry.commits.length))}`,
        ...(revert ? [`The message of its revert:\n${withoutMiddle(revert, MAX_PATCH_CHARS / 4)}`] : []),
      );
    }
    changes.set(issueTry, parts.join('\n'));
  }
  return changes;
}
