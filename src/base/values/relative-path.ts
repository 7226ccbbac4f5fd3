/** The parts of a path as git prints it: relative, and separated by slashes. */

/** The directories above `path`, outermost first. */
export function parentsOf(path: string): readonly string[] {
  return [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index));
}

/** The directories above `path`, outermost first, and then `path` itself. */
export function withParents(path: string): readonly string[] {
  return [...parentsOf(path), path];
}
