/** Chooses the lines that a log shows of the failures of `setup` and `verify`. */
import { plainLines } from '#base/shell/plain-text.ts';
import { failingAssertions } from '#work/checks/failure-excerpts.ts';
import { failsAlike } from '#work/checks/failure-signature.ts';

const MAX_LINES = 15;
/** How many shown failures are remembered. Each new failure is compared with them. */
const MAX_REMEMBERED = 20;

export class CheckFailures {
  #shown: readonly string[] = [];

  /** The relevant lines of the output of a failed command. None if the same failure has been shown already. */
  linesOf(output: string): readonly string[] {
    if (this.#shown.some((known) => failsAlike({ reason: '', output: known }, { reason: '', output }))) return [];
    this.#shown = [...this.#shown, output].slice(-MAX_REMEMBERED);
    const assertions = failingAssertions(output);
    const lines = plainLines(assertions).filter((line) => line.trim() !== '');
    const omitted = lines.length - MAX_LINES;
    if (omitted <= 0) return lines;
    // Each failure starts with the name of its test, and a traceback ends with its cause.
    const head = assertions === output ? 0 : Math.floor(MAX_LINES * 0.6);
    return [...lines.slice(0, head), `… ${omitted} lines omitted; see "task logs"`, ...lines.slice(head + omitted)];
  }
}
