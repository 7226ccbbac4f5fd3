/** Reads the number or key that a ticket has in its file. */

/** The marks before the text of a heading or a list entry, with a check box and emphasis. */
const MARKS = String.raw`^(?:(?:#+|[-*+]|\d+[.)]|\[.\]) +)*[*[]*`;
/** The key of a project in a tracker. The name of a standard, such as `UTF-8`, has the same form. */
const PROJECT_KEY = String.raw`(?!(?:UTF|SHA|ISO|RFC)-)[A-Z][A-Z\d]{1,30}-`;

/** The ways to begin a ticket, the most explicit first: `APP-12`, `#12` or `Ticket 12`, and `12.` or `[12]`. */
const FORMS = [
  new RegExp(String.raw`${MARKS}(?:[Ii]ssue |[Tt]icket )?(${PROJECT_KEY}\d{1,9})\b`),
  new RegExp(String.raw`${MARKS}(?:(?:issue|ticket) #?|#)(\d{1,9})\b`, 'i'),
  new RegExp(String.raw`${MARKS}(\d{1,9})[.:)\]][*:]*(?!\S)`),
];

/** The number or key with which `line` begins, such as `12` or `APP-12`. Undefined if it has none. */
export function readTicketKey(line: string): string | undefined {
  return FORMS.map((form) => form.exec(line)?.[1]).find(Boolean);
}
