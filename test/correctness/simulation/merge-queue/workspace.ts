/** The `MergeWorkspace` of one process on the model of git. */

import { isTransient, SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import type { RequestedWork } from '#domain/commands/queue-command.ts';
import { type Batch, hasAddedTests, UNCHECKED } from '#domain/queue/merge-policy.ts';
import type { CheckedTask, QueueView } from '#domain/queue/queue-view.ts';
import type { Candidate, CheckOutcome, MergeWorkspace } from '#work/merge-queue/port.ts';
import type { DeclaredTests } from '#work/merge-queue/test-suites.ts';
import type { Waiter } from '../outages.ts';
import { ModelTests } from './tests.ts';
import type { Host, World } from './world.ts';

type Options<Name extends 'commitWithoutSuite' | 'pin' | 'follow'> = Parameters<MergeWorkspace[Name]>[1];

/** The only worker with the variables that `envFrom` names. */
const PRIVILEGED_WORKER = 'w1';
const MAX_SETUP_MS = 500;
const MAX_VERIFY_MS = 2_500;

export class ModelWorkspace implements MergeWorkspace {
  /** Candidates that are not released. */
  readonly open = new Set<Candidate>();
  readonly tests: ModelTests;
  readonly isTransient = isTransient;
  readonly #waiter: Waiter;
  readonly #world: World;
  readonly #host: Host;
  readonly #tried: Set<string>;

  /** `tried`: the files on which any process has run `verify`. Only the first run may be flaky. */
  constructor(world: World, host: Host, tried: Set<string>) {
    this.#world = world;
    this.#host = host;
    this.#tried = tried;
    this.#waiter = { role: 'queue', jobs: world.plan.jobs };
    this.tests = new ModelTests(world);
  }

  whyUnable({ envFrom }: CheckedTask): string | undefined {
    return envFrom === undefined || this.#host.id === PRIVILEGED_WORKER ? undefined : `${envFrom} is not set`;
  }

  async #git(signal: AbortSignal): Promise<void> {
    await this.#host.git(signal);
    this.#world.outages.tryStep('git', this.#waiter);
  }

  async stack({ batch, parent, signal }: Parameters<MergeWorkspace['stack']>[0]): Promise<Candidate> {
    const { repository } = this.#world;
    await this.#git(signal);
    const moved = repository.moveOnto(parent, batch.onto ?? parent, {
      isLinear: batch.task.worktree.remote === undefined,
    });
    let { commit } = moved;
    const stacked: Candidate['stacked'][number][] = [];
    const conflicts: Candidate['conflicts'][number][] = [];
    for (const { taskId, work } of batch.requests) {
      const file = repository.conflictOf(commit, work.commit);
      if (file === undefined) {
        const added = repository.commitParts(commit, repository.changeOf(work.commit));
        commit = added.commit;
        stacked.push({ taskId, ...added });
      } else conflicts.push({ taskId, files: [file] });
    }
    const isEmpty = stacked.length === 0 && conflicts.length > 0;
    const requests = batch.requests.filter(({ taskId }) => stacked.some((one) => one.taskId === taskId));
    const candidate: Candidate = {
      ...(isEmpty ? { commit: parent, rewritten: [] } : { ...moved, commit }),
      stacked,
      conflicts,
      verify: (options) => this.#verifyBatch(commit, { ...batch, requests }, options),
      release: () => void this.open.delete(candidate),
    };
    this.open.add(candidate);
    return candidate;
  }

  /** A test that a change breaks is taken to be a new one if the change adds tests, and otherwise an earlier one. */
  async #verifyBatch(
    commit: string,
    { requests, task }: Batch,
    options: Parameters<Candidate['verify']>[0],
  ): Promise<CheckOutcome> {
    const outcome = await this.#verify(commit, task, options);
    const changes = requests.filter(hasAddedTests).map(({ work }) => this.#world.repository.changeOf(work.commit));
    if (changes.length === 0) return outcome;
    this.#world.note(this.#host.id, 'earlier tests');
    const fails = changes.some(
      ({ adds = 0, earlierTests }) => earlierTests === 'fail' || (outcome.kind === 'failed' && adds === 0),
    );
    if (fails) return { kind: 'failed', failure: UNCHECKED };
    return outcome.kind === 'passed' ? { ...outcome, passesEarlierTests: true } : outcome;
  }

  async #verify(
    commit: string,
    task: CheckedTask,
    { onOutput, onPhase, signal }: Parameters<Candidate['verify']>[0],
  ): Promise<CheckOutcome> {
    const { chance, note, outages, plan, repository } = this.#world;
    const { verify } = task.worktree;
    if (verify === undefined) return { kind: 'passed', output: '' };
    if (this.whyUnable(task) !== undefined) throw new Error(`${this.#host.id} cannot run ${verify}`);
    if (plan.outages.length > 0) await this.#host.step(MAX_SETUP_MS, signal);
    if (signal.aborted) throw new SwarmError('STOPPED', 'setup was interrupted');
    outages.tryStep('setup', this.#waiter);
    onOutput(`verify: ${verify}\n`);
    onPhase?.('verify');
    await this.#host.step(MAX_VERIFY_MS, signal);
    if (signal.aborted) throw new SwarmError('STOPPED', 'verify was interrupted');
    outages.tryStep('verify', this.#waiter);
    if (this.#host.faults?.isVerifyBroken()) {
      const reason = `"${verify}" failed: exit code 127`;
      return { kind: 'failed', failure: { code: 'VERIFY_FAILED', reason, output: 'npm: command not found' } };
    }
    const changes = repository.changesOf(commit);
    const files = `${verify}: ${changes.map(({ name }) => name).sort()}`;
    const isFlaky = !this.#tried.has(files) && chance.happens(plan.flakiness);
    this.#tried.add(files);
    const failures = [...repository.failuresOf(verify, changes), ...(isFlaky ? ['timing'] : [])];
    note(this.#host.id, failures.length === 0 ? 'verify passed' : 'verify failed', () => `${files}; ${failures}`);
    const tests = present({ tests: this.tests.resultsOf(verify, changes, failures) });
    if (failures.length === 0) {
      repository.markPassed(verify, commit);
      return { kind: 'passed', durationMs: MAX_VERIFY_MS, output: 'ok', ...tests };
    }
    const output = failures.map((test) => `not ok - ${test}`).join('\n');
    return {
      kind: 'failed',
      failure: { code: 'VERIFY_FAILED', reason: `"${verify}" failed: exit code 1`, output },
      ...tests,
    };
  }

  async declaredTests({ commit }: RequestedWork): Promise<DeclaredTests> {
    const { adds = 0, suite = 'main' } = this.#world.repository.changeOf(commit);
    return new Map([[suite, adds]]);
  }

  async commitWithoutSuite(commit: string, { suite }: Options<'commitWithoutSuite'>): Promise<string> {
    this.#world.note(this.#host.id, 'suite tried', () => suite);
    return this.#world.repository.commit(commit, { name: `without ${suite}`, removes: suite });
  }

  async treeOf(commit: string): Promise<string> {
    return commit;
  }

  async pin(commit: string, { fence, signal }: Options<'pin'>): Promise<void> {
    await this.#git(signal);
    this.#world.repository.staging.set(fence, commit);
    await this.#git(signal);
  }

  async follow({ head, replaced }: QueueView, { confirm, signal }: Options<'follow'>): Promise<string | undefined> {
    const { repository } = this.#world;
    const previous = await repository.follow(head, { confirm, step: () => this.#git(signal) });
    const isOwn = repository.contains(head, previous) || repository.contains(replaced ?? head, previous);
    return isOwn ? undefined : 'foreign commits were moved';
  }

  async unpin(fence: number): Promise<void> {
    await this.#host.step(50);
    this.#world.repository.unpin(fence);
  }
}
