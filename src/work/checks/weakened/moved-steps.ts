/** Follows the steps of `verify` through a move of the files that they check, as when a package becomes a workspace. */
import { posix } from 'node:path';
import { Pauses } from '../../git/changes.ts';
import { isTestFile } from '../../worktree/files/test-files.ts';
import { argumentsOf, selectedBy } from './arguments.ts';
import { countedFiles, roleOf } from './programs.ts';
import { isForeign } from './source-text.ts';
import { keyOf, type Step, type Steps } from './steps.ts';
import { mayHaveTests } from './test-cases.ts';
import type { Comparison } from './trees.ts';

/** What has become of a step after some of its files have moved. */
export interface StepMove {
  /** The files that the step checked, by their present path, each with the steps that now do its job there. */
  readonly files: ReadonlyMap<string, readonly Step[]>;
  /** The steps in other directories that have taken over a moved file. */
  readonly heirs: readonly Step[];
}

/** The move of each step, keyed by the step before the change. */
export type StepMoves = ReadonlyMap<Step, StepMove>;

interface Context {
  readonly before: Selections;
  readonly after: Selections;
  readonly renames: ReadonlyMap<string, string>;
  readonly steps: Steps;
  /** The steps that `verify` did not run before. */
  readonly added: ReadonlySet<Step>;
}

/**
 * Finds the moves of the steps that `verify` no longer runs as they were. It does not judge whether the steps that take
 * over are as strict.
 */
export async function findStepMoves(comparison: Comparison, steps: Steps): Promise<StepMoves> {
  const moves = new Map<Step, StepMove>();
  const [was, is] = [new Set(steps.was.map(keyOf)), new Set(steps.is.map(keyOf))];
  const changed = steps.was.filter((step) => roleOf(step) !== 'chore' && !is.has(keyOf(step)));
  const renames = changed.length === 0 ? new Map() : await comparison.renames();
  if (renames.size === 0) return moves;
  const before = new Selections(await comparison.before.paths());
  const after = new Selections(await comparison.after.paths());
  const added = new Set(steps.is.filter((step) => !was.has(keyOf(step))));
  const pauses = new Pauses();
  for (const old of changed) {
    const move = moveOf(old, { added, after, before, renames, steps });
    if (move !== undefined) moves.set(old, move);
    await pauses.take();
  }
  return moves;
}

function moveOf(old: Step, context: Context): StepMove | undefined {
  const { added, after, before, renames } = context;
  const { operands } = argumentsOf(old);
  // An operand such as `dist/index.js` names no file of the repository, so the step stands for its whole directory.
  const isOpaque = before.of(old.directory, operands).size === 0;
  const selection = (tree: Selections, step: Step): ReadonlySet<string> => {
    const own = argumentsOf(step).operands;
    return tree.of(step.directory, isOpaque && own.join() === operands.join() ? [] : own);
  };
  const surviving = [...selection(before, old)].filter((path) => renames.has(path) || after.paths.has(path));
  const checked = subjectsOf(old, surviving);
  const moved = checked.flatMap((path) => renames.get(path) ?? []);
  if (moved.length === 0) return undefined;
  const alike = stepsLike(old, context).map((step) => ({ step, selected: selection(after, step) }));
  const files = new Map(
    checked.map((from) => {
      const to = renames.get(from) ?? from;
      const reaching = alike.filter(({ selected }) => selected.has(to)).map(({ step }) => step);
      // A step that could reach the file before may have settings that leave it out, so it replaces nothing.
      const isNewTo = (step: Step): boolean =>
        isIn(old.directory, step.directory) ? added.has(step) || !isIn(step.directory, from) : !isIn(old.directory, to);
      return [to, reaching.filter(isNewTo)];
    }),
  );
  const heirs = new Set(moved.flatMap((path) => files.get(path) ?? []));
  return { files, heirs: [...heirs].filter(({ directory }) => directory !== old.directory) };
}

/** The steps that may replace `old`. Of two calls of a program, as `tsc -p a` and `tsc -p b`, neither replaces the other. */
function stepsLike(old: Step, { renames, steps }: Context): readonly Step[] {
  const commandOf = ({ args, program }: Step): string => [program, ...args].join('\0');
  const others = new Set(steps.was.filter(({ directory }) => directory === old.directory).map(commandOf));
  others.delete(commandOf(old));
  const script = old.script && (renames.get(old.script) ?? old.script);
  return steps.is.filter(
    (step) =>
      step.script === script && roleOf(step) !== 'chore' && doesSameJob(old, step) && !others.has(commandOf(step)),
  );
}

/** Whether both run the same program, or runners whose counts can be compared. */
function doesSameJob(old: Step, now: Step): boolean {
  return now.program === old.program || (countedFiles(old) !== undefined && countedFiles(now) === countedFiles(old));
}

/** Settings in a programming language, which stay at the top when the package moves. */
const SETTINGS = /^\.|\.(?:config|conf)\.\w+$/;

/**
 * The files that a step is meant to check, among the `paths` that it can reach: the tests for a runner, otherwise the
 * code, or all paths if there is no code.
 */
function subjectsOf(step: Step, paths: readonly string[]): readonly string[] {
  const isCode = (path: string): boolean => mayHaveTests(path) || path.endsWith('.go');
  const code = paths.filter((path) => isCode(path) && !isForeign(path) && !SETTINGS.test(posix.basename(path)));
  const tests = roleOf(step) === 'runner' ? code.filter(isTestFile) : [];
  return [tests, code].find(({ length }) => length > 0) ?? paths;
}

function isIn(directory: string, path: string): boolean {
  return directory === '.' || `${path}/`.startsWith(`${directory}/`);
}

/** A cache of the files that commands select in one tree. A large workspace asks for each selection many times. */
class Selections {
  readonly paths: ReadonlySet<string>;
  readonly #known = new Map<string, ReadonlySet<string>>();

  constructor(paths: ReadonlySet<string>) {
    this.paths = paths;
  }

  of(directory: string, operands: readonly string[]): ReadonlySet<string> {
    const key = [directory, ...operands].join('\0');
    return this.#known.getOrInsertComputed(key, () => selectedBy(operands, { directory, files: this.paths }));
  }
}
