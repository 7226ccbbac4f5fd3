import { setTimeout as delay } from 'node:timers/promises';
import type { Command } from 'commander';
import { plain } from '#base/shell/plain-text.ts';
import type { LogLine } from '#swarm/port.ts';
import { parseInteger, type ReachOptions, withReach } from '../../options.ts';
import { printResult, withSwarm } from '../../reach.ts';
import { printRawLog } from './log-raw.ts';

/** Prints the replicated log. */
export function defineLog(command: Command): void {
  command
    .option('--from <index>', 'first index to print', parseInteger(1, Number.MAX_SAFE_INTEGER), 1)
    .option('--limit <n>', 'maximum number of entries', parseInteger(1, Number.MAX_SAFE_INTEGER))
    .option(
      '--raw <source>',
      'read the log from disk; specify a directory, a segment file or an instance of this project',
    )
    .option('--follow', 'keep printing new entries until Ctrl-C')
    .addHelpText(
      'after',
      `
--raw is read-only, and also works on a corrupt log or that of a running node.
It prints every record with its offset, and shows where a torn tail or
corruption starts. Exit code 1: the log is corrupt.`,
    );
  withReach(
    command,
    'raft-manager log --follow --json',
    'raft-manager log --raw raft-manager-1',
    'raft-manager log --raw .git/.raft-manager/swarm/nodes/raft-manager-1/wal/00000001.wal --json',
  ).action((options: LogOptions) =>
    options.raw === undefined ? printLog(options) : printRawLog(options.raw, options),
  );
}

const PAGE = 1_000;
const POLL_MS = 200;
/** Limit for a command's JSON in text output; `--json` prints all of it. */
const MAX_SHOWN_CHARS = 160;

async function printLog(options: LogOptions): Promise<void> {
  await withSwarm(options, async (client) => {
    const ask = async (from: number, limit: number): Promise<readonly LogLine[]> =>
      (await client.query({ kind: 'log', from, limit })).lines;
    for await (const line of linesFrom(ask, options)) printResult(options, line, () => [readable(line)]);
  });
}

/** Yields each line once. The instance starts at its first retained entry, which may be well after `from`. */
export async function* linesFrom(
  ask: (from: number, limit: number) => Promise<readonly LogLine[]>,
  { follow, from, limit = Number.POSITIVE_INFINITY }: Pick<LogOptions, 'follow' | 'from' | 'limit'>,
): AsyncGenerator<LogLine> {
  let next = from;
  for (let left = limit; left > 0;) {
    const lines = await ask(next, Math.min(left, PAGE));
    yield* lines;
    left -= lines.length;
    const last = lines.at(-1);
    if (last !== undefined) next = last.index + 1;
    else if (follow) await delay(POLL_MS);
    else return;
  }
}

function readable({ index, term, kind, at, command }: LogLine): string {
  const time = at === null ? '-'.padEnd(24) : new Date(at).toISOString();
  if (kind !== 'command') return `${index}\t${term}\t${time}\t${kind}`;
  const { kind: name = 'unreadable', ...rest } = (command ?? {}) as { readonly kind?: string };
  const details = JSON.stringify(rest);
  const shown = details.length > MAX_SHOWN_CHARS ? `${details.slice(0, MAX_SHOWN_CHARS)}…` : details;
  return `${index}\t${term}\t${time}\t${plain(name)} ${plain(shown)}`;
}

interface LogOptions extends ReachOptions {
  readonly from: number;
  readonly limit?: number;
  readonly follow?: true;
  readonly raw?: string;
}
