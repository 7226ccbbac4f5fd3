/** Which commands the permission rules of Gemini CLI and OpenCode can allow without allowing others. */

import * as z from 'zod';

/** Quoted text in which a shell runs nothing. */
const QUOTED = /'[^']*'|"(?:[^"`$\\]|\$(?!\())*"/g;

/** Matches what makes a command more than one simple command, once its quoted text is removed. */
const NOT_SINGLE = /[;&|()`'"\\\r\n]|<<|(?:^|\s)#/;

/** Maximum length of the regular expression for a command. Gemini CLI does not accept much longer ones. */
const MAX_GEMINI_REGEX_CHARS = 1_900;

const shellInput = z.object({ command: z.string() }).catch({ command: '' });

/** The command in the input of a shell call; empty if it has none. */
export function commandIn(input: unknown): string {
  return shellInput.parse(input).command;
}

function compoundCause(command: string, title: string): string | undefined {
  if (!NOT_SINGLE.test(command.replaceAll(QUOTED, 'q').replaceAll(/\d?>&\d/g, '>q'))) return undefined;
  return `${title} checks each part of a compound command separately, so no rule allows exactly this one; ask the agent to run one simple command per call`;
}

/** The `commandRegex` that matches only `command`. It is applied to JSON text, so the closing quote marks the end. */
export function geminiRegexOf(command: string): string {
  // The client rejects an expression in which a quantifier seems to follow a group, even if both are escaped.
  return JSON.stringify(command)
    .slice(1)
    .replaceAll(/[.*+?^${}()|[\]\\]/g, (character) => `\\x${character.charCodeAt(0).toString(16)}`);
}

/** Why no policy rule of Gemini CLI allows exactly `command`; undefined if one does. */
export function whyNotInGemini(command: string): string | undefined {
  const compound = compoundCause(command, 'Gemini CLI');
  if (compound !== undefined) return compound;
  if (/[<>]/.test(command.replaceAll(QUOTED, 'q')) || /^\s*(?:\S*\/)?(?:(?:ba|z|da)?sh\s+-\w*c|eval)\s/.test(command)) {
    return 'Gemini CLI allows a redirection or a nested shell only together with the command inside it; ask the agent to run that command by itself';
  }
  if (geminiRegexOf(command).length > MAX_GEMINI_REGEX_CHARS) return 'it is too long for a policy rule of Gemini CLI';
  return undefined;
}

/** Why no permission rule of OpenCode allows exactly `command`; undefined if one does. */
export function whyNotInOpenCode(command: string): string | undefined {
  // These are wildcards, a backslash that also matches a slash, and what the client expands in its configuration.
  const special = /[*?\\]|\{(?:env|file):|^~|^\$HOME/.exec(command)?.[0];
  if (special === undefined) return compoundCause(command, 'OpenCode');
  return `"${special}" has a special meaning in the rules of OpenCode and cannot be escaped, so no rule allows exactly this command`;
}
