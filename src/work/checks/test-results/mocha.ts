/** Reads the `spec` reporter of mocha, and the summary and the failures that most of its other reporters share. */

import { countsIn, type Format, type FormatContext, Outline } from './format.ts';
import { SEPARATOR, summarised, Tally, type TestRun } from './results.ts';

const WORDS = { passing: 'passed', failing: 'failed', pending: 'skipped' } as const;
const RESULT = /^((?: {2})+)([✔✓-]|\d+\)) (.*)$/;

/** The indentation of the error of a failure. The title at each depth has two spaces more. */
const TITLE_INDENT = 5;

export class MochaFormat implements Format {
  readonly #context: FormatContext;
  readonly #outline = new Outline();
  #seen = new Tally();
  /** The lines of the summary so far. */
  #summary: string | undefined;
  /** True if tests have printed something. Their indented lines look like suites, which would change names between runs. */
  #hasTestOutput = false;
  /** The reader of the list below a summary, while it has yet to name failures. */
  #failures: FailureList | undefined;

  constructor(context: FormatContext) {
    this.#context = context;
  }

  read(line: string, previous: string): boolean {
    if (this.#summary !== undefined && /^ {2}\d+ (?:pending|failing)$/.test(line)) {
      this.#summary += line;
      return true;
    }
    this.#endSummary();
    if (this.#failures?.read(line) === 'complete') this.end();
    if (/^ {2}\d+ passing \(\d+[a-z]+\)$/.test(line) && (previous === '' || this.#context.dropsBlankLines)) {
      this.end();
      this.#summary = line;
    } else if (this.#failures === undefined) this.#readList(line);
    return false;
  }

  forget(): void {
    if (this.#summary !== undefined) return;
    this.#seen = new Tally();
    this.#hasTestOutput = false;
    this.#outline.close(0);
  }

  end(): void {
    this.#endSummary();
    const run = this.#failures?.run;
    this.#failures = undefined;
    if (run !== undefined) this.#context.emit('mocha', run);
  }

  #endSummary(): void {
    if (this.#summary === undefined) return;
    const run = summarised(countsIn(this.#summary, WORDS), this.#hasTestOutput ? undefined : this.#seen);
    this.#summary = undefined;
    if (run.counts.failed === 0 || run.tests.some(({ status }) => status === 'failed'))
      this.#context.emit('mocha', run);
    else this.#failures = new FailureList(run);
    this.forget();
  }

  #readList(line: string): void {
    const [, { length: indent } = '', mark, title = ''] = RESULT.exec(line) ?? [];
    if (mark !== undefined) {
      const outcome = mark.endsWith(')') ? 'failed' : 'passed';
      this.#seen.add(
        mark === '-' ? 'skipped' : outcome,
        this.#outline.nameOf(indent, title.replace(/ \(\d+ms\)$/, '')),
      );
    } else if (line.startsWith('  ')) this.#outline.open(line.search(/\S/), line.trim());
    else if (line !== '') this.#hasTestOutput ||= !this.#outline.isEmpty;
    // A blank line precedes the report, so what came before it is the output of another program.
    else if (this.#seen.counts.passed === 0 && this.#seen.counts.skipped === 0) this.forget();
  }
}

/** Reads the numbered failures below a summary. Each has its suites and its title on a line each, ever further indented. */
class FailureList {
  readonly #run: TestRun;
  readonly #named = new Tally();
  #titles: string[] = [];

  constructor(run: TestRun) {
    this.#run = run;
  }

  /** The run, with the names so far. */
  get run(): TestRun {
    return { counts: this.#run.counts, tests: [...this.#run.tests, ...this.#named.tests] };
  }

  read(line: string): 'complete' | 'incomplete' {
    const depth = this.#titles.length;
    if (depth > 0 && line.search(/\S/) === TITLE_INDENT + 2 * depth) this.#titles.push(line.trim());
    else if (depth > 0) this.#named.add('failed', this.#titles.splice(0).join(SEPARATOR).replace(/:$/, ''));
    else if (line.startsWith(`  ${this.#named.counts.failed + 1}) `)) this.#titles = [line.replace(/^.*?\) /, '')];
    return this.#named.counts.failed === this.#run.counts.failed ? 'complete' : 'incomplete';
  }
}
