/** The steps of an attempt on the model of git. They decide nothing: the real state machine does. */

import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { isStop } from '#definitions/agents/final-message.ts';
import type { Hold } from '#domain/task/evidence.ts';
import { reviewRounds } from '#domain/task/review-rounds.ts';
import type { PassUpdate } from '#domain/task/second-pass-record.ts';
import { toDetail } from '#domain/task/task-json.ts';
import { commentsIn } from '#work/attempt/lease/comments.ts';
import type { ReviewOutcome } from '#work/attempt/reviewer/port.ts';
import type { AttemptEffect, AttemptSteps, GateFindings } from '#work/attempt/steps.ts';
import { MAX_AGENT_MS } from './outage-steps.ts';
import type { SimulatedLease } from './simulated-lease.ts';

export class ModelSteps implements AttemptSteps {
  readonly #lease: SimulatedLease;

  constructor(lease: SimulatedLease) {
    this.#lease = lease;
  }

  get #world() {
    return this.#lease.setting.world;
  }

  async checkApprovedCommit() {
    return undefined;
  }

  async updateWorktree() {
    return { conflicts: [], missing: undefined };
  }

  async runSetup() {
    await this.#lease.outages.run('setup');
    await this.#lease.outages.merger.report('working');
    return undefined;
  }

  async recordRound({ round: { result } }: AttemptEffect<'recordRound'>) {
    Object.assign(this.#lease.worktree, { isUnfinished: isStop(result), isRevising: false });
    return { result, isDeclared: !isStop(result) };
  }

  async commit({ isBeforePass }: AttemptEffect<'commit'>) {
    const { capacity, outages } = this.#lease;
    if (!isBeforePass) {
      await capacity.beginChecks();
      capacity.releaseAfter(this.#world.chance.pick([0, MAX_AGENT_MS / 2]));
    }
    await outages.run('git');
    const { worktree } = this.#lease;
    const { draft } = worktree;
    if (draft !== undefined) this.#commit(draft);
    return { commit: worktree.tip };
  }

  #commit({ change, start }: NonNullable<SimulatedLease['worktree']['draft']>): void {
    Object.assign(this.#lease.worktree, { start, tip: this.#world.repository.commit(start, change), draft: undefined });
  }

  async listIgnored() {
    return [];
  }

  async noChangeRequest(): Promise<undefined> {
    throw new Error('the model of the agent always has a change');
  }

  async screen({ isBeforePass, tip: commit }: AttemptEffect<'screen'>) {
    const { chance, plan } = this.#world;
    if (!isBeforePass) await this.#lease.capacity.beginChecks();
    const warning =
      plan.hasChecks && chance.happens(0.1) ? { reason: 'a large file', message: 'delete it' } : undefined;
    return { commit, start: this.#lease.worktree.start ?? commit, ...present({ warning }) };
  }

  async publish({ commit, isBeforePass, remote, start }: AttemptEffect<'publish'>) {
    const { capacity, claim, outages, spec } = this.#lease;
    if (spec.review === undefined && !isBeforePass) await capacity.release();
    if (remote !== undefined) await outages.run('git');
    return { commit, start, work: { branch: claim.taskId, commit, merged: false, verified: false } };
  }

  async recordPass({ change: { commit, start }, pass }: AttemptEffect<'recordPass'>) {
    const report = { result: { status: 'done', summary: '' }, commentsUpTo: this.#lease.inbox.upTo } as const;
    await this.#logPass(
      pass.state === 'due'
        ? { pass, author: { ...report, start } }
        : { pass, finished: { ...report, commit, output: '' } },
    );
  }

  async abandonPass({ reason }: AttemptEffect<'abandonPass'>) {
    const { claim, inbox, setting, worktree } = this.#lease;
    const { authorWork, notes = [], secondPass } = setting.machine.tasks.get(claim.taskId) ?? {};
    if (authorWork === undefined || secondPass?.state !== 'due') throw new SwarmError('STALE_FENCE', 'no pass is due');
    const [commit, { commentsUpTo, start }] = [secondPass.authorCommit, authorWork];
    Object.assign(worktree, { start, tip: commit, draft: undefined, isRevising: false, isUnfinished: false });
    await this.#logPass({ pass: { state: 'not-done', reason }, finished: { commit, output: '', commentsUpTo } });
    const comments = commentsIn(notes.filter(({ index }) => index > commentsUpTo && index <= inbox.upTo));
    return { commit, comments, round: { output: '' } };
  }

  async #logPass(update: Omit<PassUpdate, 'fence' | 'taskId'>): Promise<void> {
    const lease = this.#lease;
    await lease.persist(() => lease.log.execute({ kind: 'record-pass', ...lease.claim, ...update }));
    lease.isPassDue = update.pass.state === 'due';
    this.#world.note(lease.setting.host.id, `second pass ${update.pass.state}`);
  }

  async fingerprint() {
    const { inbox, worktree } = this.#lease;
    if (worktree.tip === undefined || inbox.hasMessages) return undefined;
    const tree = this.#world.repository.changeOf(worktree.tip).name;
    return { tree, head: await this.#lease.head(), commentsUpTo: inbox.upTo };
  }

  async inspect({ change: { commit }, mayDefer }: AttemptEffect<'inspect'>): Promise<GateFindings> {
    const { setting, signal } = this.#lease;
    if (this.#world.plan.hasChecks) await setting.host.step(MAX_AGENT_MS, signal);
    const { earlierTests, weakens } = this.#world.repository.changeOf(commit);
    const isLoss = this.#lease.worktree.lostTests === commit;
    const known = { details: '', reviews: setting.machine.tasks.get(this.#lease.claim.taskId)?.reviews };
    if (earlierTests && mayDefer && !weakens && !isLoss) {
      const deferred = { outcome: 'deferred', files: ['a.test.js'], failing: [], onlyAdded: true } as const;
      return { ...known, holds: [], addedTests: deferred.files, earlierTests: deferred };
    }
    const kinds = [isLoss && 'test-loss', earlierTests === 'fail' && 'earlier-tests', weakens && 'weakened'] as const;
    return { ...known, holds: kinds.flatMap((kind): Hold[] => (kind ? [{ kind, text: kind }] : [])) };
  }

  async review({
    change: { commit, start },
    findings: { holds },
    scope,
  }: AttemptEffect<'review'>): Promise<ReviewOutcome> {
    const lease = this.#lease;
    const { capacity, claim, inbox, log, setting, signal } = lease;
    const pending = { commit, output: '', commentsUpTo: inbox.upTo };
    await lease.persist(() => log.execute({ kind: 'start-review', ...claim, ...pending }));
    await capacity.acquire('checks');
    const end = setting.ledger.onReviewer(claim);
    await setting.host.step(MAX_AGENT_MS, signal).finally(end);
    const isStrict = this.#world.plan.hasStrictReviewer && this.#world.chance.happens(0.65);
    const verdict = isStrict
      ? 'request-changes'
      : this.#world.chance.pick(['approve', 'approve', 'approve', 'request-changes', 'escalate'] as const);
    const diff = commit.padStart(64, '0');
    const review = {
      diff,
      start,
      commit,
      verdict,
      ...present({ scope }),
      holds,
      summary: 'seen',
      comments: [],
      agent: 'r',
      executor: 'model',
    };
    await lease.persist(() => log.execute({ kind: 'record-review', ...claim, call: commit, review }));
    if (verdict === 'approve') return { kind: 'approved', review: { ...review, index: 0 } };
    return verdict === 'escalate' || this.#isOutOfRounds()
      ? { kind: 'escalated', reason: 'unsure' }
      : { kind: 'changes', reason: 'a comment', message: 'rename it' };
  }

  #isOutOfRounds(): boolean {
    const record = this.#lease.setting.machine.tasks.get(this.#lease.claim.taskId);
    const { limit, used } = reviewRounds(record?.reviews, record && toDetail(record).unresolvedReviewIndex);
    return this.#world.plan.hasStrictReviewer === true && used >= limit;
  }

  async forgetLostTests() {
    this.#lease.worktree.lostTests = undefined;
  }

  async prepareSubmission({ requested: { commit } }: AttemptEffect<'prepareSubmission'>) {
    const { capacity, inbox, spec } = this.#lease;
    const { repository } = this.#world;
    await capacity.release();
    const comments = inbox.take();
    if (comments !== undefined) return { comments };
    const isBaseNew = !repository.contains(await this.#lease.head(), spec.base);
    return isBaseNew && repository.contains(commit, spec.base) ? { onto: spec.base } : {};
  }

  async enqueue({ requested: given, round: { result }, work }: AttemptEffect<'enqueue'>) {
    const lease = this.#lease;
    const { capacity, claim, inbox, log, signal } = lease;
    const { file = claim.taskId, waiver: tests } = this.#world.repository.changeOf(given.commit);
    const requested = { ...present({ files: this.#world.plan.hasRepairTurns && [file], tests }), ...given };
    const fields = {
      ...claim,
      output: '',
      hooks: [],
      work,
      requested,
      commentsUpTo: inbox.upTo,
      ...present({ result }),
    };
    await capacity.endChecks();
    const { index } = await lease.persist(() => log.execute({ kind: 'enqueue', ...fields, hasPostHook: true }));
    for (;;) {
      signal.throwIfAborted();
      const { changed, view } = await log.read();
      const verdict = lease.verdictIn(view, index);
      if (verdict !== undefined) return verdict;
      await changed(signal);
    }
  }

  async showEarlierVerdict({ verdict }: AttemptEffect<'showEarlierVerdict'>) {
    return verdict;
  }

  async archive({ work }: AttemptEffect<'archive'>) {
    return work;
  }

  async findOtherWork({ rejection: { head }, work: { commit = head } }: AttemptEffect<'findOtherWork'>) {
    return !this.#world.repository.contains(commit, head);
  }

  async recordLostTests({ commit }: AttemptEffect<'recordLostTests'>) {
    const { worktree } = this.#lease;
    worktree.lostTests = commit;
    const onTold = async () => {
      worktree.wasAskedAboutLoss = true;
    };
    return { wasAsked: worktree.wasAskedAboutLoss === true, onTold };
  }

  awaitQueueTurn() {
    return this.#lease.outages.merger.untilResumed(undefined as never);
  }

  async takeComments() {
    return this.#lease.inbox.take();
  }

  /** Git resolves some conflicts by itself, as it does those in lock files. */
  async catchUp() {
    const { chance, repository } = this.#world;
    await this.#lease.outages.run('git');
    const start = repository.merge(await this.#lease.head(), this.#lease.spec.base);
    const { tip } = this.#lease.worktree;
    if (tip === undefined || !this.#world.plan.hasChecks || chance.happens(0.7)) return false;
    this.#commit({ start, change: repository.changeOf(tip) });
    return true;
  }

  async beginRevision({ cause }: AttemptEffect<'beginRevision'>) {
    const { capacity, outages } = this.#lease;
    if (cause.kind === 'retry' && cause.rejection !== undefined) await this.awaitQueueTurn();
    await capacity.acquire('round');
    await outages.run('git');
    await outages.run('setup');
    this.#lease.worktree.isRevising = true;
    return { message: cause.message, fingerprint: await this.fingerprint() };
  }

  async discardWork() {
    throw new Error('the work of an agent must not be discarded');
  }
}
