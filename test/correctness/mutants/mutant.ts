/** A known bug, planted in the source while a test runs. */
export interface Mutant {
  readonly id: string;
  /** The bug in a sentence. */
  readonly bug: string;
  /** Below `src/`. */
  readonly file: string;
  /** Stands exactly once in the file. */
  readonly find: string;
  readonly replace: string;
  /** The cheapest test file that fails with it, below `test/`. */
  readonly killedBy: string;
  /**
   * Part of the title of the test that fails, and of no other. Only that test runs, and every sample has the mutant.
   * Vitest shortens the `$why` of a row to 40 characters. Default: all tests of the file.
   */
  readonly test?: string;
  /** Must be found by the simulator, too. */
  readonly isSimulated?: true;
}

/** @throws Error when the text to find does not stand exactly once in `source`. */
export function plant({ file, find, id, replace }: Mutant, source: string): string {
  const [before, after, ...others] = source.split(find);
  if (before !== undefined && after !== undefined && others.length === 0) return before + replace + after;
  const times = source.split(find).length - 1;
  throw new Error(
    `mutant ${id}: its text stands ${times} times in src/${file}, not once. Adapt it in test/correctness/mutants/`,
  );
}
