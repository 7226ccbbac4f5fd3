/** Short texts for people: of times, amounts, and text that others wrote. Nothing here needs a browser. */
import { durationText } from '../../protocol/duration.ts';
import type { Card, Foot } from '../wire.ts';

/** The time between two clock readings, in whole seconds and at least one. */
export function duration(ms: number): string {
  return durationText(Math.max(1, Math.floor(ms / 1_000)) * 1_000);
}

const MONTHS = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec'];

/** `16:05`, or `22 Dec 16:05` unless that is the day of `now`. Not by `Intl`, which takes longer to load than the whole page. */
export function clock(at: number, now: number): string {
  const date = new Date(at);
  const time = [date.getHours(), date.getMinutes()].map((part) => String(part).padStart(2, '0')).join(':');
  if (date.toDateString() === new Date(now).toDateString()) return time;
  return `${date.getDate()} ${MONTHS[date.getMonth()]} ${time}`;
}

/** What stands below the title: what its agent does, what it waits for, or why it is where it is. */
export function whyOf(card: Card, now: number): string {
  const { activity, column, reason, state, waitsFor, waitsUntil } = card;
  if (activity !== null) return activity;
  if (column === 'needs-you' && reason === '')
    return state === 'failed' ? 'The task failed.' : 'The task needs review.';
  // Then the reason names what stops it.
  const isBlocked = state === 'blocked' && reason !== '';
  const parts = [
    waitsFor.length > 0 && !isBlocked && `waiting for ${waitsFor.join(', ')}`,
    waitsUntil !== null && waitsUntil > now && `delayed until ${clock(waitsUntil, now)}`,
    reason,
  ];
  return parts.filter((part) => part !== false && part !== '').join(' · ');
}

/** `950`, `12k`, `3.4M`. */
export function amount(count: number): string {
  if (count < 1000) return String(count);
  const [value, unit] = count < 999_500 ? [count / 1000, 'k'] : [count / 1_000_000, 'M'];
  return `${value < 9.95 ? value.toFixed(1) : Math.round(value)}${unit}`;
}

/** `$0.42`; `≥ $0.42` when the price of some models is not known. Empty when nothing was used. */
export function cost({ costIsPartial, costUsd, tokens }: Pick<Card, 'costIsPartial' | 'costUsd' | 'tokens'>): string {
  if (costUsd === null) return tokens === 0 ? '' : `${amount(tokens)} tokens`;
  const isSmall = costUsd > 0 && costUsd < 0.01;
  const dollars = `$${isSmall ? '0.01' : costUsd.toFixed(costUsd < 1000 ? 2 : 0)}`;
  if (costIsPartial) return `≥ ${dollars}`;
  return isSmall ? `< ${dollars}` : dollars;
}

/** The part of a branch that differs between the tasks of a run. */
export function shortBranch(branch: string): string {
  return branch.replace(/^raft\/[^/]+\//, '');
}

/** `5 members`, `5 members, coder-3 is down`, `5 members, 3 are down`. */
export function membersText(members: Foot['members']): string {
  const down = members.filter(({ state }) => state === 'down');
  const all = `${members.length} ${members.length === 1 ? 'member' : 'members'}`;
  if (down.length === 0) return all;
  return down.length === 1 ? `${all}, ${down[0]?.id} is down` : `${all}, ${down.length} are down`;
}

/**
 * Control characters but tab and line feed; characters that change the direction of the text after them; characters without a
 * width, tags among them, in which text can be hidden from people and not from models. Not the joiners of Persian and of emoji.
 */
const HIDDEN =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for
  /[\0-\x08\x0b-\x1f\x7f-\x9f\xad\u061c\u180e\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff\ufff9-\ufffb\u{e0000}-\u{e0fff}]/gu;

/** Text of users and models, with everything visible that would otherwise act on the page or hide in it. */
export function visible(text: string): string {
  return text.replaceAll('\r\n', '\n').replace(HIDDEN, (character) => {
    const code = character.codePointAt(0) ?? 0;
    // Unicode has pictures of these.
    if (code < 0x20) return String.fromCharCode(0x2400 + code);
    if (code === 0x7f) return '\u2421';
    return `[U+${code.toString(16).toUpperCase().padStart(4, '0')}]`;
  });
}
