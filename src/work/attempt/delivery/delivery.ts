import { ifCode } from '#base/errors/errors.ts';
import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import { isGitRefusal } from '#base/shell/git-errors.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { clip } from '#base/values/text.ts';
import { resultAt } from '#consensus/tasks/commands/level.ts';
import type { Rejection } from '#consensus/tasks/commands/queue-command.ts';
import type { Failure } from '#consensus/tasks/queue/merge-policy.ts';
import { RUN_LEVEL } from '#consensus/tasks/run/run.ts';
import type { AgentResult } from '#consensus/tasks/task/evidence.ts';
import { bareId } from '#consensus/tasks/task/task-id.ts';
import type { WorktreeResult } from '#consensus/tasks/task/worktree.ts';
import { isStop } from '#definitions/agents/final-message.ts';
import type { ExecutionResult } from '../../executors/port.ts';
import { commitOf, isMergedInto } from '../../git/place.ts';
import type { Merger, MergeVerdict } from '../../merge-queue/merger.ts';
import { firstLine } from '../../merge-queue/output.ts';
import { withVariableAdvice } from '../../merge-queue/withheld-variables.ts';
import { changedPaths, commitTask } from '../../worktree/commit/commit.ts';
import { uncommittedWork } from '../../worktree/commit/provenance.ts';
import { setCheckpoint } from '../../worktree/commit/reflog.ts';
import { beginAgain, type Conflict, catchUpWithHead, openConflicts } from '../../worktree/conflicts/catch-up.ts';
import { regenerateLockFiles } from '../../worktree/conflicts/lock-files.ts';
import { applyDecisions } from '../../worktree/conflicts/resolution.ts';
import { readDiffstat } from '../../worktree/diff/diffstat.ts';
import { whyNoDirectory } from '../../worktree/open/directory.ts';
import { readRecord } from '../../worktree/record.ts';
import { pushTask } from '../../worktree/result/remote.ts';
import { guardCommit, takeSharedStateNotes } from '../../worktree/shared-state/guard.ts';
import { endDaemons, hasDaemons } from '../../worktree/steps/daemons.ts';
import { requireSpace } from '../../worktree/steps/outages.ts';
import { STEP_TIMEOUT_MS } from '../../worktree/steps/step.ts';
import { ownStart } from '../../worktree/task-start.ts';
import { undoMerge } from '../../worktree/worktree.ts';
import { followUpOf } from '../comments.ts';
import type { Attempt } from '../open-attempt.ts';
import { type CheckFailure, type Failed, parked, reportOfRound } from '../outcome.ts';
import { isUnchecked, type Retry, subjectOfRejection, uncheckedVerdict, type Verdict } from '../policy.ts';
import { type Pass, passGate } from './gate.ts';
import { holdBack } from './hold-back.ts';
import { HookFailures } from './hook-failures.ts';
import { markAskedAboutLoss, recordLostTests, wasAskedAboutLoss } from './lost-tests.ts';
import { despiteOutages } from './outages.ts';
import { headForRevision, requestedFiles } from './overlap.ts';
import { noteStop, stopOf } from './stops.ts';
import { withArchive } from './worktree-archive.ts';
import {
  emptyRequest,
  needsEmptyRequest,
  noChangeIn,
  recordConcerns,
  recordResult,
  resultOfCommit,
  resultWith,
  UNDECLARED_CHANGES,
  unverifiedNoChange,
} from './worktree-ending.ts';
import {
  conflictText,
  ignoredNote,
  joinedMessage,
  lostTestsText,
  noChanges,
  refusedCommit,
  rejectionReason,
  rejectionText,
  setupText,
} from './worktree-feedback.ts';
import { setUpWorktree, type WorktreeState } from './worktree-setup.ts';

type RoundResult = Partial<ExecutionResult> & Pick<ExecutionResult, 'output'>;

/** Conflicts in a row that are resolved without the agent, such as those in lock files. */
const MAX_AUTOMATIC_MERGES = 20;
/**
 * How long checks keep the agent if a model may be needed next: for a refused commit, or for the review. A task that
 * released it for a moment could wait for the whole round of another one.
 */
