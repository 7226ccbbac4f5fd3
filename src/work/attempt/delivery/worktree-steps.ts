import { ifCode, invariant } from '#base/errors/errors.ts';
import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import { isGitRefusal } from '#base/shell/git-errors.ts';
import { adoptOutput } from '#base/state/saved-output.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { clip, withoutMiddle } from '#base/values/text.ts';
import type { Rejection } from '#domain/commands/queue-command.ts';
import type { AgentResult } from '#domain/task/evidence.ts';
import { bareId } from '#domain/task/task-id.ts';
import type { WorktreeResult } from '#domain/task/worktree.ts';
import { type Conflict, conflictText, joinedMessage, setupText } from '#prompts/feedback.ts';
import { verifyHeading } from '#views/check-output.ts';
import { nextInstructionNote } from '#views/instruction-note.ts';
import { hasSecret } from '#views/secrets.ts';
import { FailureReader } from '../../checks/failure-reader.ts';
import { hidesTestOutput } from '../../checks/weakened/find.ts';
import { readClaims } from '../../executors/results/item-answer.ts';
import { gitIn, isMergedInto } from '../../git/place.ts';
import { explainBaseFailure } from '../../merge-queue/base-failure.ts';
import type { MergeVerdict } from '../../merge-queue/merger.ts';
import { beginAgain, catchUpWithHead, openConflicts } from '../../worktree/commit/catch-up.ts';
import { type CommitOptions, changedPaths, commitTask } from '../../worktree/commit/commit.ts';
import { setCheckpoint } from '../../worktree/commit/reflog.ts';
import { type LockFailure, regenerateLockFiles } from '../../worktree/conflicts/lock-files.ts';
import { applyDecisions } from '../../worktree/conflicts/resolution.ts';
import { readDiffstat } from '../../worktree/diff/diffstat.ts';
import { whyNoDirectory } from '../../worktree/files/directory.ts';
import { readHookFiles, uncommittedWork } from '../../worktree/files/provenance.ts';
import { hasDaemons } from '../../worktree/isolation/daemons.ts';
import { listChangedInstructions } from '../../worktree/open/changed-instructions.ts';
import { includeAgain, type TaskWorktree, undoMerge } from '../../worktree/open/worktree.ts';
import { changeRecord, readRecord } from '../../worktree/record/record.ts';
import { ownStart } from '../../worktree/record/task-start.ts';
import { pushTask } from '../../worktree/result/remote.ts';
import { guardCommit, takeSharedStateNotes } from '../../worktree/shared-state/guard.ts';
import { requireSpace } from '../../worktree/steps/outages.ts';
import { removeOutputCopies } from '../../worktree/steps/output-copies.ts';
import { STEP_TIMEOUT_MS } from '../../worktree/steps/step.ts';
import { requestOnTests } from '../endings/holds.ts';
import { noteStop } from '../endings/stops.ts';
import { ignoredNote } from '../endings/unmerged-reasons.ts';
import { emptyRequest, recordRemarks, recordResult, resultWith, withPartialFix } from '../endings/worktree-ending.ts';
import { followUpOf } from '../lease/comments.ts';
import { waitForFiles } from '../lease/reservations.ts';
import type { ActiveAttempt } from '../open-attempt.ts';
import type { AttemptOutcome } from '../outcome.ts';
import { reportOfRound } from '../outcome.ts';
import { keepAgentMs } from '../policy.ts';
import type { AttemptEffect, AttemptSteps, CommittedChange, RoundReport } from '../steps.ts';
import { Divider } from './divider.ts';
import { EarlyVerification } from './early-verification.ts';
import { runChecks } from './findings.ts';
import { holdBack, missingApproval } from './hold-back.ts';
import { withReferences } from './item-references.ts';
import { recordKeptWork } from './kept-work.ts';
import { forgetLostTests, markAskedAboutLoss, recordLostTests, wasAskedAboutLoss } from './lost-tests.ts';
import { despiteOutages } from './outages.ts';
import { headForRevision, requestedFiles } from './overlap.ts';
import { keepsAuthorMessage, logFailedPass, logPass } from './second-pass.ts';
import { withArchive } from './worktree-archive.ts';
import { endSetupDaemons, setUpWorktree } from './worktree-setup.ts';

