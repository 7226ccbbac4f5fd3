/** The disposable checkout of the result in which a tester or planner works. */
import { lstat, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ifMissing, ifSwarmError } from '#base/errors/errors.ts';
import type { outageOfError } from '#base/errors/outage.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { waitOutOutage } from '#base/time/outage-wait.ts';
import { present } from '#base/values/present.ts';
import { bareId } from '#domain/task/task-id.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { checkSetup } from '../../merge-queue/check.ts';
import type { CheckOutcome } from '../../merge-queue/port.ts';
import { ruleOutOutage, type SetupCheck, setupKeyOf } from '../../merge-queue/setup-outage.ts';
import { withVariableAdvice } from '../../merge-queue/withheld-variables.ts';
import { checkoutTmpdirPath, removeTemporary } from '../../sandbox/temporary.ts';
import { whyNoDirectory } from '../../worktree/files/directory.ts';
import { isStrict } from '../../worktree/isolation/confinement.ts';
import { daemonMark, endAbandonedDaemons, endDaemons } from '../../worktree/isolation/daemons.ts';
import { detachSubmodules } from '../../worktree/isolation/planted-submodules.ts';
import { readInstructions, saveInstructions, watchInstructions } from '../../worktree/open/kept-instructions.ts';
import { openCheckout } from '../../worktree/open/merge-checkout.ts';
import { resetReviewCheckout } from '../../worktree/open/review-checkout.ts';
import { readRecord } from '../../worktree/record/record.ts';
import { fetchCommits } from '../../worktree/result/result-branch.ts';
import { requireSpace } from '../../worktree/steps/outages.ts';
import { untilOthersMayTry } from '../delivery/outages.ts';
import { attemptEnvironment, checkedTaskOf, locateClone, type OpenedAttempt } from '../open-attempt.ts';
import type { FailedAttempt } from '../outcome.ts';
import type { ResumableCall } from '../reviewer/resumable-call.ts';
import { showDelay } from '../show-delay.ts';
import type { CheckoutChanges } from './port.ts';

interface Request extends Pick<OpenedAttempt, 'host' | 'lease' | 'task'> {
  readonly commit: string;
  /** Further paths that must be as in the base; see `resetReviewCheckout`. */
  readonly trusted: readonly string[];
}

export class RoleCheckout {
  readonly worktree: Worktree;
  /** The paths that are as in the base, although the commit has changed them. */
  restored: readonly string[] = [];
  /** The hash of the tracked files and the instructions as `prepare` has left them. */
  digest = '';
  readonly #request: Request;
  #prepared: ReadonlyMap<string, string> | undefined;
  #changedInstructions = async (): Promise<readonly string[]> => [];

  private constructor(worktree: Worktree, request: Request) {
    this.worktree = worktree;
    this.#request = request;
  }

  /**
   * Opens a checkout, which the caller must `prepare` and `close`.
   *
   * @throws SwarmError BAD_INPUT if this machine lacks the repository.
   */
  static open(request: Request): Promise<RoleCheckout> {
    const { commit, host, lease, task } = request;
    const [{ remote, run }, { signal }] = [task.worktree, lease];
    return patiently(request, async () => {
      const place = { ...(await locateClone(host, task, signal)), run, head: commit };
      await fetchCommits(place, [commit], { remote, signal });
      // A server of a killed attempt would answer with other code.
      await endAbandonedDaemons(place.repository);
      const worktree = await openCheckout(place, { owner: bareId(task.id), purpose: 'review', signal });
      return new RoleCheckout(worktree, request);
    });
  }

  /**
   * The environment of commands in the checkout. It marks their processes, so that they end with the checkout. It lacks
   * `FENCE`, so that a program cannot end the task by mistake.
   */
  get environment(): Readonly<Record<string, string>> {
    const { host, lease, task } = this.#request;
    const { FENCE: _fence, ...environment } = attemptEnvironment(lease, host, task, this.worktree);
    return { ...environment, ...daemonMark(this.worktree) };
  }

  /** The `TMPDIR` of sandboxed commands, which is kept together with an interrupted call. */
  get temporary(): string {
    return checkoutTmpdirPath(this.worktree.record);
  }

