/** Shows a command to the user who decides whether it may run. */

/** Characters that are invisible, reorder text, or look like a space without being one. */
const HIDDEN = /(?! )[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}\u2800]/u;

const ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t', '\\': '\\\\', "'": "\\'" };

/**
 * The whole command on one line. One with hidden characters, or with spaces at either end, is quoted as in bash: `$'a\nb'`.
 * Different commands never have the same result.
 */
export function visibleCommand(command: string): string {
  if (!HIDDEN.test(command) && !/^ | $|^\$'/.test(command)) return command;
  return `$'${Array.from(command, escaped).join('')}'`;
}

function escaped(character: string): string {
  if (!HIDDEN.test(character)) return ESCAPES[character] ?? character;
  const code = (character.codePointAt(0) ?? 0).toString(16);
  return ESCAPES[character] ?? (code.length > 4 ? `\\U${code.padStart(8, '0')}` : `\\u${code.padStart(4, '0')}`);
}