const KEEP_AGENT_MS = { forCommit: 2_000, forReview: 10_000 } as const;

/** Takes the work in a task's worktree through the merge queue. Instances and claimants both use it. */
export class Delivery {
  readonly #attempt: Attempt;
  readonly #reservedTimeoutMs: Millis;
  /** What was corrected after the agent's git commands, until the agent is told. */
  #correction: string | undefined;
  readonly #hookFailures = new HookFailures();
  /** The last note about ignored files. */
  #noted = '';
  /** The latest decision of the gate that let work pass. */
  #passed: Pass | undefined;
  /** False once the merge queue has returned work whose earlier tests were left to it. */
  #mayDefer = true;
  #result: AgentResult | undefined;
  /** The result of the latest round that had a commit. */
  #submitted: AgentResult | undefined;

  /** `reservedTimeoutMs`: how long to wait for files that another agent has reserved. */
  constructor(attempt: Attempt, reservedTimeoutMs: Millis) {
    this.#attempt = attempt;
    this.#reservedTimeoutMs = reservedTimeoutMs;
  }

  /** What the agent has reported about the work of the latest `deliver`. */
  get result(): AgentResult | undefined {
    return this.#result;
  }

  /** Gets the worktree ready for the first round. `message`: what the agent must repair first. */
  async start(): Promise<(Failed & CheckFailure) | { readonly kind: 'ready'; readonly message?: string }> {
    const { environment, host, spec, task, worktree } = this.#attempt;
    const conflicts = await this.#open();
    const missing = await whyNoDirectory(worktree, spec.directory);
    if (missing !== undefined) return { kind: 'failed', next: 'final', code: 'BAD_INPUT', reason: missing };
    const failure = await this.prepare(worktree.isNew && conflicts.length === 0 ? 'fresh' : 'used');
    // Conflict markers in a manifest make `setup` fail.
    if (conflicts.length > 0) return { kind: 'ready', message: conflictText(conflicts) };
    if (failure === undefined) return { kind: 'ready' };
    // Unfinished work may be the cause, and then every attempt would fail before its agent could finish it.
    const hasWorked = task.prompt !== undefined && !worktree.isNew && (await readRecord(worktree.record))?.wasPrepared;
    if (hasWorked) return { kind: 'ready', message: setupText(failure) };
    const { code, output, reason } = withVariableAdvice(failure, { user: host.environment, check: environment });
    return { kind: 'failed', next: 'retry', code, reason, output };
  }

  /** Brings a new worktree to the task's base. Returns the conflicts that its agent must resolve first. */
  async #open(): Promise<readonly Conflict[]> {
    const { confinement, environment, signal, spec, task, worktree } = this.#attempt;
    const { head } = worktree.place;
    await applyDecisions(worktree, followUpOf(task).followUp ?? '');
    // An earlier attempt may have stopped while its agent was resolving conflicts.
    if (!worktree.isNew || head === undefined) {
      const open = await openConflicts(worktree, { signal });
      if (open.length > 0 || task.replannedFor === undefined) return open;
      // The planner may have added tasks whose work this one needs.
      const merged = await this.#catchUp();
      if (merged !== undefined) return merged;
      // Uncommitted work is in the way. Its commit must not count as reported done.
      await recordResult(worktree, { status: 'blocked', summary: '' });
      await despiteOutages(this.#attempt, () => this.#commit({ output: '' }));
      return (await this.#catchUp()) ?? [];
    }
    const update = { head, base: spec.base, confinement, environment, signal };
    const { conflicts } = await catchUpWithHead(worktree, update);
    // A revert is made by git, like the work of a command.
    if (conflicts.length === 0 || (task.prompt !== undefined && spec.reverts === undefined)) return conflicts;
    await this.#attempt.lease.note(
      `${spec.base.slice(0, 12)} conflicts with the result, so the task starts without that commit.`,
    );
    await beginAgain(worktree, { head, base: spec.base, signal });
    return [];
  }

