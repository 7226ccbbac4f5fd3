/** The disposable checkout of the result in which a tester or planner works. */
import { lstat, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ifMissing } from '#base/errors/errors.ts';
import type { outageOfError } from '#base/errors/outage.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { waitOutOutage } from '#base/time/outage-wait.ts';
import { present } from '#base/values/present.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { checkSetup } from '../../merge-queue/check.ts';
import type { CheckOutcome } from '../../merge-queue/port.ts';
import { ruleOutOutage, setupKeyOf } from '../../merge-queue/setup-outage.ts';
import { withVariableAdvice } from '../../merge-queue/withheld-variables.ts';
import { whyNoDirectory } from '../../worktree/files/directory.ts';
import { daemonMark, endAbandonedDaemons, endDaemons } from '../../worktree/isolation/daemons.ts';
import { saveInstructions, watchInstructions } from '../../worktree/open/kept-instructions.ts';
import { openCheckout } from '../../worktree/open/merge-checkout.ts';
import { resetReviewCheckout } from '../../worktree/open/review-checkout.ts';
import { fetchCommits } from '../../worktree/result/result-branch.ts';
import { requireSpace } from '../../worktree/steps/outages.ts';
import { untilOthersMayTry } from '../delivery/outages.ts';
import { attemptEnvironment, checkedTaskOf, locateClone, type OpenedAttempt } from '../open-attempt.ts';
import type { FailedAttempt } from '../outcome.ts';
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
      return new RoleCheckout(await openCheckout(place, { purpose: 'review', signal }), request);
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

  /** Discards all changes and processes, and for a tester runs `setup`. Waits out outages, and returns any other failure. */
  async prepare(): Promise<FailedAttempt | undefined> {
    const outageOf = this.#prepared === undefined ? untilOthersMayTry(this.#request.host) : undefined;
    const failed = await patiently(this.#request, () => this.#setUp(), outageOf);
    if (failed !== undefined) return failed;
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
  close(): Promise<void> {
    return endDaemons(this.worktree).finally(() => this.worktree.release());
  }

  async #reset(): Promise<void> {
    const { commit, lease, task, trusted } = this.#request;
    requireSpace(this.worktree);
    const request = { base: task.worktree.base, commit, signal: lease.signal, trusted };
    this.restored = await resetReviewCheckout(this.worktree, request);
  }

  async #setUp(): Promise<FailedAttempt | undefined> {
    const { commit, host, lease, task, trusted } = this.#request;
    const { base, directory, setup } = task.worktree;
    await this.#reset();
    const missing = await whyNoDirectory(this.worktree, directory);
    if (missing !== undefined) return { kind: 'failed', next: 'final', code: 'BAD_INPUT', reason: missing };
    if (setup === undefined || task.role !== 'tester') return undefined;
    const onOutput = (text: string): void => host.transcript?.record({ type: 'check', text });
    const check = {
      ...present({ directory }),
      commit: this.restored.length === 0 ? commit : undefined,
      confinement: host.confinement,
      environment: this.environment,
      // No reuse of `setup` output: old output could fail a criterion, and the tester may modify the new output.
      inputs: false as const,
      onOutput,
      onSetupOutput: onOutput,
      setup,
      setupKey: setupKeyOf(checkedTaskOf(task)),
      signal: lease.signal,
    };
    const outcome = await ruleOutOutage(this.worktree, check, async (round): Promise<CheckOutcome> => {
      if (round === 'repeated') await this.#reset();
      const restoreInstructions = await saveInstructions(this.worktree, { base, trusted });
      const failure = await checkSetup(this.worktree, setup, check);
      if (failure !== undefined) return { kind: 'failed', failure };
      await restoreInstructions();
      return { kind: 'passed', output: '' };
    });
    if (outcome.kind !== 'failed') return undefined;
    const variables = { user: host.environment, check: check.environment };
    const { code, output, reason } = withVariableAdvice(outcome.failure, variables);
    return { kind: 'failed', next: 'retry', code, output, reason };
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
