/** Formats times, amounts and untrusted text for display. This module does not depend on the DOM. */

import { isOutageReason, WAITING_FOR_TURN } from '#base/errors/reasons.ts';
import { durationText } from '#base/values/duration.ts';
import { counted, listText } from '#base/values/text.ts';
import type { Card, Cost, Foot, MergeQueue } from '../wire.ts';

/** Formats a duration, rounded down to whole seconds with a minimum of one. */
export function duration(ms: number): string {
  return durationText(Math.max(1, Math.floor(ms / 1_000)) * 1_000);
}

const MONTHS = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec'];

/**
 * Formats a time as `16:05` on the day of `now`, and as `22 Dec 16:05` otherwise. Avoids `Intl`, which takes longer to
 * load than the whole page.
 */
export function clock(at: number, now: number): string {
  const date = new Date(at);
  const time = [date.getHours(), date.getMinutes()].map((part) => String(part).padStart(2, '0')).join(':');
  if (date.toDateString() === new Date(now).toDateString()) return time;
  return `${date.getDate()} ${MONTHS[date.getMonth()]} ${time}`;
}

/** The line below a card's title: the agent's activity, what the task waits for, or the reason for its state. */
export function statusText(card: Card, now: number): string {
  const { column, phase, reason, state, waitsFor, waitsUntil } = card;
  const activity = card.activity === null ? null : (card.activityText ?? card.activity);
  if (phase !== null && phase !== 'working') return reason || (activity ?? '');
  if (isDelay(reason)) return reason;
  if (activity !== null) return activity;
  if (column === 'needs-you' && reason === '')
    return state === 'failed' ? 'The task failed.' : 'The task needs review.';
  // The reason of a blocked task already names the blocking dependency.
  const isBlocked = state === 'blocked' && reason !== '';
  const parts = [
    waitsFor.length > 0 && !isBlocked && `waiting for ${listed(waitsFor)}`,
    waitsUntil !== null && waitsUntil > now && `delayed until ${clock(waitsUntil, now)}`,
    reason,
  ];
  return parts.filter((part) => part !== false && part !== '').join(' · ');
}

function isDelay(reason: string): boolean {
  return isOutageReason(reason) || reason === WAITING_FOR_TURN;
}

export function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

const MAX_LISTED = 5;

/** `a, b, c, d, e and 3 more`. */
export function listed(names: readonly string[]): string {
  return listText(names, MAX_LISTED);
}

/** The holder of a merge queue, and its tasks that are in other columns. */
export function queueNote({ holder, returned, standby }: MergeQueue): string {
  const parts = [
    holder === null ? 'No worker runs the queue.' : `Run by ${holder}.`,
    returned.length > 0 && `Rejected, and waiting for an agent: ${listed(returned)}.`,
    standby.length > 0 && `Parked until the base passes: ${listed(standby)}.`,
  ];
  return parts.filter(Boolean).join(' ');
}

/** `950`, `12k`, `3.4M`. */
export function amount(count: number): string {
  if (count < 1000) return String(count);
  const [value, unit] = count < 999_500 ? [count / 1000, 'k'] : [count / 1_000_000, 'M'];
  return `${value < 9.95 ? value.toFixed(1) : Math.round(value)}${unit}`;
}

/** Formats a cost: `$0.42`, or `≥ $0.42` for a lower bound. Empty if there was no usage. */
export function cost({ costIsPartial, costUsd, tokens, tokensArePartial }: Cost): string {
  if (costUsd === null) return tokens === 0 ? '' : `${tokensArePartial ? '≥ ' : ''}${amount(tokens)} tokens`;
  const isSmall = costUsd > 0 && costUsd < 0.01;
  const text = dollars(isSmall ? 0.01 : costUsd);
  if (costIsPartial) return `≥ ${text}`;
  return isSmall ? `< ${text}` : text;
}

export function dollars(usd: number): string {
  return `$${usd.toFixed(usd < 1000 ? 2 : 0)}`;
}

/** `5 members`, `5 members, coder-3 is down`, `5 members, 3 are down`. */
export function membersText(members: Foot['members']): string {
  const down = members.filter(({ state }) => state === 'down');
  const all = counted(members.length, 'member');
  if (down.length === 0) return all;
  return down.length === 1 ? `${all}, ${down[0]?.id} is down` : `${all}, ${down.length} are down`;
}

/**
 * Matches control characters except tab and line feed, bidirectional controls, and zero-width characters, including
 * tags, which can hide text from users but not from models. Excludes the joiners that Persian and emoji need.
 */
const HIDDEN =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: matching them is the purpose
  /[\0-\x08\x0b-\x1f\x7f-\x9f\xad\u061c\u180e\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff\ufff9-\ufffb\u{e0000}-\u{e0fff}]/gu;

/** Replaces the characters in untrusted text that are invisible or would affect the layout with visible ones. */
export function visible(text: string): string {
  return text.replaceAll('\r\n', '\n').replace(HIDDEN, (character) => {
    const code = character.codePointAt(0) ?? 0;
    // Use the Unicode Control Pictures block.
    if (code < 0x20) return String.fromCharCode(0x2400 + code);
    if (code === 0x7f) return '\u2421';
    return `[U+${code.toString(16).toUpperCase().padStart(4, '0')}]`;
  });
}
