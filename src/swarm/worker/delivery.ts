import type { ExecutionResult } from '../../executors/port.ts';
import { ifCode } from '../../protocol/errors.ts';
import { MAX_NOTE_CHARS } from '../../protocol/limits.ts';
import { present } from '../../protocol/present.ts';
import { isGitRefusal } from '../../shell/git-errors.ts';
import type { AgentResult } from '../../tasks/evidence.ts';
import { isStop } from '../../tasks/final-message.ts';
import type { Failure } from '../../tasks/merge-policy.ts';
import type { Rejection } from '../../tasks/queue-command.ts';
import { bareId } from '../../tasks/task-id.ts';
import { clip } from '../../tasks/text.ts';
import type { WorktreeResult } from '../../tasks/worktree.ts';
import { beginAgain, type Conflict, catchUpWithHead, openConflicts } from '../../workspace/catch-up.ts';
import { changedPaths, commitTask } from '../../workspace/commit.ts';
import { endDaemons } from '../../workspace/daemons.ts';
import { readDiffstat } from '../../workspace/diffstat.ts';
import { regenerateLockFiles } from '../../workspace/lock-files.ts';
import { isMergedInto } from '../../workspace/place.ts';
import { uncommittedWork } from '../../workspace/provenance.ts';
import { readRecord } from '../../workspace/record.ts';
import { setCheckpoint } from '../../workspace/reflog.ts';
import { pushTask } from '../../workspace/remote.ts';
import { applyDecisions } from '../../workspace/resolution.ts';
import { guardCommit, takeSharedStateNotes } from '../../workspace/shared-state/guard.ts';
import { STEP_TIMEOUT_MS } from '../../workspace/step.ts';
import { ownStart } from '../../workspace/task-start.ts';
import { checkSetup } from '../merge-queue/check.ts';
import type { Merger, MergeVerdict } from '../merge-queue/merger.ts';
import type { DeliveryOptions } from './delivery-options.ts';
import { type GateVerdict, type Pass, passGate } from './gate.ts';
import { holdBack } from './hold-back.ts';
import { HookFailures } from './hook-failures.ts';
import { markAskedAboutLoss, recordLostTests, wasAskedAboutLoss } from './lost-tests.ts';
import { noteStop, stopOf } from './stops.ts';
import type { Retry, Verdict } from './verdict.ts';
import { prepareForUpdate, withArchive } from './worktree-archive.ts';
import {
  emptyRequest,
  noChangeIn,
  recordResult,
  resultIn,
  resultOfCommit,
  UNDECLARED_CHANGES,
  unverifiedNoChange,
} from './worktree-ending.ts';
import {
  conflictText,
  firstLine,
  ignoredNote,
  lostTestsText,
  noChanges,
  outputTail,
  rejectionReason,
  rejectionText,
  setupText,
} from './worktree-feedback.ts';

type RoundResult = Pick<ExecutionResult, 'output'> &
  Partial<
    Pick<ExecutionResult, 'commitMessage' | 'denied' | 'deniedTools' | 'exitCode' | 'result' | 'ungrantable' | 'usage'>
  >;

/** Conflicts in a row that are resolved without the agent, such as those in lock files. */
const MAX_AUTOMATIC_MERGES = 20;

/** Takes the work in a task's worktree through the merge queue. Instances and claimants both use it. */
export class Delivery {
  readonly #options: DeliveryOptions;
  /** What was corrected after the agent's git commands, until the agent is told. */
  #correction: string | undefined;
  readonly #hookFailures = new HookFailures();
  /** The last note about ignored files. */
  #noted = '';
  /** The latest decision of the gate that let work pass. */
  #passed: Pass | undefined;
  #result: AgentResult | undefined;
  /** The result of the latest round that had a commit. */
  #submitted: AgentResult | undefined;

  constructor(options: DeliveryOptions) {
    this.#options = options;
  }

  /** What the agent has reported about the work of the latest `deliver`. */
  get result(): AgentResult | undefined {
    return this.#result;
  }