  /**
   * Discards all changes and processes, unless `call` can continue with its files, and for a tester runs `setup`. Waits
   * out outages, and returns any other failure.
   */
  async prepare(call: ResumableCall): Promise<FailedAttempt | undefined> {
    const isFirst = this.#prepared === undefined;
    if (!(isFirst && (await this.#resume(call).catch(ifSwarmError)))) {
      this.#request.lease.signal.throwIfAborted();
      // The stored commands may have run on changed files, which nothing would show after the reset.
      await call.forget();
      if (isFirst) await removeTemporary(this.temporary);
      const outageOf = isFirst ? untilOthersMayTry(this.#request.host) : undefined;
      const failed = await patiently(this.#request, () => this.#setUp(), outageOf);
      if (failed !== undefined) return failed;
    }
    this.digest = await this.#readDigest();
    this.#prepared = await this.#differences();
    this.#changedInstructions = await watchInstructions(this.worktree);
    await showPhase(this.#request, { phase: 'working', reason: undefined });
    return undefined;
  }

  /** The tracked files and the instructions that differ from what `prepare` has left. */
  async changes(): Promise<CheckoutChanges> {
    const now = await this.#differences();
    const paths = new Set([...now.keys(), ...(this.#prepared?.keys() ?? [])]);
    const tracked = [...paths].filter((path) => now.get(path) !== this.#prepared?.get(path));
    const instructions = await this.#changedInstructions();
    return { instructions, modified: [...new Set([...instructions, ...tracked])] };
  }

  /** Ends the checkout's daemons, and releases it. The directory is removed with the run's other checkouts. */
  async close(): Promise<void> {
    try {
      await endDaemons(this.worktree);
      if ((await readRecord(this.worktree.record))?.keptFor === undefined) await removeTemporary(this.temporary);
    } finally {
      this.worktree.release();
    }
  }

  /**
   * Takes over the files of an interrupted call, and starts the servers of `setup` again. False if that fails, or if
   * tracked files or instructions have changed, because no verdict on them would count.
   */
  async #resume({ inherited }: ResumableCall): Promise<boolean> {
    if (inherited?.baseline === undefined) return false;
    const { digest, restored } = inherited.baseline;
    this.restored = restored;
    // The earlier attempt may have been killed while its agent worked.
    if (isStrict(this.#request.host.confinement)) await detachSubmodules(this.worktree);
    if ((await this.#readDigest()) !== digest) return false;
    const check = this.#setupCheck();
    if (check === undefined) return true;
    return (await this.#runSetup(check)).kind === 'passed' && (await this.#readDigest()) === digest;
  }

  async #reset(): Promise<void> {
    const { commit, lease, task, trusted } = this.#request;
    requireSpace(this.worktree);
    const request = { base: task.worktree.base, commit, signal: lease.signal, trusted };
    this.restored = await resetReviewCheckout(this.worktree, request);
  }

  async #setUp(): Promise<FailedAttempt | undefined> {
    const { host, task } = this.#request;
    await this.#reset();
    const missing = await whyNoDirectory(this.worktree, task.worktree.directory);
    if (missing !== undefined) return { kind: 'failed', next: 'final', code: 'BAD_INPUT', reason: missing };
    const check = this.#setupCheck();
    if (check === undefined) return undefined;
    const outcome = await ruleOutOutage(this.worktree, check, async (round): Promise<CheckOutcome> => {
      if (round === 'repeated') await this.#reset();
      return this.#runSetup(check);
    });
    if (outcome.kind !== 'failed') return undefined;
    const variables = { user: host.environment, check: check.environment };
    const { code, output, reason } = withVariableAdvice(outcome.failure, variables);
    return { kind: 'failed', next: 'retry', code, output, reason };
  }

  /** The options of `setup`; undefined if none runs for this role. */
  #setupCheck(): SetupCheck | undefined {
    const { commit, host, lease, task } = this.#request;
    const { directory, setup } = task.worktree;
    if (setup === undefined || task.role !== 'tester') return undefined;
    const onOutput = (text: string): void => host.transcript?.record({ type: 'check', text });
    return {
      ...present({ directory }),
      commit: this.restored.length === 0 ? commit : undefined,
      confinement: host.confinement,
      environment: this.environment,
      inputs: task.worktree.setupInputs,
      // Outdated output could fail a criterion.
      isExact: true,
      onOutput,
      onSetupOutput: onOutput,
      setup,
      setupKey: setupKeyOf(checkedTaskOf(task)),
      signal: lease.signal,
    };
  }

  async #runSetup(check: SetupCheck): Promise<CheckOutcome> {
    const { task, trusted } = this.#request;
    const restoreInstructions = await saveInstructions(this.worktree, { base: task.worktree.base, trusted });
    const failure = await checkSetup(this.worktree, check.setup, check);
    if (failure !== undefined) return { kind: 'failed', failure };
    await restoreInstructions();
    return { kind: 'passed', output: '' };
  }

  async #readDigest(): Promise<string> {
    // Only distinct texts count, because testers make copies of the project.
    const instructions = new Set(['', ...(await readInstructions(this.worktree)).values()]);
    return sha256Of(JSON.stringify([[...(await this.#differences())], [...instructions].sort()]));
  }

  /** A digest of each file of the commit that has changed. */
  async #differences(): Promise<ReadonlyMap<string, string>> {
    const flags = ['--name-only', '-z', '--no-renames', '--diff-filter=a', '--ignore-submodules=dirty'];
    const { stdout } = await gitIn(this.worktree, ['diff', ...flags, this.#request.commit, '--']);
    const digests = new Map<string, string>();
    for (const path of stdout.split('\0').slice(0, -1)) {
      const file = join(this.worktree.path, path);
      digests.set(path, (await lstat(file).catch(ifMissing))?.isFile() ? sha256Of(await readFile(file)) : '');
    }
    return digests;
  }
}

function showPhase({ lease, task }: Request, shown: Parameters<typeof showDelay>[2]): Promise<void> {
  return showDelay(lease, lease.queueLog(task.worktree.run), shown);
}

function patiently<T>(request: Request, step: () => Promise<T>, outageOf?: typeof outageOfError): Promise<T> {
  const show = (reason: string | undefined) => showPhase(request, { phase: 'setup', reason });
  return waitOutOutage(step, { show, signal: request.lease.signal }, outageOf);
}
