/** What an approval accepts, and how holds are described to a user. */

import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import { clip, shortened } from '#base/values/text.ts';
import type { RequestedWork } from '#domain/commands/queue-command.ts';
import { type Approval, type EarlierTests, HOLD_KINDS, type Hold } from '#domain/task/evidence.ts';

export function holdOf(kind: Hold['kind'], text: string): Hold {
  return { kind, text: clip(text, MAX_LINE_CHARS) };
}

/**
 * The kinds of holds that users have accepted for the commit `approved`: those that they were shown. An approval from
 * below log level 6 has no record of them, and accepts all.
 */
export function acceptedKinds(approvals: readonly Approval[], approved: string | undefined): ReadonlySet<Hold['kind']> {
  if (approved === undefined) return new Set();
  const own = approvals.filter(({ commit }) => commit === approved);
  return new Set(own.length === 0 ? HOLD_KINDS : own.flatMap(({ holds }) => holds.map(({ kind }) => kind)));
}

/**
 * What the merge queue is told about the tests of a change: whether it must run their earlier versions, and how those that pass
 * may differ from the parent's. Accepting the edits also accepts `obsoleteTests`, so that removing a feature takes one approval.
 */
export function requestOnTests(
  accepted: ReadonlySet<Hold['kind']>,
  {
    addedTests,
    earlierTests,
    obsoleteTests,
  }: Pick<RequestedWork, 'addedTests' | 'obsoleteTests'> & { readonly earlierTests?: EarlierTests },
): Pick<RequestedWork, 'addedTests' | 'obsoleteTests' | 'tests'> {
  if (accepted.has('test-loss')) return { tests: 'may-lose', ...present({ addedTests }) };
  // A test that vanishes although its lines remain was disabled, not renamed.
  if (earlierTests === undefined || earlierTests.onlyAdded) return present({ addedTests });
  return { tests: 'may-rename', ...present({ addedTests, obsoleteTests }) };
}

const MAX_EXPLANATION_CHARS = 160;
const NO_REVIEWER = ' (this task has no reviewer agent to decide that)';

/** One line for a parked task. If tests are concerned, it quotes `said`, the agent's explanation. */
export function holdReason(
  holds: readonly Hold[],
  { said = '', lacksReviewer }: { readonly said?: string | undefined; readonly lacksReviewer?: boolean },
): string {
  const findings = holds.map(({ text }) => text.replace(/\.$/, '')).join('; ');
  const isAboutTests = holds.some(({ kind }) => kind === 'earlier-tests' || kind === 'test-loss');
  const words = isAboutTests ? said.replace(/\s+/g, ' ').trim() : '';
  const explanation = words === '' ? '' : `; the agent says: ${shortened(words, MAX_EXPLANATION_CHARS)}`;
  const ending = explanation + (lacksReviewer ? NO_REVIEWER : '');
  return shortened(findings, MAX_LINE_CHARS - ending.length) + ending;
}
