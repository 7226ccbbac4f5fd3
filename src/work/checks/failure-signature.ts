/** Compares the failures of two runs of a command. */
import { withoutExitCode } from '#base/errors/reasons.ts';
import { MIB } from '#base/limits/units.ts';
import type { Failure, FailureSignature } from '#domain/queue/merge-policy.ts';
import { MERGE_DIRECTORY_PATTERN } from '../worktree/checkout/directory-names.ts';
import { type OutputLine, OutputLineReader } from './failure-lines.ts';
import { copyString } from './test-results/lines.ts';

/** A failed run. Without `whole`, only its `output` is compared. */
type FailedRun = Pick<Failure, 'output' | 'reason' | 'whole'>;

/**
 * True if `candidate` fails as `base` does, or shows only some of its failures; false if it has a new one. This is a
 * heuristic: it compares the lines that report failures, without what varies between runs. If there are none, it compares
 * the whole output. Takes linear time.
 */
export function failsAlike(base: FailedRun, candidate: FailedRun): boolean {
  const [known, reason] = [base.whole?.reason ?? base.reason, candidate.whole?.reason ?? candidate.reason];
  // Some runners exit with the number of failures.
  if (withoutExitCode(known) !== withoutExitCode(reason)) return false;
  const [before, after] = [signatureOf(base), signatureOf(candidate)];
  if (after.isPartial || after.kind !== before.kind || addedLines(before, after).length > 0) return false;
  if (after.kind === 'failure') return true;
  return known === reason && (after.lines.size > 0 || before.lines.size === 0);
}

/** How many lines with failures of `base` a `candidate` lacks that otherwise fails alike. */
export function countFixedFailures(base: FailedRun, candidate: FailedRun): number {
  const { lines } = signatureOf(candidate);
  let fixed = 0;
  for (const [line, count] of signatureOf(base).lines) fixed += Math.max(0, count - (lines.get(line) ?? 0));
  return fixed;
}

/** The normalized lines that report a failure of `candidate`, and that `base` lacks. */
export function newFailures(base: FailedRun, candidate: FailedRun): readonly string[] {
  const [before, after] = [signatureOf(base), signatureOf(candidate)];
  return after.kind === 'failure' && !before.isPartial ? addedLines(before, after) : [];
}

/**
 * The lines that `after` has more often than `before`. Repetitions count: a second identical error in a file differs from
 * the first only by its line number.
 */
function addedLines(before: FailureSignature, after: FailureSignature): readonly string[] {
  return [...after.lines].flatMap(([line, count]) => (count > (before.lines.get(line) ?? 0) ? line : []));
}

function signatureOf({ output, whole }: FailedRun): FailureSignature {
  if (whole !== undefined) return whole.signature;
  const builder = new SignatureBuilder();
  new OutputLineReader((line) => builder.read(line)).end(output);
  return builder.signature;
}

/** The total length of the distinct lines in a signature. */
const MAX_SIGNATURE_CHARS = 2 * MIB;

/** Builds the signature of an output from its lines. */
export class SignatureBuilder {
  #kind: FailureSignature['kind'] = 'other';
  #lines = new Map<string, number>();
  #chars = 0;

  read({ kind, text }: OutputLine): void {
    if (kind === 'failure' && this.#kind === 'other') [this.#kind, this.#lines, this.#chars] = [kind, new Map(), 0];
    if (kind !== this.#kind || this.#chars > MAX_SIGNATURE_CHARS) return;
    const line = normalize(text.trimStart());
    const count = this.#lines.get(line) ?? 0;
    if (count === 0) this.#chars += line.length;
    this.#lines.set(count === 0 ? copyString(line) : line, count + 1);
  }

  get signature(): FailureSignature {
    return { kind: this.#kind, lines: this.#lines, isPartial: this.#chars > MAX_SIGNATURE_CHARS };
  }
}

/** The path of a checkout of the merge queue. */
const CHECKOUT = new RegExp(String.raw`(?<![^\s'"(=])[^\s'"(=]*/${MERGE_DIRECTORY_PATTERN}`, 'g');

/** Matches positions in a file, and ports. */
const POSITIONS = /(?<=\S):\d+\b|\(\d+,\d+\)|\bline \d+|^\d+:\d+/g;

/** What varies between two runs with the same failure. Other numbers stay: `case 1` and `case 2` are different tests. */
const VARIABLE: readonly (readonly [RegExp, string])[] = [
  [CHECKOUT, '<checkout>'],
  // Temporary directories.
  [/(?:\/private)?(?:\/var\/folders\/[^/\s]+\/[^/\s]+\/T|(?:\/var)?\/tmp)\/[^/\s'":)]+/g, '<temporary>'],
  // Timestamps and durations.
  [/\d{4}[-/]\d\d[-/]\d\d(?:[T ]\d\d[:_]\d\d[:_]\d\d(?:[.,_]\d+)?Z?)?|\b\d\d:\d\d:\d\d(?:[.,]\d+)?/g, '<time>'],
  [/[([]?\b\d+(?:\.\d+)? ?(?:[mn\u00b5]?s|sec(?:onds?)?|min)\b[)\]]?|\[ *\d+%\]/g, ''],
  // Ordinal numbers of tests.
  [/^(not ok) \d+|^\d+\)|\[\d+\/\d+\]/g, '$1'],
  [POSITIONS, ''],
  // Ids of processes and threads.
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

/** The lines of a signature for a reader: each with its positions, if `output` still has that line. */
export function withPositions(lines: Iterable<string>, output: string): readonly string[] {
  const rules = VARIABLE.filter(([pattern]) => pattern !== POSITIONS);
  const printed = new Map<string, string>();
  new OutputLineReader(({ text }) => {
    const line = normalize(text.trimStart());
    if (!printed.has(line)) printed.set(line, normalize(text.trimStart(), rules));
  }).end(output);
  return [...lines].map((line) => printed.get(line) ?? line);
}

function normalize(line: string, rules = VARIABLE): string {
  return rules.reduce((text, [pattern, replacement]) => text.replace(pattern, replacement), line).trim();
}
