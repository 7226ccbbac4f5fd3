/**
 * Control sequences, strings such as titles and links, and short escapes (ECMA-48). Node's `stripVTControlCharacters`
 * leaves the rest of a title that has a space. A string ends with its line, so that a broken one hides no further text.
 */
const SEQUENCE =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they start these sequences.
  /(?:\x1b\[|\x9b)[0-?]*[ -/]*[@-~]|\x1b(?:[\]PX^_][^\x07\x1b\x9c\n]*(?:[\x07\x9c]|\x1b\\)|[()][0AB]|[78=>DEMc])/g;

/** `text` without the escape sequences of terminals. Other control characters stay. Takes linear time. */
export function withoutSequences(text: string): string {
  return text.replaceAll(SEQUENCE, '');
}
