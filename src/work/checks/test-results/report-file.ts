/** Reads one report file, in JUnit XML, TAP or the JSON of jest. */

import { createReadStream } from 'node:fs';
import { TextDecoder } from 'node:util';
import { encodingOf } from '#base/shell/encoding.ts';
import type { Checkout } from './checkout.ts';
import { parseJestReport } from './jest-json.ts';
import { JunitReader } from './junit.ts';
import { LineSplitter } from './lines.ts';
import { Tally, type TestRun } from './results.ts';
import { TapFormat } from './tap.ts';

interface ReportReader {
  readonly format: string;
  write(text: string): void;
  end(): TestRun;
}

/**
 * Reads the tests in a report file. Its content decides the format.
 *
 * @throws SyntaxError if the file is malformed, and the errors of reading a file.
 */
export async function readReportFile(
  path: string,
  checkout: Checkout,
  signal?: AbortSignal,
): Promise<{ readonly format: string; readonly run: TestRun }> {
  let decoder: TextDecoder | undefined;
  let reader: ReportReader | undefined;
  for await (const chunk of createReadStream(path, { signal })) {
    decoder ??= new TextDecoder(encodingOf(chunk));
    const text = decoder.decode(chunk, { stream: true });
    if (reader === undefined && text.trim() === '') continue;
    reader ??= openReader(text.trimStart(), checkout);
    reader.write(text);
  }
  if (reader === undefined) throw new SyntaxError('the file is empty');
  return { format: reader.format, run: reader.end() };
}

/** The reader for a report that begins with `start`. */
function openReader(start: string, checkout: Checkout): ReportReader {
  if (start.startsWith('<')) return new JunitReader(checkout);
  if (!start.startsWith('{"numFailedTestSuites"')) return tapReader(checkout);
  const parts: string[] = [];
  return {
    format: 'jest',
    write: (text) => void parts.push(text),
    end: () => parseJestReport(parts.join(''), checkout),
  };
}

function tapReader(checkout: Checkout): ReportReader {
  let tally: Tally | undefined;
  const emit = (_: string, run: TestRun): void => {
    tally ??= new Tally();
    tally.addAll(run);
  };
  const format = new TapFormat({ checkout, dropsBlankLines: false, emit });
  const lines = new LineSplitter((line) => format.read(checkout.relative(line)));
  return {
    format: 'TAP',
    write: (text) => lines.write(text),
    end: () => {
      lines.end();
      format.end();
      if (format.error !== undefined) throw new SyntaxError(`invalid TAP: ${format.error}`);
      if (tally === undefined) throw new SyntaxError('it is neither JUnit XML nor TAP');
      return tally;
    },
  };
}
