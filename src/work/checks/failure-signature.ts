import { withoutExitCode } from '#base/errors/reasons.ts';
import { withoutSequences } from '#base/values/terminal-sequences.ts';
import { MERGE_DIRECTORY_PATTERN } from '../worktree/checkout/directory-names.ts';

/** A failed verification. */
interface Failure {
  /** Why it failed, for example `"npm test" failed: exit code 1`. */
  readonly reason: string;
  /** The end of the command's standard output and standard error. */
  readonly output: string;
}

/**
 * True if `candidate` fails as `base` does, or shows only some of its failures; false if it has a new one. This is a
 * heuristic: it compares the lines that report failures, without what varies between runs. If there are none, it compares
 * the whole output. Takes linear time.
 */
export function failsAlike(base: Failure, candidate: Failure): boolean {
  // Some runners exit with the number of failures.
  if (withoutExitCode(base.reason) !== withoutExitCode(candidate.reason)) return false;
  const [before, after] = [relevantLines(base.output), relevantLines(candidate.output)];
  const failures = after.filter(reportsFailure);
  if (failures.length > 0) return isSubset(failures, before.filter(reportsFailure));
  if (base.reason !== candidate.reason || before.some(reportsFailure)) return false;
  return (after.length > 0 || before.length === 0) && isSubset(after, before);
}

/**
 * Whether `others` has each of `lines`, after normalization. Repetitions count: a second identical error in a file
 * differs from the first only by its line number.
 */
function isSubset(lines: readonly string[], others: readonly string[]): boolean {
  const counts = new Map<string, number>();
  for (const line of others.map(normalize)) counts.set(line, (counts.get(line) ?? 0) + 1);
  return lines.map(normalize).every((line) => {
    const count = counts.get(line) ?? 0;
    counts.set(line, count - 1);
    return count > 0;
  });
}

/** Bounds the time that the patterns below take for one line. */
const MAX_LINE_LENGTH = 400;

/** The path of a checkout of the merge queue. */
const CHECKOUT = new RegExp(String.raw`(?<![^\s'"(=])[^\s'"(=]*/${MERGE_DIRECTORY_PATTERN}`, 'g');

/** The lines that may say something about a failure. */
function relevantLines(output: string): readonly string[] {
  return output
    .split(/[\r\n]/)
    .map((line) => withoutSequences(line.slice(0, 4 * MAX_LINE_LENGTH)).trim())
    .map((line) => line.replace(CHECKOUT, '<checkout>').slice(0, MAX_LINE_LENGTH))
    .filter((line) => line !== '' && !IRRELEVANT.some((pattern) => pattern.test(line)));
}

/** Passed, skipped and announced tests, whose names may contain any word. */
const PASSED: readonly RegExp[] = [
  /^(?:ok\b|[\u2713\u2714\u221a\u2193\u25b6]|PASS(?:ED)?\b|--- (?:PASS|SKIP)|=== (?:RUN|PAUSE|CONT)|# Subtest:)/,
  /\.\.\. (?:ok|OK|ignored|skipped)\b|\s(?:PASSED|SKIPPED|XFAIL)\b/,
  // The directives of TAP, which are case-insensitive.
  /# (?:todo|skip)\b/i,
];

const STACK_FRAME = /^at .*(?::\d+|<anonymous>)\)?(?: \{)?$/;

const IRRELEVANT: readonly RegExp[] = [
  ...PASSED,
  // Totals and progress.
  /^(?:#|\u2139) \w+ [\d.]+$|^1\.\.\d+$|^(?:Ran|running|Found) \d+ |^FAILED \(\w+=\d|^[.FEsx]+$/,
  /^(?:Tests|Test Files|Test Suites):? +\d|^test result: |^\u276f .*\(\d+ tests?\b|Failed (?:Tests|Suites) \d/,
  /^\W*\d+ (?:\w+ )?(?:passed|passing|failed|failing|errors?|problems?)\b|^error: '\d+ subtests? failed'/,
  // Stack frames, excerpts of source code, and the commands that npm echoes.
  STACK_FRAME,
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

function reportsFailure(line: string): boolean {
  return !WRAPPER.test(line) && FAILURE.some((pattern) => pattern.test(line));
}

/**
 * How many lines around a failure are kept. Some runners print the assertion before the error, and most print the
 * values after it.
 */
const CONTEXT_LINES = { before: 3, after: 20 } as const;

/**
 * Extracts the lines that report failures, with the assertions and values around them, but without passed tests and
 * stack frames. Returns the whole output if no line reports a failure. Takes linear time.
 */
export function failingAssertions(output: string): string {
  const kept: string[] = [];
  let preceding: string[] = [];
  let remaining = 0;
  for (const line of withoutSequences(output).split(/[\r\n]/)) {
    const text = line.trim().slice(0, MAX_LINE_LENGTH);
    const matches = (pattern: RegExp): boolean => pattern.test(text);
    if (text === '' || matches(STACK_FRAME)) continue;
    // `ok(value)` is an assertion, and `ok: true` a value.
    if (PASSED.some(matches) && !matches(/^ok\S/)) [preceding, remaining] = [[], 0];
    else if (!IRRELEVANT.some(matches) && reportsFailure(text)) {
      kept.push(...preceding, line);
      [preceding, remaining] = [[], CONTEXT_LINES.after];
    } else if (remaining > 0) {
      kept.push(line);
      remaining -= 1;
    } else preceding = [...preceding, line].slice(-CONTEXT_LINES.before);
  }
  return kept.length === 0 ? output : kept.join('\n');
}

/** What varies between two runs with the same failure. Other numbers stay: `case 1` and `case 2` are different tests. */
const VARIABLE: readonly (readonly [RegExp, string])[] = [
  // Temporary directories.
  [/(?:\/private)?(?:\/var\/folders\/[^/\s]+\/[^/\s]+\/T|(?:\/var)?\/tmp)\/[^/\s'":)]+/g, '<temporary>'],
  // Timestamps and durations.
  [/\d{4}[-/]\d\d[-/]\d\d(?:[T ]\d\d[:_]\d\d[:_]\d\d(?:[.,_]\d+)?Z?)?|\b\d\d:\d\d:\d\d(?:[.,]\d+)?/g, '<time>'],
  [/[([]?\b\d+(?:\.\d+)? ?(?:[mn\u00b5]?s|sec(?:onds?)?|min)\b[)\]]?|\[ *\d+%\]/g, ''],
  // Ordinal numbers of tests.
  [/^(not ok) \d+|^\d+\)|\[\d+\/\d+\]/g, '$1'],
  // Positions, ports, and ids of processes and threads.
  [/(?<=\S):\d+\b|\(\d+,\d+\)|\bline \d+|^\d+:\d+/g, ''],
  [/\b(pid|process|port)[ =:]+\d+|(?<=\w)\[\d+\]:|(?<=') \(\d+\)/gi, '$1'],
  // Addresses, hashes and UUIDs.
  [/\b0x[\da-f]{6,}\b|\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b|\b[\da-f]{12,}\b/gi, '<id>'],
  // Counts.
  [
    /(?<!(?:[Tt]est|[Cc]ase|[Cc]heck|[Ss]tep) #?)\b\d+ (?:(?:of|out of) \d+ )?(?:previous )?(test|check|error|warning|failure|failed|passed|target)s?\b/g,
    '$1',
  ],
  [/\s+/g, ' '],
];

function normalize(line: string): string {
  return VARIABLE.reduce((text, [pattern, replacement]) => text.replace(pattern, replacement), line).trim();
}