  /** Runs `setup` if the worktree needs it, and returns its failure. */
  async prepare(state: WorktreeState = 'used'): Promise<Failure | undefined> {
    const failure = await setUpWorktree(this.#attempt, state);
    await this.#attempt.merger.report('working');
    return failure;
  }

  /** Ends what `setup` has left running in the worktree. `prepare` and `feedback` start it again. */
  async endDaemons(): Promise<void> {
    const { spec, worktree } = this.#attempt;
    if (spec.setup !== undefined) await endDaemons(worktree);
  }

  /** Runs `setup` again if its daemons have ended, for an agent that continues without `feedback`. */
  async restoreDaemons(): Promise<void> {
    const { needsDaemons, prepared } = (await readRecord(this.#attempt.worktree.record)) ?? {};
    if (needsDaemons && prepared !== undefined) await setUpWorktree(this.#attempt, 'used');
  }

  /** What became of work that an earlier attempt or process has submitted; undefined if nothing has yet, or it is lost. */
  async earlierVerdict(): Promise<Verdict | undefined> {
    const { merger, spec, worktree } = this.#attempt;
    const verdict = await merger.earlierVerdict(worktree.place);
    const rejected = verdict?.kind === 'rejected' && spec.remote !== undefined ? verdict.work.commit : undefined;
    if (rejected !== undefined && (await commitOf(worktree.place, rejected)) === undefined) return undefined;
    return verdict && this.#judge(verdict);
  }

  /** Commits what is in the worktree, and waits until the merge queue has merged or rejected it. Partial work stays. */
  async deliver(round: RoundResult): Promise<Verdict> {
    const { lease, task, worktree } = this.#attempt;
    this.#result = task.prompt === undefined ? undefined : await this.#resultOf(round);
    const reported = { ...round, ...present({ result: this.#result }) };
    const isDeclared = await despiteOutages(this.#attempt, () => recordResult(worktree, reported.result));
    const stop = stopOf(reported, task.id);
    if (stop === undefined || !isStop(reported.result)) return this.#deliverWork(reported, isDeclared);
    await noteStop(reported, lease);
    return parked(stop);
  }

  /** With the concerns of all rounds, if the log can take them: the reviewer and the merge queue record this result. */
  async #resultOf(round: RoundResult): Promise<AgentResult | undefined> {
    const { lease, worktree } = this.#attempt;
    const result = resultWith(round, await despiteOutages(this.#attempt, () => recordConcerns(worktree, round)));
    if (result?.concerns === undefined) return result;
    return resultAt(Math.max(RUN_LEVEL, await lease.level()), { result }).result;
  }

  /** `isDeclared`: the agent stands behind its changes, if there are any. */
  async #deliverWork(round: RoundResult, isDeclared: boolean): Promise<Verdict> {
    const { task } = this.#attempt;
    let passed: Pass | undefined;
    for (let merges = 0; ; merges += 1) {
      await this.#beginChecks(round);
      await this.#refresh();
      const commit = await despiteOutages(this.#attempt, () => this.#commit(round));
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

  async #beginChecks({ usage }: RoundResult): Promise<void> {
    const { capacity, reviewer, worktree } = this.#attempt;
    await capacity.beginChecks(usage);
    // Daemons may hold ports that the `setup` of the next task needs.
    if ((await readRecord(worktree.record))?.needsDaemons && (await hasDaemons(worktree))) return;
    capacity.releaseAfter(reviewer === undefined ? KEEP_AGENT_MS.forCommit : KEEP_AGENT_MS.forReview);
  }

  async #submitRound(commit: string, round: RoundResult, passed: Pass | undefined): Promise<Verdict> {
    this.#result = this.#submitted = resultOfCommit(round.result, this.#submitted);
    const result = { ...round, ...present({ result: this.#result }) };
    let verdict = await this.#submit(commit, result, passed);
    if (isUnchecked(verdict)) {
      // Otherwise all tasks of a returned batch would run their earlier tests at once.
      await this.#attempt.merger.untilResumed(this.#attempt.worktree.place);
      verdict = await this.#submit(commit, result);
    }
    return (await this.#isExplainedLoss(verdict, result)) ? this.#submit(commit, result) : verdict;
  }

  /** True if tests were lost and there is nothing to ask the agent, so that the gate must decide. */
  async #isExplainedLoss(verdict: Verdict, { result }: RoundResult): Promise<boolean> {
    const { task, worktree } = this.#attempt;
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
    const { capacity, merger, worktree } = this.#attempt;
    if (rejection) await merger.untilResumed(worktree.place);
    await capacity.acquire('round');
    const conflicts = (rejection && (await this.#catchUp(rejection))) || [];
    const failure = await setUpWorktree(this.#attempt, 'used');
    const texts = conflicts.length > 0 ? [conflictText(conflicts)] : [message, failure && setupText(failure)];
    const correction = this.#correction;
    this.#correction = undefined;
    return joinedMessage(correction, ...texts);
  }

  /** For a command: waits for free capacity, and discards its work so that it can run on the merged files. */
  async beginAgain(): Promise<void> {
    const { capacity, merger, signal, spec, worktree } = this.#attempt;
    await merger.untilResumed(worktree.place);
    await capacity.acquire('round');
    const head = await this.#refresh();
    await this.endDaemons();
    await beginAgain(worktree, { head, base: spec.base, signal });
    await setUpWorktree(this.#attempt, 'used');
  }

  /** Adds a note about changes to the git state that all worktrees share, unless another task of the run has one. */
  async noteSharedState(): Promise<void> {
    const { lease, signal, worktree } = this.#attempt;
    const texts = signal.aborted ? [] : await takeSharedStateNotes(worktree.place);
    // The run's report has them too, so a task whose lease has ended loses nothing.
    if (texts.length > 0) await lease.note(clip(texts.join('\n'), MAX_NOTE_CHARS)).catch(ifCode('STALE_FENCE'));
  }

  /** The commit, or why it was refused. Undefined if nothing has changed. */
  async #commit({ commitMessage, output }: RoundResult): Promise<string | Verdict | undefined> {
    const { confinement, environment, report: onOutput, signal, task, worktree } = this.#attempt;
    let lock: Awaited<ReturnType<typeof regenerateLockFiles>>;
    const beforeStaging = async (): Promise<string | undefined> => {
      const step = { confinement, environment, onOutput, signal, timeoutMs: STEP_TIMEOUT_MS };
      lock = await regenerateLockFiles(worktree, step);
      return lock?.reason;
    };
    const note = (text: string): Promise<void> => this.#attempt.lease.note(clip(text, MAX_NOTE_CHARS));
    const onCorrected = (text: string): Promise<void> => {
      this.#correction = text;
      return note(text);
    };
    const subject = { ...task, id: bareId(task.id) };
    const order = { task: subject, output, commitMessage, environment, signal, beforeStaging, onCorrected };
    const committed = await guardCommit(worktree, () => commitTask(worktree, { ...order, confinement }));
    if (lock !== undefined) return refusedCommit(lock);
    if ('refused' in committed) {
      requireSpace(worktree, committed.refused);
      // The feedback is sent only once, so the agent of a retry learns the cause from the note.
      if (committed.isFinal) await note(committed.refused);
      const reason = committed.isFinal
        ? firstLine(committed.refused)
        : this.#hookFailures.reasonForReview(committed.refused, this.#attempt.spec);
      if (reason !== undefined) return parked({ code: 'COMMIT_REFUSED', reason });
      const { advice, onTold, refused } = committed;
      const explained = advice === undefined ? {} : { advice, output: refused };
      return { ...refusedCommit({ reason: refused, ...explained }), ...present({ onTold }) };
    }
    return committed.commit;
  }

  /** `known`: the decision of the gate, if it still applies. */
  async #submit(tip: string, result: RoundResult, known?: Pass): Promise<Verdict> {
    const { capacity, lease, merger, reviewer, signal, spec, task, worktree } = this.#attempt;
    const { base, remote } = spec;
    await this.#beginChecks(result);
    const start = await ownStart(worktree, tip);
    const {
      commit,
      reason: held,
      warning,
    } = await despiteOutages(this.#attempt, () => holdBack(this.#attempt, { commit: tip, start }));
    if (commit !== tip) await setCheckpoint(worktree);
    if (warning !== undefined) return { kind: 'retry', about: 'held', code: 'COMMIT_REFUSED', ...warning };
    if (reviewer === undefined) await capacity.release();
    const described = await this.#describe(start, commit);
    if (remote !== undefined && held === undefined) {
      await merger.patiently(() => pushTask(worktree, remote, { commit, signal }));
    }
    const approved = task.approvedCommit === tip ? tip : undefined;
    const order = { start, commit, approved, held, output: result.output, result: result.result, usage: result.usage };
    const gate =
      (held === undefined && known) ||
      (await passGate(this.#attempt, { ...order, mayDefer: this.#mayDefer, work: described }));
    if (gate.kind !== 'pass') return gate;
    this.#passed = gate;
    await capacity.release();
    const work = { ...described, checks: gate.checks };
    const files = () => changedPaths(worktree, commit);
    const reserved = await lease.mergeLock.waitForFiles(files, { signal, timeoutMs: this.#reservedTimeoutMs });
    if (reserved !== undefined) {
      const reason = `the task changes files reserved by ${reserved.holder}: ${reserved.paths.join(', ')}`;
      return parked({ code: 'RESERVED', reason, work });
    }
    const message = await lease.takeComments();
    if (message !== undefined) return { kind: 'commented', message };
    const { place } = worktree;
    const bringsBase =
      !(await isMergedInto(place, base, place.head ?? base)) && (await isMergedInto(place, base, commit));
    return this.#merge({ commit, start, ...(bringsBase && { onto: base }), ...gate.request }, { ...result, work });
  }

  async #describe(start: string, commit: string): Promise<WorktreeResult> {
    const { branch, place } = this.#attempt.worktree;
    const diffstat = await readDiffstat(place, { start, commit });
    return { branch, commit, merged: false, verified: false, ...present({ diffstat }) };
  }

  async #merge(
    requested: Parameters<Merger['merge']>[1]['requested'],
    round: RoundResult & { readonly work: WorktreeResult },
  ): Promise<Verdict> {
    const { host, lease, measure, merger, spec, worktree } = this.#attempt;
    const files = await requestedFiles(this.#attempt, requested);
    const request = { ...requested, ...files, ...(spec.testChanges === 'allow' && { tests: 'may-lose' as const }) };
    const result = { ...reportOfRound(round), hooks: [...host.hooks], work: round.work, requested: request };
    // Watchers should read the verdict before the work is queued.
    if (this.#attempt.reviewer !== undefined) await lease.flushProgress();
    await this.#attempt.capacity.endChecks();
    const merge = () => merger.merge(worktree.place, { ...result, commentsUpTo: lease.commentsUpTo });
    const errorOf = (verdict: MergeVerdict) => ({
      error: verdict.kind === 'merged' ? undefined : verdict.rejection.reason,
    });
    return this.#judge(await measure('merge', merge, errorOf));
  }

  async #judge(verdict: MergeVerdict): Promise<Verdict> {
    const { host, lease, merger, spec, worktree } = this.#attempt;
    const { work } = verdict;
    if (verdict.kind === 'rejected' && verdict.rejection.isUnchecked) {
      this.#mayDefer = false;
      return uncheckedVerdict(verdict.rejection, work);
    }
    const { code, output } = verdict.kind === 'merged' ? { ...verdict, code: undefined } : verdict.rejection;
    const hasRun = code === undefined || code === 'VERIFY_FAILED' || code === 'BASE_FAILING';
    if (hasRun && spec.verify !== undefined) {
      // Watchers have received this output from the merge queue.
      host.transcript?.record({ type: 'check', text: `verify: ${spec.verify}\n${output}` });
    }
    await this.noteSharedState();
    if (verdict.kind === 'merged') return { kind: 'completed', work: await withArchive(work, this.#attempt) };
    const { rejection } = verdict;
    if (rejection.code === 'MERGE_FAILED') return parked({ ...rejection, work });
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
    return { kind: 'commented', message: await lease.takeComments() };
  }

  async #askAboutLoss(rejection: Rejection, work: WorktreeResult): Promise<Verdict> {
    const { worktree } = this.#attempt;
    const { code, reason } = rejection;
    if (work.commit === undefined) return parked({ code, reason, work });
    await recordLostTests(worktree, work.commit, rejection);
    const onTold = () => markAskedAboutLoss(worktree);
    return { kind: 'retry', about: 'check', code, reason, message: lostTestsText(rejection), rejection, work, onTold };
  }

  async #explain(rejection: Rejection, { commit = rejection.head }: WorktreeResult): Promise<Retry> {
    const { code, head, ignored = [] } = rejection;
    await this.#refresh();
    // These files cannot be the cause if the base fails alike.
    if (code !== 'BASE_FAILING') await this.#noteIgnored(ignored);
    const hasOtherWork = !(await isMergedInto(this.#attempt.worktree.place, head, commit));
    const described = { ...rejection, hasOtherWork, ignored };
    return {
      kind: 'retry',
      about: subjectOfRejection(described),
      code,
      reason: rejectionReason(described),
      message: rejectionText(described),
      rejection,
    };
  }

  /** A command may make no changes. A model must give a reason, and `verify` must pass. `leftover`: its commit. */
  async #withoutChange(given: RoundResult, leftover: string | undefined): Promise<Verdict> {
    const { isRequested, spec, task, worktree } = this.#attempt;
    if (task.prompt !== undefined) this.#result = given.result ?? noChangeIn(given.output);
    const round = { ...given, ...present({ result: this.#result }) };
    const denial = stopOf(round, task.id);
    if (denial !== undefined) return parked(denial);
    if (leftover !== undefined) return { kind: 'retry', about: 'check', code: 'NO_CHANGES', ...UNDECLARED_CHANGES };
    const work = { branch: worktree.branch, merged: false, verified: false };
    if (task.prompt === undefined || round.result?.status === 'no-change') {
      const isQueued = needsEmptyRequest(task, spec) && !(await isRequested?.('HEAD'));
      if (isQueued) return this.#merge(await emptyRequest(worktree, spec), { ...round, work });
      return { kind: 'completed', work: await withArchive(work, this.#attempt) };
    }
    const ignored = await uncommittedWork(worktree);
    await this.#noteIgnored(ignored);
    return { kind: 'retry', about: 'check', code: 'NO_CHANGES', ...noChanges(ignored) };
  }

  /** Names these ignored paths in a note. */
  async #noteIgnored(ignored: readonly string[]): Promise<void> {
    const { lease, worktree } = this.#attempt;
    const text = clip(ignoredNote(ignored, worktree.path), MAX_NOTE_CHARS);
    if (ignored.length === 0 || text === this.#noted) return;
    this.#noted = text;
    await lease.note(text);
  }

  /** Merges the head into the worktree. Undefined if uncommitted changes of an interrupted round are in the way. */
  async #catchUp(rejection?: Rejection): Promise<readonly Conflict[] | undefined> {
    const { confinement, environment, merger, report, signal, spec, worktree } = this.#attempt;
    const latest = await this.#refresh();
    const head = rejection === undefined ? latest : await headForRevision(this.#attempt, rejection, latest);
    await this.endDaemons();
    try {
      const update = { head, base: spec.base, confinement, environment, signal };
      let tries = 0;
      return await merger.patiently(async () => {
        requireSpace(worktree);
        // A full disk leaves truncated files.
        if (tries++ > 0 && (await readRecord(worktree.record))?.isMerging)
          await undoMerge(worktree, { ...worktree, signal });
        return (await catchUpWithHead(worktree, update)).conflicts;
      });
    } catch (error) {
      if (!isGitRefusal(error)) throw error;
      report(`${error.message}\n`);
      return undefined;
    }
  }

  #refresh(): Promise<string> {
    const { merger, worktree } = this.#attempt;
    return merger.patiently(() => merger.refresh(worktree.place));
  }
}
