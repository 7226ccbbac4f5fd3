/** Compares the test results of a candidate with those of its parent. Pure. */

import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { plain } from '#base/shell/plain-text.ts';
import { clip, listText } from '#base/values/text.ts';
import type { RequestedWork } from '#domain/commands/queue-command.ts';
import type { Failure } from '#domain/queue/merge-policy.ts';
import type { TestCounts } from '#domain/task/evidence.ts';
import { MAX_FEEDBACK_CHARS } from '#prompts/blocks.ts';
import { countsText } from '#views/evidence-text.ts';
import { asGoPackages, failingTests, pair, shapeOf, titleOf } from '../checks/test-names.ts';
import type { TestResults } from '../checks/test-results/results.ts';
import type { VerifyRun } from './port.ts';

/** What must pass on top of a parent. */
export interface Baseline {
  /** The counts as the parent's run reported them. */
  readonly counts: TestCounts;
  /** How many tests must pass. On a failing parent that includes its failing tests. */
  readonly required: number;
  /** The tests that must pass, as far as they are named. */
  readonly names: readonly string[];
  readonly skipped: readonly string[];
  /** The packages that qualify the names of tests; see `TestResults.scopes`. */
  readonly scopes: readonly string[];
  /** Whether `verify` fails on the parent. */
  readonly isRed: boolean;
}

/** The waiver of each task of a batch. */
export type Waivers = readonly RequestedWork['tests'][];

export interface Loss {
  /**
   * How the tests were lost. `vanished`: the command reports no tests any more. `unclear`: the tests have no names, and
   * one task may have disabled as many as another has added.
   */
  readonly kind: 'nothing-passes' | 'vanished' | 'fewer' | 'unclear';
  readonly tests: readonly { readonly name: string; readonly status: 'skipped' | 'failed' | 'missing' }[];
}

/**
 * What all runs of one parent agree on, so a test with a varying name or outcome is not required. Failed runs count only if
 * none has passed, because they may have stopped early. Undefined if no run has test results.
 */
export function baselineOf(runs: readonly VerifyRun[]): Baseline | undefined {
  const isRed = !runs.some(({ hasPassed }) => hasPassed);
  const baselines = runs.flatMap(({ hasPassed, tests }): Baseline[] => {
    if (tests === undefined || hasPassed === isRed) return [];
    const { counts, names: { passed = [], skipped = [] } = {} } = isRed ? asIfFixed(tests) : tests;
    return [
      { counts: tests.counts, required: counts.passed, names: passed, skipped, scopes: tests.scopes ?? [], isRed },
    ];
  });
  return baselines.length === 0 ? undefined : baselines.reduce(commonTo);
}

/** The results that a run would have if its failing tests passed. */
export function asIfFixed(tests: TestResults): TestResults {
  const { counts, isNamed, names: { failed = [], passed = [], skipped = [] } = {} } = tests;
  const failing = failingTests(tests);
  return {
    ...tests,
    counts: { ...counts, passed: counts.passed + counts.failed - (failed.length - failing.length), failed: 0 },
    names: { passed: [...passed, ...failing], failed: [], skipped },
    isNamed: isNamed && failed.length === counts.failed,
  };
}

/** What both baselines require. */
export function commonTo(one: Baseline, other: Baseline): Baseline {
  return { ...(other.required <= one.required ? other : one), names: pair(one.names, other.names).paired };
}

/**
 * What a candidate that passes `verify` has lost; undefined if nothing, or if all its tasks may lose tests. Any other waiver
 * holds only for a task alone, because the results do not show which task of a batch has caused a loss.
 */
export function findLoss(
  baseline: Baseline | undefined,
  candidate: TestResults | undefined,
  waivers: Waivers,
): Loss | undefined {
  if (mayAllLose(waivers)) return undefined;
  if (candidate === undefined) return (baseline?.required ?? 0) > 0 ? { kind: 'vanished', tests: [] } : undefined;
  const parent = baseline?.isRed && candidate.runners.includes('go test (packages)') ? byPackage(baseline) : baseline;
  const tests = parent === undefined ? [] : lostTests(parent, candidate, waivers);
  const { passed, skipped } = candidate.counts;
  if (passed === 0) return { kind: 'nothing-passes', tests };
  if (parent === undefined) return undefined;
  if (tests.length > 0 || passed < parent.required) return { kind: 'fewer', tests };
  // The tasks that fix a failing parent may not pass apart.
  const canSplit = waivers.length > 1 && !parent.isRed;
  return canSplit && !candidate.isNamed && skipped > parent.counts.skipped ? { kind: 'unclear', tests } : undefined;
}

/**
 * Returns an `unclear` loss if the tests of several tasks have no names, and fewer new tests pass than the `gain` that
 * the tasks declare. One task may then have lost as many as another has added.
 */
