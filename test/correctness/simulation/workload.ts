import type { Entry } from '#base/protocol/state.ts';
import type { NodeId } from '#base/values/ids.ts';
import type { Program, Station } from './swarm.ts';

/** What runs on the simulated machines, and who uses it. */
export interface Workload<P extends Program = Program> {
  /** Starts a process on a machine. */
  start(station: Station): P;
  /** The clients begin. */
  begin(): void;
  /** The clients make no further calls. */
  end(): void;
  /** Called once for each committed entry, in index order. */
  onCommitted(entry: Entry): void;
  /** Uses every service of a node, again and again, until all have answered; then calls `served`. */
  probe(id: NodeId, served: () => void): void;
  /** Why the work is not over yet; undefined once it is. */
  unfinished(): string | undefined;
  /** What can only be checked at the end. @throws Violation */
  checkAtEnd(): void;
}
