/** Encodes text as one word of a POSIX shell. */
export function shellWord(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/** The variables that are read-only in bash. Where it is `/bin/sh`, assigning to one ends the script. */
export const READ_ONLY_VARIABLES: readonly string[] = ['UID', 'EUID', 'PPID', 'SHELLOPTS', 'BASHOPTS', 'BASH_VERSINFO'];

/** Whether a script can set the variable `name` in every shell. */
export function isAssignable(name: string): boolean {
  return /^[A-Za-z_]\w*$/.test(name) && !READ_ONLY_VARIABLES.includes(name);
}
