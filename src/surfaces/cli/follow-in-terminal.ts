/** Connects the follower of a pull request to this process: its signals, terminal and exit code. */

import { plain } from '#base/shell/plain-text.ts';
import type { FollowStatus } from '#domain/run/follow.ts';
import type { FollowHost } from '#runs/follow/start.ts';
import type { RunEvent } from '#runs/record/events.ts';
import { followSummary } from '#views/follow.ts';
import { EXIT, Interrupts } from './exit.ts';
import { printLine } from './reach.ts';
import { LogFilter } from './view/log-filter.ts';
import { openRunDisplay, type RunDisplay } from './view/run-display.ts';

/** Calls `follow` with this process as the host, and prints a line for each change. Exit code 1 unless it was merged. */
export async function followInTerminal(
  follow: (host: FollowHost) => Promise<FollowStatus>,
  { json, verbose }: { readonly json?: boolean; readonly verbose?: true },
): Promise<FollowStatus> {
  const quiet = json === true;
  const filter = new LogFilter(verbose ? 'all' : 'events');
  const interrupts = new Interrupts();
  let display: RunDisplay | undefined;
  const shown = new Map<string, string>();
  const onEvent = (event: RunEvent): void => {
    const origin = { swarm: 'repair', startedAt: Date.now(), withDefaultRetries: new Set<string>() };
    display ??= openRunDisplay({ ...origin, filter, quiet, fetchStatus: async () => undefined });
    display.onEvent(event);
    if (event.type === 'stopped') display = undefined;
  };
  const onStatus = (status: FollowStatus): void => {
    const { head, reason, state, url } = status;
    const line = plain(`${head.slice(0, 8)} ${followSummary(status)}${reason && `; ${reason}`}`);
    if (quiet || (state !== 'following' && shown.size < 2) || line === shown.get(url)) return;
    if (!shown.has(url) && state === 'following')
      printLine(`following ${plain(url)} until it is merged or closed; Ctrl-C stops`);
    printLine(`${shown.set(url, line).size > 1 ? `#${plain(url.replace(/.*\//, ''))} ` : ''}${line}`);
  };
  try {
    const status = await follow({
      signal: interrupts.signal,
      haltSignal: new AbortController().signal,
      onEvent,
      onStatus,
    });
    if (status.state !== 'merged') process.exitCode = EXIT.failed;
    return status;
  } finally {
    display?.close();
    interrupts.close();
  }
}
