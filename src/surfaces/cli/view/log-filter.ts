/** Chooses what the log of a run shows: its events, and of a check only the relevant end of a failure. */
import { plainLines } from '#base/shell/plain-text.ts';
import { hasOwnSwarm } from '#swarm/data-dir/discovery.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import { failingAssertions, failsAlike } from '#work/checks/failure-signature.ts';
import type { ProgressEvent } from './run-progress.ts';

/** `cluster`: the events, including elections and members. `all`: also the output of checks. */
type LogDetail = 'events' | 'cluster' | 'all';

const MAX_FAILURE_LINES = 15;
/** Each new failure is compared with these. */
const MAX_REMEMBERED = 20;

export function logFilter({ verbose }: { readonly verbose?: true }, project: ProjectFolder): LogFilter {
  return new LogFilter(verbose ? 'all' : hasOwnSwarm(project) ? 'cluster' : 'events');
}

export class LogFilter {
  readonly showsChecks: boolean;
  readonly showsCluster: boolean;
  #failures: readonly string[] = [];

  constructor(detail: LogDetail) {
    this.showsChecks = detail === 'all';
    this.showsCluster = detail !== 'events';
  }

  shows({ type }: ProgressEvent): boolean {
    return this.showsCluster || (type !== 'elected' && type !== 'node' && type !== 'assigned');
  }

  /** The lines to show of the output of a failed check. None if the log has all output, or the same failure already. */
  failureLines(output: string): readonly string[] {
    const isKnown = this.#failures.some((known) => failsAlike({ reason: '', output: known }, { reason: '', output }));
    if (this.showsChecks || isKnown) return [];
    this.#failures = [...this.#failures, output].slice(-MAX_REMEMBERED);
    const assertions = failingAssertions(output);
    const lines = plainLines(assertions).filter((line) => line.trim() !== '');
    const omitted = lines.length - MAX_FAILURE_LINES;
    if (omitted <= 0) return lines;
    // Each failure starts with the name of its test, and a traceback ends with its cause.
    const head = assertions === output ? 0 : Math.floor(MAX_FAILURE_LINES * 0.6);
    return [...lines.slice(0, head), `… ${omitted} lines omitted; see "task logs"`, ...lines.slice(head + omitted)];
  }
}
