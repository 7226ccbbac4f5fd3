/** The sections of the closing message about what the user must do. */

import { oneLine } from '#base/values/text.ts';
import { ACCEPTING_ANSWER, type ItemJson, isOutOfTime } from '#domain/item/item.ts';
import { hasState, itemState, takesFollowUp } from '#domain/item/item-state.ts';
import { formatItemArgument } from '../item-names.ts';
import type { Report } from '../report-facts.ts';
import type { ReportRow } from '../report-row.ts';
import { type ItemMarkup, nameWork } from './names.ts';

const MAX_SENTENCES = 3;
/** The most items of one row that have their titles. */
const MAX_TITLES = 3;

/** One row for each thing that is waited for, with its items and its command. */
export function listWaitRows({ items, taskWaits }: Report, markup: ItemMarkup): readonly ReportRow[] {
  const waits = [...items.flatMap(({ wait }) => wait ?? []), ...taskWaits];
  return [...new Map(waits.map((wait) => [wait.command, wait])).values()].map(({ cause, command, purpose, task }) => {
    const waiting = items.flatMap(({ item, wait }) => (wait?.command === command ? item : []));
    const titled = waiting.map((item) => `${markup.items([item])} (${markup.text(item.title)})`);
    const names = waiting.length > MAX_TITLES ? markup.items(waiting) : titled.join(', ');
    const subject = names || markup.text(task ? nameWork(task, { items }) : '');
    return { text: `${subject}: ${markup.text(cause)}`, notes: [`${purpose}: ${markup.command(command)}`] };
  });
}

/** One row for each item that is open or was left out, and the line that says how to answer. */
export function listQuestions(
  { goal, items: all, runId }: Report,
  { isOnPullRequest, markup }: { readonly isOnPullRequest: true | undefined; readonly markup: ItemMarkup },
): { readonly rows: readonly string[]; readonly advice: readonly string[] } {
  const items = all
    .flatMap(({ isDismissed, item }) => (takesFollowUp(item) && !isDismissed && !isOutOfTime(item) ? item : []))
    .toSorted((a, b) => Number(hasState(b, 'open')) - Number(hasState(a, 'open')));
  const rows = items.map((item) => {
    const [{ of, reason, title }, { evidence, is }] = [item, itemState(item)];
    const outcome = is === 'open' ? '' : is === 'taken-out' ? ' was taken out' : ' was not done';
    const said = is === 'open' ? (reason ?? (of && `It waits for ${of}.`)) : (evidence ?? reason);
    return `${markup.items([item])} (${markup.text(title)})${outcome}${said ? `: ${markup.text(briefly(said))}` : '.'}`;
  });
  const [first] = items;
  if (first === undefined) return { rows, advice: [] };
  const command = ({ id, run = runId }: ItemJson, answer: string): string =>
    markup.command(`raft-manager task follow-up ${formatItemArgument(run, id, goal?.items)} ${answer}`);
  const acceptances = items
    .filter(({ damage }) => damage)
    .map((item) => `To take ${markup.items([item])} with what was found: ${command(item, ACCEPTING_ANSWER)}`);
  const place = isOnPullRequest ? 'in a comment here that names the issue, on the issue' : 'on the issue';
  const verb = items.some(({ source }) => source !== undefined) ? `Answer ${place}, or at once` : 'To answer';
  return {
    rows,
    advice: [`${verb}${items.length > 1 ? ', for example' : ''}: ${command(first, '"ANSWER"')}`, ...acceptances],
  };
}

/** One row for each item that has needed no work of its own. */
export function listClosable({ items }: Report, markup: ItemMarkup): readonly string[] {
  return items.flatMap(({ item }) => {
    if (!hasState(item, 'duplicate', 'no-change')) return [];
    const original = markup.items(items.flatMap((other) => (other.item.id === item.of ? other.item : [])));
    const outcome = hasState(item, 'duplicate') ? `is a duplicate${original && ` of ${original}`}` : 'needs no change';
    const said = item.reason ?? item.evidence;
    return `${markup.items([item])} ${outcome}${said ? `: ${markup.text(said)}` : '.'}`;
  });
}

/** Shortens a text to three sentences, and marks the cut. It prefers questions, then recommendations, and keeps their order. */
function briefly(text: string): string {
  const segments = new Intl.Segmenter('en', { granularity: 'sentence' }).segment(oneLine(text));
  // A question mark in code or in an address ends no sentence.
  const sentences: string[] = [];
  for (const { segment } of segments) {
    const previous = sentences.at(-1);
    const isOpen = previous !== undefined && (!previous.endsWith(' ') || previous.split('`').length % 2 === 0);
    sentences.push((isOpen ? sentences.pop() : '') + segment);
  }
  if (sentences.length <= MAX_SENTENCES) return text;
  const rank = (sentence: string): number => (/\? ?$/.test(sentence) ? 0 : /recommend|please/i.test(sentence) ? 1 : 2);
  const ranked = sentences.map((sentence, at) => ({ at, rank: rank(sentence) })).sort((a, b) => a.rank - b.rank);
  const kept = ranked.slice(0, MAX_SENTENCES).map(({ at }) => at);
  return `${sentences
    .filter((_, at) => kept.includes(at))
    .join('')
    .trim()} […]`;
}
