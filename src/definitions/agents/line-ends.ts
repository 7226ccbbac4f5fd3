/**
 * Converts the line ends of a text whose lines all end in CR, as on classic Mac OS, to LF. Offsets do not change. An
 * editor may have added LF at the end. Any other text is returned as it is, because a CR in it may be data.
 */
export function withoutCrLineEnds(text: string): string {
  return text.trimEnd().includes('\n') ? text : text.replaceAll(/\r(?!\n)/g, '\n');
}
