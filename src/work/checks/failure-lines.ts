/** Tells what each line of a command's output says about a failure, whichever program has printed it. */
import { LineSplitter } from './test-results/lines.ts';

/** A line that is not blank. `frame` is a stack frame, and `noise` may differ between two runs with the same failure. */
export interface OutputLine {
  readonly kind: 'failure' | 'passed' | 'frame' | 'noise' | 'other';
  readonly text: string;
}

/** Splits a stream into classified lines. A very long line arrives in parts, which bounds the time that a pattern takes. */
export class OutputLineReader {
  readonly #lines: LineSplitter;

  constructor(onLine: (line: OutputLine) => void) {
    this.#lines = new LineSplitter((text) => text === '' || onLine({ kind: kindOf(text.trimStart()), text }), 'wrap');
  }

  write(text: string): void {
    this.#lines.write(text.replaceAll('\r', '\n'));
  }

  end(text = ''): void {
    this.write(`${text}\n`);
  }
}

/** Passed, skipped and announced tests, whose names may contain any word. */
const PASSED: readonly RegExp[] = [
  /^(?:ok\b|[\u2713\u2714\u221a\u2193\u25b6]|PASS(?:ED)?\b|--- (?:PASS|SKIP)|=== (?:RUN|PAUSE|CONT)|# Subtest:)/,
  /\.\.\. (?:ok|OK|ignored|skipped)\b|\s(?:PASSED|SKIPPED|XFAIL)\b/,
  // The directives of TAP, which are case-insensitive.
  /# (?:todo|skip)\b/i,
];

/** A frame of V8. The TAP reporter of node:test omits the "at". */
const STACK_FRAME = /^at .*(?::\d+|<anonymous>)\)?(?: \{)?$|^(?:[\w.<> ]+ \()?node:[\w/]+:\d+:\d+\)?$/;

const NOISE: readonly RegExp[] = [
  // Totals and progress.
  /^(?:#|\u2139) \w+ [\d.]+$|^1\.\.\d+$|^(?:Ran|running|Found) \d+ |^FAILED \(\w+=\d|^[.FEsx]+$/,
  /^(?:Tests|Test Files|Test Suites):? +\d|^test result: |^\u276f .*\(\d+ tests?\b|Failed (?:Tests|Suites) \d/,
  /^\W*\d+ (?:\w+ )?(?:passed|passing|failed|failing|errors?|problems?)\b|^error: '\d+ subtests? failed'/,
  // Python's stack frames, excerpts of source code, and the commands that npm echoes.
  /^File ".*", line \d|^>? ?\d+ ?\||^> /,
];

const FAILURE: readonly RegExp[] = [
  /^(?:not ok\b|[\u2715\u2716\u2717\u2718\u00d7\u25cf] |\d+\) |E {3}|panic:)/,
  /\b(?:fail(?:s|ed|ure)?|error|fatal|panicked)\b(?![./-]\w)/i,
  /\w(?:Error|Exception)(?::| \[|$)/,
  /\bnot found\b|No such file or directory|Permission denied|Segmentation fault/,
];

/** What npm, pnpm, yarn and make print after any failure. */
const WRAPPER = /^npm (?:error|ERR!)|ELIFECYCLE|^error Command failed|^make(?:\[\d+\])?: \*\*\*/;

/** The position at which `line` reports a failure, or -1. */
export function indexOfFailure(line: string): number {
  const pattern = WRAPPER.test(line) ? undefined : FAILURE.find((one) => one.test(line));
  return pattern === undefined ? -1 : line.search(pattern);
}

function kindOf(line: string): OutputLine['kind'] {
  const matches = (pattern: RegExp): boolean => pattern.test(line);
  if (matches(STACK_FRAME)) return 'frame';
  // `ok(value)` is an assertion, and `ok: true` a value.
  if (PASSED.some(matches)) return matches(/^ok\S/) ? 'noise' : 'passed';
  if (NOISE.some(matches)) return 'noise';
  return indexOfFailure(line) === -1 ? 'other' : 'failure';
}
