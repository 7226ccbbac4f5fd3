import { plain } from '#base/shell/plain-text.ts';
import { formatIssueUrl } from '#base/values/issue-source.ts';
import { present } from '#base/values/present.ts';
import { shortened } from '#base/values/text.ts';
import type { AccountHold } from '#domain/commands/command.ts';
import type { ItemJson } from '#domain/item/item.ts';
import { BASE_FAILS } from '#domain/queue/queue-record.ts';
import type { FollowStatus } from '#domain/run/follow.ts';
import type { RunState } from '#domain/run/run.ts';
import { holdWords } from '#swarm/client/account-holds.ts';
import { pullSummary } from '#views/follow.ts';
import { nameItem } from '#views/item-names.ts';

/** What an open item of a backlog asks the user. */
interface Question {
  /** The id of the item. */
  readonly item: string;
  readonly title: string;
  readonly text: string;
  /** The address of its issue. Absent for a ticket. */
  readonly url?: string;
}

/**
 * How the host of a run exited. `failed`: with an error, which is the summary. `not-started`: there is no run, because the planner
 * has found nothing to work on.
 */
export interface RunEnd {
  readonly state: RunState | 'failed' | 'not-started';
  readonly summary: string;
  /** Absent if there are none. */
  readonly questions?: readonly Question[];
  /** The addresses of the run's pull requests. Absent if there are none. */
  readonly pullRequests?: readonly string[];
  /** The pull requests of earlier nights that wait for a review. Absent if there are none. */
  readonly earlierPulls?: readonly Readonly<Record<'summary' | 'url', string>>[];
}

/** What a notification says of open pull requests. It lacks the reason, which may have the output of a hook. Undefined for none. */
export function toWaitingPulls(pulls: readonly FollowStatus[] = []): RunEnd['earlierPulls'] {
  return pulls.length === 0 ? undefined : pulls.map((pull) => ({ url: pull.url, summary: pullSummary(pull) }));
}

/** The questions of open items. Undefined if there are none. */
export function toQuestions(
  items: readonly Pick<ItemJson, 'id' | 'reason' | 'source' | 'title'>[],
): RunEnd['questions'] {
  const questions = items.flatMap(({ id: item, reason: text, source, title }) =>
    text === undefined ? [] : { item, title, text, ...present({ url: formatIssueUrl(source) }) },
  );
  return questions.length === 0 ? undefined : questions;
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
  /** One line per event, question and link, up to a limit. */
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
  'not-started': 'no run was started',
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
  const details = events.flatMap((event) => (event.type === 'run-ended' ? listDetails(event) : []));
  return { title: `raft-manager: ${plain(run)}`, text: [...shown, ...details].join('\n'), events };
}

/** The lines below the end of a run: its first questions and pull requests. Each link has a line of its own. */
function listDetails({ earlierPulls = [], pullRequests = [], questions = [] }: RunEnd): readonly string[] {
  const first = (entries: readonly (readonly string[])[]): readonly string[] => [
    ...entries.slice(0, MAX_LINES).flat(),
    ...(entries.length > MAX_LINES ? [`… ${entries.length - MAX_LINES} more`] : []),
  ];
  const asked = questions.map(({ item, text, url }) => [
    plain(`${nameItem(item)} asks: ${text}`),
    ...(url === undefined ? [] : [url]),
  ]);
  const waiting = earlierPulls.map(({ summary, url }) => [`still waits for a review: ${summary}`, plain(url)]);
  return [...first(asked), ...first([...pullRequests.map((url) => [plain(url)]), ...waiting])];
}

function listUrls({ earlierPulls = [], pullRequests = [], questions = [] }: RunEnd): readonly string[] {
  return [...pullRequests, ...[...earlierPulls, ...questions].flatMap(({ url }) => url ?? [])];
}

/** Discord's limit, the lowest among chat services. Counted in UTF-16 code units, which are never fewer than characters. */
const MAX_TEXT_CHARS = 2_000;
const MAX_TITLE_CHARS = 250;
/** An address without anything that a service could take for markup, and short enough to leave room for the other lines. */
const PLAIN_LINK = /^https?:\/\/[\w.:/-]{1,140}$/;

/**
 * The body of a webhook request. `title` and `text` cannot mention anyone, and `text` has no formatting, and no links but
 * those to the issues and pull requests of the run. `events` is data for programs, and is unchanged.
 *
 * A URL does not identify the service behind it, and services disagree on escapes: Slack has no backslash escape, and
 * others show its entities literally. All of them have code spans.
 */
export function forWebhook({ events, text, title }: Message): Message {
  const lines = text.split('\n');
  const urls = events.flatMap((event) => (event.type === 'run-ended' ? listUrls(event) : []));
  const links = lines.filter((line) => urls.includes(line) && PLAIN_LINK.test(line));
  // Less two backticks and a line break.
  const limit = Math.floor((MAX_TEXT_CHARS - links.join('\n').length) / (lines.length - links.length)) - 3;
  const escaped = lines.map((line) => {
    if (links.includes(line)) return line;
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
