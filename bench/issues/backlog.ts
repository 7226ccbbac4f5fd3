/** Generated GitHub issues of ordinary size, of which three are bad tickets. */

/** The issue that the tester always finds unmet, the one that parks its task, and the one with pasted logs that needs the user. */
export const BAD = { unmet: 3, parked: 5, logs: 7 } as const;

export interface Issue {
  readonly number: number;
  readonly title: string;
  readonly body: string;
  /** Each is its author and its text. */
  readonly comments: readonly (readonly [string, string])[];
}

const SENTENCE = 'The export fails when a filter is active, and the totals differ from those of the report.\n';

const prose = (chars: number): string => SENTENCE.repeat(Math.ceil(chars / SENTENCE.length)).slice(0, chars);

/** Bodies have 1 to 4 KB, and every 25th has 20 KB. Three issues in ten have comments. */
export function generateIssues(count: number): readonly Issue[] {
  return Array.from({ length: count }, (_, at) => {
    const number = at + 1;
    const remarks = Array.from({ length: number % 10 < 3 ? 1 + (number % 4) : 0 }, () => prose(400));
    const logs =
      number === BAD.logs ? Array.from({ length: 5 }, () => '    at run (src/a.js:1:1)\n'.repeat(2_000)) : [];
    return {
      number,
      title: `Case ${number}: the export of a filtered list has wrong totals`,
      body: prose(number % 25 === 13 ? 20_000 : 1_000 + ((number * 617) % 3_000)),
      comments: [...remarks, ...logs].map((text) => ['me', text] as const),
    };
  });
}
