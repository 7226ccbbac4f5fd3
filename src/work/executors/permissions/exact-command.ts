/** Which commands the permission rules of a client can allow without allowing others. */

import * as z from 'zod';

/** Quoted text in which a shell runs nothing. */
export const QUOTED: RegExp = /'[^']*'|"(?:[^"`$\\]|\$(?!\())*"/g;

/** Matches what makes a command more than one simple command, once its quoted text is removed. */
const NOT_SINGLE = /[;&|()`'"\\\r\n]|<<|(?:^|\s)#/;

const shellInput = z.object({ command: z.string() }).catch({ command: '' });

/** The command in the input of a shell call; empty if it has none. */
export function commandIn(input: unknown): string {
  return shellInput.parse(input).command;
}

/** Why the client `title` cannot allow exactly `command`, if that is a compound command; otherwise undefined. */
export function compoundCause(command: string, title: string): string | undefined {
  if (!NOT_SINGLE.test(command.replaceAll(QUOTED, 'q').replaceAll(/\d?>&\d/g, '>q'))) return undefined;
  return `${title} checks each part of a compound command separately, so no rule allows exactly this one; ask the agent to run one simple command per call`;
}
