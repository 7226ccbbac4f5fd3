/** Repeats a check that has failed while another task held a TCP port that it needs. */
import { setTimeout as delay } from 'node:timers/promises';
import { ifCode } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { OutageWait } from '#base/time/outage-wait.ts';
import type { Millis } from '#base/values/ids.ts';
import { withoutSequences } from '#base/values/terminal-sequences.ts';
import { clip } from '#base/values/text.ts';
import { gitIn, type Worktree } from '../git/place.ts';
import { makeClean } from '../worktree/open/clean-checkout.ts';
import { FIRST_EPHEMERAL_PORT, type HeldPort, listHeldPorts } from '../worktree/steps/held-ports.ts';
import type { CleanCheck } from './check.ts';
import type { CheckOutcome } from './port.ts';

type RunCheck = (checkout: Worktree, check: CleanCheck) => Promise<CheckOutcome>;

interface Suspect extends HeldPort {
  /** The output says that this port is in use, and a worktree holds it. */
  readonly isCertain: boolean;
}

/**
 * The most runs of one check. Work that only prints the error must fail in the end, even if other tasks use the port
 * all the time.
 */
const MAX_RUNS = 20;
/** The total time that one check waits for ports that are not certain to be the cause. */
const MAX_UNCERTAIN_MS: Millis = 5 * 60_000;
const SAMPLE_INTERVAL_MS: Millis = 250;
const MAX_LINE_LENGTH = 400;

