/** Reads JUnit XML. The format has no single schema; this reads the `testcase` elements that all of its dialects share. */

import { parser } from 'sax';
import type { Checkout } from './checkout.ts';
import { isFileWithoutTests } from './node-test.ts';
import { SEPARATOR, Tally, type TestRun, type TestStatus } from './results.ts';

/** The default of 64 KiB rejects a long failure message, which runners put in an attribute. */
const MAX_TOKEN_CHARS = 16 * 1024 * 1024;
const MAX_DEPTH = 100;
/** A reference to a control character or a lone surrogate. XML forbids it, but mocha writes it for the text of a failure. */
const FORBIDDEN_REFERENCE = /&#x(?:[0-8BCEF]|1[\dA-F]|D[89A-F][\dA-F]{2}|FFF[EF]);/g;

type Attributes = Readonly<Record<string, string | undefined>>;

/**
 * A streaming reader of one JUnit XML document. It does not expand entities that a document declares, or load anything
 * that it refers to.
 */
export class JunitReader {
  readonly format = 'JUnit XML';
  readonly #checkout: Checkout;
  readonly #parser = parser(true, { maxBufferLength: MAX_TOKEN_CHARS });
  readonly #tally = new Tally();
  /** The open elements, with the name of each that is a suite. */
  readonly #open: { readonly tag: string; readonly suite: string | undefined }[] = [];
  #test: { readonly attributes: Attributes; status: TestStatus } | undefined;
  #hasRoot = false;
  /** The start of a reference that the last part has ended with. */
  #pending = '';

  constructor(checkout: Checkout) {
    this.#checkout = checkout;
    this.#parser.onerror = ({ message }) => this.#fail(message.split('\n')[0] ?? '');
    this.#parser.onopentag = ({ name, attributes }) => this.#start(localName(name), attributes as Attributes);
    this.#parser.onclosetag = () => this.#finish();
  }

  /**
   * Parses the next part of the document.
   *
   * @throws SyntaxError with the line and the cause.
   */
  write(text: string): void {
    const all = this.#pending + text;
    this.#pending = /&[#\w]*$/.exec(all.slice(-'&#xFFFF'.length))?.[0] ?? '';
    this.#parser.write(all.slice(0, all.length - this.#pending.length).replaceAll(FORBIDDEN_REFERENCE, '\uFFFD'));
  }

  /**
   * Ends the document and returns its tests.
   *
   * @throws SyntaxError if the document is incomplete.
   */
  end(): TestRun {
    if (!this.#hasRoot) this.#fail('no <testsuites> or <testsuite> element');
    this.#parser.write(this.#pending).close();
    return this.#tally;
  }

  #fail(cause: string): never {
    throw new SyntaxError(`invalid JUnit XML in line ${this.#parser.line + 1}: ${cause}`);
  }

  #start(tag: string, attributes: Attributes): void {
    if (this.#open.length === 0 && tag !== 'testsuites' && tag !== 'testsuite') {
      this.#fail(`expected <testsuites> or <testsuite>, got <${tag}>`);
    }
    if (this.#open.length === MAX_DEPTH) this.#fail(`more than ${MAX_DEPTH} nested elements`);
    this.#hasRoot = true;
    this.#readStatus(tag, attributes);
    this.#open.push({ tag, suite: tag === 'testsuite' ? attributes.name : undefined });
  }

  #readStatus(tag: string, attributes: Attributes): void {
    if (tag === 'testcase') {
      // GoogleTest and CTest mark a skipped test with an attribute.
      const isSkipped = attributes.status === 'notrun' || attributes.status === 'disabled';
      this.#test = { attributes, status: isSkipped ? 'skipped' : 'passed' };
    } else if (this.#test !== undefined && this.#open.at(-1)?.tag === 'testcase') {
      if (tag === 'failure' || tag === 'error') this.#test.status = 'failed';
      else if (tag === 'skipped' && this.#test.status === 'passed') this.#test.status = 'skipped';
    }
  }

  #finish(): void {
    if (this.#open.pop()?.tag !== 'testcase' || this.#test === undefined) return;
    const { attributes, status } = this.#test;
    this.#test = undefined;
    const { classname = '', file = '', name = '' } = attributes;
    // node:test gives every test the class "test", and nests suites instead.
    const isNode = classname === 'test';
    if (isNode && status === 'passed' && isFileWithoutTests(this.#checkout.relative(name), this.#checkout)) return;
    const suites = isNode || classname === '' ? this.#open.map(({ suite = '' }) => suite) : [classname];
    const parts = [file, ...suites, name].map((part) => this.#checkout.relative(part).replaceAll(/\s+/g, ' ').trim());
    this.#tally.add(status, parts.filter((part, index) => part !== '' && part !== parts[index - 1]).join(SEPARATOR));
  }
}

function localName(name: string): string {
  return name.slice(name.indexOf(':') + 1);
}
