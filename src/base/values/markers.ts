/** Removes the markers that an agent writes for us from the text that people and other agents read. */

/** Matches a `COMMIT:` or `ITEM:` line, and `DONE` as a line, a label or a last sentence. Models often wrap them in Markdown. */
const MARKERS =
  /^[*_`]{0,3}(?:COMMIT[*_`]{0,3}:.*|ITEM[*_`: ]{1,8}\{.*|DONE[*_`]{0,3}:[*_`]{0,3} ?)|(?:^|(?<=[.!]) )[*_`]{0,3}DONE[.!*_`]{0,4}$/gm;

/** The answer of an agent without the markers of finished work. The markers of a question or a block stay. */
export function withoutMarkers(answer: string): string {
  return answer.replace(MARKERS, '').trim();
}
