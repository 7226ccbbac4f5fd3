/** How a surface writes the parts of a row that raft-manager has not written itself. */
export interface Markup {
  /** The words of a user, an agent or a test. */
  text(words: string): string;
  /** A name or a command within a sentence. */
  code(text: string): string;
  /** A command for the user to copy, at the end of a line. */
  command(text: string): string;
  strong(words: string): string;
  /** The reference to the issue that is the `source` of a task or an item. Undefined if the surface has none. */
  issue(source: string | null | undefined): string | undefined;
}
