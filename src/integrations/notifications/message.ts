import { plain } from '../../shell/plain-text.ts';
import { accountNames, holdWords } from '../../swarm/client/account-holds.ts';
import type { AccountHold } from '../../tasks/command.ts';
import { BASE_FAILS } from '../../tasks/queue-record.ts';

/** An event that may require action from the user. */
export type Notification =
  | {
      readonly type: 'task-waits';
      readonly task: string;
      readonly title: string;
      readonly code: string | null;
      readonly reason: string;
    }
  | ({ readonly type: 'account-waits'; readonly account: string } & AccountHold)
  /** The result of the run fails `verify` without any new work. */
  | { readonly type: 'base-fails'; readonly reason: string }
  | { readonly type: 'run-ended'; readonly summary: string };

/** The body of a webhook request. */
export interface Message {
  readonly title: string;
  /** One line per event, up to a limit. */
  readonly text: string;
  readonly events: readonly Notification[];
}

const MAX_LINES = 5;

/** `now`: wall clock in ms. */
export function messageFor(run: string, events: readonly Notification[], now: number): Message {
  const nameOf = accountNames(events.flatMap((event) => (event.type === 'account-waits' ? event.account : [])));
  const lines = events.map((event) => {
    if (event.type === 'account-waits') return holdWords(nameOf(event.account), event, now);
    if (event.type === 'base-fails') return `${BASE_FAILS}: ${plain(event.reason)}`;
    if (event.type === 'run-ended') return `run finished: ${event.summary}`;
    return `${event.task} needs review: ${plain(event.reason)}`;
  });
  const omitted = lines.length - MAX_LINES;
  // The end of the run is the last event, and is always included.
  const shown = omitted > 0 ? [...lines.slice(0, MAX_LINES - 1), `… ${omitted} more`, ...lines.slice(-1)] : lines;
  return { title: `raft-manager: ${run}`, text: shown.join('\n'), events };
}
