/**
 * Reads the Test Anything Protocol, as node:test, vitest, mocha, tape and bats write it. https://testanything.org
 *
 * tap-parser parses each line, and this file finds where streams begin and end among other output. The library's own reader of
 * streams expects only one, and keeps all of its tests and comments in memory.
 */

import { lineType, type ParsedLine, Parser, Result } from 'tap-parser';
import { type Format, type FormatContext, Outline } from './format.ts';
import { isFileWithoutTests } from './node-test.ts';
import { Tally, type TestStatus } from './results.ts';

/** A `#` that starts no directive. bats and tape do not escape it, and tap-parser would then miss a directive after it. */
const LITERAL_HASH = /(?<= )#(?! *(?:skip|todo|time=))/gi;

/** `Result` asks a parser for the names of the enclosing suites. This one has none, because `Outline` keeps them. */
const TOP_LEVEL = new Parser();

interface Point {
  readonly indent: number;
  readonly title: string;
  readonly name: string;
  readonly status: TestStatus;
  isSuite: boolean;
}

export class TapFormat implements Format {
  readonly #context: FormatContext;
  /** What was wrong with the first incomplete stream; undefined if all were complete. */
  error: string | undefined;
  #tally = new Tally();
  #outline = new Outline();
  /** The last test point, whose YAML block may still follow. */
  #point: Point | undefined;
  /** The line that ends the current YAML block. */
  #yamlEnd: string | undefined;
  #planned: number | undefined;
  /** The number of test points that are not indented. */
  #points = 0;
  #hasVersion = false;
  #isNode = false;

  constructor(context: FormatContext) {
    this.#context = context;
  }

  read(line: string): boolean {
    if (this.#readYaml(line)) return true;
    this.#addPoint();
    // After a leading plan, subtests of the last test point may follow it.
    if (this.#planned === this.#points && !/^[ }]/.test(line)) this.end();
    const parsed = parseLine(line);
    if (parsed === null) return false;
    const [type, match] = parsed;
    const indent = line.search(/\S/);
    if (type === 'testPoint') this.#readPoint(match, indent);
    else if (type === 'subtest') this.#outline.open(indent, match[1]?.replaceAll(/\\([\\#])/g, '$1') ?? '');
    else if (indent === 0) this.#readStreamLine(parsed);
    return false;
  }

  end(): void {
    this.#addPoint();
    const isComplete = this.#planned === this.#points;
    if (this.#planned !== undefined && !isComplete) {
      this.error ??= `it plans ${this.#planned} tests but has ${this.#points}`;
    } else if (!isComplete && (this.#hasVersion || this.#points > 0)) this.error ??= 'it has no plan, such as "1..3"';
    // Any program may print "ok", so a stream counts only with a header or a plan that fits.
    if (isComplete || this.#hasVersion) this.#context.emit(this.#isNode ? 'node:test' : 'TAP', this.#tally);
    this.#tally = new Tally();
    this.#outline = new Outline();
    this.#planned = undefined;
    this.#points = 0;
    this.#hasVersion = false;
    this.#isNode = false;
  }

  #readYaml(line: string): boolean {
    if (this.#yamlEnd === undefined) {
      if (this.#point === undefined || !/^ +---$/.test(line)) return false;
      this.#yamlEnd = line.replace('---', '...');
      return true;
    }
    const indent = this.#yamlEnd.slice(0, -3);
    const isInside = line === '' || line.startsWith(indent);
    if (line === this.#yamlEnd || !isInside) this.#yamlEnd = undefined;
    if (line.startsWith(`${indent}duration_ms: `)) this.#isNode = true;
    if (line === `${indent}type: 'suite'` && this.#point !== undefined) this.#point.isSuite = true;
    return isInside;
  }

  /** Reads a line that concerns the whole stream. */
  #readStreamLine([type, match]: ParsedLine): void {
    if (type === 'plan' && match[1] === '1') this.#readPlan(Number(match[2]));
    else if (type === 'bailout') this.error ??= `the run was aborted: ${match[0].trim()}`;
    else if (type === 'version') {
      this.end();
      this.#hasVersion = true;
    }
  }

  #readPlan(planned: number): void {
    if (this.#planned !== undefined) this.end();
    // Without a header, a plan that does not fit the lines before it starts a new stream.
    if (!this.#hasVersion && this.#points > 0 && this.#points !== planned) this.end();
    this.#planned = planned;
    if (this.#points > 0) this.end();
  }

  #readPoint(match: RegExpMatchArray, indent: number): void {
    const { id, name, ok, skip, time, todo } = new Result(match, TOP_LEVEL);
    if (indent === 0) this.#count(id);
    else if (!this.#hasVersion && this.#planned === undefined) return;
    const isSkipped = skip !== false || todo !== false;
    // vitest opens a suite with a brace after a directive. Without one, the brace is the end of a title.
    const opensBlock = match[0].endsWith(' {\n') && (isSkipped || time !== null);
    const title = name || `test ${id || this.#points}`;
    const outcome = ok ? 'passed' : 'failed';
    const status = isSkipped ? 'skipped' : outcome;
    this.#point = { indent, title, name: this.#outline.nameOf(indent, title), status, isSuite: opensBlock };
    if (opensBlock) this.#outline.open(indent, title);
    else this.#outline.close(indent);
  }

  /**
   * Counts a test point that is not indented. Text before a stream may look like a test point, so number 1 starts a new
   * stream unless a header or a plan has started one.
   */
  #count(number: number): void {
    if (number === 1 && this.#points > 0 && !this.#hasVersion && this.#planned === undefined) this.end();
    this.#points += 1;
  }

  #addPoint(): void {
    const point = this.#point;
    this.#point = undefined;
    if (point === undefined || point.isSuite) return;
    const mayBeFile = this.#isNode && point.indent === 0 && point.status === 'passed';
    if (!mayBeFile || !isFileWithoutTests(point.title, this.#context.checkout))
      this.#tally.add(point.status, point.name);
  }
}

/** The type and the parts of a line of TAP, whatever its indentation. Null for other text. */
function parseLine(line: string): ParsedLine | null {
  // go test prints "ok", a tab and a package.
  if (line.includes('\t')) return null;
  // The patterns of tap-parser match no line that has one of Unicode's line separators.
  const text = line.trimStart().replaceAll(/[\u2028\u2029]/g, ' ');
  return lineType(`${/^(?:not )?ok /.test(text) ? text.replaceAll(LITERAL_HASH, '\\#') : text}\n`);
}
