/** Finds cycles in a graph of dependencies. */

/** Each node depends on the next one, and the last on the first. */
export type Cycle<T> = readonly [T, ...T[]];

/** The dependencies of each node. Those that are not nodes are ignored. */
export type Graph<T> = ReadonlyMap<T, readonly T[]>;

/**
 * Yields at least one cycle of each strongly connected group of nodes, in the order of a depth-first search. The search
 * has its own stack, because chains can be long.
 */
export function* cyclesIn<T>(graph: Graph<T>): Generator<Cycle<T>, undefined> {
  const visited = new Set<T>();
  const path: { readonly node: T; next: number }[] = [];
  const depths = new Map<T, number>();
  const enter = (node: T): void => {
    if (visited.has(node) || !graph.has(node)) return;
    visited.add(node);
    depths.set(node, path.length);
    path.push({ node, next: 0 });
  };
  for (const root of graph.keys()) {
    enter(root);
    for (let top = path.at(-1); top !== undefined; top = path.at(-1)) {
      const node = graph.get(top.node)?.[top.next++];
      const depth = node === undefined ? undefined : depths.get(node);
      if (node === undefined) {
        depths.delete(top.node);
        path.pop();
      } else if (depth === undefined) enter(node);
      else yield [node, ...path.slice(depth + 1).map((step) => step.node)];
    }
  }
}

const MAX_REPORTED_CYCLES = 20;

/** The first cycles of a graph, for error messages. Each starts at the node that comes first in `graph`. */
export function reportedCycles<T>(graph: Graph<T>): readonly Cycle<T>[] {
  const order = new Map([...graph.keys()].map((node, index) => [node, index]));
  const cycles: Cycle<T>[] = [];
  // A dependency that is listed twice would close the same cycle twice.
  for (const cycle of cyclesIn(new Map([...graph].map(([node, edges]) => [node, [...new Set(edges)]])))) {
    const positions = cycle.map((node) => order.get(node) ?? 0);
    const start = positions.indexOf(Math.min(...positions));
    const [first = cycle[0], ...rest] = [...cycle.slice(start), ...cycle.slice(0, start)];
    if (cycles.push([first, ...rest]) === MAX_REPORTED_CYCLES) break;
  }
  return cycles;
}
