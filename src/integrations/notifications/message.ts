import { plain } from '#base/shell/plain-text.ts';
import { shortened } from '#base/values/text.ts';
import type { AccountHold } from '#domain/commands/command.ts';
import { BASE_FAILS } from '#domain/queue/queue-record.ts';
import type { FollowStatus } from '#domain/run/follow.ts';
import type { RunState } from '#domain/run/run.ts';
import { holdWords } from '#swarm/client/account-holds.ts';

/** How the host of a run exited. `failed`: with an error, which is the summary. */
export interface RunEnd {
  readonly state: RunState | 'failed';
  readonly summary: string;
}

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
  | ({ readonly type: 'pull-request'; readonly summary: string } & Pick<FollowStatus, 'head' | 'state' | 'url'>)
  | ({ readonly type: 'run-ended' } & RunEnd);

/** Not escaped for any destination. */
export interface Message {
  readonly title: string;
  /** One line per event, up to a limit. */
  readonly text: string;
  readonly events: readonly Notification[];
}

const MAX_LINES = 5;

const END_TEXTS: Readonly<Record<RunEnd['state'], string>> = {
  finished: 'run finished',
  'needs-review': 'run stopped and needs review',
  interrupted: 'run was interrupted',
  cancelled: 'run was cancelled',
  failed: 'run failed',
  running: 'run continues in another process',
};

/** `now`: wall clock in ms. */
export function messageFor(run: string, events: readonly Notification[], now: number): Message {
  const lines = events.map((event) => {
    if (event.type === 'account-waits') return holdWords(event, now);
    if (event.type === 'base-fails') return `${BASE_FAILS}: ${plain(event.reason)}`;
    if (event.type === 'pull-request')
      return `pull request ${plain(event.url.split('/').at(-1) ?? '')}: ${event.summary}`;
    if (event.type === 'run-ended') return `${END_TEXTS[event.state]}: ${plain(event.summary)}`;
    return `${plain(event.task)} needs review: ${plain(event.reason)}`;
  });
  const omitted = lines.length - MAX_LINES;
  // The end of the run is the last event, and is always included.
  const shown = omitted > 0 ? [...lines.slice(0, MAX_LINES - 1), `… ${omitted} more`, ...lines.slice(-1)] : lines;
  return { title: `raft-manager: ${plain(run)}`, text: shown.join('\n'), events };
}

/** Discord's limit, the lowest among chat services. Counted in UTF-16 code units, which are never fewer than characters. */
const MAX_TEXT_CHARS = 2_000;
const MAX_TITLE_CHARS = 250;

/**
 * The body of a webhook request. `title` and `text` cannot mention anyone, and `text` cannot add formatting or links;
 * `events` is data for programs, and is unchanged.
 *
 * A URL does not identify the service behind it, and services disagree on escapes: Slack has no backslash escape, and
 * others show its entities literally. All of them have code spans.
 */
export function forWebhook({ events, text, title }: Message): Message {
  const lines = text.split('\n');
  // Less two backticks and a line break.
  const limit = Math.floor(MAX_TEXT_CHARS / lines.length) - 3;
  const escaped = lines.map((line) => {
    const inert = shortened(withoutTriggers(line.trim()), limit);
    return isProse(inert) ? inert : `\`${inert}\``;
  });
  return { title: shortened(withoutTriggers(title), MAX_TITLE_CHARS), text: escaped.join('\n'), events };
}

/**
 * Disables what ends a code span or acts inside one: Slack's `<!channel>` and `<URL|label>`, also as entities,
 * `@everyone`, and URLs, which are unfurled.
 */
function withoutTriggers(line: string): string {
  return line
    .replaceAll('`', "'")
    .replaceAll('<', '‹')
    .replaceAll('>', '›')
    .replace(/@(?=\S)|&(?=#?\w+;)|:(?=\/\/)|\](?=\()/g, '$&\u200B');
}

/** Whether a line has only words, numbers and punctuation that no service interprets. */
function isProse(line: string): boolean {
  const rest = line.replace(/[.:](?= |$)|(?<=\d)[.:](?=\d)|(?<= )\$(?=\d)/g, '');
  return /^[\p{L}\p{N}…][\p{L}\p{M}\p{N} ,;'"()%?!…-]*$/u.test(rest) && !/^\d+[.)] |^[.:]/.test(line);
}
