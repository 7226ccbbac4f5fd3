/**
 * A part or an edited version of a file's text that maps its characters to their offsets in the file, so that diagnostics
 * show the right place.
 */
export interface MappedText {
  readonly text: string;
  /** Offset in the file of the character at `offset` of `text`. */
  readonly origin: (offset: number) => number;
}

/** Replaces `remove` characters at `at` with `insert`. */
export interface Edit {
  readonly at: number;
  readonly remove: number;
  readonly insert: string;
}

/** The unchanged text of a file. */
export function mapText(text: string): MappedText {
  return { text, origin: (offset) => offset };
}

export function sliceText(source: MappedText, start: number, end: number): MappedText {
  return { text: source.text.slice(start, end), origin: (offset) => source.origin(start + offset) };
}

/**
 * Applies `edits` to `source`. They must be in ascending order and not overlap. Inserted characters map to the place of
 * their edit.
 */
export function editText(source: MappedText, edits: readonly Edit[]): MappedText {
  const pieces: string[] = [];
  const marks: Mark[] = [];
  let done = 0;
  let length = 0;
  const push = (piece: string): void => {
    pieces.push(piece);
    length += piece.length;
  };
  for (const { at, remove, insert } of edits) {
    push(source.text.slice(done, at));
    if (insert !== '') marks.push({ from: length, origin: at, isInserted: true });
    push(insert);
    done = at + remove;
    marks.push({ from: length, origin: done, isInserted: false });
  }
  push(source.text.slice(done));
  return { text: pieces.join(''), origin: (offset) => source.origin(undo(marks, offset)) };
}

/** The edited text from offset `from` on corresponds to `origin`: one place for inserted text, otherwise a range. */
interface Mark {
  readonly from: number;
  readonly origin: number;
  readonly isInserted: boolean;
}

/** Binary search, as a file may have a hundred thousand edits. */
function undo(marks: readonly Mark[], offset: number): number {
  let low = 0;
  let high = marks.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((marks[middle]?.from ?? 0) <= offset) low = middle + 1;
    else high = middle;
  }
  const mark = marks[low - 1];
  if (mark === undefined) return offset;
  return mark.isInserted ? mark.origin : mark.origin + offset - mark.from;
}
