/** Extracts the failures from the output of a command, with their messages. */
import { KIB } from '#base/limits/units.ts';
import { withoutOutputReferences } from '#base/state/saved-output.ts';
import { shortened } from '#base/values/text.ts';
import { indexOfFailure, type OutputLine, OutputLineReader } from './failure-lines.ts';
import { copyString } from './test-results/lines.ts';

/**
 * How many lines around a failure are kept. Some runners print the assertion before the error, and most print the
 * values after it.
 */
const CONTEXT_LINES = { before: 3, after: 20 } as const;
/** The limits of a line, an excerpt, and all excerpts of one kind. */
const MAX_CHARS = { line: KIB, excerpt: 8 * KIB, kind: 128 * KIB } as const;
/** The least room in which the message of a test is still useful. */
const MIN_SHARE_CHARS = 800;

/** The line with which a runner starts its report of a failed test. */
const TEST_HEADING =
  /^(?:not ok\b|[\u2715\u2716\u00d7] |\u25cf (?!Console$)|\d+\) |(?:--- )?FAIL(?:ED)?:? |_{3,} \S.* _{3,}$|---- .* stdout ----$)/;

/** The line of a shortened output after which its excerpts follow. */
export const EXCERPTS_HEADING = '[failures in the whole output]';

interface Excerpt {
  /** What has failed. `other` may be an error that a passing test has logged, so it has its own limit and comes last. */
  readonly kind: 'test' | 'other';
  readonly lines: string[];
  chars: number;
}

/** Collects the lines that report failures and those around them, without passed tests and stack frames. */
export class FailureExcerpts {
  readonly #excerpts: Excerpt[] = [];
  readonly #chars = { test: 0, other: 0 };
  #preceding: string[] = [];
  /** How many further lines the last excerpt takes. */
  #remaining = 0;

  read({ kind, text }: OutputLine): void {
    if (kind === 'frame') return;
    if (kind === 'passed') {
      [this.#preceding, this.#remaining] = [[], 0];
      return;
    }
    if (kind !== 'noise' && TEST_HEADING.test(text.trimStart())) this.#open('test');
    else if (kind === 'failure' && this.#remaining === 0) this.#open('other');
    else if (kind === 'failure') this.#remaining = CONTEXT_LINES.after + 1;
    else if (this.#remaining === 0) this.#preceding = this.#preceding.slice(1 - CONTEXT_LINES.before);
    this.#add(text);
  }

  /** All excerpts, in the order of the output. */
  get text(): string {
    return this.#excerpts.flatMap(({ lines }) => lines).join('\n');
  }

  /** The excerpts of failed tests, or all if no such test has a message. The others may be what passing tests have logged. */
  get relevantText(): string {
    const tests = this.#excerpts.filter(({ kind, lines }) => kind === 'test' && lines.length > 1);
    return tests.flatMap(({ lines }) => lines).join('\n') || this.text;
  }

  /** The excerpts that fit in `maxChars`, each shortened to its share. Failed tests that have a message come first. */
  within(maxChars: number): string {
    const tests = new Set(this.#excerpts.filter(({ kind, lines }) => kind === 'test' && lines.length > 1));
    const share = Math.max(MIN_SHARE_CHARS, Math.floor(maxChars / ((tests.size || this.#excerpts.length) + 1)));
    const limit = this.text.length <= maxChars ? maxChars : share;
    const texts = [...new Set([...tests, ...this.#excerpts])].map(({ lines }) => excerptWithin(lines, limit));
    return shortened(texts.join('\n'), maxChars);
  }

  #open(kind: Excerpt['kind']): void {
    const preceding = this.#preceding.splice(0);
    this.#remaining = 0;
    if (this.#chars[kind] > MAX_CHARS.kind) return;
    this.#excerpts.push({ kind, lines: [], chars: 0 });
    this.#remaining = preceding.length + CONTEXT_LINES.after + 1;
    for (const text of preceding) this.#add(text);
  }

  #add(text: string): void {
    const excerpt = this.#excerpts.at(-1);
    if (excerpt === undefined || this.#remaining === 0) return void this.#preceding.push(text);
    const start = text.length > MAX_CHARS.line ? Math.max(0, indexOfFailure(text) - MAX_CHARS.line / 4) : 0;
    const line = copyString(text.slice(start, start + MAX_CHARS.line));
    excerpt.lines.push(line);
    excerpt.chars += line.length;
    this.#chars[excerpt.kind] += line.length;
    this.#remaining = excerpt.chars > MAX_CHARS.excerpt ? 0 : this.#remaining - 1;
  }
}

/** The text of an excerpt. If it is too long, the context before its first failure goes first, such as pytest's source code. */
function excerptWithin(lines: readonly string[], maxChars: number): string {
  const first =
    lines.join('\n').length > maxChars ? lines.findIndex((line) => indexOfFailure(line.trimStart()) >= 0) : 0;
  return shortened(lines.filter((line, at) => at >= first || TEST_HEADING.test(line.trimStart())).join('\n'), maxChars);
}

/** The excerpts of an output, which a shortened one has already. Returns the whole output if no line reports a failure. */
export function failingAssertions(output: string): string {
  const [, ...summaries] = output.split(`\n${EXCERPTS_HEADING}\n`);
  const [text, excerpts] = [summaries.at(-1) ?? output, new FailureExcerpts()];
  new OutputLineReader((line) => excerpts.read(line)).end(text);
  return withoutOutputReferences(excerpts.relevantText || (summaries.at(-1) ?? '')) || output;
}
