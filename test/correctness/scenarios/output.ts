import type { NodeId } from '#base/values/ids.ts';

/** The lines that a command prints. Equal events of several nodes are merged: `n2, n3 committed 4`. */
export class Output {
  readonly #lines: { readonly subjects: NodeId[] | undefined; readonly text: string }[] = [];

  /** Adds a sentence whose subject is a node. */
  addEvent(subject: NodeId, line: string): void {
    const last = this.#lines.at(-1);
    if (last?.subjects !== undefined && last.text === line && !last.subjects.includes(subject)) {
      last.subjects.push(subject);
    } else this.#lines.push({ subjects: [subject], text: line });
  }

  /** Adds a line as it is. */
  addLine(line: string): void {
    this.#lines.push({ subjects: undefined, text: line });
  }

  /** Returns and clears all lines. */
  take(): readonly string[] {
    return this.#lines
      .splice(0)
      .map(({ subjects, text }) => (subjects === undefined ? text : `${subjects.join(', ')} ${text}`));
  }
}
