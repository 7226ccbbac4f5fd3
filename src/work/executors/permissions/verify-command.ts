/** Expresses the permission to run a task's `verify` command for rules that are patterns, or that see one command at a time. */

import { nodesOf, wordsOf } from '#base/shell/script-syntax.ts';
import type { Execution } from '../port.ts';

type Task = Pick<Execution, 'worktree'>;

/** The task's `verify` command as an agent runs it; undefined if it has none. */
export function verifyCommand({ worktree }: Task): string | undefined {
  return worktree?.verify?.trim() || undefined;
}

/** The patterns for `verify`, with and without further arguments. None if it has a `*`, which would match other commands. */
export function verifyPatterns(task: Task): readonly string[] {
  const verify = verifyCommand(task);
  return verify === undefined || verify.includes('*') ? [] : [verify, `${verify} *`];
}

/** The literal texts that a client may check when it runs `verify`: the whole, and each command with and without its redirections. */
export function verifyParts(task: Task): readonly string[] {
  const verify = verifyCommand(task);
  if (verify === undefined) return [];
  const parts = (nodesOf(verify) ?? []).flatMap((node) =>
    node.type === 'Command' ? [node, ...wordsOf(node).slice(-1)].map(({ end }) => verify.slice(node.pos, end)) : [],
  );
  return [...new Set([verify, ...parts])];
}