/** The steps of an attempt, on a real worktree. `AttemptSteps` documents them. */
export class WorktreeSteps implements AttemptSteps {
  readonly #attempt: ActiveAttempt;
  readonly #reservedTimeoutMs: Millis;
  readonly #divider: Divider;
  readonly #early: EarlyVerification;
  /** What was corrected after the agent's git commands. The next feedback begins with it. */
  #correction: string | undefined;
  /** The latest note about ignored files, which is not repeated. */
  #ignoredNote = '';
  /** Why the latest commit was refused, if its agent could still fix that. */
  #refusal = '';
  #longestRoundMs: Millis = 0;

  /** `reservedTimeoutMs`: how long to wait for files that another agent has reserved. */
  constructor(attempt: ActiveAttempt, reservedTimeoutMs: Millis, divider = new Divider(attempt, undefined)) {
    this.#divider = divider;
    this.#early = new EarlyVerification(attempt);
    this.#attempt = attempt;
    this.#reservedTimeoutMs = reservedTimeoutMs;
  }

  /** Ends what runs beside the steps. */
  async stop(): Promise<void> {
    await Promise.all([this.#divider.stop(), this.#early.stop()]);
  }

  checkApprovedCommit() {
    return missingApproval(this.#attempt);
  }

  async updateWorktree() {
    const { spec, task, worktree } = this.#attempt;
    await applyDecisions(worktree, followUpOf(task).followUp ?? '');
    const { head } = worktree.place;
    const conflicts = await (worktree.isNew && head !== undefined ? this.#openNew(head) : this.#reopen());
    return { conflicts, missing: await whyNoDirectory(worktree, spec.directory) };
  }

  async #openNew(head: string): Promise<readonly Conflict[]> {
    const { confinement, environment, signal, spec, worktree } = this.#attempt;
    const { conflicts } = await catchUpWithHead(worktree, { head, base: spec.base, confinement, environment, signal });
    return this.#startWith(conflicts, head);
  }

  /** Returns the conflicts with which the first round starts. */
  async #startWith(conflicts: readonly Conflict[], head: string): Promise<readonly Conflict[]> {
    const { lease, signal, spec, task, worktree } = this.#attempt;
    // Only an agent resolves conflicts. A revert is made by git, like the work of a command.
    if (conflicts.length === 0 || (task.prompt !== undefined && spec.reverts === undefined)) return conflicts;
    await lease.note(`${spec.base.slice(0, 12)} conflicts with the result, so the task starts without that commit.`);
    await beginAgain(worktree, { head, base: spec.base, signal });
    return [];
  }

  async #reopen(): Promise<readonly Conflict[]> {
    const { signal, spec, task, worktree } = this.#attempt;
    // An earlier attempt may have stopped while its agent was resolving conflicts.
    const unresolved = await openConflicts(worktree, { signal });
    if (unresolved.length > 0) return unresolved;
    // If `setup` has only failed here, the user may have added the file or the commit that it needs.
    const hasFailed = task.history?.some(({ outcome }) => outcome === 'failed' || outcome === 'parked') === true;
    const isUnprepared = hasFailed && spec.setup !== undefined && !(await readRecord(worktree.record))?.wasPrepared;
    if (isUnprepared) await includeAgain(worktree, signal);
    if (task.replannedFor === undefined)
      return isUnprepared ? this.#startWith((await this.#mergeHead()) ?? [], await this.#refresh()) : [];
    // The planner may have added tasks whose work this one needs.
    const conflicts = await this.#mergeHead();
    if (conflicts !== undefined) return conflicts;
    // Uncommitted work is in the way of the merge. The commit of that work must not count as reported done.
    await recordResult(worktree, { status: 'blocked', summary: '' });
    await despiteOutages(this.#attempt, () => this.#commitFiles({ output: '' }));
    return (await this.#mergeHead()) ?? [];
  }

  async runSetup({ isFresh, showsFailure }: AttemptEffect<'runSetup'>) {
    const { environment, host, merger, report, worktree } = this.#attempt;
    const failure = await setUpWorktree(this.#attempt, isFresh ? 'fresh' : 'used');
    await merger.report('working');
    if (failure === undefined) return undefined;
    if (showsFailure) report(`${failure.reason}\n`);
    const explained = await explainBaseFailure(worktree, { failure }, { user: host.environment, check: environment });
    return { ...failure, advice: explained.reason };
  }

  async recordRound({ round }: AttemptEffect<'recordRound'>) {
    const { lease, task, worktree } = this.#attempt;
    const result = task.prompt === undefined ? undefined : await this.#resultOf(round);
    const reported = { ...round, ...present({ result }) };
    const isDeclared = await despiteOutages(this.#attempt, () => recordResult(worktree, reported.result));
    await noteStop(reported, lease);
    return { result, isDeclared };
  }

  /** The agent's result, with the remarks of all rounds. */
  async #resultOf(round: RoundReport): Promise<AgentResult | undefined> {
    const { task, worktree } = this.#attempt;
    const reported = withPartialFix(round, task);
    return resultWith(round, await despiteOutages(this.#attempt, () => recordRemarks(worktree, reported)));
  }

  async commit({ isBeforePass, round }: AttemptEffect<'commit'>) {
    if (!isBeforePass) await this.#beginChecks(round);
    await this.#refresh();
    // A command cannot answer, a function would repeat its work, and the script of a claimant would see a failure.
    const asksAboutFiles = this.#attempt.task.prompt !== undefined && this.#divider.hasCoder;
    const outcome = await despiteOutages(this.#attempt, () => this.#commitFiles(round, { asksAboutFiles }));
    await noteSharedState(this.#attempt);
    // A server that `setup` left running would answer the tests of the clean checkout.
    if ('commit' in outcome) await endSetupDaemons(this.#attempt);
    return outcome;
  }

  async #beginChecks({ durationMs = 0, usage }: RoundReport): Promise<void> {
    const { capacity, reviewer, worktree } = this.#attempt;
    this.#longestRoundMs = Math.max(this.#longestRoundMs, durationMs);
    await capacity.beginChecks(usage);
    // Daemons may hold ports that the `setup` of the next task needs, so their task keeps its agent.
    if ((await readRecord(worktree.record))?.needsDaemons && (await hasDaemons(worktree))) return;
    capacity.releaseAfter(keepAgentMs(reviewer === undefined ? 'commit' : 'review', this.#longestRoundMs));
  }

  async #commitFiles(
    { commitMessage, output }: RoundReport,
    asks: Pick<CommitOptions, 'asksAboutFiles'> = {},
  ): ReturnType<AttemptSteps['commit']> {
    const { confinement, environment, lease, report: onOutput, signal, task, worktree } = this.#attempt;
    await removeOutputCopies(worktree, this.#attempt.spec.directory);
    let lockFailure: LockFailure | undefined;
    const beforeStaging = async (): Promise<string | undefined> => {
      const step = { confinement, environment, onOutput, signal, timeoutMs: STEP_TIMEOUT_MS };
      lockFailure = await regenerateLockFiles(worktree, step);
      return lockFailure?.reason;
    };
    const onCorrected = (text: string): Promise<void> => {
      this.#correction = text;
      return lease.note(clip(text, MAX_NOTE_CHARS));
    };
    const claims = readClaims((await readRecord(worktree.record))?.items ?? []);
    const items = task.items && (await withReferences(this.#attempt, task.items));
    const subject = { ...task, id: bareId(task.id), claims, items };
    const keepsMessage = await keepsAuthorMessage(this.#attempt);
    const order = {
      task: subject,
      output,
      commitMessage,
      keepsMessage,
      ...asks,
      environment,
      signal,
      beforeStaging,
      onCorrected,
      createOutputReader: () => new FailureReader(),
    };
    const outcome = await guardCommit(worktree, () => commitTask(worktree, { ...order, confinement, onOutput }));
    this.#refusal = 'refused' in outcome && !outcome.isFinal ? outcome.refused.trim() : '';
    if (lockFailure !== undefined) return { lockFailure };
    if (!('refused' in outcome)) return outcome;
    requireSpace(worktree, outcome.refused);
    // The feedback is sent only once, so the agent of a retry learns the cause from the note.
    if (outcome.isFinal) await lease.note(clip(outcome.refused, MAX_NOTE_CHARS));
    return outcome;
  }

  /** Notes the refusal that has ended an attempt, for the planner and the user. The reason has only its first line. */
  async noteRefusal(outcome: AttemptOutcome): Promise<void> {
    const lines = this.#refusal.split('\n').filter((line) => !hasSecret(line));
    if (outcome.kind !== 'failed' || outcome.code !== 'COMMIT_REFUSED' || lines.length < 2) return;
    await this.#attempt.lease.note(`The commit was refused:\n${withoutMiddle(lines.join('\n'), MAX_NOTE_CHARS / 2)}`);
  }

  async listIgnored() {
    const { worktree } = this.#attempt;
    const ofHooks = await readHookFiles(worktree);
    const ignored = (await uncommittedWork(worktree)).filter((path) => !ofHooks.has(path));
    await this.#noteIgnored(ignored);
    return ignored;
  }

  async #noteIgnored(ignored: readonly string[]): Promise<void> {
    const { lease, worktree } = this.#attempt;
    const text = clip(ignoredNote(ignored, worktree.path), MAX_NOTE_CHARS);
    if (ignored.length === 0 || text === this.#ignoredNote) return;
    this.#ignoredNote = text;
    await lease.note(text);
  }

  async noChangeRequest() {
    const { isRequested, spec, worktree } = this.#attempt;
    return (await isRequested?.('HEAD')) ? undefined : emptyRequest(worktree, spec);
  }

  async screen({ isBeforePass = false, round, tip }: AttemptEffect<'screen'>) {
    const { worktree } = this.#attempt;
    if (!isBeforePass) await this.#beginChecks(round);
    const start = await ownStart(worktree, tip);
    const screened = await despiteOutages(this.#attempt, () =>
      holdBack(this.#attempt, { commit: tip, start, isBeforePass }),
    );
    if (screened.commit !== tip) await setCheckpoint(worktree);
    const { approvedContent, commit, reason: held, warning } = screened;
    return { start, commit, held, ...present({ approvedContent, warning }) };
  }

  async publish({ approvedContent, commit, held, isBeforePass, remote, start }: AttemptEffect<'publish'>) {
    const { capacity, merger, reviewer, signal, worktree } = this.#attempt;
    // Held-back content must not reach a model.
    const isDividing = !isBeforePass && held === undefined && (await this.#divider.start({ start, commit }));
    if (reviewer === undefined && !isBeforePass && !isDividing) await capacity.release();
    const work = await describeWork(worktree, { start, commit });
    if (remote !== undefined) await merger.patiently(() => pushTask(worktree, remote, { commit, signal }));
    return { start, commit, held, approvedContent, work };
  }

  recordPass(order: AttemptEffect<'recordPass'>) {
    return logPass(this.#attempt, order);
  }

  abandonPass(order: AttemptEffect<'abandonPass'>) {
    return logFailedPass(this.#attempt, order);
  }

  async fingerprint() {
    const { lease, signal, worktree } = this.#attempt;
    const { head } = worktree.place;
    if (head === undefined || (await lease.hasComments())) return undefined;
    const tree = (await gitIn(worktree, ['rev-parse', 'HEAD^{tree}'], { signal })).stdout.trim();
    return { tree, head, commentsUpTo: lease.commentsUpTo };
  }

  async inspect(order: AttemptEffect<'inspect'>) {
    const { lease, spec } = this.#attempt;
    const findings = await runChecks(this.#attempt, order);
    return { ...findings, reviews: spec.review && (await lease.task()).evidence?.reviews };
  }

  async review({ change: { commit, start }, findings, round, scope }: AttemptEffect<'review'>) {
    const { lease, reviewer } = this.#attempt;
    invariant(reviewer !== undefined, 'only a task with a reviewer is reviewed');
    const [{ acceptance, checked, details, holds }, { output, result, usage }] = [findings, round];
    const order = { start, commit, acceptance, checked, holds, details, output, result, scope, usage };
    if (commit !== start) await this.#early.start({ start, commit, ...requestOnTests(new Set(), findings) });
    const outcome = await reviewer.review(order);
    if (outcome.kind === 'approved' && outcome.review.index === acceptance?.index) {
      const kept = `The reviewer's acceptance of the holds of ${acceptance.commit.slice(0, 12)} stays`;
      await lease.note(
        `${kept}: the resolution of conflicts in ${commit.slice(0, 12)} has changed only documentation.`,
      );
    }
    return outcome;
  }

  forgetLostTests() {
    return forgetLostTests(this.#attempt.worktree);
  }

  async prepareSubmission({
    requested,
  }: AttemptEffect<'prepareSubmission'>): ReturnType<AttemptSteps['prepareSubmission']> {
    const { capacity, lease, spec, worktree } = this.#attempt;
    const { commit } = requested;
    if (this.#divider.isDividing(commit)) await this.#early.start(requested);
    await this.#divider.finish(commit);
    await capacity.release();
    const files = () => changedPaths(worktree, commit);
    const reserved = await waitForFiles(lease, files, this.#reservedTimeoutMs);
    if (reserved !== undefined) return { reserved };
    const comments = await lease.takeComments();
    if (comments !== undefined) return { comments };
    const [{ place }, { base }] = [worktree, spec];
    const hasResultBase = await isMergedInto(place, base, place.head ?? base);
    return !hasResultBase && (await isMergedInto(place, base, commit)) ? { onto: base } : {};
  }

  async enqueue({ requested, round, work }: AttemptEffect<'enqueue'>) {
    const { capacity, host, lease, measure, merger, reviewer, spec, worktree } = this.#attempt;
    const changed = await listChangedInstructions(worktree, requested);
    const note = nextInstructionNote((await lease.task()).notes, changed);
    if (note !== undefined) await lease.note(note.text, { instructions: note.instructions });
    const files = await requestedFiles(this.#attempt, requested);
    const division = await this.#divider.finish(requested.commit);
    const request = {
      ...requested,
      ...files,
      ...present({ division }),
      ...(spec.testChanges === 'allow' && { tests: 'may-lose' as const }),
    };
    const postHook = host.hasPostHook && { hasPostHook: true as const };
    const submission = { ...reportOfRound(round), ...postHook, hooks: [...host.hooks], work, requested: request };
    // Watchers should read the reviewer's verdict before the work is queued.
    if (reviewer !== undefined) await lease.flushProgress();
    await capacity.endChecks();
    const merge = () => merger.merge(worktree.place, { ...submission, commentsUpTo: lease.commentsUpTo });
    const errorOf = (verdict: MergeVerdict) => ({
      error: verdict.kind === 'merged' ? undefined : verdict.rejection.reason,
    });
    return this.showEarlierVerdict({ verdict: await measure('merge', merge, errorOf) });
  }

  async showEarlierVerdict({ verdict }: { readonly verdict: MergeVerdict }) {
    const { host, spec } = this.#attempt;
    if (verdict.kind === 'rejected' && verdict.rejection.isUnchecked) return verdict;
    const code = verdict.kind === 'merged' ? undefined : verdict.rejection.code;
    const output = verdict.kind === 'merged' ? verdict.output : adoptOutput(verdict.rejection.output);
    const hasRun = code === undefined || code === 'VERIFY_FAILED' || code === 'BASE_FAILING';
    // Only the transcript lacks this output: watchers have received it from the merge queue.
    if (hasRun && spec.verify !== undefined) {
      host.transcript?.record({ type: 'check', text: verifyHeading(spec.verify) + output });
    }
    await noteSharedState(this.#attempt);
    return verdict.kind === 'merged' ? verdict : { ...verdict, rejection: { ...verdict.rejection, output } };
  }

  archive({ work }: AttemptEffect<'archive'>) {
    return withArchive(work, this.#attempt);
  }

  async findOtherWork({
    rejection: { code, head, ignored = [] },
    work: { commit = head },
  }: AttemptEffect<'findOtherWork'>) {
    await this.#refresh();
    // Ignored files cannot be the cause if the base fails alike.
    if (code !== 'BASE_FAILING') await this.#noteIgnored(ignored);
    await despiteOutages(this.#attempt, () =>
      recordKeptWork(this.#attempt, code === 'BASE_FAILING' ? commit : undefined),
    );
    return !(await isMergedInto(this.#attempt.worktree.place, head, commit));
  }

  async recordLostTests({ commit, rejection }: AttemptEffect<'recordLostTests'>) {
    const { worktree } = this.#attempt;
    await recordLostTests(worktree, commit, rejection);
    return { wasAsked: await wasAskedAboutLoss(worktree), onTold: () => markAskedAboutLoss(worktree) };
  }

  awaitQueueTurn() {
    return this.#attempt.merger.untilResumed(this.#attempt.worktree.place);
  }

  takeComments() {
    return this.#attempt.lease.takeComments();
  }

  async catchUp() {
    return (await this.#mergeHead())?.length === 0;
  }

  async beginRevision({ cause, notice }: AttemptEffect<'beginRevision'>) {
    const { capacity, report, spec, worktree } = this.#attempt;
    const rejection = cause.kind === 'retry' ? cause.rejection : undefined;
    if (notice !== undefined) report(notice);
    await this.stop();
    if (rejection) await this.awaitQueueTurn();
    await capacity.acquire('round');
    const conflicts = (rejection && (await this.#mergeHead(rejection))) || [];
    const failure = await setUpWorktree(this.#attempt, 'used');
    const texts = conflicts.length > 0 ? [conflictText(conflicts)] : [cause.message, failure && setupText(failure)];
    await despiteOutages(this.#attempt, () => changeRecord(worktree.record, { isRevising: true }));
    const correction = this.#correction;
    this.#correction = undefined;
    const hasCommit = cause.kind === 'retry' && cause.work?.commit !== undefined && conflicts.length === 0;
    const message = joinedMessage(correction, ...texts);
    const fingerprint = hasCommit ? await this.fingerprint() : undefined;
    if (fingerprint === undefined || !hasCommit || cause.about !== 'combination') return { message, fingerprint };
    // Omit the fingerprint if the head hides test output: the queue rejects work whose tests it cannot count, and the
    // same files may pass once the gate has checked them together with the head.
    return (await hidesTestOutput(worktree.place, fingerprint.head, spec)) ? { message } : { message, fingerprint };
  }

  async discardWork({ notice }: AttemptEffect<'discardWork'>) {
    const { capacity, report, signal, spec, worktree } = this.#attempt;
    report(notice);
    await this.awaitQueueTurn();
    await capacity.acquire('round');
    const head = await this.#refresh();
    await endSetupDaemons(this.#attempt);
    await beginAgain(worktree, { head, base: spec.base, signal });
    await setUpWorktree(this.#attempt, 'used');
  }

  /**
   * Merges the head into the worktree, and returns the conflicts. Undefined if uncommitted changes of an interrupted
   * round are in the way of the merge.
   */
  async #mergeHead(rejection?: Rejection): Promise<readonly Conflict[] | undefined> {
    const { confinement, environment, merger, report, signal, spec, worktree } = this.#attempt;
    const latest = await this.#refresh();
    const head = rejection === undefined ? latest : await headForRevision(this.#attempt, rejection, latest);
    await endSetupDaemons(this.#attempt);
    try {
      const update = { head, base: spec.base, confinement, environment, signal };
      let tries = 0;
      return await merger.patiently(async () => {
        requireSpace(worktree);
        // A try that met a full disk has left truncated files.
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

export async function describeWork(
  { branch, place }: TaskWorktree,
  change: Pick<CommittedChange, 'commit' | 'start'>,
): Promise<WorktreeResult> {
  const diffstat = await readDiffstat(place, change);
  return { branch, commit: change.commit, merged: false, verified: false, ...present({ diffstat }) };
}

/** Adds a note about changes to the git state that all worktrees share, unless another task of the run has one. */
export async function noteSharedState({ lease, signal, worktree }: ActiveAttempt): Promise<void> {
  const texts = signal.aborted ? [] : await takeSharedStateNotes(worktree.place);
  // The run's report has these texts too, so a task whose lease has ended loses nothing.
  if (texts.length > 0) await lease.note(clip(texts.join('\n'), MAX_NOTE_CHARS)).catch(ifCode('STALE_FENCE'));
}