export function findHiddenLoss(
  parent: Baseline | undefined,
  candidate: TestResults | undefined,
  { gain, waivers }: { readonly gain: number; readonly waivers: Waivers },
): Loss | undefined {
  if (parent?.isRed !== false || candidate?.isNamed !== false || mayAllLose(waivers)) return undefined;
  return candidate.counts.passed < parent.required + gain ? { kind: 'unclear', tests: [] } : undefined;
}

function mayAllLose(waivers: Waivers): boolean {
  return waivers.every((waiver) => waiver === 'may-lose');
}

function byPackage(baseline: Baseline): Baseline {
  const names = asGoPackages(baseline.names);
  return { ...baseline, names, required: baseline.required - (baseline.names.length - names.length) };
}

function lostTests(parent: Baseline, candidate: TestResults, waivers: Waivers): Loss['tests'] {
  const { failed = [], passed = [], skipped = [] } = candidate.names ?? {};
  const isAlone = waivers.length === 1;
  const scopes = new Set([...parent.scopes, ...(candidate.scopes ?? [])]);
  const title = (name: string): string => titleOf(name, scopes);
  let missing = parent.names;
  let added = passed;
  for (const keyOf of isAlone ? [undefined, shapeOf, title] : [undefined, shapeOf]) {
    [missing, added] = [pair(missing, added, keyOf).unpaired, pair(added, missing, keyOf).unpaired];
  }
  const keyOf = isAlone ? title : shapeOf;
  const nowSkipped = pair(missing, pair(skipped, parent.skipped, keyOf).unpaired, keyOf);
  const nowFailed = pair(nowSkipped.unpaired, failed, keyOf);
  const isRenamed = isAlone && waivers[0] === 'may-rename' && candidate.counts.passed >= parent.required;
  return [
    ...nowSkipped.paired.map((name) => ({ name, status: 'skipped' as const })),
    ...nowFailed.paired.map((name) => ({ name, status: 'failed' as const })),
    ...(candidate.isNamed && !isRenamed ? nowFailed.unpaired : []).map((name) => ({
      name,
      status: 'missing' as const,
    })),
  ];
}

/** True if a test that lacks a variable would cause this loss. */
export function mayLackVariables({ kind, tests }: Loss, { candidate, parent }: Compared): boolean {
  if (kind === 'nothing-passes' || tests.some(({ status }) => status === 'skipped')) return true;
  return (candidate?.skipped ?? 0) > (parent?.skipped ?? 0);
}

interface Compared {
  readonly parent: TestCounts | undefined;
  readonly candidate: TestCounts | undefined;
}

/** The most names of tests in the one line of a reason, and in the output. */
const MAX_NAMES = { line: 3, output: 50 } as const;
const MAX_NAME_CHARS = { line: 50, output: 200 } as const;

/**
 * Describes a loss as a TESTS_LOST failure. `withheld` lists variables of the user that `verify` did not get; undefined
 * if none can be the cause.
 */
export function describeLoss(
  loss: Loss,
  { withheld, ...compared }: Compared & { readonly withheld: readonly string[] | undefined },
): Failure {
  const { tests } = loss;
  const short = tests.map(({ name, status }) => `"${shortName(plain(name))}" (${status})`);
  const lost = tests.length === 0 ? '' : `; lost: ${listText(short, MAX_NAMES.line)}`;
  const isLikely = withheld !== undefined && (withheld.length > 0 || loss.kind === 'nothing-passes');
  const reason = `${summaryOf(loss, compared)}${lost}${isLikely ? `; ${hintAt(withheld)}` : ''}`;
  const lines = tests
    .slice(0, MAX_NAMES.output)
    .map(({ name, status }) => `${status}: ${clip(plain(name), MAX_NAME_CHARS.output)}`);
  if (tests.length > lines.length) lines.push(`and ${tests.length - lines.length} more`);
  const output = clip(lines.join('\n'), MAX_FEEDBACK_CHARS);
  return { code: 'TESTS_LOST', reason: clip(reason, MAX_LINE_CHARS), output };
}

/** Shortens a name to its end, because the names of the tests in one file start alike. */
function shortName(name: string): string {
  const characters = [...name];
  return characters.length <= MAX_NAME_CHARS.line ? name : `…${characters.slice(1 - MAX_NAME_CHARS.line).join('')}`;
}

function summaryOf({ kind }: Loss, { candidate, parent }: Compared): string {
  const before = parent === undefined ? '' : ` (before: ${countsText(parent)})`;
  if (candidate === undefined) return `verify no longer reports any tests${before}`;
  if (kind === 'unclear') return `one task may have lost tests: ${countsText(candidate)}${before}`;
  return `${kind === 'nothing-passes' ? 'no test passes' : 'tests were lost'}: ${countsText(candidate)}${before}`;
}

function hintAt(withheld: readonly string[]): string {
  if (withheld.length === 0) return 'if the tests need variables of your environment, list them in envFrom';
  const them = withheld.length === 1 ? 'it' : 'them';
  return `verify does not get ${listText(withheld, MAX_NAMES.line)} from your environment: if the tests need ${them}, list ${them} in envFrom`;
}
