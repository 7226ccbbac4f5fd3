/** Finds the failures in the whole output of a command, and then shortens that output. */
import { MAX_OUTPUT_CHARS } from '#base/limits/tasks.ts';
import { discardedLine } from '#base/shell/output.ts';
import { plain } from '#base/shell/plain-text.ts';
import { OutputEnds, saveOutput } from '#base/state/saved-output.ts';
import { withoutSequences } from '#base/values/terminal-sequences.ts';
import { firstItems, lastChars, shortened, withoutMiddle } from '#base/values/text.ts';
import type { WholeOutput } from '#domain/queue/merge-policy.ts';
import { MAX_FEEDBACK_CHARS } from '#prompts/blocks.ts';
import { Pauses } from '../git/changes.ts';
import { EXCERPTS_HEADING, FailureExcerpts } from './failure-excerpts.ts';
import { type OutputLine, OutputLineReader } from './failure-lines.ts';
import { SignatureBuilder } from './failure-signature.ts';
import { shapeOf } from './test-names.ts';
import { UNLOADED_FILE } from './test-results/failed-files.ts';
import { copyString } from './test-results/lines.ts';
import { SEPARATOR } from './test-results/results.ts';

/** The limit of `WholeOutput.rest`. It leaves a quarter of a rejection's output for the part that is quoted. */
const MAX_REST_CHARS = 0.75 * MAX_OUTPUT_CHARS;
const MAX_LISTED = 10;
const MAX_ITEM_CHARS = 200;
const MAX_UNLOADED_FILES = 1_000;
/** The last lines of an output that `task show` and the board display. */
const SHOWN_LINES = 40;

/** What is kept of the output of a failed command. */
export interface OutputReport {
  /** The output, or else its end and the excerpts of its failures; then `footer`. */
  readonly output: string;
  /** The failing tests, unless the last lines name them, and the file with more output. Last, because screens show the end. */
  readonly footer: string;
  readonly whole: WholeOutput;
}

/** Reads the redacted output of a command as it arrives, in linear time and bounded memory. */
export class FailureReader {
  readonly #ends = new OutputEnds();
  readonly #excerpts = new FailureExcerpts();
  readonly #signature = new SignatureBuilder();
  readonly #lines = new OutputLineReader((line) => this.#read(line));
  readonly #unloaded = new Set<string>();
  #previous = '';

  write(text: string): void {
    this.#ends.add(text);
    this.#lines.write(text);
  }

  /** Ends the output of a failed command, and saves it in a file if it is too long. `failed`: the names of its failed tests. */
  report(failed: readonly string[] = []): OutputReport {
    this.#lines.end();
    // With `testReport`, the output may not mention them.
    for (const name of failed) this.#signature.read({ kind: 'failure', text: shapeOf(name) });
    const { length, text } = this.#ends;
    const { signature } = this.#signature;
    const names = [...new Set([...this.#unloaded, ...failed])];
    const list = formatListSection('[failing tests]', names);
    const missing = length <= MAX_FEEDBACK_CHARS && endsWithNames(text, names) ? '' : list;
    if (length + missing.length <= MAX_FEEDBACK_CHARS)
      return { output: text + missing, footer: missing, whole: { signature } };
    const saved = withoutSequences(text) + section(EXCERPTS_HEADING, this.#excerpts.text);
    const footer = `${list}\n${saveOutput(saved)}\n`;
    const excerpts = section(EXCERPTS_HEADING, this.#excerpts.within(MAX_FEEDBACK_CHARS / 2));
    const summary = excerpts + footer;
    const end = lastChars(text, Math.max(1, MAX_FEEDBACK_CHARS - summary.length - discardedLine(length).length));
    const output = copyString(discardedLine(length - end.length) + end + summary);
    const rest = copyString(withoutMiddle(saved, MAX_REST_CHARS));
    return { output, footer, whole: { rest, signature } };
  }

  #read(line: OutputLine): void {
    this.#excerpts.read(line);
    this.#signature.read(line);
    const match = line.kind === 'failure' ? UNLOADED_FILE.exec(`${this.#previous}\n${line.text}`) : null;
    if (match !== null && this.#unloaded.size < MAX_UNLOADED_FILES)
      this.#unloaded.add(copyString(match.slice(1).join('')));
    this.#previous = line.text;
  }
}

/** Shortens output that is already in memory, as `FailureReader` does. Pauses for other work of this process. */
export async function shortenOutput(text: string): Promise<string> {
  const [reader, pauses] = [new FailureReader(), new Pauses()];
  for (let at = 0; at < text.length; at += MAX_OUTPUT_CHARS) {
    reader.write(text.slice(at, at + MAX_OUTPUT_CHARS));
    await pauses.take();
  }
  return reader.report().output;
}

/** A heading with the first of `items`, to be appended to an output. Empty without items. */
export function formatListSection(heading: string, items: readonly string[]): string {
  const lines = firstItems(items, MAX_LISTED).map((item) => `- ${shortened(plain(item), MAX_ITEM_CHARS)}`);
  return section(heading, lines.join('\n'));
}

function section(heading: string, text: string): string {
  return text === '' ? '' : `\n${heading}\n${text}\n`;
}

function endsWithNames(output: string, names: readonly string[]): boolean {
  const shown = output.split('\n').slice(-SHOWN_LINES).join('\n');
  return names.every((name) => shown.includes(name.split(SEPARATOR).at(-1) ?? ''));
}