const IN_USE = /EADDRINUSE|address in use|\b(?:address|port|http)\b.{0,80}\balready (?:in use|used|allocated)/i;
const PORT = /(?<=:|port |', )\d{4,5}\b(?!:\d)/gi;

/**
 * Calls `run` until it passes, or fails while no other worktree listens on a port that it may need. The output only selects
 * the ports to look at. If waiting cannot free a port, the reason of the failure names it.
 *
 * @throws the reason of the signal.
 */
export async function checkWithFreePorts(checkout: Worktree, check: CleanCheck, run: RunCheck): Promise<CheckOutcome> {
  let deadline: Millis | undefined;
  for (let runs = 1; ; runs += 1) {
    const errors = new PortErrors();
    const onOutput = (text: string): void => {
      errors.write(text);
      check.onOutput(text);
    };
    const onSetupOutput = (text: string): void => {
      errors.write(text);
      check.onSetupOutput?.(text);
    };
    const running = run(checkout, { ...check, onOutput, onSetupOutput });
    const sampled = runs === 1 ? [] : await samplePorts(checkout, check, running);
    const outcome = await running;
    if (outcome.kind === 'passed') return outcome;
    const suspects = await findSuspects(checkout, check, { errors, output: outcome.failure.output, sampled });
    deadline ??= performance.now() + MAX_UNCERTAIN_MS;
    // The holder of the port may have ended before the first run did.
    const isUnobserved = runs === 1 && errors.isReported;
    const isFreed = runs < MAX_RUNS && (await waitForPorts(checkout, check, { deadline, suspects }));
    if (!isFreed && !isUnobserved) return errors.isReported ? withHolder(outcome, suspects[0]) : outcome;
    check.onOutput('verifying again, because a port may have been in use; derive ports from $RAFT_SLOT\n');
    await makeClean(checkout, check.commit, check);
  }
}

/** Collects what the whole output says about ports that are in use, because a failure keeps only the end of the output. */
class PortErrors {
  isReported = false;
  readonly ports = new Set<number>();
  #lastLine = '';

  write(text: string): void {
    const lines = `${this.#lastLine}${text}`.split('\n');
    this.#lastLine = lines.at(-1)?.slice(-MAX_LINE_LENGTH) ?? '';
    for (const line of lines.filter((one) => IN_USE.test(one))) {
      this.isReported = true;
      for (const [port] of withoutSequences(line).matchAll(PORT)) this.ports.add(Number(port));
    }
  }
}

/**
 * Collects the ports that other worktrees hold until `running` has settled. A port without a holder is left out,
 * because it may be the check's own.
 */
async function samplePorts(checkout: Worktree, check: CleanCheck, running: Promise<unknown>): Promise<HeldPort[]> {
  const ended = new AbortController();
  const settled = Promise.allSettled([running]).then(() => ended.abort());
  const seen = new Map<number, HeldPort>();
  try {
    while (!ended.signal.aborted) {
      for (const held of await listHeldPorts(checkout, check)) if (held.holder !== undefined) seen.set(held.port, held);
      await delay(SAMPLE_INTERVAL_MS, undefined, { signal: ended.signal }).catch(ifCode('ABORT_ERR'));
    }
  } finally {
    await settled;
  }
  return [...seen.values()];
}

interface FailedRun {
  readonly errors: PortErrors;
  readonly output: string;
  readonly sampled: readonly HeldPort[];
}

/**
 * Returns the held ports that may have caused a failure. Python's error has no port, and a server in the background may
 * fail silently, so any mention of a port counts if no error names one.
 */
async function findSuspects(checkout: Worktree, check: CleanCheck, run: FailedRun): Promise<readonly Suspect[]> {
  const { isReported, ports: named } = run.errors;
  const all = [...(await listHeldPorts(checkout, check)), ...run.sampled];
  if (named.size > 0) {
    return all.filter(({ port }) => named.has(port)).map((held) => ({ ...held, isCertain: held.holder !== undefined }));
  }
  const candidates = all.filter(({ holder }) => isReported || holder !== undefined);
  if (candidates.length === 0) return [];
  const patterns = candidates.flatMap(({ port }) => ['-e', String(port)]);
  const search = ['grep', '--no-color', '--no-line-number', '-I', '-F', '-h', '-o', '-w', ...patterns];
  const { stdout } = await gitIn(checkout, search, { exitCodes: [1, 128], signal: check.signal });
  const texts = [stdout, run.output, check.setup, check.verify, ...Object.values(check.environment)];
  const mentioned = new Set(texts.join('\n').match(/\b\d{4,5}\b/g));
  const mayBeDefault = ({ holder, port }: HeldPort) =>
    isReported && holder !== undefined && port < FIRST_EPHEMERAL_PORT;
  return candidates
    .filter((held) => mentioned.has(String(held.port)) || mayBeDefault(held))
    .map((held) => ({ ...held, isCertain: false }));
}

/** Waits for the suspect ports. Returns true once one is free, and false if none is worth waiting for any longer. */
async function waitForPorts(
  checkout: Worktree,
  check: CleanCheck,
  { deadline, suspects }: { readonly deadline: Millis; readonly suspects: readonly Suspect[] },
): Promise<boolean> {
  const { onOutput, onWait, signal } = check;
  const show = onWait ?? ((reason: string | undefined) => reason && onOutput(`${reason}\n`));
  const wait = new OutageWait({ show, signal });
  try {
    for (;;) {
      const awaited = suspects.filter(({ isCertain }) => isCertain || performance.now() < deadline);
      const all = awaited.length === 0 ? [] : await listHeldPorts(checkout, check);
      const current = awaited.map(({ port }) => all.find((held) => held.port === port));
      if (current.includes(undefined)) return true;
      const temporary = current.find((held) => held?.isTemporary);
      if (temporary === undefined) return false;
      await wait.pause({ cause: 'port', detail: describe(temporary) });
      signal.throwIfAborted();
    }
  } finally {
    await wait.end();
  }
}

/** Agents read this too, so it does not suggest stopping the holder. */
function describe({ holder, port }: HeldPort): string {
  return `port ${port} is held by ${holder ?? 'a process outside the run'}; derive the ports of tests from $RAFT_SLOT`;
}

function withHolder(outcome: Extract<CheckOutcome, { kind: 'failed' }>, held: HeldPort | undefined): CheckOutcome {
  if (held === undefined) return outcome;
  const { failure } = outcome;
  const cause = `; ${describe(held)}`;
  const reason = clip(failure.reason, MAX_LINE_CHARS - cause.length) + cause;
  return { ...outcome, failure: { ...failure, reason, hasHeldPort: true } };
}
