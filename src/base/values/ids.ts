/** Branded identifiers: no cost at run time, and a term cannot be passed as an index. */

/** Id of one Raft node, stable across restarts. Matches `^[A-Za-z0-9._-]{1,64}$`. */
export type NodeId = string & { readonly __brand: 'NodeId' };

/** Identity of one cluster, drawn when it is founded. Nodes of different clusters refuse each other. */
export type ClusterId = string & { readonly __brand: 'ClusterId' };

/**
 * A task's id without its run, `TASK`, as in task files, branches and the responses of a client that sees one run.
 *
 * Unlike the other brands, that of a task id is optional, so text from users and decoders needs no cast. A variable of type
 * `string` therefore drops the check.
 */
export type BareId = string & { readonly __brand?: 'BareId' };

/** A task's id in the log: `RUN/TASK`, or `TASK` for a task without a run. */
export type FullId = string & { readonly __brand?: 'FullId' };

/** A bare or a full id. Shapes that exist in both forms have the type parameter `Id`. */
export type TaskId = string & { readonly __brand?: 'BareId' | 'FullId' };

/** Election term; 0 before the first election. §5.1 */
export type Term = number & { readonly __brand: 'Term' };

/** Position in the log. The first entry is 1; 0 is before the log. §5.3 */
export type LogIndex = number & { readonly __brand: 'LogIndex' };

/** Milliseconds on the runtime's clock. Only differences are meaningful. */
export type Millis = number;

/** Ids of nodes, instances, tasks and clients. */
export const ID_PATTERN = /^[A-Za-z0-9._-]{1,64}$/;

/** Whether `text` is a valid id of a node, instance or task. */
export function isId(text: string): boolean {
  return ID_PATTERN.test(text);
}

export const nodeId = (text: string): NodeId => text as NodeId;
export const clusterId = (text: string): ClusterId => text as ClusterId;
export const term = (value: number): Term => value as Term;
export const logIndex = (value: number): LogIndex => value as LogIndex;

export const TERM_ZERO = 0 as Term;
export const INDEX_ZERO = 0 as LogIndex;
