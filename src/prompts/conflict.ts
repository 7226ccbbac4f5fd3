/** Describes one merge conflict, for the messages in `feedback.ts` and for the refusal of a commit. */

import { quotedPath } from './blocks.ts';

/** The kinds of merge conflicts. The record of a worktree stores these names. */
export const CONFLICT_KINDS = [
  'text',
  'add/add',
  'binary',
  'delete/modify',
  'rename/delete',
  'rename/rename',
  'file/directory',
  'type',
  'mode',
  'symlink',
  'submodule',
  'location',
  'undone',
] as const;

/** The version of a path on one side of a merge. */
export interface ConflictSide {
  readonly type: 'regular file' | 'symbolic link' | 'submodule';
  readonly mode: string | undefined;
  readonly object: string | undefined;
}

/** An unresolved conflict. `StoredConflict` and `OpenConflict` describe the fields that they share with it. */
interface ConflictFacts extends Record<'ours' | 'theirs', ConflictSide | undefined> {
  readonly kind: (typeof CONFLICT_KINDS)[number];
  readonly why: 'markers' | 'untouched' | 'ours' | 'aside';
  /** Whether git left conflict markers in the file. */
  readonly wasMarked: boolean;
  readonly aside: string | undefined;
  readonly renamedFrom?: string | undefined;
  /** Their name for a file that both sides have renamed. */
  readonly theirPath: string | undefined;
}

export const REMOVE_MARKERS =
  'Resolve each conflict and remove the lines that start with <<<<<<<, |||||||, ======= and >>>>>>>.';

/** Tells an agent what conflicts, and what its resolution still lacks. */
export function openConflictText(conflict: ConflictFacts): string {
  const { kind, theirs, wasMarked, why } = conflict;
  if (wasMarked && why === 'ours')
    return `The file has only our side of each conflict, which undoes their change. Add their change, or keep ours if it is obsolete. (theirs: git show ${theirs?.object?.slice(0, 12)})`;
  const hasMarkers = wasMarked && why === 'markers' && kind !== 'rename/rename';
  return hasMarkers ? `${describeConflict(conflict)} ${REMOVE_MARKERS}` : describeConflict(conflict);
}

/** Says what conflicts, what git left in the worktree, and how to get each version. It omits the conflict's own path. */
function describeConflict(conflict: ConflictFacts): string {
  const { ours, theirs } = conflict;
  const commands = Object.entries({ ours, theirs }).flatMap(([side, version]) =>
    version !== undefined && version.type !== 'submodule' ? [`${side}: git show ${version.object?.slice(0, 12)}`] : [],
  );
  const isShown = commands.length > 0 && !conflict.wasMarked && conflict.kind !== 'mode';
  return `${whatConflicts(conflict)}${isShown ? ` (${commands.join('; ')})` : ''}`;
}

function whatConflicts(conflict: ConflictFacts): string {
  const { aside = '', kind, ours, renamedFrom = '', theirPath = '', theirs } = conflict;
  const [has, lacks] = ours === undefined ? ['theirs', 'ours'] : ['ours', 'theirs'];
  switch (kind) {
    case 'text':
      return 'Both sides changed the same lines. The file has conflict markers.';
    case 'add/add':
      return `Both sides added this file. It has conflict markers.${ours?.mode === theirs?.mode ? '' : ` ${modes(conflict)}`}`;
    case 'binary':
      return 'Both sides wrote this file, and git does not merge it as text. The file in the worktree does not combine the two. Write a version with both, for example by regenerating it, or keep one side.';
    case 'delete/modify':
      if (ours === undefined && theirs === undefined) return 'Both sides renamed or deleted this file.';
      return `Deleted in ${lacks}, modified in ${has}. The modified file is in the worktree. Delete it, after moving the change to where it now belongs, or keep ${has}.`;
    case 'rename/delete':
      return `${quotedPath(renamedFrom)} was renamed to this in ${has}, and deleted in ${lacks}. The renamed file is in the worktree. Delete it, or keep ${has}.`;
    case 'rename/rename':
      return `${quotedPath(renamedFrom)} was renamed to this in ours, and to ${quotedPath(theirPath)} in theirs. Both files are in the worktree. Delete one, and remove any conflict markers from the other.`;
    case 'file/directory':
      return `A file in ${has}, a directory in ${lacks}. Git put the file at ${quotedPath(aside)}, which must not stay. Move or delete it.`;
    case 'type':
      return `A ${typeOf(ours)} in ours, a ${typeOf(theirs)} in theirs. ${aside === '' ? 'Replace it, or keep one side.' : `Git put one of them at ${quotedPath(aside)}, which must not stay. Move or delete it.`}`;
    case 'mode':
      return `Both sides have the same content. ${modes(conflict)} Change the mode, or keep one side.`;
    case 'symlink':
      return 'Both sides gave this symbolic link a different target. The worktree has ours. Replace the link, or keep one side.';
    case 'submodule':
      return `This submodule is at ${ours?.object} in ours, and at ${theirs?.object} in theirs. Check out a commit in it that has both, or keep one side.`;
    case 'location':
      return `Only ${has} has this path, and it collides with a rename in ${lacks}, such as that of its directory. Move the file, or keep current.`;
    case 'undone':
      return 'Their change to this path had merged without a conflict, and you have undone it. Keep theirs to restore it, or keep ours if the task requires that.';
  }
}

function modes({ ours, theirs }: ConflictFacts): string {
  return `Its mode is ${ours?.mode} in ours and ${theirs?.mode} in theirs.`;
}

function typeOf(side: ConflictSide | undefined): string {
  return side?.type ?? 'regular file';
}
