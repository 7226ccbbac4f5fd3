/** Describes conflicts to an agent. */

import { REPORT } from '#definitions/agents/report-requests.ts';
import { quotedPath } from '#prompts/blocks.ts';
import { GITLINK, isFile, modeOf, objectOf, SYMLINK, type Version } from '../../git/versions.ts';
import type { ConflictEntry, StoredConflict } from './conflict-record.ts';

export const HOW_TO_KEEP = [
  `Staging or committing a path does not resolve it. You can also ${REPORT.keep} you keep, and it is applied for you:`,
  '- ours drops their side of the conflict. Report it even if the file already has our version.',
  '- theirs drops our side of the conflict.',
  '- current accepts what is in the worktree.',
].join('\n');

/** What conflicts, what git left in the worktree, and how to get each version. Without the conflict's own path. */
export function describeConflict(conflict: StoredConflict): string {
  const [entry] = conflict.entries;
  const { ours, theirs } = entry;
  const commands = Object.entries({ ours, theirs }).flatMap(([side, version]) =>
    isFile(version) || modeOf(version) === SYMLINK ? [`${side}: git show ${objectOf(version)?.slice(0, 12)}`] : [],
  );
  const isShown = commands.length > 0 && entry.favoured === undefined && conflict.kind !== 'mode';
  return `${whatConflicts(conflict)}${isShown ? ` (${commands.join('; ')})` : ''}`;
}

function whatConflicts({ entries: [entry, other], kind, renamedFrom = '' }: StoredConflict): string {
  const { aside = '', ours, theirs } = entry;
  const [has, lacks] = ours === undefined ? ['theirs', 'ours'] : ['ours', 'theirs'];
  switch (kind) {
    case 'text':
      return 'Both sides changed the same lines. The file has conflict markers.';
    case 'add/add':
      return `Both sides added this file. It has conflict markers.${modeOf(ours) === modeOf(theirs) ? '' : ` ${modes(entry)}`}`;
    case 'binary':
      return 'Both sides wrote this file, and git does not merge it as text. The file in the worktree does not combine the two. Write a version with both, for example by regenerating it, or keep one side.';
    case 'delete/modify':
      if (ours === undefined && theirs === undefined) return 'Both sides renamed or deleted this file.';
      return `Deleted in ${lacks}, modified in ${has}. The modified file is in the worktree. Delete it, after moving the change to where it now belongs, or keep ${has}.`;
    case 'rename/delete':
      return `${quotedPath(renamedFrom)} was renamed to this in ${has}, and deleted in ${lacks}. The renamed file is in the worktree. Delete it, or keep ${has}.`;
    case 'rename/rename':
      return `${quotedPath(renamedFrom)} was renamed to this in ours, and to ${quotedPath(other?.path ?? '')} in theirs. Both files are in the worktree. Delete one, and remove any conflict markers from the other.`;
    case 'file/directory':
      return `A file in ${has}, a directory in ${lacks}. Git put the file at ${quotedPath(aside)}, which must not stay. Move or delete it.`;
    case 'type':
      return `A ${typeOf(ours)} in ours, a ${typeOf(theirs)} in theirs. ${aside === '' ? 'Replace it, or keep one side.' : `Git put one of them at ${quotedPath(aside)}, which must not stay. Move or delete it.`}`;
    case 'mode':
      return `Both sides have the same content. ${modes(entry)} Change the mode, or keep one side.`;
    case 'symlink':
      return 'Both sides gave this symbolic link a different target. The worktree has ours. Replace the link, or keep one side.';
    case 'submodule':
      return `This submodule is at ${objectOf(ours)} in ours, and at ${objectOf(theirs)} in theirs. Check out a commit in it that has both, or keep one side.`;
    case 'location':
      return `Only ${has} has this path, and it collides with a rename in ${lacks}, such as that of its directory. Move the file, or keep current.`;
    case 'undone':
      return 'Their change to this path had merged without a conflict, and you have undone it. Keep theirs to restore it, or keep ours if the task requires that.';
  }
}

function modes({ ours, theirs }: ConflictEntry): string {
  return `Its mode is ${modeOf(ours)} in ours and ${modeOf(theirs)} in theirs.`;
}

function typeOf(version: Version): string {
  return modeOf(version) === SYMLINK ? 'symbolic link' : modeOf(version) === GITLINK ? 'submodule' : 'regular file';
}
