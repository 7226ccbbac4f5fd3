/**
 * The phrases with which feedback asks an agent for a report. Claimants and functions have no system prompt that says how
 * to give one, so their feedback gets an explanation of each phrase that it has.
 */
import { BLOCK_NOTICE, hasBlock } from '#prompts/blocks.ts';

export const REPORT = {
  keep: 'report which version of a path',
  done: 'report the task as done',
  noChanges: 'report that it requires no changes',
  blocked: 'report that you are blocked',
  tests: 'report why the tests changed',
  newMessage: 'Report a new commit message',
  thisMessage: 'Report this commit message',
} as const;

const MARKERS: readonly (readonly [line: string, ...requests: string[]])[] = [
  ['"KEEP OURS: PATH", "KEEP THEIRS: PATH" or "KEEP CURRENT: PATH"', REPORT.keep],
  ['"DONE"', REPORT.done],
  ['"NO CHANGES: " followed by the reason', REPORT.noChanges],
  ['"BLOCKED: " followed by the reason', REPORT.blocked],
  ['"TESTS: " followed by your explanation', REPORT.tests],
  ['"COMMIT: " followed by the message, last', REPORT.newMessage, REPORT.thisMessage],
];
const HEADING = 'To report this, complete the task with an output that ends with the lines that apply:';

/** Appends to `feedback` a notice that explains its quoted blocks, and the marker lines for the reports that it asks for. */
export function withMarkers(feedback: string): string {
  const lines = MARKERS.flatMap(([line, ...requests]) =>
    requests.some((one) => feedback.includes(one)) ? `- ${line}` : [],
  );
  const notice = hasBlock(feedback) ? [BLOCK_NOTICE] : [];
  return [feedback, ...notice, ...(lines.length === 0 ? [] : [HEADING, ...lines])].join('\n');
}
