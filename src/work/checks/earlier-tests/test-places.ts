/**
 * Decides where the earlier version of a test is restored. Pure.
 *
 * A test that has moved with its source imports that source relative to its new place, and may be run only there.
 */
import { isTestFile } from '../../worktree/files/test-files.ts';

/** A changed file. Its paths differ if it was renamed, and a version is undefined where the file does not exist. */
interface Change {
  readonly from: string;
  readonly to: string;
  readonly before: string | undefined;
  readonly after: string | undefined;
}

/** The leading directories that a move has replaced. Each is empty or ends with a slash. */
type Move = Pick<Change, 'from' | 'to'>;

/**
 * Returns a function that maps the change of an earlier test, which is one of `changes`, to the paths at which the
 * earlier version is restored.
 */
export function testPlaces(changes: readonly Change[]): (test: Change) => readonly string[] {
  const written = new Set(changes.filter(({ after, to }) => after !== undefined && isTestFile(to)).map(({ to }) => to));
  // These paths are reserved for the earlier version of the file that is there now.
  const taken = new Set(changes.filter(({ before }) => before !== undefined).map(({ to }) => to));
  const ofSources = changes.filter(({ from }) => !isTestFile(from)).map(moveOf);
  const moves = new Map(ofSources.filter(({ from, to }) => from !== to).map((move) => [keyOf(move), move]));
  const paths = [...written];
  const withTests = [...moves.values()]
    .filter(({ to }) => paths.some((path) => path.startsWith(to)))
    .sort((one, other) => other.from.length - one.from.length);
  return (test) => {
    const { after, from, to } = test;
    if (isTestFile(to) && moves.has(keyOf(moveOf(test)))) return [to];
    if (from === to && after !== undefined) return [from];
    const places = withTests
      .filter((move) => from.startsWith(move.from))
      .map((move) => move.to + from.slice(move.from.length))
      .filter((path) => path === to || !taken.has(path));
    // Git does not pair a file that was moved and largely rewritten.
    const rewritten = places.find((path) => written.has(path));
    return rewritten === undefined ? [from, ...places.slice(0, 1)] : [rewritten];
  };
}

/**
 * The leading directories that a rename replaces. Moving `src/a.js` to `packages/lib/src/a.js` replaces nothing with
 * `packages/lib/`.
 */
function moveOf(change: Change): Move {
  const directoriesOf = (path: string): string[] => path.split('/').slice(0, -1);
  const [from, to] = [directoriesOf(change.from), directoriesOf(change.to)];
  while (from.length > 0 && from.at(-1) === to.at(-1)) {
    from.pop();
    to.pop();
  }
  return { from: from.map((name) => `${name}/`).join(''), to: to.map((name) => `${name}/`).join('') };
}

function keyOf({ from, to }: Move): string {
  return `${from}\0${to}`;
}
