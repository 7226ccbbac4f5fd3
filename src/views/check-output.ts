/** The headings in the output of checks and reviews. Transcripts store only text, so it is written and read here alone. */
import type { Review } from '#domain/task/evidence.ts';

/** The lines of a transcript that precede each run of `verify` for the earlier tests. */
export const ANNOUNCEMENTS = {
  earlier: 'existing tests were changed; running their earlier versions against the new source\n',
  own: "running the task's own tests for comparison\n",
  base: 'running the tests without the task for comparison\n',
} as const;

export function verifyHeading(command: string): string {
  return `verify: ${command}\n`;
}

export function reviewHeading(commit: string, { agent, executor }: Record<'agent' | 'executor', string>): string {
  return `review of ${commit.slice(0, 12)} by ${agent} (${executor})\n`;
}

export function verdictHeading(verdict: string, summary: string): string {
  return `review: ${verdict}: ${summary}`;
}

/** The summary of a review for its heading, after a warning if the reviewer may not have read the whole change. */
export function markedSummary({ coverage, summary }: Pick<Review, 'coverage' | 'summary'>): string {
  return coverage === undefined ? summary : `(${coverage === 'unknown' ? 'may be a ' : ''}partial review) ${summary}`;
}

/** A heading with the text up to the next one. `review` is the start of a review, and `other` has no heading. */
export type CheckSection =
  | { readonly kind: 'verify' | 'review' | 'other'; readonly text: string }
  | { readonly kind: 'verdict'; readonly text: string; readonly verdict: string; readonly summary: string };

const HEADINGS = /^(?=verify: |review of [0-9a-f]{12} by |review: )/m;

/** Splits the text of a `check` entry of a transcript at its headings. */
export function splitCheckOutput(output: string): readonly CheckSection[] {
  return output.split(HEADINGS).map((text) => {
    if (!HEADINGS.test(text)) return { kind: 'other', text };
    if (!text.startsWith('review: ')) return { kind: text.startsWith('verify: ') ? 'verify' : 'review', text };
    const [, verdict = '', summary = ''] = /^review: ([a-z -]+): (.*)/s.exec(text) ?? [];
    return { kind: 'verdict', text, verdict, summary };
  });
}

/** The output of the last run of `verify` on the task's own work. `checks`: the `check` entries of a transcript. */
export function lastVerifyOutput(checks: readonly string[], verify: string): string | undefined {
  const outputs = checks.flatMap((text) => {
    const sections = text.split(verifyHeading(verify));
    return sections.slice(1).filter((_, previous) => sections[previous]?.includes(ANNOUNCEMENTS.base) !== true);
  });
  return outputs.at(-1)?.split(ANNOUNCEMENTS.base, 1)[0];
}
