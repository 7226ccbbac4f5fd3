/** Distinguishes a `setup` that meets an outage from one that is wrong, or that the work has broken. */
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { externalError, ifMissing, isSystemError, type SwarmError } from '#base/errors/errors.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { mkdir, writeFile } from '#base/shell/files.ts';
import { asLines } from '#base/values/text.ts';
import { checkKey } from '#domain/queue/check-key.ts';
import type { Failure } from '#domain/queue/merge-policy.ts';
import { gitAt, type Worktree } from '../git/place.ts';
import { withGitWrapper, withoutGitWrapper } from '../git/wrapper-path.ts';
import { endDaemons } from '../worktree/isolation/daemons.ts';
import { makeClean } from '../worktree/open/clean-checkout.ts';
import { openCheckout } from '../worktree/open/merge-checkout.ts';
import { MERGE_FOLDER } from '../worktree/open/worktree.ts';
import { recordFolder } from '../worktree/record/record.ts';
import { diagnoseInstall } from '../worktree/steps/outages.ts';
import { type CheckOptions, checkSetup } from './check.ts';
import { checkClean } from './clean-check.ts';
import type { CheckOutcome } from './port.ts';

export interface SetupCheck extends CheckOptions {
  readonly setup: string;
  /** The key under which passes of this `setup` are recorded; see `setupKeyOf`. */
  readonly setupKey: string;
  /** The commit whose files are in the worktree. Undefined if they may have been changed. */
  readonly commit: string | undefined;
}

/** Returns a key that is equal for tasks whose `setup` does the same on the same files. */
export function setupKeyOf(task: Parameters<typeof checkKey>[0]): string {
  return sha256Of(checkKey({ ...task, worktree: { ...task.worktree, verify: '', testReport: '' } }));
}

/** Runs `checkClean`, and shows the output of a `setup` that has failed. Throws after an outage, as `ruleOutOutage` does. */
export async function checkCleanUnlessOutage(
  checkout: Worktree,
  check: Parameters<typeof checkClean>[1] & Pick<SetupCheck, 'setupKey'>,
): Promise<CheckOutcome> {
  const { commit, setup, signal } = check;
  if (setup === undefined) return checkClean(checkout, check);
  const outcome = await ruleOutOutage(checkout, { ...check, setup }, async (round) => {
    if (round === 'repeated') await makeClean(checkout, commit, { signal });
    return checkClean(checkout, check);
  });
  const output = setupFailureOf(outcome)?.output.trimEnd();
  if (output) check.onOutput(`${output}\n`);
  return outcome;
}

/**
 * Returns the outcome of `run`, which runs `setup`. If that fails and its output does not decide, it is tried on a commit
 * with which it has passed. If it still passes there, `run` is repeated, because an outage may just have ended.
 *
 * @throws a transient SwarmError if the files are not the cause of the failure; the reason of the signal.
 */
export async function ruleOutOutage(
  worktree: Worktree,
  check: SetupCheck,
  run: (round: 'first' | 'repeated') => Promise<CheckOutcome>,
): Promise<CheckOutcome> {
  let outcome = await run('first');
  const failure = setupFailureOf(outcome);
  if (failure !== undefined) {
    const { hasPassed, reference } = await readPasses(worktree, check);
    const network = await diagnoseInstall(worktree, { ...check, name: 'setup', output: failure.output, reference });
    // The reference may pass from a cache while a known registry is down.
    if (network?.host === 'known') throw network.error;
    if (network !== undefined && reference === undefined && !network.mayBeMisspelled) throw network.error;
    if (reference === undefined) return outcome;
    const unexpected = hasPassed ? failure : await tryReference(worktree, { ...check, commit: reference });
    if (unexpected !== undefined) throw network?.error ?? unexpectedFailure(unexpected);
    outcome = await run('repeated');
  }
  // Reused output does not show that the command passes on these files.
  if (setupFailureOf(outcome) === undefined && !outcome.isSetupReused) await recordPass(worktree, check);
  return outcome;
}

function setupFailureOf(outcome: CheckOutcome): Failure | undefined {
  return outcome.kind === 'failed' && outcome.failure.code === 'SETUP_FAILED' ? outcome.failure : undefined;
}

function unexpectedFailure({ output, reason }: Failure): SwarmError {
  const lastLine = output.trim().split('\n').at(-1);
  const message = `${reason}, on files with which it has passed${lastLine ? `: ${lastLine}` : ''}`;
  return externalError('unavailable', message, { outage: 'setup' });
}

async function tryReference(
  worktree: Worktree,
  { commit, onOutput, setup, ...options }: SetupCheck & { readonly commit: string },
): Promise<Failure | undefined> {
  const { signal } = options;
  onOutput(`running setup on ${commit.slice(0, 12)}, where it has passed (its output is not shown)\n`);
  await endDaemons(worktree);
  const checkout = await openCheckout(worktree.place, { signal });
  try {
    await makeClean(checkout, commit, { signal });
    const environment = withGitWrapper(withoutGitWrapper(options.environment), checkout);
    return await checkSetup(checkout, setup, { ...options, environment, isFresh: true, onOutput: () => undefined });
  } finally {
    await endDaemons(checkout).finally(() => checkout.release());
  }
}

/**
 * The path of the file that lists the commits with which `setup` has passed on this machine. The file is removed with
 * the queue's first checkout.
 */
function passesFile({ place }: Worktree, { setupKey }: SetupCheck): string {
  return join(recordFolder(place, MERGE_FOLDER), `setup-${setupKey}`);
}

/** Records that `setup` has passed with this commit. A failure to write is ignored, because the pass still counts. */
async function recordPass(worktree: Worktree, check: SetupCheck): Promise<void> {
  if (check.commit === undefined) return;
  const file = passesFile(worktree, check);
  try {
    await mkdir(dirname(file), { recursive: true, mode: 0o700 });
    await writeFile(file, `${check.commit}\n`, { flag: 'a', mode: 0o600 });
  } catch (error) {
    if (!isSystemError(error)) throw error;
  }
}

/**
 * Reads the recorded passes of `setup`. `hasPassed`: it has passed with the same files. `reference`: the first commit
 * that has passed, as later ones may be rejected work.
 */
async function readPasses(
  worktree: Worktree,
  check: SetupCheck,
): Promise<{ readonly hasPassed: boolean; readonly reference: string | undefined }> {
  const commits = (await readFile(passesFile(worktree, check), 'utf8').catch(ifMissing))?.match(/^[\da-f]{40,64}$/gm);
  if (!commits) return { hasPassed: false, reference: undefined };
  const input = asLines(
    [...commits, ...(check.commit === undefined ? [] : [check.commit])].map((id) => `${id}^{tree}`),
  );
  const { stdout } = await gitAt(worktree.place, ['cat-file', '--batch-check'], { input });
  const trees = stdout.trim().split('\n');
  const ownTree = trees[commits.length];
  return {
    hasPassed: commits.some((_, at) => trees[at] === ownTree),
    reference: commits.find((_, at) => !trees[at]?.endsWith(' missing')),
  };
}
