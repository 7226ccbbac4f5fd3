import { SwarmError } from '#base/errors/errors.ts';

const BEGIN = '# >>> raft-manager';
const END = '# <<< raft-manager';
const blockWith = (comment: string): string => `${BEGIN}: ${comment}
if command -v raft-manager > /dev/null; then raft-manager guard --staged || exit 1; fi
${END}
`;
const BLOCK = blockWith('rejects staged files that someone else has reserved; remove with "raft-manager init --undo"');
const SHEBANG = '#!/bin/sh\n';

/** The blocks that any release has written. A hook that has nothing else was created by `init`. */
const RELEASED_BLOCKS = [
  BLOCK,
  blockWith('refuses staged files that another one has reserved; "raft-manager init --undo" takes this out'),
];
const SHELL = /^#!.*\b(?:sh|bash|dash|zsh|ksh)\b/;

/**
 * Adds the guard at the start of a pre-commit hook, because later commands may exit the script.
 *
 * @throws SwarmError BAD_INPUT if the hook is not a shell script.
 */
export function withGuard(path: string, text: string | undefined): string {
  if (text === undefined || text.trim() === '') return SHEBANG + BLOCK;
  const bare = withoutGuard(text);
  if (bare === undefined) return text;
  const lineEnd = bare.indexOf('\n') + 1;
  const first = lineEnd === 0 ? bare : bare.slice(0, lineEnd);
  if (first.startsWith('#!') && !SHELL.test(first)) {
    const hint = 'call "raft-manager guard --staged" from it, and fail if that command fails';
    throw new SwarmError('BAD_INPUT', `${path} is not a shell script; ${hint}. Nothing was written`);
  }
  if (!first.startsWith('#!')) return BLOCK + bare;
  return `${first.trimEnd()}\n${BLOCK}${bare.slice(first.length)}`;
}

/** The hook without the guard; undefined if `init` created it and it is unmodified. */
export function withoutGuard(text: string): string | undefined {
  if (RELEASED_BLOCKS.some((block) => text === SHEBANG + block)) return undefined;
  const begin = text.indexOf(BEGIN);
  const end = text.indexOf(END, begin);
  if (begin < 0 || end < 0) return text;
  const afterBlock = text.indexOf('\n', end) + 1;
  return text.slice(0, begin) + (afterBlock === 0 ? '' : text.slice(afterBlock));
}
