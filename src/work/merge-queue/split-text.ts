/** The lines that tell a user why a batch needs further runs of `verify`. */

import { plain } from '#base/shell/plain-text.ts';
import { listText } from '#base/values/text.ts';
import type { Failure } from '#domain/queue/merge-policy.ts';
import type { RequestView } from '#domain/queue/queue-view.ts';
import type { TestCounts } from '#domain/task/evidence.ts';
import { bareId } from '#domain/task/task-id.ts';
import { countsText } from '#views/evidence-text.ts';
import type { TestResults } from '../checks/test-results/results.ts';
import type { Loss } from './test-loss.ts';

export interface SplitNotice {
  readonly reason: string;
  /** How the user can avoid such runs. It is shown once for a queue. */
  readonly advice?: string | undefined;
}

/** The most tasks that a line names; the others are counted. */
const MAX_IDS = 4;

/** What makes each runner print the names of passed tests. */
const NAMING_OPTIONS: Readonly<Record<string, string>> = {
  vitest: 'run vitest with --reporter=verbose',
  jest: 'run jest with --verbose',
  mocha: 'run mocha with --reporter=tap',
  'node:test': 'run node with --test-reporter=tap',
  pytest: 'run pytest with -v',
  unittest: 'run unittest with -v',
  'cargo test': 'run cargo test without --quiet',
};
const REPORT_FILE = 'let it write a JUnit report, and name that in testReport';

/** The reason for halving a batch that has failed. */
export function failedBatchText(requests: readonly RequestView[], { reason }: Failure): string {
  return `splitting ${batchText(requests)}: ${reason}`;
}

/** The reason for verifying a batch without a suite. */
export function withoutSuiteText(requests: readonly RequestView[], suite: string): string {
  return `fewer new tests pass than ${batchText(requests)} declares; checking whether verify runs ${plain(suite)}`;
}

/** The reason for verifying parts of a batch that passes. `declared`: its new tests, if too few of them pass. */
export function partsText(
  requests: readonly RequestView[],
  { kind }: Loss,
  {
    candidate,
    declared,
    parent,
  }: Record<'candidate' | 'parent', TestCounts> & { readonly declared: number | undefined },
): string {
  const unclear = declared === undefined ? 'more tests are skipped' : `it declares ${declared} more`;
  const doubt = kind === 'unclear' ? unclear : 'some are gone, which not every task may cause';
  return `splitting ${batchText(requests)} to look for lost tests: ${countsText(candidate)} (before: ${countsText(parent)}), and ${doubt}`;
}

/** Advises the user of a reporter that makes further runs unnecessary. Undefined if the tests are named already. */
export function namingAdvice({ isNamed, runners }: TestResults): string | undefined {
  if (isNamed) return undefined;
  const options = new Set(runners.map((runner) => NAMING_OPTIONS[runner] ?? REPORT_FILE));
  return `verify prints no names of tests, so finding lost ones takes extra runs; to avoid them, ${[...options].join(', and ')}`;
}

function batchText(requests: readonly RequestView[]): string {
  const ids = requests.map(({ taskId }) => bareId(taskId));
  return `the batch of ${listText(ids, MAX_IDS)}`;
}