  /** Brings a new worktree to the task's base. Returns the conflicts that its agent must resolve first. */
  async open(): Promise<readonly Conflict[]> {
    const { confinement, environment, signal, spec, task, worktree } = this.#options;
    const { head } = worktree.place;
    await applyDecisions(worktree, task.answer ?? '');
    // An earlier attempt may have stopped while its agent was resolving conflicts.
    if (!worktree.isNew || head === undefined) return openConflicts(worktree, { signal });
    const update = { head, base: spec.base, confinement, environment, signal };
    const { conflicts } = await catchUpWithHead(worktree, update);
    // A revert is made by git, like the work of a command.
    if (conflicts.length === 0 || (task.prompt !== undefined && spec.reverts === undefined)) return conflicts;
    await this.#options.note(
      `${spec.base.slice(0, 12)} conflicts with the result, so the task starts without that commit.`,
    );
    await beginAgain(worktree, { head, base: spec.base, signal });
    return [];
  }

  /** Runs `setup` if the worktree needs it, and returns its failure. */
  async prepare(): Promise<Failure | undefined> {
    const failure = await this.#runSetup();
    await this.#options.merger.report('working');
    return failure;
  }

  /** Ends what `setup` has left running in the worktree. `prepare` and `feedback` start it again. */
  async endDaemons(): Promise<void> {
    const { spec, worktree } = this.#options;
    if (spec.setup !== undefined) await endDaemons(worktree);
  }

  /** Runs `setup` again if its daemons have ended, for an agent that continues without `feedback`. */
  async restoreDaemons(): Promise<void> {
    const { needsDaemons, prepared } = (await readRecord(this.#options.worktree.record)) ?? {};
    if (needsDaemons && prepared !== undefined) await this.#runSetup();
  }

  /** What became of work that an earlier attempt or process has submitted; undefined if nothing has yet. */
  async earlierVerdict(): Promise<Verdict | undefined> {
    const { merger, worktree } = this.#options;
    const verdict = await merger.earlierVerdict(worktree.place);
    return verdict && this.#judge(verdict);
  }

  /** Commits what is in the worktree, and waits until the merge queue has merged or rejected it. Partial work stays. */
  async deliver(round: RoundResult): Promise<Verdict> {
    const { note, task, worktree } = this.#options;
    this.#result = task.prompt === undefined ? undefined : resultIn(round);
    const reported = { ...round, ...present({ result: this.#result }) };
    const isDeclared = await recordResult(worktree, reported.result);
    const stop = stopOf(reported, task.id);
    if (stop === undefined || !isStop(reported.result)) return this.#deliverWork(reported, isDeclared);
    await noteStop(reported, note);
    return { kind: 'needs-review', ...stop };
  }

  /** `isDeclared`: the agent stands behind its changes, if there are any. */
  async #deliverWork(round: RoundResult, isDeclared: boolean): Promise<Verdict> {
    const { task } = this.#options;
    let passed: Pass | undefined;
    for (let merges = 0; ; merges += 1) {
      const commit = await this.#commit(round);
      await this.noteSharedState();
      if (typeof commit === 'object') return commit;
      // They would answer the tests of the clean checkout.
      await this.endDaemons();
      if (commit === undefined || !isDeclared) return this.#withoutChange(round, commit);
      const verdict = await this.#submitRound(commit, round, passed);
      const isConflict = verdict.kind === 'retry' && verdict.about === 'conflict' && task.prompt !== undefined;
      if (!isConflict || merges === MAX_AUTOMATIC_MERGES || (await this.#catchUp())?.length !== 0) return verdict;
      // An automatic merge adds nothing that was not checked or approved before.
      passed = this.#passed;
    }
  }

  async #submitRound(commit: string, round: RoundResult, passed: Pass | undefined): Promise<Verdict> {
    this.#result = this.#submitted = resultOfCommit(round.result, this.#submitted);
    const result = { ...round, ...present({ result: this.#result }) };
    const verdict = await this.#submit(commit, result, passed);
    return (await this.#isExplainedLoss(verdict, result)) ? this.#submit(commit, result) : verdict;
  }

  /** True if tests were lost and there is nothing to ask the agent, so that the gate must decide. */
  async #isExplainedLoss(verdict: Verdict, { result }: RoundResult): Promise<boolean> {
    const { task, worktree } = this.#options;
    if (verdict.kind !== 'retry' || verdict.code !== 'TESTS_LOST') return false;
    return task.prompt === undefined || result?.testChanges !== undefined || wasAskedAboutLoss(worktree);
  }

  /** Submits a commit that the result already contains, because an attempt of an earlier release has merged it. */
  async recover(commit: string, result: RoundResult): Promise<Verdict> {
    return this.#merge({ commit, start: commit }, { ...result, work: await this.#describe(commit, commit) });
  }

  /** Waits for a free agent, brings the worktree up to date, and returns the message for the agent. */
  async feedback({
    rejection,
    message,
  }: Pick<Retry, 'rejection'> & { readonly message: string | undefined }): Promise<string | undefined> {
    const { merger, worktree } = this.#options;
    if (rejection) await merger.untilResumed(worktree.place);
    const conflicts = (rejection && (await this.#catchUp())) || [];
    const failure = await this.#runSetup();
    const texts = conflicts.length > 0 ? [conflictText(conflicts)] : [message, failure && setupText(failure)];
    const correction = this.#correction;
    this.#correction = undefined;
    return [correction, ...texts].filter((text) => text !== undefined).join('\n\n') || undefined;
  }

  /** For a command: waits for free capacity, and discards its work so that it can run on the merged files. */
  async beginAgain(): Promise<void> {
    const { merger, signal, spec, worktree } = this.#options;
    await merger.untilResumed(worktree.place);
    const head = await this.#refresh();
    await this.endDaemons();
    await prepareForUpdate(worktree, head);
    await beginAgain(worktree, { head, base: spec.base, signal });
    await this.#runSetup();
  }

  /** Adds a note about changes to the git state that all worktrees share, unless another task of the run has one. */
  async noteSharedState(): Promise<void> {
    const { note, signal, worktree } = this.#options;
    const texts = signal.aborted ? [] : await takeSharedStateNotes(worktree.place);
    // The run's report has them too, so a task whose lease has ended loses nothing.
    if (texts.length > 0) await note(clip(texts.join('\n'), MAX_NOTE_CHARS)).catch(ifCode('STALE_FENCE'));
  }

  /** The commit, or why it was refused. Undefined if nothing has changed. */
  async #commit({ commitMessage, output }: RoundResult): Promise<string | Verdict | undefined> {
    const { confinement, environment, report: onOutput, signal, task, worktree } = this.#options;
    await this.#refresh();
    const refuse = (reason: string, said: string): Retry => {
      const message = `Your changes could not be committed:\n${outputTail(said)}`;
      return { kind: 'retry', about: 'check', code: 'COMMIT_REFUSED', reason: firstLine(reason), message };
    };
    let lock: Awaited<ReturnType<typeof regenerateLockFiles>>;
    const beforeStaging = async (): Promise<string | undefined> => {
      const step = { confinement, environment, onOutput, signal, timeoutMs: STEP_TIMEOUT_MS };
      lock = await regenerateLockFiles(worktree, step);
      return lock?.reason;
    };
    const onCorrected = (text: string): Promise<void> => {
      this.#correction = text;
      return this.#options.note(clip(text, MAX_NOTE_CHARS));
    };
    const subject = { ...task, id: bareId(task.id) };
    const order = { task: subject, output, commitMessage, environment, signal, beforeStaging, onCorrected };
    const committed = await guardCommit(worktree, () => commitTask(worktree, { ...order, confinement }));
    if (lock !== undefined) return refuse(lock.reason, `${lock.output}\n${lock.reason}`);
    if ('refused' in committed) {
      const reason = committed.isFinal
        ? firstLine(committed.refused)
        : this.#hookFailures.reasonForReview(committed.refused, this.#options.spec);
      if (reason !== undefined) return { kind: 'needs-review', code: 'COMMIT_REFUSED', reason };
      return { ...refuse(committed.refused, committed.refused), ...present({ onTold: committed.onTold }) };
    }
    return committed.commit;
  }

  /** `known`: the decision of the gate, if it still applies. */
  async #submit(tip: string, result: RoundResult, known?: Pass): Promise<Verdict> {
    const { mergeLock, merger, reservedTimeoutMs, signal, spec, takeComments, task, worktree } = this.#options;
    const { base, remote } = spec;
    const start = await ownStart(worktree, tip);
    const { commit, reason: held, warning } = await holdBack(this.#options, { commit: tip, start });
    if (commit !== tip) await setCheckpoint(worktree);
    if (warning !== undefined) return { kind: 'retry', about: 'held', code: 'COMMIT_REFUSED', ...warning };
    const described = await this.#describe(start, commit);
    if (remote !== undefined && held === undefined) {
      await merger.patiently(() => pushTask(worktree, remote, { commit, signal }));
    }
    const approved = task.approvedCommit === tip ? tip : undefined;
    const order = { start, commit, approved, held, output: result.output, result: result.result, usage: result.usage };
    const gate = (held === undefined && known) || (await passGate(this.#options, order));
    if (gate.kind !== 'pass') return stoppedAt(gate, described);
    this.#passed = gate;
    const work = { ...described, checks: gate.checks };
    const files = () => changedPaths(worktree, commit);
    const reserved = await mergeLock.waitForFiles(files, { signal, timeoutMs: reservedTimeoutMs });
    if (reserved !== undefined) {
      const reason = `the task changes files reserved by ${reserved.holder}: ${reserved.paths.join(', ')}`;
      return { kind: 'needs-review', code: 'RESERVED', reason, work };
    }
    const message = await takeComments();
    if (message !== undefined) return { kind: 'commented', message };
    const { place } = worktree;
    const bringsBase =
      !(await isMergedInto(place, base, place.head ?? base)) && (await isMergedInto(place, base, commit));
    return this.#merge({ commit, start, ...(bringsBase && { onto: base }), ...gate.request }, { ...result, work });
  }

  async #describe(start: string, commit: string): Promise<WorktreeResult> {
    const { branch, place } = this.#options.worktree;
    const diffstat = await readDiffstat(place, { start, commit });
    return { branch, commit, merged: false, verified: false, ...present({ diffstat }) };
  }

  async #merge(
    requested: Parameters<Merger['merge']>[1]['requested'],
    { denied, exitCode, output, result: reported, usage, work }: RoundResult & { readonly work: WorktreeResult },
  ): Promise<Verdict> {
    const { commentsUpTo, hooks, measure, merger, spec, worktree } = this.#options;
    const request = { ...requested, ...(spec.testChanges === 'allow' && { tests: 'may-lose' as const }) };
    const result = { output, hooks: [...hooks], work, ...present({ exitCode, usage, result: reported, denied }) };
    const merge = () => merger.merge(worktree.place, { ...result, requested: request, commentsUpTo: commentsUpTo() });
    const errorOf = (verdict: MergeVerdict) => ({
      error: verdict.kind === 'merged' ? undefined : verdict.rejection.reason,
    });
    return this.#judge(await measure('merge', merge, errorOf));
  }

  async #judge(verdict: MergeVerdict): Promise<Verdict> {
    const { merger, record, spec, takeComments, worktree } = this.#options;
    const { work } = verdict;
    const { code, output } = verdict.kind === 'merged' ? { ...verdict, code: undefined } : verdict.rejection;
    const hasRun = code === undefined || code === 'VERIFY_FAILED' || code === 'BASE_FAILING';
    if (hasRun && spec.verify !== undefined) record(`verify: ${spec.verify}\n${output}`);
    await this.noteSharedState();
    if (verdict.kind === 'merged') return { kind: 'done', work: await withArchive(work, this.#options) };
    const { rejection } = verdict;
    if (rejection.code === 'MERGE_FAILED') return { kind: 'needs-review', ...rejection, work };
    if (rejection.code === 'TESTS_LOST') return this.#askAboutLoss(rejection, work);
    if (rejection.code !== 'NEW_COMMENTS') {
      const isEmpty = work.commit === undefined && rejection.code !== 'MERGE_CONFLICT';
      return {
        ...(await this.#explain(rejection, work)),
        ...(isEmpty && unverifiedNoChange(rejection, this.#result)),
        work,
      };
    }
    await merger.untilResumed(worktree.place);
    return { kind: 'commented', message: await takeComments() };
  }

  async #askAboutLoss(rejection: Rejection, work: WorktreeResult): Promise<Verdict> {
    const { worktree } = this.#options;
    const { code, reason } = rejection;
    if (work.commit === undefined) return { kind: 'needs-review', code, reason, work };
    await recordLostTests(worktree, work.commit, rejection);
    const onTold = () => markAskedAboutLoss(worktree);
    return { kind: 'retry', about: 'check', code, reason, message: lostTestsText(rejection), rejection, work, onTold };
  }

  async #explain(rejection: Rejection, { commit = rejection.head }: WorktreeResult): Promise<Retry> {
    const { code, head, ignored = [] } = rejection;
    await this.#refresh();
    // These files cannot be the cause if the base fails alike.
    if (code !== 'BASE_FAILING') await this.#noteIgnored(ignored);
    const hasOtherWork = !(await isMergedInto(this.#options.worktree.place, head, commit));
    const described = { ...rejection, hasOtherWork, ignored };
    const isCombination = hasOtherWork && rejection.isBaseRed === undefined;
    const about =
      code === 'MERGE_CONFLICT'
        ? 'conflict'
        : code === 'BASE_FAILING'
          ? 'base'
          : isCombination
            ? 'combination'
            : 'check';
    return {
      kind: 'retry',
      about,
      code,
      reason: rejectionReason(described),
      message: rejectionText(described),
      rejection,
    };
  }

  /** A command may make no changes. A model must give a reason, and `verify` must pass. `leftover`: its commit. */
  async #withoutChange(given: RoundResult, leftover: string | undefined): Promise<Verdict> {
    const { isRequested, spec, task, worktree } = this.#options;
    if (task.prompt !== undefined) this.#result = given.result ?? noChangeIn(given.output);
    const round = { ...given, ...present({ result: this.#result }) };
    const denial = stopOf(round, task.id);
    if (denial !== undefined) return { kind: 'needs-review', ...denial };
    if (leftover !== undefined) return { kind: 'retry', about: 'check', code: 'NO_CHANGES', ...UNDECLARED_CHANGES };
    const work = { branch: worktree.branch, merged: false, verified: false };
    if (task.prompt === undefined || round.result?.status === 'no-change') {
      const isChecked = task.prompt !== undefined && spec.verify !== undefined && !(await isRequested?.('HEAD'));
      if (isChecked) return this.#merge(await emptyRequest(worktree, spec), { ...round, work });
      return { kind: 'done', work: await withArchive(work, this.#options) };
    }
    const ignored = await uncommittedWork(worktree);
    await this.#noteIgnored(ignored);
    return { kind: 'retry', about: 'check', code: 'NO_CHANGES', ...noChanges(ignored) };
  }

  /** Names these ignored paths in a note. */
  async #noteIgnored(ignored: readonly string[]): Promise<void> {
    const { note, worktree } = this.#options;
    const text = clip(ignoredNote(ignored, worktree.path), MAX_NOTE_CHARS);
    if (ignored.length === 0 || text === this.#noted) return;
    this.#noted = text;
    await note(text);
  }

  /** Merges the head into the worktree. Undefined if uncommitted changes of an interrupted round are in the way. */
  async #catchUp(): Promise<readonly Conflict[] | undefined> {
    const { confinement, environment, merger, report, signal, spec, worktree } = this.#options;
    const head = await this.#refresh();
    await this.endDaemons();
    await prepareForUpdate(worktree, head);
    try {
      const update = { head, base: spec.base, confinement, environment, signal };
      return (await merger.patiently(() => catchUpWithHead(worktree, update))).conflicts;
    } catch (error) {
      if (!isGitRefusal(error)) throw error;
      report(`${error.message}\n`);
      return undefined;
    }
  }

  #refresh(): Promise<string> {
    const { merger, worktree } = this.#options;
    return merger.patiently(() => merger.refresh(worktree.place));
  }

  async #runSetup(): Promise<Failure | undefined> {
    const { confinement, environment, measure, report: onOutput, signal, spec, worktree } = this.#options;
    const { directory, setup } = spec;
    if (setup === undefined) return undefined;
    const step = { confinement, environment, onOutput, signal, ...present({ directory }) };
    const run = () => checkSetup(worktree, setup, step);
    return measure('setup', run, (failure) => ({ error: failure?.reason }));
  }
}

/** The verdict on work that has not passed the gate. */
function stoppedAt(gate: Exclude<GateVerdict, Pass>, described: WorktreeResult): Verdict {
  // With `checks`, approving this commit accepts only the holds in it.
  const work = { ...described, checks: gate.kind === 'hold' ? gate.checks : {} };
  if (gate.kind === 'hold') return { kind: 'needs-review', code: 'NEEDS_APPROVAL', reason: gate.reason, work };
  if (gate.kind === 'changes') return { ...gate, kind: 'retry', about: 'held', code: 'NEEDS_APPROVAL', work };
  const { code, reason } = gate.failure;
  const message = rejectionText({ ...gate.failure, hasOtherWork: false, ignored: [] });
  return { kind: 'retry', about: 'check', code, reason, message, work };
}
