/**
 * Decides who judges the tests that a task has changed or removed: its reviewer, the goal check or the merge queue. Runs their
 * earlier versions against its source only if a user must decide, or if they have failed in the queue.
 */

import { externalError } from '#base/errors/errors.ts';
import { awaitedMachineReason } from '#base/errors/reasons.ts';
import { MAX_EVIDENCE_ITEMS, MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { machineName } from '#base/shell/machine-name.ts';
import { present } from '#base/values/present.ts';
import { clip, counted, listText } from '#base/values/text.ts';
import type { Failure } from '#domain/queue/merge-policy.ts';
import type { EarlierTests } from '#domain/task/evidence.ts';
import { outputTail } from '#prompts/blocks.ts';
import { ANNOUNCEMENTS } from '#views/check-output.ts';
import {
  commitTree,
  findTestEdits,
  listRewrittenTests,
  type TestEdits,
  writeEarlierTree,
} from '../../checks/earlier-tests/earlier-tree.ts';
import { foundNoTests, type Judgement, judgeEarlierTests, type Trial } from '../../checks/earlier-tests/judge.ts';
import { failingAssertions } from '../../checks/failure-excerpts.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { withGitWrapper, withoutGitWrapper } from '../../git/wrapper-path.ts';
import { checkCleanUnlessOutage } from '../../merge-queue/setup-outage.ts';
import { countDeclaredTests } from '../../merge-queue/suite-files.ts';
import type { Range } from '../../worktree/diff/review-diff.ts';
import { makeClean } from '../../worktree/open/clean-checkout.ts';
import { openCheckout } from '../../worktree/open/merge-checkout.ts';
import { changeRecord, readRecord, type WorktreeRecord } from '../../worktree/record/record.ts';
import type { ActiveAttempt } from '../open-attempt.ts';

export type EarlierTestsCheck =
  /**
   * The result of the check. `finding`: one line, if the work must be held. `output`: the failing assertions.
   * `obsoleteTests`: how many tests the work may remove once that finding is accepted.
   */
  | {
      readonly evidence: EarlierTests;
      readonly finding?: string;
      readonly output?: string;
      readonly obsoleteTests?: number;
    }
  /** The task's own commit fails. It must not be submitted: it might pass in a batch, with its tests never judged. */
  | { readonly failure: Failure }
  /** The base fails on this machine, which could hide a failure of the earlier tests or cause one. */
  | { readonly machineFault: Failure };

type Options = Pick<
  ActiveAttempt,
  'confinement' | 'environment' | 'report' | 'ruleOutSandbox' | 'setupKey' | 'signal' | 'spec' | 'timeline' | 'worktree'
> & {
  readonly host: Pick<ActiveAttempt['host'], 'machines' | 'verifyJobs'>;
  readonly merger: Pick<ActiveAttempt['merger'], 'patiently' | 'showTurn' | 'showWait'>;
};

interface EarlierTestsOrder extends Range {
  /** Whether the earlier tests may be left to the goal check or the merge queue. */
  readonly mayDefer?: boolean;
  /** Whether a reviewer agent gets the findings. If `mayDefer` holds too, it reads changed lines, and nothing runs for them. */
  readonly isForReviewer?: boolean;
}

type Judged = Exclude<Judgement<Failure>, { readonly kind: 'own-failure' }>;

type Stored = NonNullable<WorktreeRecord['earlierTests']>;

/** The most names that a finding lists; the others are counted. */
const MAX_NAMED = 3;
const MAX_NAME_CHARS = 70;

/**
 * Checks the edits of tests between `work.start` and `work.commit`. The result of a run is stored in the worktree's record, so
 * the same files do not run again.
 *
 * @returns undefined if no existing test was changed, or there is no `verify`.
 * @throws the reason of the signal; SwarmError as `openCheckout` does.
 */
export async function checkEarlierTests(
  options: Options,
  { isForReviewer, mayDefer, ...work }: EarlierTestsOrder,
): Promise<EarlierTestsCheck | undefined> {
  const { merger, spec, worktree } = options;
  const { verify } = spec;
  if (verify === undefined) return undefined;
  const edits = await merger.patiently(() => findTestEdits(worktree, work));
  if (edits === undefined) return undefined;
  const files = bounded(edits.files);
  if (spec.testChanges === 'allow') return { evidence: { outcome: 'waived', files, failing: [] } };
  const rewritten = await merger.patiently(() => listRewrittenTests(worktree, edits));
  const isAddition = rewritten.length === 0;
  const stored = (await readRecord(worktree.record))?.earlierTests;
  // A finding must not vanish because the work is submitted again.
  if (mayDefer && stored?.finding === undefined) {
    if (isForReviewer && !isAddition) return merger.patiently(() => describeForReviewer(worktree, edits, rewritten));
    return { evidence: { outcome: 'deferred', files, failing: [], ...(isAddition && { onlyAdded: true }) } };
  }
  const result = await obtainResult(options, { ...edits, verify }, stored);
  if (!('key' in result)) return result;
  const { failing = [], finding, outcome, output } = result;
  const onlyAdded = outcome === 'passed' && isAddition;
  return (
    outcome && {
      evidence: { outcome, files, failing, ...(onlyAdded && { onlyAdded }) },
      ...present({ finding, output, obsoleteTests: failing.length || undefined }),
    }
  );
}

/** The finding with which a reviewer is asked to read changed lines. It says how many tests an approval lets the work remove. */
async function describeForReviewer(
  { place }: Worktree,
  { baseline, commit, files }: TestEdits,
  rewritten: readonly string[],
): Promise<EarlierTestsCheck> {
  const gains = await countDeclaredTests(place, { start: baseline, commit });
  const removed = [...gains.values()].reduce((sum, gain) => sum + Math.max(0, -gain), 0);
  const fewer = removed === 0 ? '' : `, which removes ${counted(removed, 'test')}`;
  // An added line can disable a test too, and these files do not run in their earlier form either.
  const extended = files.filter((path) => !rewritten.includes(path));
  const added = extended.length === 0 ? '' : `; lines were only added to ${quotedNames(extended, '')}`;
  return {
    evidence: { outcome: 'reviewed', files: bounded([...rewritten, ...extended]), failing: [] },
    finding: evidenceLine(
      `existing lines of tests were changed or removed in ${quotedNames(rewritten, '')}${fewer}${added}`,
    ),
    ...present({ obsoleteTests: Math.min(removed, MAX_EVIDENCE_ITEMS) || undefined }),
  };
}

/**
 * Returns the stored result if it applies to these files. Otherwise runs the tests, and stores their result. An immediate pass
 * depends on the earlier tree alone, and any other result also on the task's commit and the base.
 */
async function obtainResult(
  options: Options,
  edits: TestEdits & { readonly verify: string },
  stored: Stored | undefined,
): Promise<Stored | { failure: Failure } | { machineFault: Failure }> {
  const { merger, spec, worktree } = options;
  const tree = await merger.patiently(() => writeEarlierTree(worktree, edits, `${spec.setup ?? ''}\n${spec.verify}`));
  const others = ['rev-parse', `${edits.commit}^{tree}`, `${edits.baseline}^{tree}`];
  const { stdout: trees } = await merger.patiently(() => gitIn(worktree, others));
  const parts = [tree, spec.setup, spec.verify, spec.directory, spec.testReport];
  const keys = { earlier: sha256Of(JSON.stringify(parts)), all: sha256Of(JSON.stringify([...parts, trees])) };
  if (stored !== undefined && Object.values(keys).includes(stored.key)) return stored;
  const trials = await runTrials(options, { ...edits, tree });
  if (!('judgement' in trials)) return trials;
  const earlierTests = { key: trials.runs === 1 ? keys.earlier : keys.all, ...describe(trials.judgement, edits.files) };
  await merger.patiently(() => changeRecord(worktree.record, { earlierTests }));
  return earlierTests;
}

async function runTrials(
  options: Options,
  { baseline, commit, tree, verify }: TestEdits & Record<'tree' | 'verify', string>,
): Promise<{ readonly judgement: Judged; readonly runs: number } | { failure: Failure } | { machineFault: Failure }> {
  const { merger, report, signal, worktree } = options;
  const checkout = await merger.patiently(() => openCheckout(worktree.place, { signal }));
  try {
    let runs = 0;
    let machineFault: Failure | undefined;
    const judgement = await judgeEarlierTests(async (subject) => {
      runs += 1;
      report(ANNOUNCEMENTS[subject], 'check');
      return merger.patiently(async () => {
        const files = subject === 'earlier' ? tree : baseline;
        const trial = subject === 'own' ? commit : await commitTree(checkout, files, commit);
        await makeClean(checkout, trial, { signal });
        // Further runs follow only a failure, which a reused setup may have caused.
        const outcome = await runChecks(options, checkout, { commit: trial, isFresh: runs > 1, verify });
        if (subject !== 'base' || outcome.failure === undefined) return outcome;
        machineFault = machineFaultIn(outcome, { ...options, baseline });
        // The tests that fail on the base are excused, so the sandbox must not be their cause.
        if (machineFault === undefined) await options.ruleOutSandbox(outcome.failure, trial);
        return outcome;
      });
    });
    if (machineFault !== undefined) return { machineFault };
    if (judgement.kind !== 'own-failure') return { judgement, runs };
    report(judgement.failure.output, 'failure');
    return { failure: judgement.failure };
  } finally {
    checkout.release();
  }
}

/**
 * Returns the failure of the base, if another machine can judge the work instead.
 *
 * @throws a transient SwarmError while the machine that could judge it is down.
 */
function machineFaultIn(
  base: Trial<Failure>,
  { baseline, host: { machines }, spec }: Options & Pick<TestEdits, 'baseline'>,
): Failure | undefined {
  const { failure } = base;
  if (failure === undefined || foundNoTests(base)) return undefined;
  // Without a remote, no other machine has the commit.
  if (spec.remote === undefined || machines === undefined || machines.isBaseFailing()) return undefined;
  if (machines.mayTakeOver()) return failure;
  const awaited = machines.awaitedFor(baseline);
  if (awaited === undefined) return undefined;
  const message = awaitedMachineReason({ machine: machineName(), awaited, failure: failure.reason });
  throw externalError('unavailable', message, { outage: 'machine' });
}

async function runChecks(
  options: Options,
  checkout: Worktree,
  check: Record<'commit' | 'verify', string> & { readonly isFresh: boolean },
): Promise<Trial<Failure>> {
  const { confinement, host, setupKey, signal, spec, timeline } = options;
  const onOutput = (text: string): void => options.report(text, 'check');
  const { directory, setup, setupInputs: inputs, testReport: report } = spec;
  // The wrapper of the task's worktree would apply what its agent has configured.
  const environment = withGitWrapper(withoutGitWrapper(options.environment), checkout);
  const onWait = (reason: string | undefined) => options.merger.showWait(reason);
  const step = {
    confinement,
    environment,
    inputs,
    onOutput,
    onTurn: (reason: string | undefined) => options.merger.showTurn(reason),
    onWait,
    signal,
    yields: true,
    ...present({ directory, report, timeline }),
  };
  const outcome = await checkCleanUnlessOutage(checkout, { ...step, setupKey, ...check, jobs: host.verifyJobs, setup });
  const { isSetupReused, tests } = outcome;
  return { failure: outcome.kind === 'failed' ? outcome.failure : undefined, isSetupReused, tests };
}

function describe(judgement: Judged, files: readonly string[]): Omit<Stored, 'key'> {
  if (judgement.kind === 'no-tests') return {};
  if (judgement.kind === 'passed') return { outcome: 'passed' };
  const [versions, fail] = files.length === 1 ? ['version', 'fails'] : ['versions', 'do not all pass'];
  const held = (text: string): Omit<Stored, 'key'> => ({
    outcome: 'failed',
    finding: evidenceLine(`the earlier ${versions} of ${quotedNames(files, '')} ${text}`),
  });
  if (judgement.kind === 'not-run') return held('could not be checked: verify ran no test');
  const { reason } = judgement.failure;
  const output = outputTail(failingAssertions(judgement.failure.output));
  if (judgement.kind === 'unknown') {
    return { ...held(`could not be checked: ${reason}, as it does without this task`), output };
  }
  const { failing } = judgement;
  const described = { ...held(`${fail} with the task's source: ${quotedNames(failing, '"') || reason}`), output };
  if (files.length === 1 || failing.length === 0) return { ...described, failing: bounded(failing) };
  // The files that the task has changed need not be those of the failing tests.
  const subject = failing.length === 1 ? 'an earlier test fails' : `${failing.length} earlier tests fail`;
  const finding = evidenceLine(`${subject} with the task's source: ${quotedNames(failing, '"')}`);
  return { ...described, failing: bounded(failing), finding };
}

function quotedNames(names: readonly string[], quote: string): string {
  const quoted = names.map((name) => `${quote}${clip(name, MAX_NAME_CHARS)}${quote}`);
  return listText(quoted, MAX_NAMED);
}

function bounded(names: readonly string[]): readonly string[] {
  return names.slice(0, MAX_EVIDENCE_ITEMS).map(evidenceLine);
}

function evidenceLine(text: string): string {
  return clip(text.replace(/\p{Cc}/gu, '?'), MAX_LINE_CHARS);
}
