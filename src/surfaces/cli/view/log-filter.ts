/** Chooses what the log of a run shows: its events, and of a check only the relevant end of a failure. */
import { CheckFailures } from '#runs/read/check-failures.ts';
import { hasOwnSwarm } from '#swarm/data-dir/discovery.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';

/** `cluster`: the events, including elections and members. `all`: also the output of checks. */
type LogDetail = 'events' | 'cluster' | 'all';

export function logFilter({ verbose }: { readonly verbose?: true }, project: ProjectFolder): LogFilter {
  return new LogFilter(verbose ? 'all' : hasOwnSwarm(project) ? 'cluster' : 'events');
}

export class LogFilter {
  readonly showsChecks: boolean;
  readonly showsCluster: boolean;
  readonly #failures = new CheckFailures();

  constructor(detail: LogDetail) {
    this.showsChecks = detail === 'all';
    this.showsCluster = detail !== 'events';
  }

  shows({ type }: { readonly type: string }): boolean {
    return this.showsCluster || (type !== 'elected' && type !== 'node' && type !== 'assigned');
  }

  /** The lines to show of the output of a failed check. None if the log has all output, or the same failure already. */
  failureLines(output: string): readonly string[] {
    return this.showsChecks ? [] : this.#failures.linesOf(output);
  }
}
